import { rootNameOf, type StackConfig } from "../../core/config/agent-config.ts";
import { leaseNameOf } from "../../core/config/lease-name.ts";
import type { ClusterError } from "../../core/model/base/errors.ts";
import { once } from "../../core/model/base/memoize.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import type { StackDetail } from "../../core/report/page-document.ts";
import { withSignalledRefusal } from "../../core/report/status/refusal-signal.ts";
import { lastWriteTimeOf } from "../../core/state/objects/agent-liveness.ts";
import { readStoredState } from "../../core/state/objects/state-config-map.ts";
import { readStatus } from "../../core/state/records/stored-status.ts";
import { formatTreeHistory } from "../../core/state/rollback/tree-history.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { withVerdict } from "../../core/state/verdict/assessment.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { LogPort } from "../../ports/log-port.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { type Backoff, nextAttemptAtMs } from "../runtime/backoff.ts";
import { ConfiguredStacks } from "../runtime/configured-stacks.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { pause, untilAborted } from "../runtime/timers.ts";
import { NO_SOURCE } from "../source/no-source.ts";
import { POLL_MS } from "../state/lease.ts";
import { readUnconfirmed } from "../state/liveness.ts";
import type { LeaseClaim } from "../state/stack-leases.ts";
import { withBegunRollout } from "../state/stored-status.ts";
import { asUnconfirmed, initialStatus, type LiveViewStore } from "./live-view.ts";
import { StoredFamily } from "./stored-family.ts";
import { VisitedStacks } from "./visited-stacks.ts";

/** The delay before a source that could not be read is tried again. */
const FETCH_BACKOFF: Backoff = { firstMs: 5_000, maxMs: 60_000 };

const ON_STANDBY =
  "another agent holds the stack's Lease: this agent is on standby and takes over when the leader stops";

interface Deps {
  readonly clock: ClockPort;
  readonly log: LogPort;
  readonly view: LiveViewStore;
  readonly election: { readonly error: ClusterError | undefined };
  /** Opens a stack without a term, apart from those that run. @throws {AgentError} */
  readonly open: (config: StackConfig, stacks: ConfiguredStacks) => Promise<Reconciler>;
  /** It must call `setStacks` before it returns. */
  readonly onChildrenChanged: () => void;
  readonly onInternalError: (config: StackConfig, error: unknown) => void;
}

interface Family {
  /** The top-level stack. It only tries its source, and notifies of an outage. */
  readonly root: Reconciler;
  readonly stored: StoredFamily;
  readonly claim: LeaseClaim;
  /** Whether the leader's last renewal named the stack. */
  isUnconfirmed: (stack: StackConfig) => boolean;
}

/** Shows the families whose Leases this process does not hold, from the state that their leader stores. */
export class Standby {
  readonly #deps: Deps;
  readonly #stacks = new ConfiguredStacks([]);
  readonly #families = new Map<string, Family>();
  /** By top-level stack. They outlast a takeover, so that the page lists them until their parent runs. */
  readonly #children = new Map<string, readonly StackConfig[]>();
  readonly #visited: VisitedStacks;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#visited = new VisitedStacks({
      ...deps,
      open: async (config) => deps.open(config, this.#stacks),
      onChange: (name) => this.#show(name),
    });
  }

  get children(): readonly StackConfig[] {
    return [...this.#children.values()].flat();
  }

  /** The stacks whose commits a webhook may announce. */
  get fetchingStacks(): readonly StackConfig[] {
    return [...this.#families.values()]
      .flatMap(({ root, stored }) => [root.setup.config, ...stored.children])
      .filter(({ parent }) => parent?.sharesCommit !== true);
  }

  /** @param stacks All that the process knows, including `children`. */
  setStacks(stacks: readonly StackConfig[]): void {
    this.#stacks.replace(stacks);
  }

  /** @returns whether there were children to forget. */
  forgetChildren(root: string): boolean {
    return !this.#families.has(root) && this.#children.delete(root);
  }

  rootOf(name: string): Reconciler | undefined {
    return this.#families.get(name)?.root;
  }

  /** Whether a top-level stack's state, Leases and source can be read. `undefined` if it is not shown here. */
  isWorking(name: string): boolean | undefined {
    const family = this.#families.get(name);
    return family && family.stored.isListed && !this.#errorOf(family) && hasReadSource(family.root);
  }

  /** A setup that reads no source itself, for opening the stack as a command does. */
  setupOf(name: string): StackSetup | undefined {
    const config = this.#stacks.current.get(name);
    const root = config && this.rootOf(rootNameOf(config))?.setup;
    if (config === undefined || root === undefined) return undefined;
    const { openOtherSource, readOnlySetupOf } = root;
    const setup = readOnlySetupOf(config, { openOtherSource: () => NO_SOURCE });
    const ports = { ...setup.ports, reportBranch: root.ports.reportBranch };
    return { ...setup, config, openOtherSource, readOnlySetupOf, ports };
  }

  /** Opens a stack read-only. It is closed a minute after the last request for it. */
  async load(name: string, detail: StackDetail): Promise<Reconciler | undefined> {
    const config = this.#stacks.current.get(name);
    const live = config && this.#families.get(rootNameOf(config))?.stored.stateOf(name);
    if (config === undefined || live === undefined) return undefined;
    // A child's history is that of the ancestor that fetches.
    if (detail === "commits" && config.parent?.sharesCommit === true) {
      await this.load(config.parent.name, detail);
    }
    const { revision, release, rollback, rollouts = "", status } = readStoredState(live);
    const [newestRollout] = /^[^\n]{0,200}/.exec(rollouts) ?? [];
    const [tip] = /"tip":"\w*"/.exec(status) ?? [];
    await this.#visited.load(
      config,
      JSON.stringify([revision, release, rollback, newestRollout, tip]),
      detail,
    );
    return this.#visited.get(name);
  }

  /** Shows a top-level stack and its descendants until the signal aborts. @throws {AgentError} if it cannot be opened. */
  async show(config: StackConfig, claim: LeaseClaim, signal: AbortSignal): Promise<void> {
    const root = await this.#deps.open(config, this.#stacks);
    const stored = new StoredFamily(root.setup, (name) =>
      name === undefined ? this.#showAll(family) : this.#show(name),
    );
    const family = { root, stored, claim, isUnconfirmed: readUnconfirmed() };
    this.#families.set(config.name, family);
    try {
      await Promise.all([this.#followLeases(family, signal), this.#trySource(root, signal)]);
    } finally {
      stored.stop();
      root.reportOutage(undefined);
      this.#families.delete(config.name);
      const names = [config, ...stored.children].map(({ name }) => name);
      for (const name of names) this.#visited.close(name);
      this.#deps.view.withdraw(names);
      await root.close();
    }
  }

  async #followLeases(family: Family, signal: AbortSignal): Promise<void> {
    const [{ claim, root }, { clock, log }] = [family, this.#deps];
    let [shown, lastHolder] = ["", ""];
    while (!signal.aborted) {
      const error = this.#errorOf(family);
      root.reportOutage(error);
      const holder = claim.leases.find(({ otherHolder }) => otherHolder)?.otherHolder ?? lastHolder;
      if (holder !== lastHolder) log.info(ON_STANDBY, { stack: root.setup.config.name, holder });
      const ofLeases = claim.leases.map((each) => [each.isRenewedByOther, each.signals.refused]);
      const facts = [error?.message, ...ofLeases].join();
      this.#followUnconfirmed(family);
      if (facts !== shown) this.#showAll(family);
      [shown, lastHolder] = [facts, holder];
      await pause(clock, POLL_MS, signal);
    }
  }

  #followUnconfirmed(family: Family): void {
    const { claim, isUnconfirmed: wasUnconfirmed, root, stored } = family;
    family.isUnconfirmed = readUnconfirmed(claim.leases[0]?.signals.unconfirmed);
    for (const each of [root.setup.config, ...stored.children]) {
      if (family.isUnconfirmed(each) !== wasUnconfirmed(each)) this.#show(each.name);
    }
  }

  /** The first fetch decides about readiness, and saves a takeover the clone. */
  async #trySource(root: Reconciler, signal: AbortSignal): Promise<void> {
    for (let count = 1; !signal.aborted; count += 1) {
      await untilAborted(root.source.fetch(), signal);
      if (hasReadSource(root)) return;
      await pause(this.#deps.clock, nextAttemptAtMs(FETCH_BACKOFF, { atMs: 0, count }), signal);
    }
  }

  #errorOf({ claim, stored }: Family): ClusterError | undefined {
    return (
      claim.leases.find(({ error }) => error)?.error ?? this.#deps.election.error ?? stored.error
    );
  }

  #showAll({ root, stored }: Family): void {
    const { name } = root.setup.config;
    if (stored.isListed && this.#children.get(name) !== stored.children) {
      this.#children.set(name, stored.children);
      this.#deps.onChildrenChanged();
    }
    for (const each of [name, ...stored.children.map((child) => child.name)]) this.#show(each);
  }

  #show(name: string): void {
    const config = this.#stacks.current.get(name);
    const family = config && this.#families.get(rootNameOf(config));
    if (config === undefined || family === undefined) return;
    const { claim, root, stored } = family;
    const [live, error] = [stored.stateOf(name), this.#errorOf(family)];
    // A child is written under its group's Lease, and confirmed on that of the top-level stack.
    const leases = [
      claim.leases[0],
      claim.leases.find((each) => each.name === leaseNameOf(config)),
    ];
    const isLed = stored.isListed && leases.every((each) => each?.isRenewedByOther === true);
    const isConfirmed = isLed && !family.isUnconfirmed(config);
    const readShown = (): StackStatus => {
      const refused = isLed ? leases[1]?.signals.refused : undefined;
      const status = withSignalledRefusal(this.#readStatus(config, live), refused);
      if (error === undefined) return isConfirmed ? status : asUnconfirmed(status);
      const refusals = [
        { id: "", code: error.code, message: error.message, service: "cluster" as const },
      ];
      const lastSeenAt = lastWriteTimeOf(live, root.setup.rules.manager);
      return withVerdict(
        { ...status, refusals, ...(live && { notEnforcing: { lastSeenAt } }) },
        false,
      );
    };
    const state = readStoredState(live ?? {});
    this.#deps.view.showStored(name, {
      readStatus: once(() => root.setup.mask.apply(readShown())),
      hasStoredRollback: Boolean(state.rollback),
      rollouts: formatTreeHistory(state),
      changes: state.changes,
      lastPassAt: live === undefined ? "" : new Date(this.#deps.clock.now()).toISOString(),
      stack: this.#visited.get(name) ?? (config.parent === undefined ? root : undefined),
      load: async (detail) => void (await this.load(name, detail)),
    });
  }

  #readStatus(config: StackConfig, live: JsonObject | undefined): StackStatus {
    const content = readStoredState(live ?? {});
    const status = readStatus(content.status);
    if (status?.name !== config.name) return initialStatus(config);
    // A child that has no state yet has no known namespace, so it could not be hidden from other teams.
    const children = status.children && {
      ...status.children,
      notInSync: status.children.notInSync.filter(({ name }) => this.#stacks.current.get(name)),
    };
    const diffs = this.#visited.diffsOf(config.name);
    const objects = status.objects.map((each) => {
      const diff = diffs?.get(each.id);
      return diff === undefined ? each : { ...each, diff };
    });
    const shown = withBegunRollout({ ...status, objects }, content);
    return { ...shown, ...(children && { children }), writes: 0 };
  }
}

/** A commit with a bad signature shows that the repository can be reached. */
export function hasReadSource({ errors, source }: Reconciler): boolean {
  return source.tip !== "" || errors.get("source")?.code === "unverified-commit";
}

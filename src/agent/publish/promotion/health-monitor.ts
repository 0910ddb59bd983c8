import type { StackConfig } from "../../../core/config/agent-config.ts";
import type { Footprint } from "../../../core/manifests/files/footprint.ts";
import { AgentError } from "../../../core/model/base/errors.ts";
import { haveSameItems, memoize } from "../../../core/model/base/memoize.ts";
import { followSameRef } from "../../../core/plan/stacks/stack-set.ts";
import type { StackStatus } from "../../../core/report/documents/status-document.ts";
import type { FamilyHealth } from "../../../core/report/promotion/decision.ts";
import { HealthLog, type StackSample } from "../../../core/report/promotion/health-log.ts";
import { assessPromotionHealth, findLag } from "../../../core/report/promotion/obstacles.ts";
import { emptyStatus } from "../../../core/report/status/empty-status.ts";
import { pause } from "../../runtime/timers.ts";
import type { Checkout } from "../../source/checkout.ts";
import { digestDeclarations } from "../../source/revision-content.ts";
import type { OtherStacks } from "../../stacks/other-stacks.ts";
import type { StackRegistry } from "../../stacks/registry.ts";
import type { LeaderElector } from "../../state/leader-elector.ts";
import type { PublisherContext } from "../context.ts";

export const SAMPLE_INTERVAL_MS = 1_000;
/** For a stack that does not run in this process, because reading its status takes requests. */
const READ_INTERVAL_MS = 5_000;

export interface MonitorDeps extends Pick<PublisherContext, "setup"> {
  readonly elector: Pick<LeaderElector, "isLeader" | "term">;
  readonly registry: Pick<StackRegistry, "get" | "isInTransition" | "passListeners">;
  readonly otherStacks: Pick<OtherStacks, "readStatus">;
  /** The commits that were rolled back, oldest first. */
  readonly rolledBack: Set<string>;
}

/** Samples a top-level stack and the stacks that count with it. Only time that this leader observes counts. */
export class HealthMonitor {
  readonly #deps: MonitorDeps;
  readonly #listStacks: () => readonly StackConfig[];
  readonly #assess = memoize(assessPromotionHealth);
  readonly #readStatuses = new Map<string, StackStatus>();
  readonly #listValues = memoize((objects: StackStatus["objects"], tip: Checkout | undefined) => {
    const { digest } = this.#deps.setup.ports;
    const values = new Map<string, string>();
    for (const { id, version } of objects) if (version.declared) values.set(id, version.declared);
    if (tip?.declarations) {
      values.set("children", digestDeclarations(tip.declarations, digest) ?? "");
    }
    return values;
  });
  /** It is replaced when the scope changes. */
  log: HealthLog;
  /** The leadership term and the top-level stacks that the log is valid for. */
  #scope: readonly unknown[] = [];
  #names: ReadonlySet<string> = new Set();
  #sampledTip = "";

  /** @param listStacks Each parent comes before its children. */
  constructor(deps: MonitorDeps, listStacks: () => readonly StackConfig[]) {
    this.#deps = deps;
    this.#listStacks = listStacks;
    this.log = new HealthLog(deps.rolledBack);
  }

  /** Samples until aborted. It waits for no push, so that an outage of Git ends no healthy period. */
  async run(signal: AbortSignal): Promise<void> {
    const { registry, setup } = this.#deps;
    const { clock } = setup.ports;
    const onPassEnded = (name: string): void => {
      // A child may finish a commit before its parent, and its change belongs to that commit.
      if (name === setup.config.name || this.#fetchedTip !== this.#sampledTip) this.sample();
      else if (this.#names.has(name)) this.log.recordStack(this.#sampleStack(name), clock.now());
    };
    registry.passListeners.add(onPassEnded);
    try {
      while (!signal.aborted) {
        await this.#readOtherStacks();
        this.sample();
        const intervalMs = this.#readStatuses.size > 0 ? READ_INTERVAL_MS : SAMPLE_INTERVAL_MS;
        await pause(clock, intervalMs, signal);
      }
    } finally {
      registry.passListeners.delete(onPassEnded);
    }
  }

  /** Adds a sample to the log. @returns `undefined` on a standby, or if there are no stacks. */
  sample(): FamilyHealth | undefined {
    const { elector, rolledBack, setup } = this.#deps;
    const tip = this.#fetchedTip;
    this.#sampledTip = tip;
    const stacks = elector.isLeader ? this.#listStacks() : [];
    const topLevel = stacks.filter(({ parent }) => parent === undefined);
    const scope = [elector.term, ...topLevel];
    if (!haveSameItems(scope, this.#scope)) this.log = new HealthLog(rolledBack);
    this.#scope = scope;
    this.#names = new Set(stacks.map(({ name }) => name));
    if (stacks.length === 0) return undefined;
    const { revision: commit } = this.#statusOf(setup.config.name);
    // The deepest child comes first, because it is also what holds up its ancestors.
    const children = stacks.filter(({ parent }) => parent !== undefined).toReversed();
    const checks = [...children, ...topLevel].map((stack) => {
      const status = this.#statusOf(stack.name);
      const health = this.#assess(status);
      const lag = findLag(status, followSameRef(stack, setup.config) ? commit : undefined);
      return { ...health, obstacle: lag ?? health.fault };
    });
    // Children inherit a hold, so the topmost stack is the one to resume.
    const hold = checks.findLast((each) => each.hold)?.hold;
    const obstacle = hold ?? checks.find((each) => each.obstacle)?.obstacle;
    const isHealthy = obstacle === undefined && checks.every(({ state }) => state === "healthy");
    const samples = stacks.map(({ name }) => this.#sampleStack(name));
    this.log.record({ tip, commit, isHealthy, stacks: samples }, setup.ports.clock.now());
    return { commit, obstacle, hold };
  }

  get #fetchedTip(): string {
    const { name } = this.#deps.setup.config;
    return this.#deps.registry.get(name)?.source.tip || this.#statusOf(name).tip;
  }

  #statusOf(name: string): StackStatus {
    const local = this.#deps.registry.get(name);
    return local?.status ?? this.#readStatuses.get(name) ?? emptyStatus(name);
  }

  #sampleStack(name: string): StackSample {
    const local = this.#deps.registry.get(name);
    const status = local?.ownStatus ?? this.#statusOf(name);
    const { active, desired, loader, tip = status.tip, tipRevision } = local?.source ?? {};
    const isAssessed = local === undefined || desired?.revision === status.revision;
    return {
      name,
      // Without the objects, every commit counts as a change.
      content: (desired && loader?.digestContent(desired)) ?? status.revision,
      state: isAssessed ? this.#assess(status).state : "unknown",
      rolledBackFrom: status.rollback?.from,
      footprint: footprintOf(active),
      isDeciding: tip !== status.tip,
      wantedContent: tipRevision && loader?.digestContent(tipRevision.desired),
      wantedValues: this.#listValues(status.objects, tipRevision),
      listEarlierContents: () =>
        local?.rollouts.records.flatMap((each) => each.content ?? []) ?? [],
    };
  }

  async #readOtherStacks(): Promise<void> {
    const { elector, otherStacks, registry } = this.#deps;
    const others = (elector.isLeader ? this.#listStacks() : []).filter(
      ({ name }) => registry.get(name) === undefined && !registry.isInTransition(name),
    );
    const statuses = await Promise.all(
      others.map(async (stack) => {
        try {
          return (await otherStacks.readStatus(stack)).status;
        } catch (error) {
          if (!(error instanceof AgentError)) throw error;
          this.#deps.setup.ports.log.debug(error.message, { stack: stack.name });
          return emptyStatus(stack.name);
        }
      }),
    );
    this.#readStatuses.clear();
    for (const status of statuses) this.#readStatuses.set(status.name, status);
  }
}

function footprintOf(checkout: Checkout | undefined): Footprint {
  return checkout === undefined ? [] : (checkout.footprint ?? ["."]);
}

import { mayOverlap, mayReadStack } from "../../core/config/access/policy.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { declaresChildren } from "../../core/config/children/tree.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import { once } from "../../core/model/base/memoize.ts";
import { kindKey, type ObjectKey } from "../../core/model/object/object-id.ts";
import { keysOf, type OtherStack, type OtherStackLists } from "../../core/plan/model/snapshot.ts";
import type { Dependency } from "../../core/plan/stacks/rollout.ts";
import { descendsFrom } from "../../core/plan/stacks/stack-set.ts";
import type { StackStatus } from "../../core/report/documents/status-document.ts";
import { isAtRest } from "../../core/report/status/at-rest.ts";
import { emptyStatus } from "../../core/report/status/empty-status.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import { scopeOfKey } from "../runtime/selections.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { Checkout } from "../source/checkout.ts";
import { readStoredStatus } from "../state/stored-status.ts";
import type { RegisteredStack, StackRegistry } from "./registry.ts";
import { StackCheckout } from "./stack-checkout.ts";

const NO_MANIFESTS: OtherStack["manifests"] = [];
const EMPTY_MAP: ReadonlyMap<ObjectKey, never> = new Map<ObjectKey, never>();

type LiveState = Pick<OtherStack, "rollouts" | "referring" | "waiting">;

const NOT_OBSERVED: LiveState = { rollouts: EMPTY_MAP, referring: undefined, waiting: EMPTY_MAP };

/** How long another stack's tip is reused while neither stack moves to another commit. */
const TIP_TTL_MS = 60_000;

interface CachedTip {
  readonly tip: string;
  readonly key: string;
  readonly untilMs: number;
}

type PlanReadOnly = (setup: StackSetup) => Promise<StackStatus>;

/**
 * One stack's view of the other stacks in the configuration: their manifests, live objects, secrets, status and tip. A stack
 * that runs in this process is read from the registry, and any other from Git and its state ConfigMap.
 */
export class OtherStacks {
  readonly #setup: StackSetup;
  readonly #registry: StackRegistry;
  readonly #planReadOnly: PlanReadOnly;
  /** Like the other caches, this is keyed by settings, so that nothing outlives a change of them. */
  readonly #sources = new Map<StackConfig, SourcePort>();
  /**
   * The checkouts that pruning uses. It needs the current tip, so each `refresh` fetches it again.
   */
  readonly #checkouts = new Map<StackConfig, StackCheckout>();
  /** The cached tips for `dependsOn`, which is checked every few seconds. */
  readonly #tips = new WeakMap<StackConfig, CachedTip>();
  /** Whether the other stacks' secrets have been read since this stack's last commit. */
  #hasReadSecrets = false;

  constructor(setup: StackSetup, registry: StackRegistry, planReadOnly: PlanReadOnly) {
    this.#setup = setup;
    this.#registry = registry;
    this.#planReadOnly = planReadOnly;
  }

  /** Describes the other stacks from cached data. It sends no request. */
  describe(orphans: ReadonlySet<ObjectKey>): OtherStackLists {
    const { config, stacks } = this.#setup;
    return {
      all: once(() => this.#setup.otherStacks().map((other) => this.#describe(other, orphans))),
      referring: once(() =>
        [...this.#registry.referringStacks]
          .toSorted()
          .flatMap((name) => stacks.current.get(name) ?? [])
          .filter((other) => other.name !== config.name && mayOverlap(config, other))
          .map((other) => this.#describe(other, orphans)),
      ),
    };
  }

  /**
   * Fetches and checks out the other stacks. One commit may move an object to a stack that has not
   * seen that commit yet.
   */
  async refresh(): Promise<void> {
    await this.#refreshAll(this.#setup.otherStacks());
  }

  /**
   * Collects the secret values of all stacks, so that they are masked in live values. A stack that
   * is still starting, or does not run in this process, is read once per commit of this stack.
   */
  async readSecrets(): Promise<void> {
    if (!this.#hasReadSecrets && this.#setup.isUnmerged !== true) {
      this.#hasReadSecrets = true;
      const unreadStacks = this.#setup
        .otherStacks()
        .filter(({ name }) => this.#registry.get(name)?.cache.rollouts === undefined);
      await this.#refreshAll(unreadStacks);
    }
    this.#registry.collectSecrets();
  }

  /**
   * Discards the cached checkouts. Called after a new commit of this stack, which may have changed
   * the others too, and after a change of the configured stacks.
   */
  invalidate(): void {
    this.#hasReadSecrets = false;
    for (const checkout of this.#checkouts.values()) checkout.invalidate();
  }

  /** Closes what was opened for stacks that have since been changed or removed. */
  async closeOutdated(): Promise<void> {
    const { current } = this.#setup.stacks;
    const outdated = [...this.#sources].filter(([stack]) => current.get(stack.name) !== stack);
    for (const [stack] of outdated) {
      this.#sources.delete(stack);
      this.#checkouts.delete(stack);
    }
    await Promise.all(outdated.map(async ([, source]) => source.close()));
  }

  /**
   * Returns the status that the stack's leader reports. Without a leader the stored status may be
   * stale, so the stack is planned instead. `hasAgent` is false if nothing will apply its pending
   * changes.
   * @throws {AgentError}
   */
  async readStatus(stack: StackConfig): Promise<Pick<Dependency, "status" | "hasAgent">> {
    // Its stored status was reached with the previous settings.
    if (this.#registry.isInTransition(stack.name)) {
      return { status: emptyStatus(stack.name), hasAgent: true };
    }
    const localStack = this.#registry.get(stack.name);
    // Each replica may have a child at another commit, so the stored one cannot be compared with ours.
    const isAncestor = descendsFrom(this.#setup.config, stack.name);
    const prefersLocal = isAncestor || stack.parent !== undefined;
    if (
      localStack !== undefined &&
      (prefersLocal || localStack.elector.otherHolder === undefined)
    ) {
      const status = isAncestor ? localStack.ownStatus : localStack.status;
      return { status, hasAgent: !localStack.requests.hasLoopStopped };
    }
    const { status: storedStatus, isInherited } = await readStoredStatus(this.#setup, stack.name);
    if (storedStatus.watch?.state === "watched") {
      return { status: isInherited ? await this.plan(stack) : storedStatus, hasAgent: true };
    }
    const status = await this.plan(stack);
    const needsWrites = status.objects.some(({ writes }) => writes !== undefined);
    return { status, hasAgent: localStack !== undefined || !(needsWrites || isAtRest(status)) };
  }

  /** Compares the stack's tip with the cluster, and writes nothing. */
  async plan(stack: StackConfig): Promise<StackStatus> {
    return this.#registry.sharePlan(stack.name, async () =>
      this.#planReadOnly(this.#setup.readOnlySetupOf(stack)),
    );
  }

  /**
   * Reads a stack's tip from Git, because one commit may change both stacks before the other's
   * leader has fetched it.
   * @param key The tip is read again when this changes.
   */
  async findTip(stack: StackConfig, key: string): Promise<string> {
    const nowMs = this.#setup.ports.clock.now();
    const cached = this.#tips.get(stack);
    if (cached?.key === key && nowMs < cached.untilMs) return cached.tip;
    const tip = await this.#registry.children.findTip(stack, this.#sourceOf(stack));
    this.#tips.set(stack, { tip, key, untilMs: nowMs + TIP_TTL_MS });
    const localSource = this.#registry.get(stack.name)?.source;
    if (localSource?.tip !== tip) localSource?.fetchTrigger.fire();
    return tip;
  }

  /** A key that changes when one of these stacks starts or finishes a rollout in this process. */
  progressKey(stacks: readonly StackConfig[]): string {
    return stacks
      .map(({ name }) => this.#registry.get(name)?.status)
      .map((status) => `${status?.tip} ${status?.revision} ${status?.rollout}`)
      .join();
  }

  async close(): Promise<void> {
    await Promise.all([...this.#sources.values()].map(async (each) => each.close()));
  }

  #sourceOf(stack: StackConfig): SourcePort {
    const source = this.#sources.get(stack) ?? this.#setup.openOtherSource(stack);
    this.#sources.set(stack, source);
    return source;
  }

  #describe(stack: StackConfig, orphans: ReadonlySet<ObjectKey>): OtherStack {
    const { name, associations } = stack;
    const { applySetId, earlierApplySetIds } = this.#setup.idsOf(stack);
    const localStack = this.#registry.get(name);
    const checkout =
      localStack === undefined ? this.#checkouts.get(stack)?.checkout : localStack.source.active;
    const areKeysKnown =
      checkout !== undefined &&
      !this.#registry.isInTransition(name) &&
      (localStack === undefined || (isAtTip(localStack) && this.#isPassedOn(stack, localStack))) &&
      !hasGuessedKeys(checkout, orphans);
    // For a stack that this one may not see, use only the object keys, so that an object which
    // moves there is not pruned.
    const isVisible = mayReadStack(this.#setup.config, stack);
    const { rollouts, referring, waiting } =
      localStack === undefined || !isVisible ? NOT_OBSERVED : this.#describeLive(name, localStack);
    return {
      name,
      applySetId,
      earlierApplySetIds,
      associations,
      manifests: isVisible && checkout !== undefined ? checkout.desired.manifests : NO_MANIFESTS,
      keys: areKeysKnown
        ? this.#registry.memos.call(keysOf, checkout.desired.manifests)
        : undefined,
      rollouts,
      referring,
      waiting,
    };
  }

  #describeLive(name: string, { cache, elector, state }: RegisteredStack): LiveState {
    return {
      // `undefined` makes the planner wait, so it is used only if this process leads the stack.
      rollouts: cache.rollouts ?? (elector.isLeader ? undefined : EMPTY_MAP),
      referring: cache.referringKeys,
      // What blocks each of its orphans. A suspended stack prunes nothing. Otherwise the local plan
      // matches its leader's, even if that is another process.
      waiting: state.allowsWrites
        ? (this.#registry.waitsOf(name)?.orphans ?? EMPTY_MAP)
        : EMPTY_MAP,
    };
  }

  /** Whether a follower has the commit that its parent's tip calls for. */
  #isPassedOn(stack: StackConfig, { source }: RegisteredStack): boolean {
    const { children } = this.#registry;
    if (stack.parent === undefined || !children.isFollower(stack)) return true;
    const family = children.familyOf(stack.parent.name);
    return family.isAtTip && family.tipOf(stack.name) === source.tip;
  }

  /** Refreshes each stack once, and after its parent, which passes its commits on. */
  async #refreshAll(stacks: readonly StackConfig[]): Promise<void> {
    // This stack has passed its commit on before it planned it.
    const started = new Map([[this.#setup.config.name, Promise.resolve()]]);
    const refresh = async (stack: StackConfig | undefined): Promise<void> => {
      if (stack === undefined) return;
      const parent = stack.parent && this.#setup.stacks.current.get(stack.parent.name);
      const done =
        started.get(stack.name) ?? refresh(parent).then(async () => this.#refresh(stack));
      started.set(stack.name, done);
      await done;
    };
    await Promise.all(stacks.map(refresh));
  }

  /** A follower that has its commit is left alone: a fetch would make an error of its parent its own. */
  async #fetch(stack: StackConfig, localStack: RegisteredStack): Promise<void> {
    const { children } = this.#registry;
    const { source } = localStack;
    if (stack.parent !== undefined && children.isFollower(stack)) {
      if (!children.familyOf(stack.parent.name).isAtTip) return;
      if (!this.#isPassedOn(stack, localStack)) await source.fetch();
      else if (isAtTip(localStack) && !declaresChildren(stack)) return;
    } else if (declaresChildren(stack)) {
      await children.familyOf(stack.name).refresh();
      return;
    } else await source.fetch();
    // A stack that has stopped meanwhile must not open watches again.
    if (this.#registry.get(stack.name) !== localStack) return;
    try {
      await source.activate();
    } catch (error) {
      // That stack's own pass reports the error.
      if (!(error instanceof ClusterError)) throw error;
    }
  }

  async #refresh(stack: StackConfig): Promise<void> {
    const { name } = stack;
    const { clock } = this.#setup.ports;
    if (!(await this.#registry.waitForTransition(name, this.#setup.config.name, clock))) return;
    const localStack = this.#registry.get(name);
    if (localStack === undefined) {
      const checkout =
        this.#checkouts.get(stack) ?? new StackCheckout(this.#setup, stack, this.#registry.secrets);
      this.#checkouts.set(stack, checkout);
      await checkout.refresh(() => this.#sourceOf(stack));
      return;
    }
    await this.#fetch(stack, localStack);
    await this.#registry.waitForFirstObservation(name, clock);
  }
}

function isAtTip({ source, errors }: RegisteredStack): boolean {
  return source.isCurrent(source.tip) && !errors.has("source") && !source.chart.isUnresolved;
}

/**
 * Whether an orphan has a kind that was not served at checkout. The checkout's keys for that kind
 * may have the wrong namespace.
 */
function hasGuessedKeys({ unknownKinds }: Checkout, orphans: ReadonlySet<ObjectKey>): boolean {
  return unknownKinds.some((kind) =>
    [...orphans].some((key) => scopeOfKey(key).kind === kindKey(kind)),
  );
}

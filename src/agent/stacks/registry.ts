import { LRUCache } from "lru-cache";
import type { ToolName } from "../../core/catalogue/delivery/tool-names.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { WindowCalendar } from "../../core/config/windows/calendar.ts";
import { Index, setOrDelete } from "../../core/model/base/collections.ts";
import { AgentError } from "../../core/model/base/errors.ts";
import { Memos } from "../../core/model/base/memoize.ts";
import type { OtherStack } from "../../core/plan/model/snapshot.ts";
import { listAwaitedDependents } from "../../core/state/status/status-predicates.ts";
import { assess } from "../../core/state/verdict/assessment.ts";
import { hasTipFailed } from "../../core/target/target.ts";
import { findFaults, findInstabilities, type StackRecord } from "../../core/waits/record.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import { CheckLimiter } from "../analysis/check-limiter.ts";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import { CommitWalker } from "../changes/commit-walker.ts";
import type { ChangeFamily } from "../changes/tracker.ts";
import { UnchangedCommits } from "../changes/unchanged-commits.ts";
import { ChildStacks } from "../children/child-stacks.ts";
import type { RunningStack } from "../children/running-stack.ts";
import type { StackDisclosure } from "../disclosure/stack-disclosure.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { SlowRequests } from "../runtime/slow-requests.ts";
import { pause } from "../runtime/timers.ts";
import type { SourceTracker } from "../target/tracker.ts";
import type { AgentActivity } from "./agent-activity.ts";
import { openChangeFamily } from "./change-family.ts";
import { ObjectIndex } from "./object-index.ts";
import { PossibleScopeReader } from "./possible-scope-reader.ts";
import { publishRecord } from "./published-record.ts";
import { SecretCollector } from "./secrets.ts";
import { WorkingSets } from "./working-sets.ts";

/** What the stacks of one process see of each other. */
export interface RegisteredStack extends RunningStack {
  readonly setup: StackSetup;
  readonly cache: RunningStack["cache"] &
    Pick<ClusterCache, "crossStackReferrerKeys" | "version" | "watches">;
  readonly disclosure: StackDisclosure;
  readonly requests: Pick<SlowRequests, "hasLoopStopped">;
  readonly readers: RunningStack["readers"] & {
    readonly pullRequests: { readonly exchange: { onPassEnded(): void } };
  };
  readonly hasFinished: boolean;
}

/** What a stack's last pass waited for. */
export interface StackWaits {
  readonly stacks: ReadonlySet<string>;
  /** For each orphan, the objects that were the only blockers of its deletion. */
  readonly orphans: OtherStack["pruneBlockersByOrphan"];
  /** Stacks whose progress calls for another pass, but that are not waited for. */
  readonly watched?: readonly string[];
  /** The revision that the pass compared all objects with. */
  readonly revision?: SourceTracker["active"];
}

/** How long to wait for another stack to start or stop, or for its first observation. */
const START_WAIT_MS = 20_000;

const POLL_MS = 50;

/** The stacks that run in this process. A stack that waits for another is requeued when that one makes progress. */
export class StackRegistry {
  readonly commitWalker = new CommitWalker();
  readonly lastRenders: ChangeFamily["handedOver"] = new LRUCache({ max: 16 });
  /** Caches values that every stack needs about the others, such as their object keys. */
  readonly memos = new Memos();
  readonly secrets = new SecretCollector();
  readonly workingSets = new WorkingSets();
  readonly checkLimiter = new CheckLimiter();
  readonly calendar = new WindowCalendar();
  /** Whether the configuration file is invalid, so that the stacks run with an earlier version of it. */
  isConfigRejected = false;
  /** Set by the stack manager. Stops a stack for an internal error, and returns false if it does not run it. */
  failStack: ((name: string, error: unknown) => boolean) | undefined;
  readonly possibleScopes = new PossibleScopeReader();
  readonly objects = new ObjectIndex(
    (name) => {
      const stack = this.#stacks.get(name);
      const { desired, target } = stack?.source ?? {};
      const holds = Object.keys(target?.status ?? {}).join();
      const record = stack && publishRecord(stack, undefined);
      const findings = record && JSON.stringify(listFindings(record));
      const versions = [desired, target?.kind, target?.state, target?.tip.commit, holds, findings];
      return desired && { graph: desired.graph, versions };
    },
    (name) => this.#stacks.get(name)?.queue.requestPass(),
  );
  /** Each is called with the name of a stack whose pass has ended. */
  readonly passListeners = new Set<(name: string) => void>();
  readonly agentActivities = new Map<ToolName, AgentActivity>();
  readonly children = new ChildStacks(
    (name) => this.get(name),
    (name) => this.isInTransition(name),
  );
  readonly #stacks = new Map<string, RegisteredStack>();
  readonly #waits = new Map<string, StackWaits>();
  /** By stack: the stacks that wait for it. */
  readonly #waiters = new Index<string>();
  /** The stacks that may have secret values which have not been collected. */
  readonly #stacksWithNewSecrets = new Set<string>();
  readonly #referringStacks = new Set<string>();
  /** By waiter, then by awaited stack: the progress that last requeued the waiter. */
  readonly #notifiedProgress = new Map<string, Map<string, string>>();
  readonly #notifiedHandovers = new WeakMap<RegisteredStack, string>();
  readonly #runningPlans = new Map<string, Promise<StackRecord>>();
  readonly #stopped = new WeakSet<StackConfig>();
  readonly #inTransition = new Set<string>();

  /**
   * `undefined` while the stack is starting, restarting or stopping, because its instance may have outdated
   * settings.
   */
  get(name: string): RegisteredStack | undefined {
    return this.#inTransition.has(name) ? undefined : this.#stacks.get(name);
  }

  /** What a stack of this process publishes now. */
  recordOf(name: string): StackRecord | undefined {
    const stack = this.get(name);
    return stack && publishRecord(stack, this.#waits.get(name));
  }

  /** Whether `objects` has yet to find those of a running stack. A first pass may end without a revision. */
  isLoading(name: string): boolean {
    const { source } = this.get(name) ?? {};
    if (source === undefined) return false;
    if (!this.#waits.has(name)) return true;
    if (source.desired !== undefined) return !this.objects.has(name);
    return source.target.kind !== "pinned" && !hasTipFailed(source.target.tip);
  }

  /** Whether this process is starting, restarting or stopping the stack. Nothing is known about it meanwhile. */
  isInTransition(name: string): boolean {
    return this.#inTransition.has(name);
  }

  /** Whether the stack has run in this process and is gone, as after an internal error or during a shutdown. */
  hasStopped(stack: StackConfig): boolean {
    return !this.#stacks.has(stack.name) && this.#stopped.has(stack);
  }

  setInTransition(name: string, isInTransition: boolean): void {
    if (isInTransition) this.#inTransition.add(name);
    else this.#inTransition.delete(name);
  }

  /** A handler for `catch`, so that an internal error in reading another stack stops that one, and not the reader. */
  blame(name: string): (error: unknown) => undefined {
    return (error) => {
      if (error instanceof AgentError || this.failStack?.(name, error) !== true) throw error;
    };
  }

  add(name: string, stack: RegisteredStack): void {
    this.delete(name);
    this.#stacks.set(name, stack);
    this.#notifiedProgress.set(name, new Map());
    this.#stacksWithNewSecrets.add(name);
    this.#referringStacks.add(name);
  }

  delete(name: string): void {
    const stopped = this.#stacks.get(name);
    if (stopped !== undefined) this.#stopped.add(stopped.setup.config);
    this.#setWaits(name, undefined);
    for (const each of [
      this.#stacks,
      this.#notifiedProgress,
      this.#stacksWithNewSecrets,
      this.#referringStacks,
      this.workingSets,
    ]) {
      each.delete(name);
    }
    this.objects.forgetLookups(name);
    this.objects.invalidate(name);
  }

  /**
   * The stacks whose live objects may refer to objects of other stacks. A stack is included until a
   * pass ends without finding such a reference.
   */
  get referringStacks(): ReadonlySet<string> {
    return this.#referringStacks;
  }

  /**
   * The callbacks that connect a stack's source to its parent and children. `onActivated` runs at
   * the start of every pass, and marks the stack as possibly having new secrets and references.
   * Only marked stacks are scanned for them, so idle stacks cost nothing.
   */
  linkOf(
    setup: StackSetup,
    stack: RegisteredStack,
  ): ReturnType<ChildStacks["createSourceLink"]> & {
    readonly unchanged: UnchangedCommits;
    readonly changeFamily: ChangeFamily;
  } {
    const link = this.children.createSourceLink(setup, stack);
    const { name } = setup.config;
    return {
      ...link,
      changeFamily: openChangeFamily(setup, this),
      unchanged: new UnchangedCommits(setup, this, stack),
      onActivated: async () => {
        this.#stacksWithNewSecrets.add(name);
        this.#referringStacks.add(name);
        await link.onActivated();
      },
    };
  }

  /** Collects the secret values that the stacks hold in memory. It sends no request. */
  collectSecrets(): void {
    for (const name of this.#stacksWithNewSecrets) {
      const stack = this.#stacks.get(name);
      if (stack === undefined) continue;
      const { source, cache, isIdle } = stack;
      if (isIdle) this.#stacksWithNewSecrets.delete(name);
      this.secrets.collect(name, {
        values: source.inputs.secretStrings,
        manifests: source.active?.desired.manifests,
        watches: cache.watches.all,
      });
    }
  }

  /**
   * Runs `plan`, unless a plan of that stack is already running, in which case its result is
   * shared.
   */
  async sharePlan(name: string, plan: () => Promise<StackRecord>): Promise<StackRecord> {
    const runningPlan =
      this.#runningPlans.get(name) ?? plan().finally(() => this.#runningPlans.delete(name));
    this.#runningPlans.set(name, runningPlan);
    return runningPlan;
  }

  /** What the stack's last pass waited for. `undefined` until its first pass has ended. */
  waitsOf(name: string): StackWaits | undefined {
    return this.#waits.get(name);
  }

  /**
   * Records what a pass waited for. Requeues the stacks that wait for this one, but only if it has
   * made progress: otherwise two stacks that wait for each other would loop forever.
   */
  onPassEnded(name: string, waits: StackWaits | undefined): void {
    const currentWaits = waits ??
      this.#waits.get(name) ?? { stacks: new Set(), orphans: new Map() };
    this.#setWaits(name, currentWaits);
    this.objects.invalidate(name);
    const stack = this.#stacks.get(name);
    stack?.readers.pullRequests.exchange.onPassEnded();
    for (const listener of this.passListeners) listener(name);
    if (stack?.cache.crossStackReferrerKeys.size === 0) this.#referringStacks.delete(name);
    if (stack !== undefined) this.#requeueNamespaceHeirs(stack);
    const waiters = this.#waiters.get(name);
    if (stack === undefined || waiters.size === 0) return;
    const { source, status, cache } = stack;
    const progress = JSON.stringify([
      source.tip,
      status.revision,
      status.rollout,
      assess(status).isQuiescent,
      cache.version,
      stack.planning.lastPlan?.confirmedKeys.size,
      ...currentWaits.orphans,
    ]);
    for (const waiter of waiters) {
      const lastProgress = this.#notifiedProgress.get(waiter);
      if (lastProgress !== undefined && setOrDelete(lastProgress, name, progress)) {
        this.#stacks.get(waiter)?.queue.requestPass();
      }
    }
  }

  /** A stack that shares a Namespace waits for nothing, so it is told when the owner drops it. */
  #requeueNamespaceHeirs(stack: RegisteredStack): void {
    const { orphans, revision, suspended } = stack.ownStatus;
    const heirs = orphans.flatMap(({ id, movingTo }) =>
      id.startsWith("Namespace/") ? (movingTo ?? []) : [],
    );
    const handover = JSON.stringify([revision, suspended === undefined, heirs]);
    if (this.#notifiedHandovers.get(stack) === handover) return;
    this.#notifiedHandovers.set(stack, handover);
    for (const heir of heirs) this.#stacks.get(heir)?.queue.requestPass();
  }

  #setWaits(name: string, waits: StackWaits | undefined): void {
    for (const each of namesIn(this.#waits.get(name))) this.#waiters.delete(each, name);
    for (const each of namesIn(waits)) this.#waiters.add(each, name);
    setOrDelete(this.#waits, name, waits);
  }

  /** Whether a stack waits for an unfinished stack that runs in this process. */
  isWaitingForProgress(name: string): boolean {
    return [...(this.#waits.get(name)?.stacks ?? [])].some((awaitedName) => {
      const awaited = this.#stacks.get(awaitedName);
      return awaited !== undefined && !awaited.hasFinished;
    });
  }

  /**
   * Waits up to `START_WAIT_MS` for a stack to finish starting or stopping.
   * @returns false at once if `waiter` is in transition too, because the other stack may be waiting
   * for `waiter` to stop.
   */
  async waitForTransition(name: string, waiter: string, clock: ClockPort): Promise<boolean> {
    const isPending = (): boolean => this.#inTransition.has(name);
    const isSettled = await poll(clock, () => !isPending() || this.#inTransition.has(waiter));
    return !isSettled || !isPending();
  }

  async waitForFirstObservation(name: string, clock: ClockPort): Promise<void> {
    const stack = this.#stacks.get(name);
    if (stack === undefined) return;
    await poll(
      clock,
      () => this.#waits.has(name) || stack !== this.get(name) || stack.cache.rollouts !== undefined,
    );
  }
}

/** What a stack has found out about single objects, which other stacks look up. */
function listFindings(record: StackRecord): readonly unknown[] {
  return [
    ...findFaults(record),
    ...findInstabilities(record),
    ...listAwaitedDependents(record.ownStatus),
  ];
}

/**
 * Waits up to `START_WAIT_MS`. It polls ever more slowly, because a stack may wait for thousands of others.
 * @returns whether the condition was met.
 */
async function poll(clock: ClockPort, isMet: () => boolean): Promise<boolean> {
  const startMs = clock.now();
  for (let waitedMs = 0; waitedMs < START_WAIT_MS; waitedMs = clock.now() - startMs) {
    if (isMet()) return true;
    await pause(clock, Math.min(Math.max(POLL_MS, waitedMs / 10), START_WAIT_MS - waitedMs));
  }
  return false;
}

function namesIn(waits: StackWaits | undefined): readonly string[] {
  return [...(waits?.stacks ?? []), ...(waits?.watched ?? [])];
}

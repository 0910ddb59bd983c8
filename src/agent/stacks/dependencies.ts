import { mayReadStack } from "../../core/config/access/policy.ts";
import { rootNameOf, type StackConfig } from "../../core/config/agent-config.ts";
import { descendsFrom, type StackSet } from "../../core/config/stack-set.ts";
import { AgentError } from "../../core/model/base/errors.ts";
import { haveSameItems } from "../../core/model/base/memoize.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import type { Plan } from "../../core/plan/model/plan.ts";
import type { Snapshot, StackWait } from "../../core/plan/model/snapshot.ts";
import {
  checkDependency,
  createStackWait,
  type Dependency,
} from "../../core/plan/stacks/rollout.ts";
import { limitWaveWait } from "../../core/plan/stacks/sync-wave.ts";
import { findAwaitedStacks } from "../../core/report/status/waits.ts";
import type { DesiredState } from "../../core/revisions/desired-state.ts";
import { reasonInfo } from "../../core/rollout/reasons.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { withoutReady } from "../../core/state/status/status-predicates.ts";
import type { NewData } from "../children/probable-moves.ts";
import { readMoveWaits } from "../children/stored-moves.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { SlowRequests } from "../runtime/slow-requests.ts";
import type { InputOptions } from "../source/inputs.ts";
import { StackHolds } from "../target/holds/list.ts";
import type { ActiveRevision, SourceTracker } from "../target/tracker.ts";
import { ClearedCommit } from "./cleared-commit.ts";
import { type CheckedDependency, FluxOrder } from "./flux-order.ts";
import type { OtherStacks } from "./other-stacks.ts";
import type { StackRegistry, StackWaits } from "./registry.ts";
import { RollbackOrder } from "./rollback-order.ts";
import { checkSharedInputs, sharesInputs } from "./shared-inputs.ts";
import { SourceOverrides } from "./source-overrides.ts";

/** How long the result of a dependency check is cached. A held stack checks again at this interval. */
const RESULT_TTL_MS = 2_000;

/**
 * How long to wait for a missing kind after the dependencies have rolled out. API discovery, the discovery
 * cache and watch retries all lag behind a new CRD, and some operators install their CRDs after they start.
 */
const NEW_KIND_WAIT_MS = 15_000;

interface Deps {
  readonly setup: StackSetup;
  readonly requests: SlowRequests;
  readonly holds: StackHolds;
  readonly source: Pick<SourceTracker, "active" | "inputs" | "target">;
  readonly otherStacks: Pick<
    OtherStacks,
    "readSource" | "readStatus" | "plan" | "findTip" | "progressKey"
  >;
  readonly registry: Pick<StackRegistry, "children" | "get" | "waitsOf">;
  readonly currentStatus: () => StackStatus;
}

interface CheckResult {
  readonly revision: string;
  readonly inputs: InputOptions;
  readonly stacks: readonly StackConfig[];
  readonly waits: readonly StackWait[];
  readonly untilMs: number;
  readonly progressKey: string;
}

/** Decides whether the stacks of `dependsOn` have rolled out. */
export class StackDependencies {
  readonly overrides: SourceOverrides;
  readonly cleared: ClearedCommit;
  readonly #deps: Deps;
  #dependencies: readonly StackConfig[] = [];
  #result: CheckResult | undefined;
  #isReading = false;
  /** What the stack waits for in the current pass. Empty if nothing blocks it, or if no check was needed. */
  #waits: readonly StackWait[] = [];
  #lastUnblocked: { readonly revision: string; readonly atMs: number } | undefined;
  #passAtMs = 0;
  #passRevision: ActiveRevision | undefined;
  /** When the dependencies were first read for a revision. */
  #firstRead: { readonly desired: DesiredState; readonly atMs: number } | undefined;
  readonly #rollbackOrder: RollbackOrder;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.overrides = new SourceOverrides(deps.setup, deps.otherStacks);
    this.cleared = new ClearedCommit(deps);
    this.#rollbackOrder = new RollbackOrder(deps.setup, (name) => deps.registry.get(name));
  }

  get #awaitedStacks(): readonly string[] {
    return this.#waits.map(({ blocker }) => blocker.to.name);
  }

  /** The stacks whose progress calls for another pass. */
  get watchedStacks(): readonly string[] {
    return [...this.#awaitedStacks, ...this.overrides.stackNames];
  }

  /** What a pass with a complete plan waits for, including the stacks that its objects wait for. */
  describeWaits(plan: Plan, snapshot: Snapshot): StackWaits {
    const orphans = plan.orphans.flatMap(({ ref, waits }) =>
      waits === undefined ? [] : [[objectKey(ref.id), waits] as const],
    );
    const stacks = new Set([...findAwaitedStacks(plan, snapshot), ...this.#awaitedStacks]);
    const revision = this.#passRevision;
    return { stacks, watched: this.watchedStacks, orphans: new Map(orphans), revision };
  }

  /** Whether the stack is held by something that is expected to end by itself. */
  get isWaiting(): boolean {
    if (this.#waits.length === 0) return this.retryAtMs !== undefined;
    return this.#waits.every(({ blocker }) => reasonInfo(blocker.reason).endsBy === "progress");
  }

  get retryAtMs(): number | undefined {
    const newKindDeadlineMs = (this.#lastUnblocked?.atMs ?? -Infinity) + NEW_KIND_WAIT_MS;
    const isWaitingForKind =
      this.#passAtMs < newKindDeadlineMs &&
      withoutReady(this.#deps.currentStatus().objects).some(({ blockers }) =>
        blockers.some(({ reason }) => reason === "NotServed"),
      );
    const { holds, source } = this.#deps;
    // Such a pass has no waits, but its errors and its children may await the project.
    const ignoresProject = source.active === undefined || source.target.isRollback;
    const awaitsProject = ignoresProject && holds.project.wait !== undefined;
    return isWaitingForKind || awaitsProject || this.#waits.length > 0
      ? this.#deps.setup.ports.clock.now() + RESULT_TTL_MS
      : undefined;
  }

  /**
   * Starts a pass. Returns the waits if they are known without a request, and `unread` if `read` must be
   * called.
   */
  beginPass(
    { revision }: DesiredState,
    isRollback: boolean,
    active: ActiveRevision,
  ): readonly StackWait[] | "unread" {
    const { config, stacks } = this.#deps.setup;
    this.#passRevision = active;
    this.#passAtMs = this.#deps.setup.ports.clock.now();
    const projectWaits = this.#deps.holds.project.beginPass(isRollback);
    // A rollback goes in reverse order, so it waits only for dependents. A dependency may have
    // failed, or be rolled back too.
    if (isRollback) {
      const rollback = this.#deps.registry.get(config.name)?.source.target.pin.rollback;
      this.#waits = this.#rollbackOrder.findDependentWaits(rollback, this.#deps.currentStatus());
      return this.#waits;
    }
    // Include indirect dependencies. A direct one that the commit does not change counts as rolled
    // out at once, even while its own dependencies are still rolling out.
    this.#dependencies = stacks.current.withDependencies([config]).slice(1);
    const knownWaits = [
      ...findDependsOnErrors(config, this.#dependencies, stacks.current),
      ...projectWaits,
      ...this.overrides.waits,
      ...this.#deps.registry.children.findMoveWaits(config, this.#deps.holds.project.isStarting),
    ];
    const needsRead = this.#dependencies.length > 0 || this.#unjudgedData !== undefined;
    if (!needsRead || knownWaits.length > 0) {
      this.#waits = knownWaits;
      return knownWaits;
    }
    const result = this.#result;
    const isResultCurrent =
      result?.revision === revision &&
      result.inputs === this.#deps.source.inputs.current &&
      haveSameItems(result.stacks, this.#dependencies) &&
      this.#passAtMs < result.untilMs &&
      result.progressKey === this.#deps.otherStacks.progressKey(this.#dependencies);
    this.#waits = isResultCurrent ? result.waits : [];
    return isResultCurrent ? result.waits : "unread";
  }

  /** A pull request's preview has only a part of the family. */
  get #unjudgedData(): NewData | undefined {
    const { registry, setup } = this.#deps;
    return setup.previewedPrunes ? undefined : registry.children.findUnjudgedData(setup.config);
  }

  async #readMoveWaits(): Promise<readonly StackWait[]> {
    const { otherStacks, registry, setup } = this.#deps;
    const [data, active] = [this.#unjudgedData, registry.get(setup.config.name)?.source.active];
    if (data === undefined || active === undefined) return [];
    return readMoveWaits(data, {
      setup,
      active,
      readCheckout: async (name) => (await otherStacks.readSource(name))?.checkout,
      runsParent: (name) => registry.children.runsParent(name),
    });
  }

  /**
   * Reads the state of the dependencies. A slow read continues in the background, so that drift is
   * still reverted.
   * @param isSinglePass True for a one-off sync or a preview. The dependencies are then planned here,
   * because their leaders may never report a status for this commit.
   */
  async read(desired: DesiredState, isSinglePass: boolean): Promise<readonly StackWait[]> {
    const moves = await this.#readMoveWaits();
    if (moves.length > 0 || this.#dependencies.length === 0) {
      this.#waits = moves;
      return moves;
    }
    const waits = this.#isReading
      ? undefined
      : await this.#deps.requests.run({
          keys: [],
          send: async () => this.#read(desired, isSinglePass),
        });
    this.#waits = waits ?? this.#dependencies.map(({ name }) => this.#waitForRead(name, desired));
    return this.#waits;
  }

  /** Still shows what the last read found, but under a code from which nothing is concluded. */
  #waitForRead(name: string, { revision }: DesiredState): StackWait {
    const known = this.#result?.revision === revision ? this.#result.waits : [];
    const last = known.find(({ blocker }) => blocker.to.name === name);
    return createStackWait(name, "NotObserved", last?.blocker.have ?? "its state is being read");
  }

  async #read(desired: DesiredState, isSinglePass: boolean): Promise<readonly StackWait[]> {
    const { revision } = desired;
    const stacks = this.#dependencies;
    const inputs = this.#deps.source.inputs.current;
    const progressKey = this.#deps.otherStacks.progressKey(stacks);
    this.#isReading = true;
    const results = await Promise.all(
      stacks.map(async (each) => this.findWaitFor(each, desired, isSinglePass, "dependsOn")),
    ).finally(() => {
      this.#isReading = false;
    });
    const waits = results.filter((each) => each !== undefined);
    const atMs = this.#deps.setup.ports.clock.now();
    if (waits.length > 0) this.#lastUnblocked = undefined;
    else if (this.#lastUnblocked?.revision !== revision) this.#lastUnblocked = { revision, atMs };
    this.#result = { revision, inputs, stacks, waits, progressKey, untilMs: atMs + RESULT_TTL_MS };
    return waits;
  }

  /** Why a stack does not count as rolled out; `undefined` if it does. */
  async findWaitFor(
    stack: StackConfig,
    desired: DesiredState,
    isSinglePass: boolean,
    purpose: "dependsOn" | "health" = "health",
  ): Promise<StackWait | undefined> {
    const { registry, setup } = this.#deps;
    const check = async (each: StackConfig): Promise<CheckedDependency> => {
      const dependency = await this.#readDependency(each, desired, isSinglePass);
      return { dependency, wait: checkDependency(dependency, desired.graph) };
    };
    try {
      const { dependency, wait } = await check(stack);
      if (wait === undefined) return undefined;
      if (isEarlierWave(stack, setup.config)) {
        return limitWaveWait(wait, dependency, this.#deps.currentStatus());
      }
      if (purpose === "health") return wait;
      const order = new FluxOrder({ setup, registry, cleared: this.cleared, check });
      return (await order.mayPass(stack, { dependency, wait })) ? undefined : wait;
    } catch (error) {
      if (!(error instanceof AgentError)) throw error;
      return createStackWait(
        stack.name,
        "Unreadable",
        `its state or repository cannot be read (${error.code})`,
      );
    }
  }

  async #readDependency(
    stack: StackConfig,
    desired: DesiredState,
    isSinglePass: boolean,
  ): Promise<Dependency> {
    const { otherStacks, registry, setup } = this.#deps;
    if (this.#firstRead?.desired !== desired) {
      this.#firstRead = { desired, atMs: setup.ports.clock.now() };
    }
    // Like its commit, a base or chart of the dependency may have moved since it last looked.
    const chart = isSinglePass ? undefined : registry.get(stack.name)?.source.chart;
    await chart?.checkSince(this.#firstRead.atMs);
    // The stack that checks a ResourceSet's `dependsOn` has no content, and would pass only once.
    const onlyChecks = stack.resourceSet !== undefined && stack.gates.healthChecks !== undefined;
    const isPlanned = isSinglePass || onlyChecks;
    const sharedInputs = isPlanned ? undefined : checkSharedInputs(setup, registry, stack);
    const { status, hasAgent } = isPlanned
      ? { status: await otherStacks.plan(stack), hasAgent: true }
      : await this.#readStatus(stack);
    const key = `${desired.revision} ${status.tip}`;
    const tip = onlyChecks ? status.tip : await otherStacks.findTip(stack, key);
    return {
      ...this.#ignoreChangeHeldByWindow(status, tip),
      hasAgent,
      sharedInputs,
      hasChangedInputs: this.#hasChangedInputs(stack, tip),
      hasNewVersion: chart?.hasNewerThan(status) === true,
      isVisible: mayReadStack(setup.config, stack),
    };
  }

  #hasChangedInputs({ name }: StackConfig, tip: string): boolean {
    const newest = this.#deps.registry.get(name)?.rollouts.records[0];
    return newest?.trigger === "inputs" && newest.commit === tip;
  }

  /** A status from another process does not show which variables it is of, so a plan confirms it. */
  async #readStatus(stack: StackConfig): Promise<Pick<Dependency, "status" | "hasAgent">> {
    const { otherStacks, setup } = this.#deps;
    const { status, hasAgent } = await otherStacks.readStatus(stack);
    const mayBeOld =
      status.watch?.state === "watched" && status.inSync && sharesInputs(setup, [stack]);
    return { status: mayBeOld ? await otherStacks.plan(stack) : status, hasAgent };
  }

  /**
   * Ignores a dependency's change that a window holds, if this stack or an ancestor is finishing a rollout
   * that began before the window closed. That rollout must not wait for the next window.
   */
  #ignoreChangeHeldByWindow(status: StackStatus, tip: string): Pick<Dependency, "status" | "tip"> {
    const { window, ...statusWithoutWindow } = status;
    if (window === undefined) return { status, tip };
    const { registry, setup } = this.#deps;
    const isFinishingEarlierRollout =
      registry.get(setup.config.name)?.source.target.areWindowsClosed === true ||
      descendsFrom(setup.config, window.inheritedFrom ?? status.name);
    return isFinishingEarlierRollout
      ? { status: statusWithoutWindow, tip: status.revision }
      : { status, tip };
  }
}

/**
 * Whether a dependency comes from a sync wave. That is true of every dependency between Argo CD
 * Applications under the same top-level stack.
 */
function isEarlierWave(dependency: StackConfig, stack: StackConfig): boolean {
  return (
    [dependency, stack].every(({ parent }) => parent?.tool?.name === "argocd") &&
    rootNameOf(dependency) === rootNameOf(stack)
  );
}

/**
 * Returns waits for a cycle or unknown stacks in `dependsOn`. These never end by themselves, and
 * occur only in children, because the configuration file is validated.
 */
function findDependsOnErrors(
  stack: StackConfig,
  dependencies: readonly StackConfig[],
  allStacks: StackSet,
): readonly StackWait[] {
  if (stack.dependsOn === undefined) return [];
  const entryInCycle = allStacks.isInCycle(stack) ? findEntryInCycle(stack, allStacks) : undefined;
  if (entryInCycle !== undefined) {
    const detail = "it waits for this stack too. Remove an entry of dependsOn to break the cycle";
    return [createStackWait(entryInCycle, "Cycle", detail)];
  }
  const names = new Set([stack, ...dependencies].flatMap(({ dependsOn = [] }) => dependsOn));
  return [...names]
    .filter((name) => allStacks.get(name) === undefined)
    .map((name) => createStackWait(name, "TargetNotFound", "it does not exist"));
}

/** The first entry of the stack's `dependsOn` that leads back to the stack. */
function findEntryInCycle(
  { dependsOn, name }: StackConfig,
  allStacks: StackSet,
): string | undefined {
  return dependsOn?.find((entry) => {
    const dependency = allStacks.get(entry);
    return (
      dependency && allStacks.withDependencies([dependency]).some((each) => each.name === name)
    );
  });
}

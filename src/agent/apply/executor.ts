import type { StackSet } from "../../core/config/stack-set.ts";
import { type ObjectKey, objectKey } from "../../core/model/object/object-id.ts";
import {
  type AcknowledgeStep,
  listMemberOrphans,
  type ObjectPlan,
  type OrphanPlan,
  type Plan,
  type WriteStep,
} from "../../core/plan/model/plan.ts";
import type { JobResults } from "../../core/plan/model/snapshot.ts";
import { type ApplySetScope, scopeOf, unionScopes } from "../../core/state/inventory/apply-set.ts";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { SlowRequests } from "../runtime/slow-requests.ts";
import { isRefusal, type StateStore } from "../state/store.ts";
import type { StackHolds } from "../target/holds/list.ts";
import type { SourceTracker } from "../target/tracker.ts";
import type { Announcer } from "./announcer.ts";
import {
  acknowledgeRevertRequests,
  countWrites,
  executeSteps,
  type Outcome,
  SKIPPED,
  type Step,
  type StepOptions,
} from "./steps.ts";

/**
 * A step that a pass attempted. The values of `why` and `kind` appear in the log. `why: "answer"`
 * removes the annotation of a handled revert or hot-fix request, and `kind: "refused"` means that
 * the API request failed.
 */
export interface PassStep {
  readonly id: string;
  readonly why: WriteStep["why"] | "prune" | "answer";
  readonly kind: "written" | "conflict" | "refused";
}

export interface Execution {
  /**
   * The executed plan. For a slow write that has just finished, it holds the earlier plan entry
   * that started the write.
   */
  readonly plan: Plan;
  /** The outcome of each step of the plan. */
  readonly results: ReadonlyMap<ObjectKey, Outcome>;
  /** The outcome of removing each revert or hot-fix annotation. */
  readonly acknowledgements: ReadonlyMap<ObjectKey, Outcome>;
  readonly steps: readonly PassStep[];
  /** The number of requests that changed something. */
  readonly writes: number;
  /**
   * Whether another pass is due at once: a slow write finished, or a step succeeded, hit a conflict
   * or was skipped.
   */
  readonly needsRequeue: boolean;
}

interface ExecutorDeps {
  readonly state: StateStore;
  readonly holds: Pick<StackHolds, "allowsReverts" | "allowsWrites">;
  readonly source: Pick<SourceTracker, "inputs" | "storeRevision" | "target">;
  readonly cache: Pick<ClusterCache, "recordWrite" | "recordDelete">;
  readonly requests: SlowRequests;
  readonly announcer: Pick<Announcer, "send">;
  readonly history: {
    imagesToStore(plan: Plan): string | undefined;
    podChangesToStore(plan: Plan): string | undefined;
  };
}

interface PlanContext {
  /** The namespaces and kinds of the objects in Git, without kinds that the cluster does not serve. */
  readonly scope: ApplySetScope;
  /** The configured stacks when planning began. */
  readonly stacks: StackSet;
  /** Whether the planner has held all that needs a record, because the state cannot be written. */
  readonly isStateRefused?: boolean;
  /** Returns the new rollout history if the steps change it. It is stored before the steps run. */
  readonly rollouts?: () => Promise<string | undefined>;
}

interface SelectedSteps {
  readonly onlyReverts: boolean;
  readonly steps: readonly WriteStep[];
}

/** A write or delete that continues in the background, with the plan entry that started it. */
interface SlowWrite {
  readonly object: ObjectPlan | undefined;
  readonly orphan: OrphanPlan | undefined;
  /** `undefined` while the request runs. */
  readonly outcome: Outcome | undefined;
}

type StepOutcomes = Pick<Execution, "results" | "acknowledgements">;

const NOTHING_SENT: StepOutcomes = { results: new Map(), acknowledgements: new Map() };

/** Executes plans, and tracks slow writes until their outcome can be recorded. */
export class Executor {
  readonly #setup: StackSetup;
  readonly #deps: ExecutorDeps;
  readonly #slowWrites = new Map<ObjectKey, SlowWrite>();
  #isWriting = false;

  constructor(setup: StackSetup, deps: ExecutorDeps) {
    this.#setup = setup;
    this.#deps = deps;
  }

  get isWriting(): boolean {
    return this.#isWriting;
  }

  /** Objects with a slow write that is running or not yet recorded. Passes must skip them. */
  get slowKeys(): readonly ObjectKey[] {
    return [...this.#slowWrites.keys()];
  }

  /**
   * @param isAllowed The caller's conditions for each write, such as holding the Lease.
   * @throws {ClusterError}
   */
  async execute(plan: Plan, context: PlanContext, isAllowed: () => boolean): Promise<Execution> {
    this.#isWriting = hasSteps(plan);
    const outcomes = await this.#send(plan, context, isAllowed).finally(() => {
      this.#isWriting = false;
    });
    const finishedWrites = new Map(
      [...this.#slowWrites].filter(([, { outcome }]) => outcome !== undefined),
    );
    const mergedPlan = withSlowWritePlans(plan, finishedWrites);
    const results = new Map<ObjectKey, Outcome>();
    const steps: PassStep[] = [];
    let writes = 0;
    for (const { step } of [...mergedPlan.active, ...mergedPlan.orphans]) {
      if (step === undefined) continue;
      const key = objectKey(step.ref.id);
      const outcome = finishedWrites.get(key)?.outcome ?? outcomes.results.get(key) ?? SKIPPED;
      results.set(key, outcome);
      steps.push(...describeStep(key, "why" in step ? nameWrite(step) : "prune", outcome));
      writes += countWrites(step, outcome);
    }
    for (const [key, outcome] of outcomes.acknowledgements) {
      steps.push(...describeStep(key, "answer", outcome));
      if (outcome.kind === "written") writes += 1;
    }
    for (const key of finishedWrites.keys()) this.#slowWrites.delete(key);
    const needsRequeue =
      finishedWrites.size > 0 ||
      [...outcomes.results.values(), ...outcomes.acknowledgements.values()].some(
        ({ kind }) => kind !== "refused",
      );
    return { ...outcomes, plan: mergedPlan, results, steps, writes, needsRequeue };
  }

  async #send(plan: Plan, context: PlanContext, isAllowed: () => boolean): Promise<StepOutcomes> {
    const { holds, source, state } = this.#deps;
    if (isAllowed()) await state.read();
    if (!isAllowed()) return NOTHING_SENT;
    if (!holds.allowsReverts) {
      // A suspended stack records its revision too, and may be resumed while Git is down.
      await source.storeRevision(plan);
      return NOTHING_SENT;
    }
    // While a new revision is rendering, send only reverts, because the new revision may make a
    // pending change or prune obsolete.
    const onlyReverts = source.target.writes === "reverts";
    function mayWrite(): boolean {
      const { revision, writes } = source.target;
      const isCurrent =
        revision?.commit === plan.revision && writes === (onlyReverts ? "reverts" : "all");
      const isAllowedByState = context.isStateRefused ? holds.allowsReverts : holds.allowsWrites;
      return isAllowed() && isAllowedByState && isCurrent;
    }
    const steps = listSteps(plan, onlyReverts);
    const mayProceed =
      context.isStateRefused === true ||
      (await this.#writeAhead(plan, { ...context, onlyReverts, steps }, mayWrite));
    if (!hasSteps(plan)) return NOTHING_SENT;
    const options: StepOptions = {
      cluster: this.#setup.ports.cluster,
      concurrency: this.#setup.concurrency,
      mayWrite: () => mayProceed && mayWrite(),
      send: async (step, request) => this.#sendStep(plan, step, request),
    };
    const writeOutcomes = await executeSteps(steps, options);
    const acknowledgements = await acknowledgeRevertRequests(plan.active, writeOutcomes, options);
    const deletes = onlyReverts ? [] : plan.orphans.flatMap(({ step }) => step ?? []);
    const { stacks } = this.#setup;
    if (deletes.length > 0) await stacks.refresh();
    const deleteOutcomes = await executeSteps(deletes, {
      ...options,
      // Stop deleting if a stack was added or changed after planning, because that stack may have
      // these orphans in Git.
      mayWrite: () => options.mayWrite() && stacks.current === context.stacks,
    });
    return { results: new Map([...writeOutcomes, ...deleteOutcomes]), acknowledgements };
  }

  /** Stores what must survive a crash during the steps. @returns whether they may be sent. */
  async #writeAhead(
    plan: Plan,
    { onlyReverts, steps, ...context }: PlanContext & SelectedSteps,
    mayWrite: () => boolean,
  ): Promise<boolean> {
    const { source, state } = this.#deps;
    const isProvisional = state.isProvisional();
    if (steps.length > 0 || !isProvisional) {
      await source.inputs.storeActive(steps.length > 0).catch(async (error: unknown) => {
        // What refuses the inputs Secret may refuse the state too, and reverts need neither.
        if (isRefusal(error) && state.refusal === undefined) await state.retry();
        if (state.refusal === undefined) throw error;
      });
    }
    await source.storeRevision(plan, steps.length > 0);
    const plannedScope = scopeOf(
      [...steps.filter((step) => step.isOnlyIfAbsent !== true), ...listMemberOrphans(plan)].map(
        ({ ref }) => ref.id,
      ),
      this.#setup.stateId.namespace,
    );
    return state.writeAhead(
      {
        revision: plan.revision,
        scope: steps.length > 0 ? unionScopes(context.scope, plannedScope) : undefined,
        hooks: plan.hookState,
        jobs: listJobResults(plan),
        release: source.inputs.storedRelease?.revision.toString(),
        rollouts: onlyReverts || isProvisional ? undefined : await context.rollouts?.(),
        images: steps.some(({ why }) => why === "change" || why === "recreate")
          ? this.#deps.history.imagesToStore(plan)
          : undefined,
        podChanges:
          onlyReverts || steps.length === 0
            ? undefined
            : this.#deps.history.podChangesToStore(plan),
      },
      mayWrite,
    );
  }

  async #sendStep(
    plan: Plan,
    step: Step | AcknowledgeStep,
    request: () => Promise<Outcome>,
  ): Promise<Outcome | undefined> {
    const key = objectKey(step.ref.id);
    let lateOutcome: Outcome | undefined;
    const outcome = await this.#deps.requests.run({
      keys: [key],
      body: "why" in step ? step.desired : undefined,
      send: async () => {
        const sent = "why" in step ? this.#deps.announcer.send(step, request) : request();
        return this.#updateCacheAndMetrics(key, step, await sent);
      },
      onLateResult: (result) => {
        lateOutcome = result;
      },
    });
    // Only writes and deletes have `after`; acknowledgements do not.
    if (outcome === undefined && "after" in step) {
      this.#slowWrites.set(key, {
        object: plan.active.find((each) => each.step === step),
        orphan: plan.orphans.find((each) => each.step === step),
        get outcome() {
          return lateOutcome;
        },
      });
    }
    return outcome;
  }

  #updateCacheAndMetrics(key: ObjectKey, step: Step | AcknowledgeStep, outcome: Outcome): Outcome {
    const { log, metrics } = this.#setup.ports;
    const stack = this.#setup.config.name;
    if (outcome.object !== undefined) this.#deps.cache.recordWrite(key, outcome.object);
    if (outcome.kind === "deleted") this.#deps.cache.recordDelete(key);
    if ("after" in step) {
      const count = countWrites(step, outcome);
      // The metric's verb `transfer` counts steps that began with a transfer of field ownership.
      const writeVerb = outcome.kind === "written" && count === 1 ? "apply" : "transfer";
      const verb = outcome.kind === "deleted" ? "delete" : writeVerb;
      if (count > 0) metrics.written({ stack, verb, count });
    } else if (outcome.kind === "written") {
      // The metric's verb `answer` counts removals of a revert or hot-fix annotation.
      metrics.written({ stack, verb: "answer", count: 1 });
    } else if (outcome.kind === "refused") {
      const { code, message } = outcome.error;
      log.warn(`cannot complete the revert request: ${message}`, { id: key, code });
    }
    return outcome;
  }
}

/** The writes of a plan. */
export function listSteps({ active }: Plan, onlyReverts: boolean): readonly WriteStep[] {
  return active.flatMap((each) => (onlyReverts && !isRevert(each) ? [] : (each.step ?? [])));
}

/** Whether the object's step only undoes an edit or a deletion. */
function isRevert({ step, drifts }: ObjectPlan): boolean {
  return step?.why === "revert" || (step?.why === "create" && drifts.length > 0);
}

function listJobResults({ orphans }: Plan): ReadonlyMap<ObjectKey, JobResults> {
  return new Map(
    orphans.flatMap(({ jobResults, step }) =>
      jobResults && step ? [[objectKey(step.ref.id), jobResults] as const] : [],
    ),
  );
}

function hasSteps({ active, orphans }: Plan): boolean {
  return (
    active.some(({ step, acknowledge }) => (step ?? acknowledge) !== undefined) ||
    orphans.some(({ step }) => step !== undefined)
  );
}

/**
 * Restores the original plans of slow writes that have finished, so that they are recorded and
 * reported like any other write.
 */
function withSlowWritePlans(plan: Plan, finishedWrites: ReadonlyMap<ObjectKey, SlowWrite>): Plan {
  if (finishedWrites.size === 0) return plan;
  function replace(each: ObjectPlan): ObjectPlan {
    return finishedWrites.get(objectKey(each.ref.id))?.object ?? each;
  }
  return {
    ...plan,
    objects: plan.objects.map(replace),
    active: plan.active.map(replace),
    orphans: plan.orphans.map((each) => finishedWrites.get(objectKey(each.ref.id))?.orphan ?? each),
  };
}

function nameWrite({ defersRestart, why }: WriteStep): PassStep["why"] {
  return why === "restart" && defersRestart ? "change" : why;
}

function describeStep(id: string, why: PassStep["why"], { kind }: Outcome): readonly PassStep[] {
  return kind === "skipped" ? [] : [{ id, why, kind: kind === "deleted" ? "written" : kind }];
}

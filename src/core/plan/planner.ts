import type { Lint } from "../manifest/manifest.ts";
import { type ObjectKey, objectKey } from "../object/object-id.ts";
import { describeUnlisted } from "../released/lints.ts";
import {
  describeLeftOut,
  describeOtherAgents,
  describeUnseenSources,
} from "../restart/source-report.ts";
import { requestQueries, selectOrphan, type World } from "./context/world.ts";
import { decidePrune } from "./decisions/prune.ts";
import { type Deadlocks, findDeadlocks } from "./gates/deadlocks.ts";
import { planHookDeletes } from "./hooks/cleanup.ts";
import { PlanState } from "./incremental/state.ts";
import { findLive, type Look } from "./model/look.ts";
import {
  earliest,
  type ObjectPlan,
  type OrphanPlan,
  type Plan,
  type Question,
} from "./model/plan.ts";
import { findDataLoss } from "./policy/data-loss.ts";
import { findIdleRules } from "./result/idle-rules.ts";

/** One rule can produce a lint for every object. */
const LINTS_MAX = 200;

/**
 * Plans one stack, pass after pass. It keeps each object's plan with the inputs that it read, and replans only those whose inputs
 * changed. It is deterministic and does no I/O.
 */
export class Planner {
  #state: PlanState | undefined;

  /**
   * While the plan has questions, the caller adds their answers to the snapshot and calls again. Yields after each object, so
   * that the caller can let other work run.
   *
   * @param look Its maps and sets may be changed in place between calls, but not their values, `rules` or `desired`.
   * @param changed Every object for which an entry of the snapshot was added, replaced or removed since the previous call.
   */
  *planInSteps(look: Look, changed: ReadonlySet<ObjectKey> | "all"): Generator<void, Plan> {
    let state = this.#state;
    // An exception must not leave half-updated state behind.
    this.#state = undefined;
    if (state === undefined || changed === "all" || state.isOutdatedBy(look)) {
      state = new PlanState(look);
      yield* state.observe(look, []);
    } else yield* state.observe(look, changed);
    const questions = state.findCaseQuestions();
    if (questions.length === 0) yield* state.decide();
    const plan = state.world.run(Infinity, undefined, () =>
      assemblePlan(state, look, questions),
    ).value;
    this.#state = state;
    return plan;
  }
}

function assemblePlan(state: PlanState, look: Look, questions: readonly Question[]): Plan {
  const { world } = state;
  requestQueries(world, questions);
  const decided = world.questions.size === 0 ? decideAll(state) : UNDECIDED;
  const times = [
    ...[...decided.active, ...decided.orphans].map((each) => each.lookAgainAtMs),
    ...look.rules.ignore.map(({ untilMs = 0 }) => (untilMs > look.nowMs ? untilMs : undefined)),
  ];
  return {
    revision: look.desired.revision,
    questions: [...world.questions.values()],
    ...decided,
    hookState: state.hookState,
    outside: [...world.outside.values()],
    lints: findLints(world, look),
    lookAgainAtMs: earliest(times),
  };
}

type Decided = Pick<Plan, "objects" | "active" | "orphans" | "forgotten">;

const UNDECIDED: Decided = { objects: [], active: [], orphans: [], forgotten: [] };

function decideAll(state: PlanState): Decided {
  const { world } = state;
  const { objects, active } = state.readDecisions();
  const orphans = [...decidePrune(world), ...planHookDeletes(world)].map((each) =>
    withDataLoss(each, world),
  );
  const kept = new Set(orphans.map(({ ref }) => objectKey(ref.id)));
  const forgotten = [...world.select(selectLeftoverMemory).keys()].filter((key) => !kept.has(key));
  const deadlocks = findDeadlocks(world, orphans);
  const crowded = new Map(
    orphans.flatMap(({ deadlock }) =>
      deadlock ? [[deadlock.with, deadlock.message] as const] : [],
    ),
  );
  if (deadlocks.size + crowded.size === 0) return { objects, active, orphans, forgotten };
  return {
    objects: objects.map((each) => withDeadlock(each, deadlocks, crowded)),
    active: active.map((each) => withDeadlock(each, deadlocks, crowded)),
    orphans: orphans.map((each) => orphanWithDeadlock(each, deadlocks)),
    forgotten,
  };
}

/** Says which data is deleted with an orphan, also while its deletion waits. */
function withDataLoss(orphan: OrphanPlan, world: World): OrphanPlan {
  if (orphan.action === "keep") return orphan;
  const key = objectKey(orphan.ref.id);
  const live = orphan.hook ? findLive(key, world.look) : world.select(selectOrphan).get(key);
  const dataLoss = live && findDataLoss(live, world.look.rules);
  return dataLoss === undefined ? orphan : { ...orphan, dataLoss };
}

/** @param crowded Workloads for which an orphan leaves no room. */
function withDeadlock(plan: ObjectPlan, deadlocks: Deadlocks, crowded: Deadlocks): ObjectPlan {
  const key = objectKey(plan.ref.id);
  const message = deadlocks.get(key) ?? crowded.get(key);
  if (message === undefined) return plan;
  return { ...plan, conditions: [...plan.conditions, { type: "Deadlock", message }] };
}

function orphanWithDeadlock(plan: OrphanPlan, deadlocks: Deadlocks): OrphanPlan {
  const message = deadlocks.get(objectKey(plan.ref.id));
  return message === undefined ? plan : { ...plan, reason: `${plan.reason}; ${message}` };
}

function findLints(world: World, look: Look): readonly Lint[] {
  return [
    ...describeUnlisted(look.autoscalers.unlisted),
    ...describeUnseenSources(look.sources),
    ...look.memos.call(firstLints, world.select(selectManifestLints)),
    ...findIdleRules(world),
    ...look.memos.call(firstLints, world.select(selectReleaseLints)),
  ].slice(0, LINTS_MAX);
}

function firstLints(lints: ReadonlyMap<ObjectKey, readonly Lint[]>): readonly Lint[] {
  return [...lints.values()].flat().slice(0, LINTS_MAX);
}

function selectManifestLints(
  key: ObjectKey,
  { cases, look: { rules } }: World,
): readonly Lint[] | undefined {
  const manifest = cases.get(key)?.manifest;
  return (
    manifest &&
    unlessEmpty([
      ...describeOtherAgents([manifest], rules.manager),
      ...describeLeftOut([manifest], rules.restarts),
    ])
  );
}

function selectReleaseLints(key: ObjectKey, { cases }: World): readonly Lint[] | undefined {
  return unlessEmpty(cases.get(key)?.lints);
}

function selectLeftoverMemory(key: ObjectKey, { cases, look }: World): true | undefined {
  return !cases.has(key) && look.memory.has(key) ? true : undefined;
}

function unlessEmpty<Item>(items: readonly Item[] | undefined): readonly Item[] | undefined {
  return items?.length === 0 ? undefined : items;
}

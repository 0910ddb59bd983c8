import { type ObjectId, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import type { GateOverride } from "../../rollout/gates/result.ts";
import type { Blocker } from "../../rollout/verdict.ts";
import { type PlanContext, requestQueries, withoutQueries } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { evaluateEdges, type GatedWrite } from "../gates/edges.ts";
import { requestExternals } from "../gates/external.ts";
import { explainByOtherStacks } from "../gates/other-stacks.ts";
import { findVersionChange } from "../gates/version-change.ts";
import type { VersionChange } from "../model/announcement.ts";
import { originText } from "../model/mode.ts";
import { earliest } from "../model/plan.ts";
import { explainSkip } from "../model/skip.ts";
import { FRESH_READ_RULES, GATE_RULES } from "../rules/apply/order.ts";
import { checkStackDependencies } from "../rules/apply/stack-dependencies.ts";
import { runRules } from "../rules/rule.ts";

/** The result of the gate rules for one write. */
export interface GateDecision {
  readonly blockers: readonly Blocker[];
  readonly overrides: readonly GateOverride[];
  /** A query is outstanding, so the result is provisional. */
  readonly hasQueries: boolean;
  /**
   * The write is deferred to the next pass, which follows at once. This happens to a revert whose
   * target is about to be created, and to a workload if this pass writes one of its Secrets or
   * ConfigMaps and the new content is not known yet.
   */
  readonly waitsForNextPass: boolean;
  /** Targets with a write in this plan that must succeed first. */
  readonly after: readonly ObjectKey[];
  /** When the first timed blocker ends. */
  readonly untilMs: number | undefined;
  readonly versionChange?: VersionChange | undefined;
}

/** The provisional decision until the stacks of `dependsOn` have been queried. */
const WAITING_FOR_STACK_QUERIES: GateDecision = {
  blockers: [],
  overrides: [],
  hasQueries: true,
  waitsForNextPass: true,
  after: [],
  untilMs: undefined,
};

/** Runs `GATE_RULES` for one write, and `FRESH_READ_RULES` if no gate blocks it. */
export function decideGates(
  item: ObjectState,
  context: PlanContext,
  write: GatedWrite,
): GateDecision {
  // The stacks of `dependsOn` are queried first, before any target is read.
  const stackCheck = checkStackDependencies({ item, write, context });
  if (stackCheck.kind === "needs") {
    requestQueries(context, stackCheck.queries);
    return WAITING_FOR_STACK_QUERIES;
  }
  const edges = evaluateEdges(item, context, write);
  requestQueries(context, edges.queries);
  requestExternals(context, edges.externals);
  const subject = { item, write, edges, context };
  const gateResult = runRules(GATE_RULES, subject);
  const hasBlockers = gateResult.holds.some(({ blockers }) => blockers !== undefined);
  const versionChange = hasBlockers ? undefined : findVersionChange(subject);
  const results = hasBlockers
    ? [gateResult]
    : [gateResult, runRules(FRESH_READ_RULES, { ...subject, versionChange })];
  const holds = results.flatMap((each) => each.holds);
  const allBlockers = holds.flatMap((each) => each.blockers ?? []);
  const { value: blockers, queries } =
    write.kind === "change"
      ? explainByOtherStacks(item, allBlockers, context)
      : withoutQueries(allBlockers.filter(({ to }) => !isAboutToBeCreated(to, context)));
  requestQueries(context, queries);
  const waitsForCreate = allBlockers.length > 0 && blockers.length === 0;
  return {
    blockers: blockers.map((each) => withNote(each, context)),
    overrides: [...edges.gates, edges.skew].flatMap((each) => each.overrides),
    hasQueries: queries.length > 0 || results.some(({ hasQueries }) => hasQueries),
    waitsForNextPass: waitsForCreate || holds.some((each) => each.waitsForNextPass === true),
    // `sent`: the target is written earlier in this pass.
    after: edges.targets.flatMap(({ endpoint }) =>
      endpoint.change === "sent" ? [objectKey(endpoint.id)] : [],
    ),
    untilMs: earliest(results.map(({ untilMs }) => untilMs)),
    versionChange,
  };
}

/**
 * Whether an absent object is created in this pass or the next. Its version is unknown until then,
 * so a revert that depends on it waits for the next pass instead of reporting a blocker.
 */
function isAboutToBeCreated(id: ObjectId, context: PlanContext): boolean {
  const key = objectKey(id);
  const plan = context.decided.get(key);
  if (plan === undefined || context.states.get(key)?.live !== undefined) return false;
  return plan.waitsForNextPass || plan.step !== undefined;
}

/**
 * Adds a note to a blocker whose target Lockstep does not update, because that gate will not open
 * by itself.
 */
function withNote(blocker: Blocker, context: PlanContext): Blocker {
  const item = context.states.get(objectKey(blocker.to));
  const note = item === undefined ? undefined : explainNotUpdated(item);
  return note === undefined ? blocker : { ...blocker, note };
}

/** Why Lockstep does not update the object; `undefined` if it does. */
function explainNotUpdated({ live, mode, skipStatus }: ObjectState): string | undefined {
  if (mode.mode === "off") return `its mode is off${originText(mode)}`;
  if (skipStatus.skip !== undefined) return explainSkip(skipStatus.skip);
  if (mode.mode === "observe") return `it is not updated in mode observe${originText(mode)}`;
  const isCreateOnlyAndExists = mode.mode === "create-only" && live !== undefined;
  return isCreateOnlyAndExists
    ? `it is not updated in mode create-only${originText(mode)}`
    : undefined;
}

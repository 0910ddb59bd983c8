import {
  decidePreflight,
  isKnownImmutable,
  type PreflightDecision,
  type PreflightInput,
} from "../apply/preflight.ts";
import {
  explainImmutable,
  explainRejectedReplacement,
  mayRecreate,
  probeRecreation,
} from "../apply/recreate.ts";
import { planOwnershipRelease, planStep } from "../apply/step.ts";
import { type PlanContext, requestQueries } from "../context/plan-context.ts";
import type { CandidateWrite, DesiredObject } from "../desired/desired-object.ts";
import { isDesiredApplied } from "../desired/live-match.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { type DriftDecision, decideDrift, NO_DRIFT, needsRevert } from "../drift/detection.ts";
import { decideFights } from "../drift/fights.ts";
import { findReverted, isRevertRequested, planRevert, revertScopeOf } from "../drift/revert.ts";
import { findOverrides } from "../gates/edges.ts";
import { requestExternals } from "../gates/external.ts";
import { earliest, keepsDesiredState, type ObjectPlan, type Query } from "../model/plan.ts";
import type { WriteError } from "../model/snapshot.ts";
import { findSourceQueries } from "../restart/sources.ts";
import { acknowledgeRevertRequest } from "../result/conditions.ts";
import { type Decision, NOTHING_DECIDED } from "../result/decision.ts";
import { describePlan } from "../result/object-plan.ts";
import { OBJECT_RULES, WRITE_RULES } from "../rules/apply/order.ts";
import { runRules } from "../rules/rule.ts";
import { canKeepPods } from "../statefulsets/claims.ts";
import { decideGates, type GateDecision } from "./gates.ts";

/**
 * Decides one object: what it would write (Git's change first, else the last applied intent against drift), and what stands
 * against it. A shut gate holds the whole pending change; drift against the last applied intent is still reverted.
 */
export function decideObject(item: ObjectState, context: PlanContext): ObjectPlan {
  if (item.ended !== undefined) return describePlan(item, context, NOTHING_DECIDED);
  const {
    holds: [hold],
    untilMs,
  } = runRules(OBJECT_RULES, { item, context });
  if (hold !== undefined) {
    const held = { ...NOTHING_DECIDED, ...hold, untilMs };
    return describePlan(item, context, withHeldStep(item, held, context));
  }
  const drift = item.live === undefined ? NO_DRIFT : decideDrift(item, item.live, context);
  requestQueries(context, drift.queries);
  if (item.skipping.skip !== undefined) {
    const skipped = { ...NOTHING_DECIDED, drift, hasQueries: drift.hasQueries, isSkipped: true };
    return describePlan(item, context, skipped);
  }
  const decision = withOwnershipRelease(item, decideWrites(item, drift, context), context);
  return describePlan(
    item,
    context,
    withHeldStep(item, acknowledgeRevertRequest(item, decision), context),
  );
}

function withHeldStep(item: ObjectState, decision: Decision, { snapshot }: PlanContext): Decision {
  const { step, drift, hasQueries } = decision;
  const isHeld = item.isPending && (step === undefined || keepsDesiredState(step));
  if (snapshot.isSinglePass !== true || hasQueries || !isHeld) return decision;
  return {
    ...decision,
    heldStep: planStep(item, { ...changeOf(item), drift, after: [] }, snapshot),
  };
}

/** A write takes along what is to be released; without one it is given up by itself. No gate holds that: no value changes. */
function withOwnershipRelease(
  item: ObjectState,
  decision: Decision,
  { snapshot }: PlanContext,
): Decision {
  const { live } = item;
  const isReady = live !== undefined && item.owner.kind === "ours" && !isDecided(decision);
  if (!isReady || !item.hasOwnedReleases || isRevertRequested(item)) return decision;
  return { ...decision, step: planOwnershipRelease(item, live, snapshot) };
}

/** The first of the intended writes that may go, or what stands against them. */
function decideWrites(item: ObjectState, drift: DriftDecision, context: PlanContext): Decision {
  const { overrides = [], externals = [] } = item.isPending ? {} : findOverrides(item, context);
  requestExternals(context, externals);
  const fight = decideFights(item, drift, context.snapshot);
  const start = { drift, fight, overrides, scope: revertScopeOf(item), refusal: drift.refusal };
  return listCandidateWrites(item, { drift, fight }).reduce<Decision>(
    (before, candidate) =>
      isDecided(before) ? before : decideWrite({ item, ...candidate, before }, context),
    { ...NOTHING_DECIDED, ...start, hasQueries: drift.hasQueries },
  );
}

/**
 * In the order in which they are tried; a change that may go makes the revert needless. A fight puts off reverts alone: what Git
 * changes is written, and takes back what others hold. Whoever asks for a revert under another mode than `enforce` asks for no
 * change.
 */
function listCandidateWrites(
  item: ObjectState,
  { drift, fight }: Pick<Decision, "drift" | "fight">,
): readonly Pick<WriteAttempt, "write" | "drift">[] {
  const { lastApplied, live, mode } = item;
  if (mode.mode === "create-only" && live !== undefined && !isRevertRequested(item)) return [];
  const changes = isChangeWanted(item) ? [{ write: changeOf(item), drift }] : [];
  if (lastApplied.kind !== "known" || fight?.isDeferred === true) return changes;
  return [...changes, ...listReverts(item, drift, lastApplied.desired)];
}

/** Back to the last applied intent, with what is to be noted about the sources; that is noted alone where nothing differs. */
function listReverts(
  item: ObjectState,
  drift: DriftDecision,
  desired: DesiredObject,
): readonly Pick<WriteAttempt, "write" | "drift">[] {
  const scope = revertScopeOf(item);
  const { record } = item.restart;
  const target = scope === "all" && record !== undefined ? record : desired;
  const isDrifted = item.live === undefined || findReverted(drift, scope).length > 0;
  if (isDrifted) return [planRevert(target, drift, scope)];
  if (record === undefined || isRevertRequested(item)) return [];
  return [{ write: { kind: "revert", desired: record, why: "record" }, drift }];
}

function changeOf({ restart, wanted }: ObjectState): CandidateWrite {
  const isForSources = restart.isDue && restart.isAlone;
  return { kind: "change", desired: wanted, ...(isForSources ? { why: "restart" } : {}) };
}

function isChangeWanted(item: ObjectState): boolean {
  return !isDesiredApplied(item) && !isRevertRequested(item);
}

/** Nothing more can be decided: a step is planned, or an answer is missing. */
function isDecided(decision: Decision): boolean {
  return decision.hasQueries || decision.step !== undefined;
}

interface WriteAttempt extends Pick<PreflightInput, "item" | "write" | "drift"> {
  /** What was decided on the write that was tried before. */
  readonly before: Decision;
}

function decideWrite(attempt: WriteAttempt, context: PlanContext): Decision {
  const { item, write, before } = attempt;
  const {
    holds: [hold],
    untilMs,
  } = runRules(WRITE_RULES, { item, write, earlierError: before.refusal, context });
  if (hold === undefined) return decideAttempt(attempt, context);
  return { ...before, ...hold, untilMs: earliest([before.untilMs, untilMs]) };
}

function decideAttempt(attempt: WriteAttempt, context: PlanContext): Decision {
  const { item, write } = attempt;
  const isRecreatable = mayRecreate(item, write, context.snapshot.rules);
  // Where it can only be made anew, the server is asked again once that may be done.
  const isRecreate = isRecreatable && isKnownImmutable(item, write);
  const body = write.desired.expected;
  const gates = decideGates(item, context, { kind: write.kind, body, isRecreate });
  const areGatesOpen = isOpen(gates);
  const preflight = decidePreflight({ ...attempt, areGatesOpen, isRecreatable }, context);
  if (preflight.kind === "asking") requestQueries(context, preflight.queries);
  const refusal = errorOf(preflight);
  if (isRecreatable && refusal?.code === "immutable") {
    return decideRecreation(attempt, { preflight, refusal }, context);
  }
  const seen = addFindings(attempt, gates, preflight, context);
  return mayProceed(gates, preflight) ? acceptWrite(attempt, { seen, gates }, context) : seen;
}

/** What was decided before, with what gates and preflight say of this write. */
function addFindings(
  { item, write, before }: WriteAttempt,
  gates: GateDecision,
  preflight: PreflightDecision,
  context: PlanContext,
): Decision {
  const refusal = errorOf(preflight);
  return {
    ...before,
    blockers: before.blockers.length > 0 ? before.blockers : gates.blockers,
    untilMs:
      before.blockers.length > 0 ? before.untilMs : earliest([before.untilMs, gates.untilMs]),
    overrides: before.overrides.length > 0 ? before.overrides : gates.overrides,
    preflight: preflight.nextHistory ?? before.preflight,
    hasQueries: gates.hasQueries || preflight.kind === "asking",
    waitsForNextPass: gates.waitsForNextPass,
    refusal:
      refusal === undefined
        ? before.refusal
        : explainImmutable(item, write, refusal, context.snapshot.rules),
  };
}

function errorOf(preflight: PreflightDecision): WriteError | undefined {
  return preflight.kind === "refused" ? preflight.refusal : undefined;
}

/** Whether it may go by all that is known. What is still asked counts as answered well. */
function mayProceed(gates: GateDecision, preflight: PreflightDecision): boolean {
  return isOpen(gates) && (preflight.kind === "passed" || preflight.kind === "asking");
}

function isOpen({ blockers, waitsForNextPass: waitsForSnapshot }: GateDecision): boolean {
  return blockers.length === 0 && !waitsForSnapshot;
}

/**
 * A create is decided on a GET of this very pass: the cache cannot tell "absent" from "without our label". While anything
 * is asked the step is a sketch that nobody acts on; it counts for the objects that come after, so that a chain of them
 * asks all its questions in one round.
 */
function acceptWrite(
  { item, write, drift }: WriteAttempt,
  free: { readonly seen: Decision; readonly gates: GateDecision },
  context: PlanContext,
): Decision {
  const isAbsenceCached = item.live === undefined && !context.snapshot.freshlyRead.has(item.key);
  const queries: readonly Query[] = [
    ...(isAbsenceCached ? [{ ask: "object", ref: item.ref } as const] : []),
    ...(write.kind === "change" ? findSourceQueries(item, context) : []),
  ];
  requestQueries(context, queries);
  return {
    ...free.seen,
    // What the server says of the last applied intent is no news once the next one goes.
    refusal: write.kind === "change" ? undefined : free.seen.refusal,
    hasQueries: free.seen.hasQueries || queries.length > 0,
    step: planStep(item, { ...write, drift, after: free.gates.after }, context.snapshot),
  };
}

/**
 * The old one goes first; without it, the new one is a create like any other, so the gates are asked as for one: else it would
 * go and could not come back. That the update is refused says nothing of the create: it goes only once the server would take
 * the new one.
 */
function decideRecreation(
  attempt: WriteAttempt,
  seen: { readonly preflight: PreflightDecision; readonly refusal: WriteError },
  context: PlanContext,
): Decision {
  const { item, write, drift, before } = attempt;
  const { kind, desired } = write;
  const gates = decideGates(item, context, { kind, body: desired.body, isRecreate: true });
  const held = { ...addFindings(attempt, gates, seen.preflight, context), refusal: before.refusal };
  if (!isOpen(gates) || mustRevertFirst(attempt)) return held;
  const { value: probe, queries } = probeRecreation(item, desired, context);
  requestQueries(context, queries);
  if (probe === undefined) return { ...held, hasQueries: true };
  if (probe.kind === "impossible")
    return { ...held, refusal: explainRejectedReplacement(seen.refusal, probe) };
  const step = planStep(item, { ...write, drift, after: gates.after }, context.snapshot);
  const pods = canKeepPods(item) ? { keepsPods: true } : {};
  return { ...held, refusal: undefined, step: { ...step, why: "recreate", transfer: [], ...pods } };
}

/**
 * What others did is never a reason to delete: while the server lets it be taken back, that comes first, and whether Git's change
 * is still refused is seen afterwards.
 */
function mustRevertFirst({ item, drift }: WriteAttempt): boolean {
  const isForeign = drift.moves.length > 0 && drift.found.some(needsRevert);
  return isForeign && item.lastApplied.kind === "known" && !drift.isImmutable;
}

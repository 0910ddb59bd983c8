import {
  decidePreflight,
  isKnownImmutable,
  type PreflightDecision,
  type PreflightQuestion,
} from "../apply/preflight.ts";
import { explainImmutable, explainKept, mayRecreate, probeRecreation } from "../apply/recreate.ts";
import { planRelease, planStep } from "../apply/step.ts";
import { requestQueries, type World } from "../context/world.ts";
import type { IntendedWrite, Intent } from "../desired/intent.ts";
import { carriesWanted } from "../desired/live-match.ts";
import type { ObjectCase } from "../desired/object-case.ts";
import { type DriftDecision, decideDrift, isToRevert, NO_DRIFT } from "../drift/detection.ts";
import { decideFights } from "../drift/fights.ts";
import { findReverted, isRevertAsked, planRevert, scopeOf } from "../drift/revert.ts";
import { findOverrides } from "../gates/edges.ts";
import { requestExternals } from "../gates/external.ts";
import type { WriteRefusal } from "../model/look.ts";
import { earliest, isOfNoChange, type ObjectPlan, type Question } from "../model/plan.ts";
import { findSourceQueries } from "../restart/sources.ts";
import { answerRequest } from "../result/conditions.ts";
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
export function decideObject(item: ObjectCase, world: World): ObjectPlan {
  if (item.ended !== undefined) return describePlan(item, world, NOTHING_DECIDED);
  const {
    holds: [hold],
    untilMs,
  } = runRules(OBJECT_RULES, { item, world });
  if (hold !== undefined) {
    const held = { ...NOTHING_DECIDED, ...hold, untilMs };
    return describePlan(item, world, withHeldStep(item, held, world));
  }
  const drift = item.live === undefined ? NO_DRIFT : decideDrift(item, item.live, world);
  requestQueries(world, drift.queries);
  if (item.skipping.skip !== undefined) {
    const skipped = { ...NOTHING_DECIDED, drift, isAsking: drift.isAsking, isSkipped: true };
    return describePlan(item, world, skipped);
  }
  const decision = withRelease(item, decideWrites(item, drift, world), world);
  return describePlan(item, world, withHeldStep(item, answerRequest(item, decision), world));
}

function withHeldStep(item: ObjectCase, decision: Decision, { look }: World): Decision {
  const { step, drift, isAsking } = decision;
  const isHeld = item.isPending && (step === undefined || isOfNoChange(step));
  if (look.isOnlyLook !== true || isAsking || !isHeld) return decision;
  return { ...decision, heldStep: planStep(item, { ...changeOf(item), drift, after: [] }, look) };
}

/** A write takes along what is to be released; without one it is given up by itself. No gate holds that: no value changes. */
function withRelease(item: ObjectCase, decision: Decision, { look }: World): Decision {
  const { live } = item;
  const isReady = live !== undefined && item.owner.kind === "ours" && !isSettled(decision);
  if (!isReady || !item.hasOwnedReleases || isRevertAsked(item)) return decision;
  return { ...decision, step: planRelease(item, live, look) };
}

/** The first of the intended writes that may go, or what stands against them. */
function decideWrites(item: ObjectCase, drift: DriftDecision, world: World): Decision {
  const { overrides = [], externals = [] } = item.isPending ? {} : findOverrides(item, world);
  requestExternals(world, externals);
  const fight = decideFights(item, drift, world.look);
  const start = { drift, fight, overrides, scope: scopeOf(item), refusal: drift.refusal };
  return intendedWrites(item, { drift, fight }).reduce<Decision>(
    (before, intended) =>
      isSettled(before) ? before : decideWrite({ item, ...intended, before }, world),
    { ...NOTHING_DECIDED, ...start, isAsking: drift.isAsking },
  );
}

/**
 * In the order in which they are tried; a change that may go makes the revert needless. A fight puts off reverts alone: what Git
 * changes is written, and takes back what others hold. Whoever asks for a revert under another mode than `enforce` asks for no
 * change.
 */
function intendedWrites(
  item: ObjectCase,
  { drift, fight }: Pick<Decision, "drift" | "fight">,
): readonly Pick<WriteQuestion, "write" | "drift">[] {
  const { lastApplied, live, mode } = item;
  if (mode.mode === "create-only" && live !== undefined && !isRevertAsked(item)) return [];
  const changes = isChangeWanted(item) ? [{ write: changeOf(item), drift }] : [];
  if (lastApplied.kind !== "known" || fight?.isHeldOff === true) return changes;
  return [...changes, ...writesBack(item, drift, lastApplied.intent)];
}

/** Back to the last applied intent, with what is to be noted about the sources; that is noted alone where nothing differs. */
function writesBack(
  item: ObjectCase,
  drift: DriftDecision,
  intent: Intent,
): readonly Pick<WriteQuestion, "write" | "drift">[] {
  const scope = scopeOf(item);
  const { record } = item.restart;
  const noted = scope === "all" && record !== undefined ? record : intent;
  const isDrifted = item.live === undefined || findReverted(drift, scope).length > 0;
  if (isDrifted) return [planRevert(noted, drift, scope)];
  if (record === undefined || isRevertAsked(item)) return [];
  return [{ write: { kind: "revert", intent: record, why: "record" }, drift }];
}

function changeOf({ restart, wanted }: ObjectCase): IntendedWrite {
  const isForSources = restart.isDue && restart.isAlone;
  return { kind: "change", intent: wanted, ...(isForSources ? { why: "restart" } : {}) };
}

function isChangeWanted(item: ObjectCase): boolean {
  return !carriesWanted(item) && !isRevertAsked(item);
}

/** Nothing more can be decided: a step is planned, or an answer is missing. */
function isSettled(decision: Decision): boolean {
  return decision.isAsking || decision.step !== undefined;
}

interface WriteQuestion extends Pick<PreflightQuestion, "item" | "write" | "drift"> {
  /** What was decided on the write that was tried before. */
  readonly before: Decision;
}

function decideWrite(question: WriteQuestion, world: World): Decision {
  const { item, write, before } = question;
  const {
    holds: [hold],
    untilMs,
  } = runRules(WRITE_RULES, { item, write, earlierError: before.refusal, world });
  if (hold === undefined) return decideAttempt(question, world);
  return { ...before, ...hold, untilMs: earliest([before.untilMs, untilMs]) };
}

function decideAttempt(question: WriteQuestion, world: World): Decision {
  const { item, write } = question;
  const isRecreatable = mayRecreate(item, write, world.look.rules);
  // Where it can only be made anew, the server is asked again once that may be done.
  const isMadeAnew = isRecreatable && isKnownImmutable(item, write);
  const body = write.intent.expected;
  const gates = decideGates(item, world, { kind: write.kind, body, isMadeAnew });
  const isReleased = isOpen(gates);
  const preflight = decidePreflight({ ...question, isReleased, isRecreatable }, world);
  if (preflight.kind === "asking") requestQueries(world, preflight.queries);
  const refusal = refusalOf(preflight);
  if (isRecreatable && refusal?.code === "immutable") {
    return decideRecreation(question, { preflight, refusal }, world);
  }
  const seen = addFindings(question, gates, preflight, world);
  return isFree(gates, preflight) ? takeWrite(question, { seen, gates }, world) : seen;
}

/** What was decided before, with what gates and preflight say of this write. */
function addFindings(
  { item, write, before }: WriteQuestion,
  gates: GateDecision,
  preflight: PreflightDecision,
  world: World,
): Decision {
  const refusal = refusalOf(preflight);
  return {
    ...before,
    blockers: before.blockers.length > 0 ? before.blockers : gates.blockers,
    untilMs:
      before.blockers.length > 0 ? before.untilMs : earliest([before.untilMs, gates.untilMs]),
    overrides: before.overrides.length > 0 ? before.overrides : gates.overrides,
    preflight: preflight.learned ?? before.preflight,
    isAsking: gates.isAsking || preflight.kind === "asking",
    waitsForLook: gates.waitsForLook,
    refusal:
      refusal === undefined
        ? before.refusal
        : explainImmutable(item, write, refusal, world.look.rules),
  };
}

function refusalOf(preflight: PreflightDecision): WriteRefusal | undefined {
  return preflight.kind === "refused" ? preflight.refusal : undefined;
}

/** Whether it may go by all that is known. What is still asked counts as answered well. */
function isFree(gates: GateDecision, preflight: PreflightDecision): boolean {
  return isOpen(gates) && (preflight.kind === "passed" || preflight.kind === "asking");
}

function isOpen({ blockers, waitsForLook }: GateDecision): boolean {
  return blockers.length === 0 && !waitsForLook;
}

/**
 * A create is decided on a GET of this very pass: the cache cannot tell "absent" from "without our label". While anything
 * is asked the step is a sketch that nobody acts on; it counts for the objects that come after, so that a chain of them
 * asks all its questions in one round.
 */
function takeWrite(
  { item, write, drift }: WriteQuestion,
  free: { readonly seen: Decision; readonly gates: GateDecision },
  world: World,
): Decision {
  const isAbsenceCached = item.live === undefined && !world.look.freshlySeen.has(item.key);
  const queries: readonly Question[] = [
    ...(isAbsenceCached ? [{ ask: "object", ref: item.ref } as const] : []),
    ...(write.kind === "change" ? findSourceQueries(item, world) : []),
  ];
  requestQueries(world, queries);
  return {
    ...free.seen,
    // What the server says of the last applied intent is no news once the next one goes.
    refusal: write.kind === "change" ? undefined : free.seen.refusal,
    isAsking: free.seen.isAsking || queries.length > 0,
    step: planStep(item, { ...write, drift, after: free.gates.after }, world.look),
  };
}

/**
 * The old one goes first; without it, the new one is a create like any other, so the gates are asked as for one: else it would
 * go and could not come back. That the update is refused says nothing of the create: it goes only once the server would take
 * the new one.
 */
function decideRecreation(
  question: WriteQuestion,
  seen: { readonly preflight: PreflightDecision; readonly refusal: WriteRefusal },
  world: World,
): Decision {
  const { item, write, drift, before } = question;
  const { kind, intent } = write;
  const gates = decideGates(item, world, { kind, body: intent.body, isMadeAnew: true });
  const held = { ...addFindings(question, gates, seen.preflight, world), refusal: before.refusal };
  if (!isOpen(gates) || isToGoBackFirst(question)) return held;
  const { value: probe, queries } = probeRecreation(item, intent, world);
  requestQueries(world, queries);
  if (probe === undefined) return { ...held, isAsking: true };
  if (probe.kind === "impossible") return { ...held, refusal: explainKept(seen.refusal, probe) };
  const step = planStep(item, { ...write, drift, after: gates.after }, world.look);
  const pods = canKeepPods(item) ? { keepsPods: true } : {};
  return { ...held, refusal: undefined, step: { ...step, why: "recreate", transfer: [], ...pods } };
}

/**
 * What others did is never a reason to delete: while the server lets it be taken back, that comes first, and whether Git's change
 * is still refused is seen afterwards.
 */
function isToGoBackFirst({ item, drift }: WriteQuestion): boolean {
  const isForeign = drift.moves.length > 0 && drift.found.some(isToRevert);
  return isForeign && item.lastApplied.kind === "known" && !drift.isUnchangeable;
}

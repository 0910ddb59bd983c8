import { groupBy } from "../base/group-by.ts";
import { haveSameItems } from "../base/memoize.ts";
import { noteTransferred } from "../drift/attribution.ts";
import { noteReverts } from "../drift/fights/history.ts";
import type { Edge } from "../graph/model/edge.ts";
import { appliedDigestOf } from "../inputs/render-digest.ts";
import type { JsonObject } from "../object/json.ts";
import { uidOf } from "../object/live-object.ts";
import { type ObjectKey, type ObjectRef, objectKey } from "../object/object-id.ts";
import { noteRestart, paceRules } from "../restart/rate-limit.ts";
import { expectReaction } from "../rollout/owned/reaction.ts";
import type { StepResult } from "../status/summary.ts";
import { ownedDigest } from "./drift/detection.ts";
import {
  isOrphanGone,
  isSameMemory,
  type Look,
  NO_MEMORY,
  type ObjectMemory,
  type WriteRefusal,
} from "./model/look.ts";
import { DELETE_HASH, type ObjectPlan, type OrphanPlan, type Plan } from "./model/plan.ts";
import { isWebhookConfiguration } from "./webhooks/rejections.ts";

/** First and longest wait before a refused write is tried again, in milliseconds; doubled at each refusal. */
const BACK_OFF = {
  "after-wait": { firstMs: 1_000, longestMs: 60_000 },
  "after-change": { firstMs: 30_000, longestMs: 600_000 },
  never: { firstMs: 600_000, longestMs: 600_000 },
} as const;

/** How long a quota or an admission cache may lag behind a write. */
const LAG_MS = 2_000;

/** With the object that the server returned for a write. */
type Outcome = StepResult & { readonly object?: JsonObject };

/** The entries of `look.memory` that a pass changes; `undefined` removes one. */
export function learnChanges(
  plan: Plan,
  outcomes: ReadonlyMap<ObjectKey, Outcome>,
  look: Look,
): ReadonlyMap<ObjectKey, ObjectMemory | undefined> {
  const orphans = plan.orphans
    .filter(({ action }) => action !== "keep")
    .map(({ ref }) => objectKey(ref.id));
  const hasWebhookChanged = [...plan.active, ...plan.orphans].some(
    ({ ref }) =>
      isWebhookConfiguration(ref.id) &&
      ["written", "deleted"].includes(outcomes.get(objectKey(ref.id))?.kind ?? ""),
  );
  const objects = plan.active.map((each) => {
    const key = objectKey(each.ref.id);
    const memory = noteOrphans(learnOutcome(each, outcomes.get(key), look), orphans);
    if (memory.refused === undefined) return [key, memory] as const;
    if (hasWebhookChanged && memory.refused.refusal.code === "webhook-failed") {
      // The API server takes a moment to load the new configuration.
      const retry = { attempts: 0, retryAtMs: look.nowMs + LAG_MS, isOutdated: true } as const;
      return [key, { ...memory, refused: { ...memory.refused, ...retry } }] as const;
    }
    const targets = look.memos.call(indexEdges, look.desired.graph.edges).get(key) ?? [];
    const isUnblocked = targets.some(
      ({ target }) => outcomes.get(objectKey(target))?.kind === "written",
    );
    return [key, isUnblocked ? withoutBackOff(memory) : memory] as const;
  });
  const learned = new Map([
    ...objects,
    ...plan.orphans.flatMap((each) => learnDelete(each, outcomes, look)),
  ]);
  return new Map([
    ...[...learned].filter(([key, memory]) => !isSameMemory(look.memory.get(key), memory)),
    ...plan.forgotten.map((key) => [key, undefined] as const),
  ]);
}

function noteOrphans(memory: ObjectMemory, orphans: readonly ObjectKey[]): ObjectMemory {
  const { refused } = memory;
  if (refused === undefined || haveSameItems(refused.orphans ?? [], orphans)) return memory;
  return { ...memory, refused: { ...refused, orphans } };
}

/** Of an orphan a refused delete is remembered, until its time to be tried again has come, and the mode that Git gave it. */
function learnDelete(
  { ref, step }: OrphanPlan,
  outcomes: ReadonlyMap<ObjectKey, StepResult>,
  look: Look,
): readonly (readonly [ObjectKey, ObjectMemory])[] {
  const key = objectKey(ref.id);
  const before = look.memory.get(key);
  const outcome = outcomes.get(key);
  if (outcome?.kind === "refused") {
    const refused = { intentHash: DELETE_HASH, refusal: outcome.refusal };
    return [[key, { ...withLasting(before), ...backOff(ref, refused, look) }]];
  }
  const isWaiting = step === undefined || outcome?.kind === "skipped";
  if (before === undefined) return [];
  return [[key, isWaiting ? before : withLasting(before)]];
}

/** What outlives a delete until the object is gone: its mode, and who fought for it. */
function withLasting(before: ObjectMemory | undefined): ObjectMemory {
  const { ownMode, fights } = before ?? NO_MEMORY;
  return { ...NO_MEMORY, ownMode, fights };
}

function learnOutcome(plan: ObjectPlan, outcome: Outcome | undefined, look: Look): ObjectMemory {
  const lostRaces = countLostRaces(plan, outcome);
  const fights = countReverts(plan, outcome, look);
  const transferred = learnTransferred(plan, outcome);
  const restarts = countRestarts(plan, outcome, look);
  return { ...learnResult(plan, outcome, look), lostRaces, fights, restarts, transferred };
}

/** What Git changes takes contents along: that is no restart for a source's sake. */
function countRestarts(
  { learned, step }: ObjectPlan,
  outcome: StepResult | undefined,
  { rules, nowMs }: Look,
): ObjectMemory["restarts"] {
  if (outcome?.kind !== "written" || step?.why !== "restart") return learned.restarts;
  const at = { rules: paceRules(rules.restarts, rules.fights), nowMs };
  return noteRestart(learned.restarts, step.restartsFor, at);
}

function learnTransferred(
  { learned, drifts }: ObjectPlan,
  outcome: StepResult | undefined,
): ObjectMemory["transferred"] {
  if (outcome?.kind === "written" || outcome?.kind === "deleted") return NO_MEMORY.transferred;
  if (!isHalfDone(outcome)) return learned.transferred;
  const reverted = drifts.filter(({ action }) => action === "reverted");
  return noteTransferred(reverted.map(({ drift }) => drift));
}

/** Ownership was transferred, and the apply did not come to pass. */
function isHalfDone(outcome: StepResult | undefined): boolean {
  const mayBe = outcome?.kind === "conflict" || outcome?.kind === "refused";
  return mayBe && outcome.isHalfDone === true;
}

/** A transfer without its apply took something from somebody, too: who answers each of them fights. */
function countReverts(
  { learned, takesBack }: ObjectPlan,
  outcome: StepResult | undefined,
  { rules, nowMs }: Look,
): ObjectMemory["fights"] {
  const hasWritten = outcome?.kind === "written" || isHalfDone(outcome);
  if (!hasWritten) return learned.fights;
  return noteReverts(learned.fights, takesBack, { rules: rules.fights, nowMs });
}

function countLostRaces(plan: ObjectPlan, outcome: StepResult | undefined): number {
  const { lostRaces } = plan.learned;
  if (outcome?.kind === "skipped") return lostRaces;
  return plan.isUnsettled || outcome?.kind === "conflict" ? lostRaces + 1 : 0;
}

function learnResult(plan: ObjectPlan, outcome: Outcome | undefined, look: Look): ObjectMemory {
  // What is made anew is no revert of what was, and what refused the change is gone.
  if (outcome?.kind === "deleted") return withLasting(plan.learned);
  const { learned } = plan;
  const after = learnStep(plan, outcome, look);
  // A refused change leaves room for a revert in the same pass: what that one taught is kept, too.
  const preflighted = freshPreflightRefusal(plan, look);
  if (preflighted !== undefined) return { ...after, ...backOff(plan.ref, preflighted, look) };
  const isRefused = outcome?.kind === "refused" && plan.step !== undefined;
  if (!isRefused) return after;
  const { intentHash } = plan.step;
  return { ...learned, ...backOff(plan.ref, { intentHash, refusal: outcome.refusal }, look) };
}

function learnStep(
  { learned, step }: ObjectPlan,
  outcome: Outcome | undefined,
  look: Look,
): ObjectMemory {
  if (step === undefined || outcome === undefined) return learned;
  if (outcome.kind !== "written" || outcome.object === undefined) return learned;
  // Values are as they were, and what is owned is not: it is verified at the next look.
  if (step.why === "release") return { ...learned, verified: undefined };
  const reaction = expectReaction(look.readings.get(objectKey(step.ref.id)), outcome.object);
  return {
    ...learned,
    verified:
      step.isPartial === true
        ? undefined
        : { intentHash: step.intentHash, ownedDigest: ownedDigest(outcome.object, look) },
    uid: uidOf(outcome.object),
    appliedRevision: step.revision,
    appliedDigest: appliedDigestOf(step.intent),
    refused: undefined,
    progress: reaction && { fingerprint: "", sinceMs: look.nowMs, reaction },
    sourcesChangedAtMs: step.restartsFor.length > 0 ? undefined : learned.sourcesChangedAtMs,
  };
}

interface Refused {
  readonly intentHash: string;
  readonly refusal: WriteRefusal;
}

/** A dry run that this very pass asked and the server refused: it waits like a refused write. */
function freshPreflightRefusal(
  { learned, ref, refusal, step }: ObjectPlan,
  look: Look,
): Refused | undefined {
  // There it is the delete for a new one that may have to wait.
  if (step?.why === "recreate") return undefined;
  const { preflight } = learned;
  const isFresh = preflight !== look.memory.get(objectKey(ref.id))?.preflight;
  if (preflight === undefined || !isFresh) return undefined;
  if (typeof preflight.outcome === "string") return undefined;
  const isKept = refusal?.keepsOld === true;
  return { intentHash: preflight.intentHash, refusal: isKept ? refusal : preflight.outcome };
}

function backOff(
  { id }: ObjectRef,
  { intentHash, refusal }: Refused,
  look: Look,
): Pick<ObjectMemory, "refused"> {
  const before = look.memory.get(objectKey(id))?.refused;
  // A sync waits for attempt 0. After a webhook's first failure, that gives it a pass to repair the webhook or report a deadlock.
  const isNewOutage =
    refusal.code === "webhook-failed" &&
    (before?.refusal.code !== refusal.code || before.isOutdated === true);
  if (isNewOutage || (before !== undefined && isOrphanGone(before, look))) {
    return {
      refused: { intentHash, refusal, attempts: 0, retryAtMs: look.nowMs + LAG_MS },
    };
  }
  const attempts = before?.intentHash === intentHash ? before.attempts + 1 : 1;
  const { firstMs, longestMs } = BACK_OFF[refusal.retry];
  const waitMs = Math.min(firstMs * 2 ** (attempts - 1), longestMs);
  const retryAtMs = look.nowMs + waitMs;
  return { refused: { intentHash, refusal, attempts, retryAtMs } };
}

/** A refusal may have had its cause in what was written now: it is tried again at once. */
function withoutBackOff(memory: ObjectMemory): ObjectMemory {
  const { refused } = memory;
  return refused === undefined ? memory : { ...memory, refused: { ...refused, retryAtMs: 0 } };
}

function indexEdges(edges: readonly Edge[]): ReadonlyMap<ObjectKey, readonly Edge[]> {
  return groupBy(edges, (edge) => objectKey(edge.dependent));
}

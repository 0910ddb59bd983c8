import { recordTransferredAdditions } from "../drift/attribution.ts";
import { recordReverts } from "../drift/fights/history.ts";
import { appliedDigestOf } from "../manifests/inputs/render-digest.ts";
import { haveSameItems } from "../model/base/memoize.ts";
import type { JsonObject } from "../model/object/json.ts";
import { uidOf } from "../model/object/live-object.ts";
import { type ObjectKey, type ObjectRef, objectKey } from "../model/object/object-id.ts";
import type { Edge } from "../rollout/graph/model/edge.ts";
import { expectReaction } from "../rollout/owned/operator-reaction.ts";
import { rateLimitRules, recordRestart } from "../rollout/restart/rate-limit.ts";
import { ownedDigest } from "./drift/detection.ts";
import { DELETE_HASH, type ObjectPlan, type OrphanPlan, type Plan } from "./model/plan.ts";
import {
  isSameHistory,
  NO_HISTORY,
  type ObjectHistory,
  type Snapshot,
  type WriteError,
  wasOrphanRemovedSince,
} from "./model/snapshot.ts";
import type { StepResult } from "./model/step-result.ts";
import { isWebhookConfiguration } from "./webhooks/rejections.ts";

/**
 * The first and the longest wait before a rejected write is retried, for each value of
 * `WriteError.retry`. The wait doubles with each rejection.
 */
const BACK_OFF = {
  "after-wait": { firstMs: 1_000, longestMs: 60_000 },
  "after-change": { firstMs: 30_000, longestMs: 600_000 },
  never: { firstMs: 600_000, longestMs: 600_000 },
} as const;

/** How long a quota or an admission cache may lag behind a write. */
const LAG_MS = 2_000;

/** A step's result, with the object that the API server returned. */
type Outcome = StepResult & { readonly object?: JsonObject };

/** The entries of the object history that a pass changes; `undefined` removes one. */
export function findHistoryUpdates(
  plan: Plan,
  outcomes: ReadonlyMap<ObjectKey, Outcome>,
  snapshot: Snapshot,
): ReadonlyMap<ObjectKey, ObjectHistory | undefined> {
  const orphans = plan.orphans
    .filter(({ action }) => action !== "keep")
    .map(({ ref }) => objectKey(ref.id));
  const hasWebhookChanged = [...plan.active, ...plan.orphans].some(
    ({ ref }) =>
      isWebhookConfiguration(ref.id) &&
      ["written", "deleted"].includes(outcomes.get(objectKey(ref.id))?.kind ?? ""),
  );
  const objectHistories = plan.active.map((each) => {
    const key = objectKey(each.ref.id);
    const history = recordOutcome(each, outcomes.get(key), snapshot);
    // `refused` is the last write that the API server rejected.
    if (history.refused === undefined) return [key, history] as const;
    // Pruning one of the current orphans may free a quota or an address, so they are stored too.
    const hasSameOrphans = haveSameItems(history.refused.orphans ?? [], orphans);
    const refused = hasSameOrphans ? history.refused : { ...history.refused, orphans };
    if (hasWebhookChanged && refused.error.code === "webhook-failed") {
      // The API server takes a moment to load the new configuration.
      const retry = { attempts: 0, retryAtMs: snapshot.nowMs + LAG_MS, isOutdated: true } as const;
      return [key, { ...history, refused: { ...refused, ...retry } }] as const;
    }
    // Writing a dependency may have fixed the error, so the retry is then due at once.
    const edges = snapshot.memos.call(indexEdges, snapshot.desired.graph.edges).get(key) ?? [];
    const isDue = edges.some(({ target }) => outcomes.get(objectKey(target))?.kind === "written");
    return [key, { ...history, refused: isDue ? { ...refused, retryAtMs: 0 } : refused }] as const;
  });
  const updated = new Map([
    ...objectHistories,
    ...plan.orphans.flatMap((each) => recordDelete(each, outcomes, snapshot)),
  ]);
  return new Map([
    ...[...updated].filter(([key, history]) => !isSameHistory(snapshot.history.get(key), history)),
    ...plan.forgotten.map((key) => [key, undefined] as const),
  ]);
}

/**
 * Updates an orphan's history. An attempted delete resets it, and a rejected one starts a backoff.
 */
function recordDelete(
  { cleanup, jobResults, ref, step }: OrphanPlan,
  outcomes: ReadonlyMap<ObjectKey, StepResult>,
  snapshot: Snapshot,
): readonly (readonly [ObjectKey, ObjectHistory])[] {
  const key = objectKey(ref.id);
  const previousHistory = snapshot.history.get(key);
  const outcome = outcomes.get(key);
  // An expired Job is still in Git, so its last apply stays known.
  const remaining =
    cleanup === "expired-job" ? previousHistory : historyAfterDelete(previousHistory);
  const afterDelete = { ...NO_HISTORY, ...remaining, refused: undefined, ...jobResults };
  if (outcome?.kind === "refused") {
    const refused = { desiredHash: DELETE_HASH, error: outcome.error };
    return [[key, { ...afterDelete, ...backOff(ref, refused, snapshot) }]];
  }
  const wasNotAttempted = step === undefined || outcome?.kind === "skipped";
  if (previousHistory === undefined && jobResults === undefined) return [];
  if (!wasNotAttempted) return [[key, afterDelete]];
  return [[key, { ...(previousHistory ?? NO_HISTORY), ...jobResults }]];
}

/** The history that is kept after a delete: the object's mode, its fights and its earlier images. */
function historyAfterDelete(previousHistory: ObjectHistory | undefined): ObjectHistory {
  const { ownMode, fights, images } = previousHistory ?? NO_HISTORY;
  return { ...NO_HISTORY, ownMode, fights, ...(images && { images }) };
}

function recordOutcome(
  plan: ObjectPlan,
  outcome: Outcome | undefined,
  snapshot: Snapshot,
): ObjectHistory {
  return {
    ...recordWriteOrRejection(plan, outcome, snapshot),
    conflictCount: countConflicts(plan, outcome),
    fights: countReverts(plan, outcome, snapshot),
    restarts: countRestarts(plan, outcome, snapshot),
    transferred: recordTransferred(plan, outcome),
  };
}

/**
 * Counts a restart that a changed Secret or ConfigMap caused. A change from Git does not count,
 * whether it is to the workload or to them.
 */
function countRestarts(
  { nextHistory, step }: ObjectPlan,
  outcome: StepResult | undefined,
  { rules, nowMs }: Snapshot,
): ObjectHistory["restarts"] {
  const isCounted = step?.why === "restart" && step.restartsForCommit !== true;
  if (outcome?.kind !== "written" || !isCounted) return nextHistory.restarts;
  const rateLimitContext = { rules: rateLimitRules(rules.restarts, rules.fights), nowMs };
  return recordRestart(nextHistory.restarts, step.restartsFor, rateLimitContext);
}

/**
 * Remembers who added the fields that were transferred to our Apply entry, if the apply that should
 * have removed them failed. `managedFields` no longer shows their earlier owners.
 */
function recordTransferred(
  { nextHistory, drifts }: ObjectPlan,
  outcome: StepResult | undefined,
): ObjectHistory["transferred"] {
  if (outcome?.kind === "written" || outcome?.kind === "deleted") return NO_HISTORY.transferred;
  if (!isTransferredButNotApplied(outcome)) return nextHistory.transferred;
  const reverted = drifts.filter(({ action }) => action === "reverted");
  return recordTransferredAdditions(reverted.map(({ drift }) => drift));
}

/** Whether the ownership transfer succeeded and the apply failed. */
function isTransferredButNotApplied(outcome: StepResult | undefined): boolean {
  const isFailure = outcome?.kind === "conflict" || outcome?.kind === "refused";
  return isFailure && outcome.isOwnershipTransferred === true;
}

/**
 * Counts a revert. An ownership transfer whose apply failed counts too, because a client that
 * reacts to each transfer is in a fight.
 */
function countReverts(
  { nextHistory, revertedChanges }: ObjectPlan,
  outcome: StepResult | undefined,
  { rules, nowMs }: Snapshot,
): ObjectHistory["fights"] {
  const hasWritten = outcome?.kind === "written" || isTransferredButNotApplied(outcome);
  if (!hasWritten) return nextHistory.fights;
  return recordReverts(nextHistory.fights, revertedChanges, { rules: rules.fights, nowMs });
}

function countConflicts(plan: ObjectPlan, outcome: StepResult | undefined): number {
  const { conflictCount } = plan.nextHistory;
  if (outcome?.kind === "skipped") return conflictCount;
  return plan.isDriftUnknown || outcome?.kind === "conflict" ? conflictCount + 1 : 0;
}

function recordWriteOrRejection(
  plan: ObjectPlan,
  outcome: Outcome | undefined,
  snapshot: Snapshot,
): ObjectHistory {
  // A recreate has deleted the object. Reset its history, so that the create neither counts as a
  // revert nor inherits the earlier error.
  if (outcome?.kind === "deleted") return historyAfterDelete(plan.nextHistory);
  const { nextHistory } = plan;
  const historyAfterStep = recordSuccessfulWrite(plan, outcome, snapshot);
  // A pass can have both a rejected change and a successful revert, so both results are kept.
  const dryRunError = findNewDryRunError(plan, snapshot);
  if (dryRunError !== undefined) {
    return { ...historyAfterStep, ...backOff(plan.ref, dryRunError, snapshot) };
  }
  const isRefused = outcome?.kind === "refused" && plan.step !== undefined;
  if (!isRefused) return historyAfterStep;
  const { desiredHash } = plan.step;
  return { ...nextHistory, ...backOff(plan.ref, { desiredHash, error: outcome.error }, snapshot) };
}

function recordSuccessfulWrite(
  { nextHistory, step }: ObjectPlan,
  outcome: Outcome | undefined,
  snapshot: Snapshot,
): ObjectHistory {
  if (step === undefined || outcome === undefined) return nextHistory;
  if (outcome.kind !== "written" || outcome.object === undefined) return nextHistory;
  // The step only gave up ownership of some fields, so the next pass verifies the object again.
  if (step.why === "release") return { ...nextHistory, verified: undefined };
  const reaction = expectReaction(snapshot.rollouts.get(objectKey(step.ref.id)), outcome.object);
  return {
    ...nextHistory,
    verified:
      step.isPartial === true
        ? undefined
        : { desiredHash: step.desiredHash, ownedDigest: ownedDigest(outcome.object, snapshot) },
    uid: uidOf(outcome.object),
    appliedRevision: step.revision,
    appliedDigest: appliedDigestOf(step.desired),
    refused: undefined,
    progress: reaction && { fingerprint: "", sinceMs: snapshot.nowMs, reaction },
    sourcesChangedAtMs: step.restartsFor.length > 0 ? undefined : nextHistory.sourcesChangedAtMs,
  };
}

interface FailedWrite {
  readonly desiredHash: string;
  readonly error: WriteError;
}

/** A dry run that was rejected in this pass. It starts a backoff like a rejected write. */
function findNewDryRunError(
  { nextHistory, ref, error, step }: ObjectPlan,
  snapshot: Snapshot,
): FailedWrite | undefined {
  // For a recreate, only a rejected delete starts a backoff.
  if (step?.why === "recreate") return undefined;
  const { preflight } = nextHistory;
  const isFromThisPass = preflight !== snapshot.history.get(objectKey(ref.id))?.preflight;
  if (preflight === undefined || !isFromThisPass) return undefined;
  if (typeof preflight.outcome === "string") return undefined;
  const isReplacementRejected = error?.isReplacementRejected === true;
  return {
    desiredHash: preflight.desiredHash,
    error: isReplacementRejected ? error : preflight.outcome,
  };
}

function backOff(
  { id }: ObjectRef,
  { desiredHash, error }: FailedWrite,
  snapshot: Snapshot,
): Pick<ObjectHistory, "refused"> {
  const lastRejection = snapshot.history.get(objectKey(id))?.refused;
  // Retry early after an admission webhook's first failure, or after an orphan was removed.
  // `attempts: 0` makes `lockstep sync` wait for that retry instead of failing. The extra pass can
  // repair the webhook or report a deadlock.
  const isNewOutage =
    error.code === "webhook-failed" &&
    (lastRejection?.error.code !== error.code || lastRejection.isOutdated === true);
  if (isNewOutage || (lastRejection && wasOrphanRemovedSince(lastRejection, snapshot))) {
    return { refused: { desiredHash, error, attempts: 0, retryAtMs: snapshot.nowMs + LAG_MS } };
  }
  const attempts = lastRejection?.desiredHash === desiredHash ? lastRejection.attempts + 1 : 1;
  const { firstMs, longestMs } = BACK_OFF[error.retry];
  const waitMs = Math.min(firstMs * 2 ** (attempts - 1), longestMs);
  const retryAtMs = snapshot.nowMs + waitMs;
  return { refused: { desiredHash, error, attempts, retryAtMs } };
}

function indexEdges(edges: readonly Edge[]): ReadonlyMap<ObjectKey, readonly Edge[]> {
  return Map.groupBy(edges, (edge) => objectKey(edge.dependent));
}

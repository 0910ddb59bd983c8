import { WITHOUT_GIT } from "../../drift/disclosure/rule.ts";
import { isOwnAnnotation } from "../../drift/own-annotations.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { maskedExcerpt } from "../../model/base/masking.ts";
import { shortCommit } from "../../model/base/text.ts";
import { formatTime, timeText } from "../../model/base/time.ts";
import { redactPath } from "../../model/masking/redaction.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { annotationOf, labelOf } from "../../model/object/live-object.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { readablePath } from "../../model/object/pointer.ts";
import type { VersionStatus } from "../../rollout/versions/running.ts";
import { isLastAppliedAnnotationPath } from "../../state/status/drift-entries.ts";
import type { PlanContext } from "../context/plan-context.ts";
import { hasChange } from "../desired/hook-runs.ts";
import { isDesiredApplied } from "../desired/live-match.ts";
import type { ObjectState } from "../desired/object-state.ts";
import {
  findDriftToRevert,
  isPaused,
  isRevertRequested,
  isWritable,
  revertScopeOf,
} from "../drift/revert.ts";
import { type Condition, isBookkeeping } from "../model/plan.ts";
import { explainSkip } from "../model/skip.ts";
import { CONFLICTS_MAX, type Snapshot, type StackRules } from "../model/snapshot.ts";
import { findHotfixRequest } from "../policy/hotfix-request.ts";
import { findPruneAnnotationError } from "../policy/keep.ts";
import { findOtherGitOpsTool } from "../policy/owner.ts";
import type { Decision } from "./decision.ts";
import { describeDeferral } from "./deferral.ts";
import { compareWithGit, findKeptEdit, isAdopted } from "./drifts.ts";
import { describeExistingSkew } from "./existing-skew.ts";
import { describeOldValues, describeRestart } from "./restarts.ts";

/** The conditions that accompany an object's phase. */
export function describeConditions(
  item: ObjectState,
  decision: Decision,
  context: PlanContext,
  versions: VersionStatus | undefined,
): readonly Condition[] {
  const { snapshot } = context;
  return [
    ...describeDeferral(item, context),
    ...describeExistingSkew(item, versions, context),
    ...scaledToZeroConditions(versions),
    ...overrideConditions(decision),
    ...driftConditions(item, decision),
    ...preHookConditions(item, decision),
    ...outdatedConditions(item),
    ...keptEditConditions(item),
    ...unknownDriftConditions(item, decision),
    ...skipConditions(item, snapshot.rules),
    ...revertRequestConditions(item, decision),
    ...hotfixRequestConditions(item, snapshot),
    ...invalidKeyConditions(item),
    ...otherAgentConditions(item, snapshot),
    ...strippedLabelConditions(item, decision),
    ...unprotectedConditions(item, decision),
    ...describeRestart(item, decision, snapshot),
    ...describeOldValues(item, snapshot),
  ];
}

/** Explains why drift is left in place, and warns of a change that relies on a pre-hook. */
function preHookConditions(item: ObjectState, decision: Decision): readonly Condition[] {
  const { errorBeforeHook, step } = decision;
  const { isDrifted = false, endsAtMs } = item.hookPause ?? {};
  if (errorBeforeHook !== undefined) {
    const message = `the change will be rejected unless a pre-hook deletes the object: ${errorBeforeHook.message}`;
    return [{ type: "Hook", message }];
  }
  if (!isDrifted || !isPaused(item) || !isWritable(item) || step !== undefined) return [];
  const limit = endsAtMs === undefined ? "" : `, or until ${timeText(formatTime(endsAtMs))}`;
  const message = `a pre-hook may have edited or deleted it, so it is left as it is until it is applied after the hooks${limit}`;
  return [{ type: "Hook", message }];
}

/** Reports who set a skip and when it expires, and any skip that has no effect. */
function skipConditions(item: ObjectState, rules: StackRules): readonly Condition[] {
  if (item.mode.mode === "off") return [];
  const { skip, notes } = item.skipStatus;
  const gitLabelNotes = rules.skipLabels
    .filter((key) => labelOf(item.manifest.body, key) !== undefined)
    .map((key) => `label ${key} is ignored in Git; set it on the live object`);
  const messages = [...(skip === undefined ? [] : [explainSkip(skip)]), ...notes, ...gitLabelNotes];
  if (messages.length === 0) return [];
  const type = skip === undefined ? "SkipIgnored" : "Skipped";
  return [{ type, message: messages.join("; ") }];
}

/**
 * Warns that another GitOps tool manages the object, because the two would overwrite each other.
 */
function otherAgentConditions(
  item: ObjectState,
  { memos, rules: { observeOnlyReason, tools } }: Snapshot,
): readonly Condition[] {
  const { live, manifest, mode, owner } = item;
  if (mode.mode === "off") return [];
  if (observeOnlyReason !== undefined && hasChange(item, memos)) {
    return [{ type: "OtherAgent", message: observeOnlyReason }];
  }
  const agent = live && findOtherGitOpsTool(live, manifest.body, tools?.names);
  if (agent === undefined) return [];
  const verb = owner.kind === "ours" ? "still manages" : "manages";
  const commandSuffix = agent.command === "" ? "" : `: ${agent.command}`;
  const message = `${agent.name} ${verb} it; suspend that tool first, or the two will overwrite each other${commandSuffix}`;
  return [{ type: "OtherAgent", message }];
}

/**
 * Warns that our labels are stripped from the object, which is then not a member and would not be
 * pruned.
 */
function strippedLabelConditions(item: ObjectState, decision: Decision): readonly Condition[] {
  const { lastApplied, live, mode, owner, skipStatus } = item;
  const isUnenforced =
    mode.mode !== "enforce" || skipStatus.skip !== undefined || owner.kind === "other";
  if (live === undefined || isUnenforced || lastApplied.kind !== "known") return [];
  // A namespace that `createNamespace` adds belongs to no stack.
  if (item.manifest.isImplicit === true) return [];
  // A label that someone removed after the apply is ordinary drift, and is restored.
  const mayBeRestored = decision.step !== undefined || decision.drift.found.length > 0;
  if (mayBeRestored || labelOf(live, CONTROL_KEYS.partOf) !== undefined) return [];
  const message =
    "its Lockstep labels are stripped on apply, probably by a mutating admission webhook, so it will not be pruned when removed from Git; exempt these labels in the admission webhook";
  return [{ type: "Unmarked", message }];
}

/**
 * Warns that drift cannot be reverted, because the last applied state is lost and the pending
 * change is held or has failed.
 */
function unprotectedConditions(
  { lastApplied, mode }: ObjectState,
  { blockers, error }: Decision,
): readonly Condition[] {
  const isHeldOrFailed = blockers.length > 0 || error !== undefined;
  if (lastApplied.kind !== "lost" || mode.mode !== "enforce" || !isHeldOrFailed) return [];
  const isUpgrade = blockers.some(({ reason }) => reason === "HeldAfterUpgrade");
  const advice = isUpgrade ? "" : "; if that commit was removed, push it again";
  const message = `edits are not reverted until its pending change is applied, because its last applied state cannot be rebuilt from commit ${shortCommit(lastApplied.revision)}${advice}`;
  return [{ type: "Unprotected", message }];
}

/** The status of a revert request on the live object. */
function revertRequestConditions(item: ObjectState, decision: Decision): readonly Condition[] {
  const { mode, revertRequest } = item;
  if (mode.mode === "off" || revertRequest?.scope === undefined) return [];
  const requester = revertRequest.by === "" ? "an unknown field manager" : revertRequest.by;
  const scopeText =
    revertRequest.scope === "all" ? "everything" : `the changes by ${revertRequest.scope.manager}`;
  const message = `${requester} requested a revert of ${scopeText}: ${explainRevertOutcome(item, decision)}`;
  return [{ type: "RevertRequested", message }];
}

function hotfixRequestConditions({ live }: ObjectState, snapshot: Snapshot): readonly Condition[] {
  const { rejection } = findHotfixRequest(live, snapshot);
  return rejection === undefined ? [] : [rejection];
}

/** Reports Lockstep's labels and annotations that are invalid or have no effect. */
function invalidKeyConditions(item: ObjectState): readonly Condition[] {
  if (item.mode.mode === "off") return [];
  const messages = findInvalidKeys(item);
  return messages.length === 0 ? [] : [{ type: "NotUnderstood", message: messages.join("; ") }];
}

/** Explains why gates on a workload without pods are open. */
function scaledToZeroConditions(versions: VersionStatus | undefined): readonly Condition[] {
  if (versions?.isScaledDown !== true) return [];
  const message = "it is scaled to 0, so its dependents go by the version in its spec";
  return [{ type: "NothingRuns", message }];
}

function overrideConditions(decision: Decision): readonly Condition[] {
  return decision.overrides.map(({ to, gate, detail }) => ({
    type: "VersionOverridden",
    message: `${objectKey(to)} (${gate}) is allowed by unknownVersion: ${detail}`,
  }));
}

/** Reports that a `create-only` object differs from Git. */
function outdatedConditions(item: ObjectState): readonly Condition[] {
  const { live, mode, restart } = item;
  const isUnenforced = live !== undefined && mode.mode === "create-only";
  if (!isUnenforced || isDesiredApplied(item) || restart.isRestartOnly) return [];
  if (item.isKeptByRollback) {
    return [{ type: "Drifted", message: "it differs from the rollback's target, and is kept" }];
  }
  return [{ type: "Drifted", message: "it differs from Git; mode create-only never updates it" }];
}

function keptEditConditions(item: ObjectState): readonly Condition[] {
  const isEnforced = item.mode.mode === "enforce" && item.skipStatus.skip === undefined;
  const edit = isEnforced ? findKeptEdit(item) : undefined;
  return edit === undefined ? [] : [{ type: "ActionRequired", message: edit.advice }];
}

/**
 * Explains why an object without known drift is not in sync. Repeated conflicts are reported by
 * `describeFight` instead.
 */
function unknownDriftConditions(
  { history }: ObjectState,
  { drift }: Decision,
): readonly Condition[] {
  if (history.conflictCount >= CONFLICTS_MAX || !drift.isDriftUnknown) return [];
  const message = "it was modified during the drift check, which will run again";
  return [{ type: "Drifted", message }];
}

function driftConditions(item: ObjectState, decision: Decision): readonly Condition[] {
  const valueDrifts = decision.drift.found
    .filter(
      ({ category, drift }) =>
        category === "value" && !isLastAppliedAnnotationPath(drift.path) && !isOwnAnnotation(drift),
    )
    .filter((each) => !isAdopted(each, decision, item))
    .map((each) => compareWithGit(each, item));
  const [first] = valueDrifts;
  if (first === undefined) return [];
  const more = valueDrifts.length > 1 ? ` and ${valueDrifts.length - 1} more` : "";
  const message = `${readablePath(redactPath(WITHOUT_GIT.showPath(first.drift)))} is ${first.drift.class}${more}`;
  return [{ type: "Drifted", message }];
}

/**
 * Plans the removal of a revert annotation, once a write fulfils the request or there is nothing to
 * revert. Until then the annotation stays, so that a request is never lost.
 */
export function acknowledgeRevertRequest(item: ObjectState, decision: Decision): Decision {
  const { live, ref, revertRequest } = item;
  if (live === undefined || revertRequest?.scope === undefined) return decision;
  if (decision.hasQueries || decision.waitsForNextPass) return decision;
  if (!isRevertRequestFulfilled(item, decision)) return decision;
  return { ...decision, acknowledge: { ref, live, annotations: [CONTROL_KEYS.revert] } };
}

/**
 * Plans the removal of a hot-fix annotation that was acted on, so that it is not copied to further objects,
 * such as a new ReplicaSet.
 */
export function acknowledgeHotfixRequest({ live, ref }: ObjectState, decision: Decision): Decision {
  if (live === undefined || !decision.hotfix.hasUsedRequest) return decision;
  const annotations = [...(decision.acknowledge?.annotations ?? []), CONTROL_KEYS.hotfix];
  return { ...decision, acknowledge: { ref, live, annotations } };
}

function isRevertRequestFulfilled(item: ObjectState, { drift, step }: Decision): boolean {
  if (step !== undefined && !isBookkeeping(step)) return step.why !== "recreate";
  // The request stays while the last applied state or the drift is unknown.
  const isKnown = item.lastApplied.kind === "known" && drift.error === undefined;
  return (
    isKnown && !drift.isDriftUnknown && findDriftToRevert(drift, revertScopeOf(item)).length === 0
  );
}

function explainRevertOutcome(item: ObjectState, decision: Decision): string {
  if (decision.isSkipped) return "held while the object is skipped";
  if (decision.step !== undefined && !isBookkeeping(decision.step)) return "reverting now";
  if (decision.acknowledge !== undefined) return "there is no drift to revert";
  if (decision.blockers.length > 0) return "it waits for a dependency";
  const isUnknown = isRevertRequested(item) && item.lastApplied.kind !== "known";
  return isUnknown
    ? "the last applied state is unknown, so there is nothing to revert to"
    : "held until the object can be updated";
}

const { after, mode, prune, recreate, restart, revert, skip, skipUntil, takeOver, version } =
  CONTROL_KEYS;

/** Annotations that have an effect only if they are set in Git. */
const GIT_ONLY = [after, mode, recreate, restart, takeOver, version, CONTROL_KEYS.stableFor];

const CONTROL_ANNOTATIONS = [...GIT_ONLY, prune, revert, skipUntil, CONTROL_KEYS.hotfix];

/**
 * Messages about Lockstep's labels and annotations that are invalid or have no effect on a live
 * object. They are not drift, so nothing else reports them. `findSkip` covers skips.
 */
function findInvalidKeys(item: ObjectState): readonly string[] {
  const { live, revertRequest, isOwnedByOther } = item;
  if (live === undefined || isOwnedByOther) return [];
  const errors = [revertRequest?.error, findPruneAnnotationError(live)].flatMap(
    (each) => each || [],
  );
  return [...errors, ...findLiveUseOfGitOnlyKeys(item, live), ...findMisplacedKeys(live)];
}

function findLiveUseOfGitOnlyKeys(
  { manifest, lastApplied }: ObjectState,
  live: JsonObject,
): readonly string[] {
  // The annotation may come from our last apply, whose manifest is unknown.
  if (lastApplied.kind === "lost" || lastApplied.kind === "unreachable") return [];
  const gitBodies = [
    manifest.body,
    ...(lastApplied.kind === "known" ? [lastApplied.desired.body] : []),
  ];
  return GIT_ONLY.flatMap((key) => {
    const value = annotationOf(live, key);
    const isFromGit = gitBodies.some((each) => annotationOf(each, key) !== undefined);
    if (value === undefined || isFromGit) return [];
    return [
      `annotation ${key} is "${maskedExcerpt(value)}" on the live object, where it has no effect; set it in Git`,
    ];
  });
}

function findMisplacedKeys(live: JsonObject): readonly string[] {
  const labels = CONTROL_ANNOTATIONS.filter((key) => labelOf(live, key) !== undefined);
  const messages = labels.map((key) => `label ${key} has no effect; set it as an annotation`);
  if (annotationOf(live, skip) === undefined) return messages;
  return [...messages, `annotation ${skip} has no effect; set it as a label`];
}

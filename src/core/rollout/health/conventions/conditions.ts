import { describeCondition } from "../../../catalogue/expression/description.ts";
import {
  isJsonList,
  type Json,
  type JsonObject,
  listAt,
  textAt,
} from "../../../model/object/json.ts";
import {
  isIntermediateStep,
  isTaskKind,
  isWorkInProgress,
  type Meaning,
  meaningOf,
  type Signal,
  wordsOf,
} from "./vocabulary.ts";

/**
 * Condition types that must be true even if `Ready` is, because `Ready` may describe the previous
 * spec.
 */
const MUST_BE_TRUE =
  /^(?:Ready|Available|Healthy|Synced|Reconciled|UpToDate|Valid|Accepted|Programmed|ResolvedRefs)$/i;
/** Condition types that must not be false, even if `Ready` is true. */
const MUST_NOT_BE_FALSE =
  /(?:Applied|Healthy|Reconciled|Synced|Updated|UpToDate|^Configured|^Stable|^ReconcileSucce\w+)$/;
/** Condition types of early steps, which must be true unless `Ready` is true. */
const EARLY_STEP = /^(?:Approved|Created|Initialized|Scheduled|Validated)$/;
/** Condition types that may be false, as they are for an idle or finished object. */
const MAY_BE_FALSE = /(?:Active|Enabled|Running|Idle|InUse|Upgraded)$/;
/** Condition types that announce an available update, which does not affect health. */
const UPDATE_NOTICE = /(?:Update|Upgrade|Version)s?Available$/;
/** Reasons that mark a disabled feature. */
const DISABLED_REASON = /Disabled|Skipped|Not(?:Applicable|Enabled|Needed|Requested|Required|Used)/;
/** Condition types that operators leave true as a record of the first start. */
const FIRST_START = /^(?:Creating|Initializing|(?:Provisioning|Installation)Started)$/;
const COMPLETION_TYPES = ["Complete", "Completed", "Succeeded", "Successful"];

/**
 * Reasons that mean a permanent failure. Most other error reasons also occur while an object waits
 * for another one.
 */
const PERMANENT_REASON = /^Failed$|^Errored$|Invalid|Terminal|Fatal|Permanent|DeadlineExceeded/;

interface Condition {
  /** The type without a prefix such as `example.com/`. */
  readonly type: string;
  readonly status: string;
  readonly reason: string;
  readonly severity: string;
}

/** The object's kind, and whether `Ready` or a completion condition in the same list is true. */
interface Context {
  readonly kind: string;
  readonly isReady: boolean;
  readonly isCompleted: boolean;
}

/**
 * The signals in `status.conditions`. Unless `Ready` is true, nested lists such as
 * `status.parents[].conditions` count too.
 */
export function readConditions(status: JsonObject, kind: string): readonly Signal[] {
  const topLevelSignals = readConditionList(status, kind);
  if (hasReadyCondition(status)) return topLevelSignals;
  const nestedSignals = Object.values(status)
    .flatMap((value) => (isJsonList(value) ? value : [value]))
    .flatMap((part) => readConditionList(part, kind));
  return [...topLevelSignals, ...nestedSignals];
}

/** Whether the condition `Ready` is true. */
export function hasReadyCondition(parent: Json): boolean {
  return isTrue(latestConditions(parent).get("Ready"));
}

/** Whether a condition about the whole object is true. `PodsReady`, for example, does not count. */
export function hasSummaryCondition(status: JsonObject): boolean {
  const conditions = latestConditions(status);
  return ["Ready", "Available", "Healthy", "Active"].some((type) => isTrue(conditions.get(type)));
}

/**
 * Whether `Running` is true with the reason `Running`. Ansible-based operators set that while their
 * playbook runs, and change the reason on success.
 */
export function mayBeRunningPlaybook(status: JsonObject): boolean {
  const running = latestConditions(status).get("Running");
  return isTrue(running) && textAt(running, "reason") === "Running";
}

/** The last condition of each type. Some operators append to the list instead of updating it. */
function latestConditions(parent: Json): ReadonlyMap<string, Json> {
  return new Map(listAt(parent, "conditions").map((each) => [textAt(each, "type") ?? "", each]));
}

function isTrue(condition: Json | undefined): boolean {
  return textAt(condition, "status")?.toLowerCase() === "true";
}

function readConditionList(parent: Json, kind: string): readonly Signal[] {
  const conditions = latestConditions(parent);
  const isCompleted = COMPLETION_TYPES.some((type) => isTrue(conditions.get(type)));
  const context = { kind, isReady: hasReadyCondition(parent), isCompleted };
  return [...conditions].flatMap(([type, rawCondition]) => {
    const condition = {
      type: type.slice(type.lastIndexOf("/") + 1),
      status: textAt(rawCondition, "status")?.toLowerCase() ?? "",
      reason: textAt(rawCondition, "reason") ?? "",
      severity: textAt(rawCondition, "severity") ?? "",
    };
    if (UPDATE_NOTICE.test(type)) return [];
    const meaning = isTrue(rawCondition)
      ? meaningIfTrue(condition, context)
      : meaningIfNotTrue(condition, context);
    return meaning === "unknown"
      ? []
      : [{ meaning, message: describeCondition(type, rawCondition) }];
  });
}

/** What a true condition indicates, from the meanings of its type and of its reason. */
function meaningIfTrue(condition: Condition, context: Context): Meaning {
  if (isLeftFromFinishedWork(condition, context)) return "unknown";
  const { kind, isReady } = context;
  const reasonMeaning = meaningOf(condition.reason, kind);
  switch (meaningOf(condition.type, kind)) {
    case "failed":
      return isReady || reasonMeaning === "waiting" ? "waiting" : "failed";
    case "waiting":
      return "waiting";
    case "ready":
      if (reasonMeaning === "failed") return "waiting";
      return isIntermediateStep(condition.type, kind) ? "unknown" : "ready";
    case "unknown":
      return !isReady && (reasonMeaning === "waiting" || reasonMeaning === "failed")
        ? "waiting"
        : "unknown";
  }
}

/**
 * Whether a true condition describes work that has already finished. Some operators never reset
 * such conditions.
 */
function isLeftFromFinishedWork(
  { type, reason }: Condition,
  { kind, isReady, isCompleted }: Context,
): boolean {
  if (type === "Running") return isCompleted && reason !== "Running";
  if (isReady && FIRST_START.test(type)) return true;
  // `Created=True` with the reason `Creating` names the work that has led to it.
  if (EARLY_STEP.test(type)) return isWorkInProgress(reason);
  if (!isWorkInProgress(type) && !/^Wait(?:For|ing)/.test(type)) return false;
  // As with Progressing on a Deployment, the reason may show that the work is done.
  const isDone =
    type === "Progressing"
      ? meaningOf(reason, kind) === "ready"
      : /(?:Completed?|Done|Finished|Succeeded)$/.test(reason) && meaningOf(reason) === "ready";
  return isDone || (isCompleted && isTaskKind(kind));
}

function meaningIfNotTrue(condition: Condition, { isReady }: Context): Meaning {
  const { type, status, reason } = condition;
  const isRequired = mustBeTrue(condition, isReady);
  if (isRequired || type === "Progressing") {
    if (status === "false" && isPermanentFailure(condition)) return "failed";
    return isRequired || /Paused|Suspended/.test(reason) ? "waiting" : "unknown";
  }
  // For any other condition type, an error reason shows that false is the unhealthy value.
  return !isReady && !isUnhealthyIfTrue(type) && meaningOf(reason) === "failed"
    ? "waiting"
    : "unknown";
}

function mustBeTrue({ type, status, reason }: Condition, isReady: boolean): boolean {
  if (MUST_BE_TRUE.test(type)) return true;
  // A type of several words, such as `BackupReady`, is about one feature, which may be disabled.
  if (isUnhealthyIfTrue(type) || (DISABLED_REASON.test(reason) && wordsOf(type).length > 1)) {
    return false;
  }
  if (status === "false" && MUST_NOT_BE_FALSE.test(type)) return true;
  if (isReady || MAY_BE_FALSE.test(type)) return false;
  return EARLY_STEP.test(type) || meaningOf(type) === "ready";
}

/** Whether true is the unhealthy value of this condition type, as for `Degraded`. */
function isUnhealthyIfTrue(type: string): boolean {
  return ["waiting", "failed"].includes(meaningOf(type));
}

/**
 * Whether a false condition reports a permanent failure. `Succeeded` is the result of a run, and a
 * failed run is not retried.
 */
function isPermanentFailure({ type, reason, severity }: Condition): boolean {
  if (type === "Succeeded" && /Failed|Timeout|Cancel/.test(reason)) return true;
  return PERMANENT_REASON.test(reason) || (type === "Ready" && severity === "Error");
}

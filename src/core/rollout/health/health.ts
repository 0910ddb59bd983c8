import { describeDecidingFields, describeFields } from "../../catalogue/expression/description.ts";
import {
  evaluateExpression,
  findMistypedFields,
  isScalar,
  isWellFormedCondition,
} from "../../catalogue/expression/evaluation.ts";
import type { Expression } from "../../catalogue/expression/expression.ts";
import { rolloutFactsOf } from "../../catalogue/rollouts.ts";
import { compileExpression } from "../../catalogue/schema/entries.ts";
import { pathText } from "../../model/base/text.ts";
import { formatTime, timeText } from "../../model/base/time.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  valueAt,
} from "../../model/object/json.ts";
import { isBuiltInKind } from "../../model/object/kind-family.ts";
import { idOf, isTerminating } from "../../model/object/live-object.ts";
import {
  decidesReadiness,
  findCatalogueRule,
  type HealthRule,
  hasScripts,
} from "../health-rule.ts";
import {
  describeUnobservedGeneration,
  isGenerationObserved,
  mayFailureConcernCurrentSpec,
  withoutFormerParents,
} from "../observed-generation.ts";
import { reassessFailure } from "../owned/primary.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import { formatCause } from "../stall-reasons.ts";
import {
  areAllReplicasUpdatedAndReady,
  conditionStatus,
  formatCondition,
  hasStatus,
  NO_STATUS,
} from "../status-fields.ts";
import { failed, firstNotOk, OK, type Verdict, waiting } from "../verdict.ts";
import { findWriteTime } from "../write-times.ts";
import { assessByConventions, readSignals } from "./conventions/conventions.ts";
import { chooseKindRule } from "./kinds.ts";
import { assessOwnedWorkloads } from "./owned-workloads.ts";
import { withRestingPodsReady } from "./resting-pods.ts";
import { findStallCause, isFailFast } from "./stall-cause.ts";

/**
 * Assesses an object's health from one read: generic checks first, then the rule of its kind, and
 * for a custom resource also its workloads. `rollout` holds the live object and its pods. Versions
 * are not checked.
 *
 * @see https://github.com/kubernetes-sigs/cli-utils/blob/master/pkg/kstatus/README.md for the rules
 * that these extend
 */
export function assessHealth(rollout: RolloutStatus): Verdict {
  const verdict = assessOwnHealth(withRestingPodsReady(rollout));
  const { servedBy } = rollout;
  if (servedBy === undefined || verdict.kind === "failed") return verdict;
  const servingVerdict = assessOwnHealth(servedBy);
  if (servingVerdict.kind === "ok") return verdict;
  const { kind, name } = idOf(servedBy.object);
  return { ...servingVerdict, message: `${kind} ${name}: ${servingVerdict.message}` };
}

function assessOwnHealth(rollout: RolloutStatus): Verdict {
  const genericVerdict = assessGeneric(rollout);
  if (isBuiltInKind(rollout.object)) {
    return genericVerdict.kind === "ok"
      ? withStallCause(rollout, assessKind(rollout))
      : genericVerdict;
  }
  if (isTerminating(rollout.object)) return genericVerdict;
  const workloadVerdict = assessOwnedWorkloads(rollout, assessHealth);
  const statusVerdict =
    genericVerdict.kind === "ok" ? withPauseNote(rollout, assessKind(rollout)) : genericVerdict;
  return combineVerdicts(
    isGenerationObserved(rollout)
      ? statusVerdict
      : withFailureFromOutdatedStatus(rollout, statusVerdict, workloadVerdict),
    workloadVerdict,
  );
}

/** The worse of the operator's verdict and its workloads' verdict, with both messages. */
function combineVerdicts(statusVerdict: Verdict, workloadVerdict: Verdict): Verdict {
  if (statusVerdict.kind === "ok" || workloadVerdict.kind === "ok") {
    return firstNotOk([statusVerdict, workloadVerdict]);
  }
  const message = `${statusVerdict.message}; ${workloadVerdict.message}`;
  return { ...(workloadVerdict.kind === "failed" ? workloadVerdict : statusVerdict), message };
}

/**
 * Reports a failure in the status even though `observedGeneration` is old, because some operators
 * advance that field only on success. If the failure predates the spec, or the workloads are not
 * ready, the verdict stays `waiting` and its message mentions the failure.
 */
function withFailureFromOutdatedStatus(
  rollout: RolloutStatus,
  notObservedVerdict: Verdict,
  workloadVerdict: Verdict,
): Verdict {
  const { object } = rollout;
  if (notObservedVerdict.kind === "ok" || conditionStatus(object, "Reconciling") === "True") {
    return notObservedVerdict;
  }
  const verdict = firstNotOk([assessStalledCondition(rollout), assessKind(rollout)]);
  if (verdict.kind !== "failed") return notObservedVerdict;
  if (workloadVerdict.kind === "ok" && mayFailureConcernCurrentSpec(object)) return verdict;
  const writtenAtMs = findWriteTime(object, "status");
  if (writtenAtMs === undefined) return notObservedVerdict;
  const earlierFailure = `status of ${timeText(formatTime(writtenAtMs))}: ${verdict.message}`;
  return { ...notObservedVerdict, message: `${notObservedVerdict.message}; ${earlierFailure}` };
}

function withPauseNote({ object }: RolloutStatus, verdict: Verdict): Verdict {
  if (verdict.kind !== "waiting") return verdict;
  const { pause } = rolloutFactsOf(object);
  const pauseExpression = compileExpression(pause?.when);
  return pauseExpression !== undefined && evaluateExpression(pauseExpression, object) === "true"
    ? { ...verdict, message: `${verdict.message}; ${pause?.message}` }
    : verdict;
}

function assessStalledCondition({ object, rule }: RolloutStatus): Verdict {
  return rule?.lua === undefined && conditionStatus(object, "Stalled") === "True"
    ? failed(formatCondition(object, "Stalled"))
    : OK;
}

function assessGeneric(rollout: RolloutStatus): Verdict {
  const { object } = rollout;
  return firstNotOk([
    isTerminating(object) ? waiting("TargetTerminating", "it is being deleted") : OK,
    isGenerationObserved(rollout)
      ? OK
      : waiting("NotObserved", describeUnobservedGeneration(object)),
    rollout.rule?.lua === undefined && conditionStatus(object, "Reconciling") === "True"
      ? waiting("RollingOut", formatCondition(object, "Reconciling"))
      : OK,
    assessStalledCondition(rollout),
  ]);
}

/**
 * Applies the user's health rule, then the built-in checks for the kind. For a custom kind, a
 * user's `ready` or `cel` replaces those checks. `lua` replaces them for any kind.
 */
function assessKind(rollout: RolloutStatus): Verdict {
  const { object, rule } = rollout;
  const userVerdict = rule === undefined ? OK : assessByUserRule(rollout, rule);
  if (userVerdict.kind !== "ok" || rule?.lua !== undefined) return userVerdict;
  if (isBuiltInKind(object)) return chooseKindRule(object)(rollout);
  return decidesReadiness(rule) ? OK : assessCustomKind(withStandardStatus(rollout));
}

/** The status as the catalogue and the conventions read it. A user's rule reads it as it is. */
function withStandardStatus(rollout: RolloutStatus): RolloutStatus {
  const object = withoutFormerParents(rollout.object);
  const written = listAt(object, "status", "conditions");
  if (!written.some(hasBooleanStatus)) return { ...rollout, object };
  const conditions = written.map((each) =>
    hasBooleanStatus(each) ? { ...each, status: each["status"] === true ? "True" : "False" } : each,
  );
  const status = { ...objectAt(object, "status"), conditions };
  return { ...rollout, object: { ...object, status } };
}

function hasBooleanStatus(condition: Json): condition is JsonObject {
  return isJsonObject(condition) && typeof condition["status"] === "boolean";
}

function assessCustomKind(rollout: RolloutStatus): Verdict {
  const { object } = rollout;
  const malformed = findMalformedField(object);
  if (malformed !== undefined) return waiting("NotReady", `${malformed} has an unexpected type`);
  const rule = chooseCatalogueRule(object);
  const verdict = reassessFailure(rollout, assessByCatalogueRule(object, rule));
  return verdict.kind === "ok" && rule.ready === undefined ? assessByConventions(rollout) : verdict;
}

/**
 * Some versions of an operator lack the fields that `ready` reads. If the counts show a finished
 * rollout, the conventions decide in its place.
 */
function chooseCatalogueRule(object: JsonObject): HealthRule {
  const rule = findCatalogueRule(object) ?? {};
  const { ready, ...otherClauses } = rule;
  const lacksFields =
    ready !== undefined &&
    areAllReplicasUpdatedAndReady(object) &&
    evaluateExpression(ready, object) === "unknown" &&
    findMistypedFields(ready, object).length === 0 &&
    conditionStatus(object, "Ready") === undefined;
  return lacksFields ? otherClauses : rule;
}

/**
 * Adds the cause of a stall to a failed verdict. A waiting verdict becomes a failure if a container
 * is not expected to recover. The verdict of a paused workload is left unchanged.
 */
function withStallCause(rollout: RolloutStatus, verdict: Verdict): Verdict {
  if (verdict.kind === "ok" || valueAt(rollout.object, "spec", "paused") === true) return verdict;
  const cause = findStallCause(rollout);
  if (cause === undefined) return verdict;
  if (verdict.kind === "failed") return { ...verdict, cause: verdict.cause ?? cause };
  return isFailFast(cause) ? failed(formatCause(cause), cause) : verdict;
}

/**
 * Whether a custom resource should report its health, but has no status or none that is recognized.
 * Such a resource opens no gate, and eventually gets the condition `HealthUnknown`. A kind with a
 * `ready`, `cel` or `lua` rule is known to report health, so its resources eventually stall instead.
 */
export function isHealthUnknown(rollout: RolloutStatus): boolean {
  const { object, rule } = rollout;
  if (decidesReadiness(rule) || isBuiltInKind(object)) return false;
  const standard = withStandardStatus(rollout);
  if (findMalformedField(standard.object) !== undefined) return false;
  const verdict = assessHealth(rollout);
  if (verdict.kind !== "waiting" || verdict.reason === "RollingOut") return false;
  if (findCatalogueRule(object)?.ready !== undefined) return false;
  if (assessOwnedWorkloads(rollout, assessHealth).kind !== "ok") return false;
  return (
    !hasStatus(object) || (verdict.reason === "NotReady" && readSignals(standard).length === 0)
  );
}

type Clause = "failed" | "progressing" | "ready";

const MESSAGE_PREFIXES: Readonly<Record<Clause, string>> = {
  failed: "the health rule reports a failure",
  progressing: "the health rule reports a rollout",
  ready: "the health rule's ready condition is not met",
};

const NOT_RUN = waiting("NotReady", "the health script has not run yet");

function assessByUserRule(rollout: RolloutStatus, rule: HealthRule): Verdict {
  const { object, scriptVerdict = NOT_RUN } = rollout;
  if (hasScripts(rule) && scriptVerdict.kind !== "ok") return scriptVerdict;
  return evaluateRule(object, rule, (expression, clause) => {
    const fields = describeFields(expression, object);
    return `${MESSAGE_PREFIXES[clause]}: ${fields === "" ? "the rule reads no fields" : fields}`;
  });
}

function assessByCatalogueRule(object: JsonObject, rule: HealthRule): Verdict {
  const verdict = evaluateRule(object, rule, (expression) =>
    describeDecidingFields(expression, object),
  );
  return verdict.kind === "ok" || hasStatus(object) ? verdict : NO_STATUS;
}

/**
 * Evaluates a health rule. An expression with an unknown result counts as neither ready nor failed.
 */
function evaluateRule(
  object: JsonObject,
  rule: HealthRule,
  describe: (expression: Expression, clause: Clause) => string,
): Verdict {
  if (rule.failed !== undefined && evaluateExpression(rule.failed, object) === "true") {
    return failed(describe(rule.failed, "failed"));
  }
  if (rule.progressing !== undefined && evaluateExpression(rule.progressing, object) === "true") {
    return waiting("RollingOut", describe(rule.progressing, "progressing"));
  }
  if (rule.ready !== undefined && evaluateExpression(rule.ready, object) !== "true") {
    return waiting("NotReady", describe(rule.ready, "ready"));
  }
  // A missing field cannot indicate a failure, but a field of an unexpected type might.
  const [mistypedField] = [rule.failed, rule.progressing].flatMap((each) =>
    each === undefined ? [] : findMistypedFields(each, object),
  );
  return mistypedField === undefined
    ? OK
    : waiting("NotReady", `${mistypedField} has an unexpected type`);
}

/**
 * Finds a conventional status field with an unexpected type. Such a field might contradict
 * the rest of the status.
 */
export function findMalformedField(object: JsonObject): string | undefined {
  const status = valueAt(object, "status") ?? {};
  if (!isJsonObject(status)) return "status";
  const malformed = Object.entries(status).find(
    ([key, value]) => value !== null && !isWellFormed(key, value, status),
  );
  return malformed && pathText(["status", malformed[0]]);
}

function isWellFormed(key: string, value: Json, status: JsonObject): boolean {
  switch (key) {
    case "observedGeneration":
      return typeof value === "number" || typeof value === "string";
    case "replicas":
      // Without `readyReplicas`, this may be a list or map that describes each replica.
      return isScalar(value) || status["readyReplicas"] === undefined;
    case "errorMessage":
    case "failureMessage":
    case "ready":
    case "phase":
      return isScalar(value);
    case "conditions":
      return isConditionList(value);
    default:
      return haveWellFormedConditions(isJsonList(value) ? value : [value]);
  }
}

/**
 * Checks the items of a status field such as `status.ingress[]`. If any item has a list of
 * conditions, all items must be objects, and all their conditions must be well formed.
 */
function haveWellFormedConditions(parts: readonly Json[]): boolean {
  return (
    !parts.some((part) => isJsonList(valueAt(part, "conditions"))) ||
    parts.every((part) => isJsonObject(part) && isConditionList(part["conditions"] ?? []))
  );
}

function isConditionList(value: Json): boolean {
  return isJsonList(value) && value.every(isWellFormedCondition);
}

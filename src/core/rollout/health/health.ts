import { pathText } from "../../base/text.ts";
import { formatTime } from "../../base/time.ts";
import { rolloutFactsOf } from "../../catalogue/rollouts.ts";
import { compileExpression } from "../../catalogue/schema/entries.ts";
import { describeCause, describeFields } from "../../expression/description.ts";
import {
  evaluateExpression,
  findMistypedFields,
  isScalar,
  isWellFormedCondition,
} from "../../expression/evaluation.ts";
import type { Expression } from "../../expression/expression.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  valueAt,
} from "../../object/json.ts";
import { isBuiltInKind } from "../../object/kind-family.ts";
import { isTerminating } from "../../object/live-object.ts";
import { findCatalogueRule, type HealthRule } from "../health-rule.ts";
import { isObserved, mayFailAtPresentSpec, notObservedText } from "../observed-generation.ts";
import type { RolloutReading } from "../reading.ts";
import { conditionStatus, conditionText, hasStatus, NO_STATUS } from "../status.ts";
import { failed, firstShut, OK, type Verdict, waiting } from "../verdict.ts";
import { findWriteTime } from "../write-times.ts";
import { assessByConventions, readSigns } from "./conventions/conventions.ts";
import { chooseKindRule } from "./kinds.ts";
import { assessOwned } from "./owned-workloads.ts";
import { findStallCause, isFailFast } from "./stall-cause.ts";

/**
 * Assesses an object's health from one read: generic checks first, then the rule of its kind, and
 * for a custom resource also its workloads. Versions are not checked.
 *
 * @see https://github.com/kubernetes-sigs/cli-utils/blob/master/pkg/kstatus/README.md for the rules
 * that ours tighten
 */
export function assessHealth(reading: RolloutReading): Verdict {
  const generic = assessGeneric(reading);
  if (isBuiltInKind(reading.object)) {
    return generic.kind === "ok" ? withCause(reading, assessKind(reading)) : generic;
  }
  if (isTerminating(reading.object)) return generic;
  const owned = assessOwned(reading, assessHealth);
  const reported = generic.kind === "ok" ? withPause(reading, assessKind(reading)) : generic;
  return combine(isObserved(reading) ? reported : withFailure(reading, reported, owned), owned);
}

/** The worse of the operator's verdict and its workloads' verdict, with both messages. */
function combine(reported: Verdict, owned: Verdict): Verdict {
  if (reported.kind === "ok" || owned.kind === "ok") return firstShut([reported, owned]);
  const message = `${reported.message}; ${owned.message}`;
  return { ...(owned.kind === "failed" ? owned : reported), message };
}

/**
 * Reports a failure even if the observed generation is old. While the workloads are rolling, the
 * failure counts as past.
 */
function withFailure(reading: RolloutReading, unobserved: Verdict, owned: Verdict): Verdict {
  const { object } = reading;
  if (unobserved.kind === "ok" || conditionStatus(object, "Reconciling") === "True") {
    return unobserved;
  }
  const verdict = firstShut([assessStalled(object), assessKind(reading)]);
  if (verdict.kind !== "failed") return unobserved;
  if (owned.kind === "ok" && mayFailAtPresentSpec(object)) return verdict;
  const writtenAtMs = findWriteTime(object, "status");
  if (writtenAtMs === undefined) return unobserved;
  const earlier = `status of ${formatTime(writtenAtMs)}: ${verdict.message}`;
  return { ...unobserved, message: `${unobserved.message}; ${earlier}` };
}

function withPause({ object }: RolloutReading, verdict: Verdict): Verdict {
  if (verdict.kind !== "waiting") return verdict;
  const { pause } = rolloutFactsOf(object);
  const when = compileExpression(pause?.when);
  return when !== undefined && evaluateExpression(when, object) === "true"
    ? { ...verdict, message: `${verdict.message}; ${pause?.message}` }
    : verdict;
}

function assessStalled(object: JsonObject): Verdict {
  return conditionStatus(object, "Stalled") === "True"
    ? failed(conditionText(object, "Stalled"))
    : OK;
}

function assessGeneric(reading: RolloutReading): Verdict {
  const { object } = reading;
  return firstShut([
    isTerminating(object) ? waiting("TargetTerminating", "it is being deleted") : OK,
    isObserved(reading) ? OK : waiting("NotObserved", notObservedText(object)),
    conditionStatus(object, "Reconciling") === "True"
      ? waiting("RollingOut", conditionText(object, "Reconciling"))
      : OK,
    assessStalled(object),
  ]);
}

/** The user's `ready` replaces what we know about a custom kind. Everything else in a rule adds to it. */
function assessKind(reading: RolloutReading): Verdict {
  const { object, rule } = reading;
  const byUser = rule === undefined ? OK : assessByUserRule(object, rule);
  if (byUser.kind !== "ok") return byUser;
  if (isBuiltInKind(object)) return chooseKindRule(object)(reading);
  return rule?.ready === undefined ? assessCustomKind(reading) : OK;
}

function assessCustomKind(reading: RolloutReading): Verdict {
  const { object } = reading;
  const malformed = findMalformedField(object);
  if (malformed !== undefined) return waiting("NotReady", `${malformed} has an unexpected type`);
  const rule = findCatalogueRule(object) ?? {};
  const verdict = assessByCatalogueRule(object, rule);
  return verdict.kind === "ok" && rule.ready === undefined ? assessByConventions(reading) : verdict;
}

/**
 * Adds the pod that blocks a rollout. An error that waiting cannot fix fails at once, unless the
 * workload is paused.
 */
function withCause(reading: RolloutReading, verdict: Verdict): Verdict {
  if (verdict.kind === "ok" || valueAt(reading.object, "spec", "paused") === true) return verdict;
  const cause = findStallCause(reading);
  if (cause === undefined) return verdict;
  if (verdict.kind === "failed") return { ...verdict, cause: verdict.cause ?? cause };
  return isFailFast(cause)
    ? failed(`pod ${cause.pod}: ${cause.reason}: ${cause.message}`, cause)
    : verdict;
}

/**
 * Whether a custom resource should report its health but reports nothing. It opens no gate, and
 * eventually gets the condition `HealthUnknown`. A kind in the catalogue is known to report, so it
 * stalls instead.
 */
export function isHealthUnknown(reading: RolloutReading): boolean {
  const { object, rule } = reading;
  if (rule?.ready !== undefined || isBuiltInKind(object)) return false;
  if (findMalformedField(object) !== undefined) return false;
  const verdict = assessHealth(reading);
  if (verdict.kind !== "waiting" || verdict.reason === "RollingOut") return false;
  if (findCatalogueRule(object)?.ready !== undefined) return false;
  if (assessOwned(reading, assessHealth).kind !== "ok") return false;
  return !hasStatus(object) || (verdict.reason === "NotReady" && readSigns(reading).length === 0);
}

type Clause = "failed" | "progressing" | "ready";

const INTRODUCTIONS: Readonly<Record<Clause, string>> = {
  failed: "the health rule reports a failure",
  progressing: "the health rule reports a rollout",
  ready: "the health rule's ready condition is not met",
};

function assessByUserRule(object: JsonObject, rule: HealthRule): Verdict {
  return assess(object, rule, (expression, clause) => {
    const fields = describeFields(expression, object);
    return `${INTRODUCTIONS[clause]}: ${fields === "" ? "the rule reads no fields" : fields}`;
  });
}

function assessByCatalogueRule(object: JsonObject, rule: HealthRule): Verdict {
  const verdict = assess(object, rule, (expression) => describeCause(expression, object));
  return verdict.kind === "ok" || hasStatus(object) ? verdict : NO_STATUS;
}

/** An unknown result is neither ready nor failed. */
function assess(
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
  // A missing field reports no failure, but an unreadable one might.
  const [mistyped] = [rule.failed, rule.progressing].flatMap((each) =>
    each === undefined ? [] : findMistypedFields(each, object),
  );
  return mistyped === undefined ? OK : waiting("NotReady", `${mistyped} has an unexpected type`);
}

/**
 * Finds a conventional status field with an unexpected type. An unreadable field might contradict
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
      // Without a count beside it, this may describe each replica.
      return isScalar(value) || status["readyReplicas"] === undefined;
    case "errorMessage":
    case "failureMessage":
    case "ready":
    case "phase":
      return isScalar(value);
    case "conditions":
      return isConditionList(value);
    default:
      return hasWellFormedParts(isJsonList(value) ? value : [value]);
  }
}

/** If one part lists conditions, as in `status.ingress[]`, the others must be readable too. */
function hasWellFormedParts(parts: readonly Json[]): boolean {
  return (
    !parts.some((part) => isJsonList(valueAt(part, "conditions"))) ||
    parts.every((part) => isJsonObject(part) && isConditionList(part["conditions"] ?? []))
  );
}

function isConditionList(value: Json): boolean {
  return isJsonList(value) && value.every(isWellFormedCondition);
}

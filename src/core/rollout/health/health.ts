import { memoize } from "../../base/memoize.ts";
import { valueAt } from "../../object/json.ts";
import { isBuiltInKind } from "../../object/kind-family.ts";
import { isTerminating } from "../../object/live-object.ts";
import { findCatalogueRule } from "../health-rule.ts";
import { isObserved, notObservedText } from "../observed-generation.ts";
import type { RolloutReading } from "../reading.ts";
import { conditionStatus, conditionText, hasStatus } from "../status.ts";
import { failed, firstShut, OK, type Verdict, waiting } from "../verdict.ts";
import { assessByConventions, readSigns } from "./conventions/conventions.ts";
import { chooseKindRule } from "./kinds.ts";
import { findMalformedField } from "./malformed-status.ts";
import { assessByCatalogueRule, assessByUserRule } from "./rule.ts";
import { findStallCause, isFailFast } from "./stall-cause.ts";

/**
 * Whether an object is as ready as its own controller can make it, by one read: the generic checks first, then the
 * strict rule of its kind. Says nothing about versions.
 *
 * @see https://github.com/kubernetes-sigs/cli-utils/blob/master/pkg/kstatus/README.md for the rules that ours tighten
 */
export function assessHealth(reading: RolloutReading): Verdict {
  return judgeOnce(reading);
}

/** Every edge to an object asks again, and waves make many edges. */
const judgeOnce = memoize(judge);

function judge(reading: RolloutReading): Verdict {
  const generic = assessGeneric(reading);
  if (generic.kind !== "ok") return generic;
  return withCause(reading, assessKind(reading));
}

function assessGeneric(reading: RolloutReading): Verdict {
  const { object } = reading;
  return firstShut([
    isTerminating(object) ? waiting("TargetTerminating", "it is being deleted") : OK,
    isObserved(reading) ? OK : waiting("NotObserved", notObservedText(object)),
    conditionStatus(object, "Reconciling") === "True"
      ? waiting("RollingOut", conditionText(object, "Reconciling"))
      : OK,
    conditionStatus(object, "Stalled") === "True" ? failed(conditionText(object, "Stalled")) : OK,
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

/** Names the pod that holds a rollout up; one that cannot get better by waiting fails at once, unless it is paused. */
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
 * Whether a custom resource should report its health and says nothing about it, good or bad. It opens no gate, and
 * gets the condition `HealthUnknown` after a while.
 */
export function isHealthUnknown(reading: RolloutReading): boolean {
  const { object, rule } = reading;
  if (rule?.ready !== undefined || isBuiltInKind(object)) return false;
  if (findMalformedField(object) !== undefined) return false;
  const verdict = assessHealth(reading);
  if (verdict.kind !== "waiting" || verdict.reason === "RollingOut") return false;
  if (!hasStatus(object)) return true;
  const hasRule = findCatalogueRule(object)?.ready !== undefined;
  return !hasRule && verdict.reason === "NotReady" && readSigns(reading).length === 0;
}

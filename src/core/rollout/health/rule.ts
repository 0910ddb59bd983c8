import { describeCause, describeFields } from "../../expression/description.ts";
import { evaluateExpression } from "../../expression/evaluation.ts";
import type { Expression } from "../../expression/expression.ts";
import { findMistypedFields } from "../../expression/type-mismatch.ts";
import type { JsonObject } from "../../object/json.ts";
import type { HealthRule } from "../health-rule.ts";
import { hasStatus, NO_STATUS } from "../status.ts";
import { failed, OK, type Verdict, waiting } from "../verdict.ts";

type Clause = "failed" | "progressing" | "ready";

const INTRODUCTIONS: Readonly<Record<Clause, string>> = {
  failed: "the health rule reports a failure",
  progressing: "the health rule reports a rollout",
  ready: "the health rule's ready condition is not met",
};

export function assessByUserRule(object: JsonObject, rule: HealthRule): Verdict {
  return assess(object, rule, (expression, clause) => {
    const fields = describeFields(expression, object);
    return `${INTRODUCTIONS[clause]}: ${fields === "" ? "the rule reads no fields" : fields}`;
  });
}

export function assessByCatalogueRule(object: JsonObject, rule: HealthRule): Verdict {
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

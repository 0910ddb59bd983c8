import { describe, expect, test } from "vitest";
import type { HealthConfig } from "../../../../../src/core/config/agent-config.ts";
import { compileHealth } from "../../../../../src/core/config/health-rules.ts";
import { checkExpression, checkFieldPath } from "../../../../../src/core/config/values/rules.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import type { Checked } from "../../../../../src/core/model/values/checked.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import { appliedAt, NEW_COMMIT, snapshotOf } from "../../../../support/plan/snapshot-builder.ts";

// In plan lines, a blocker is `<target> <reason> actual<required`.

const thing = manifest("Thing.example.com/shop/t", { spec: "{image: {tag: 1.5.0}}" });
const dependent = manifest("ConfigMap/shop/c", { after: "Thing.example.com/t" });

function valueOf<Value>(checked: Checked<Value>): Value {
  if (!checked.ok) throw new Error(checked.what);
  return checked.value;
}

/** The plan lines of both objects when the target has this status. */
function planWithStatus(
  status: JsonObject,
  healthConfig: Partial<HealthConfig>,
): readonly string[] {
  const entry = { kind: "Thing.example.com", ready: undefined, failed: undefined };
  const rules = compileHealth([{ ...entry, version: undefined, ...healthConfig }]);
  const live = { ...appliedAt(thing, NEW_COMMIT), status };
  return planWithQueryResults(snapshotOf({ git: [thing, dependent], live: [live], rules }), {
    freshReads: [live],
  }).lines;
}

describe("configured health rules", () => {
  const expressionRule = {
    ready: valueOf(checkExpression(`status.phase == "Up"`)),
    failed: valueOf(checkExpression(`status.phase == "Down"`)),
  };
  const version = {
    declared: valueOf(checkFieldPath("spec.image.tag")),
    running: valueOf(checkFieldPath("status.image")),
  };

  test.each([
    {
      title: "the dependent is held while the ready expression is false",
      status: { phase: "Busy" },
      healthConfig: expressionRule,
      lines: [
        "keep Thing.example.com/shop/t [ApplyingChanges]",
        `hold ConfigMap/shop/c: Thing.example.com/shop/t NotReady the health rule's ready condition is not met: status.phase is "Busy"<ready [DelayingChanges]`,
      ],
    },
    {
      title: "the dependent is held when the failed expression becomes true",
      status: { phase: "Down" },
      healthConfig: expressionRule,
      lines: [
        "keep Thing.example.com/shop/t [ApplyingChanges]",
        `hold ConfigMap/shop/c: Thing.example.com/shop/t NotReady the health rule reports a failure: status.phase is "Down"<ready [DelayingChanges]`,
      ],
    },
    {
      title: "the dependent is applied once the ready expression is true",
      status: { phase: "Up" },
      healthConfig: expressionRule,
      lines: ["keep Thing.example.com/shop/t [Ready]", "apply ConfigMap/shop/c create [Pending]"],
    },
    {
      title: "the dependent is held while the version at a configured path is behind",
      status: { image: "1.4.0" },
      healthConfig: { version },
      lines: [
        "keep Thing.example.com/shop/t [ApplyingChanges]",
        "hold ConfigMap/shop/c: Thing.example.com/shop/t VersionBehind 1.4.0<1.5.0 [DelayingChanges]",
      ],
    },
    {
      title: "the dependent is applied once the version at a configured path is reached",
      status: { image: "1.5.0" },
      healthConfig: { version },
      lines: ["keep Thing.example.com/shop/t [Ready]", "apply ConfigMap/shop/c create [Pending]"],
    },
  ])("$title", ({ status, healthConfig, lines }) => {
    expect(new Set(planWithStatus(status, healthConfig))).toEqual(new Set(lines));
  });

  test("a rule for another kind does not apply", () => {
    const ruleForOtherKind = { ...expressionRule, kind: "Thing.example.org" };
    expect(planWithStatus({ phase: "Ready" }, ruleForOtherKind)).toContain(
      "apply ConfigMap/shop/c create [Pending]",
    );
  });
});

import { describe, expect, test } from "vitest";
import { describeFields } from "../../../../../src/core/catalogue/expression/description.ts";
import { evaluateExpression } from "../../../../../src/core/catalogue/expression/evaluation.ts";
import {
  parseExpression,
  parseFieldPath,
} from "../../../../../src/core/catalogue/expression/parser.ts";
import { yaml } from "../../../../support/plan/graph-builders.ts";

const BODY = yaml(`
metadata: { generation: 3, annotations: { a.b/c: "yes" } }
spec: { replicas: 3, user: hunter2 }
status:
  phase: Ready
  replicas: 3
  ready: true
  paused: false
  nothing: null
  hosts: [a, b]
  conditions: [{ type: Ready, status: "True" }, { type: a.b/c, status: "False" }]
`);

/** Returns `true`, `false`, `unknown`, or the parse error. */
function parseAndEvaluate(text: string): string {
  const parsed = parseExpression(text);
  return parsed.ok ? evaluateExpression(parsed.value, BODY) : parsed.what;
}

describe("evaluateExpression", () => {
  test.each([
    [`status.phase == "Ready"`, "true"],
    [`status.phase == 'Ready'`, "true"],
    [`status.phase != "Ready"`, "false"],
    [`"Ready" == status.phase`, "true"],
    ["status.replicas >= spec.replicas", "true"],
    ["status.replicas > spec.replicas", "false"],
    ["status.replicas < 4", "true"],
    ["status.replicas <= 2.5", "false"],
    ["status.replicas == -3", "false"],
    ["status.ready", "true"],
    ["!status.paused", "true"],
    ["status.ready == true", "true"],
    ["true", "true"],
    [`status.conditions[type=Ready].status == "True"`, "true"],
    [`status.conditions[type="a.b/c"].status == "True"`, "false"],
    [`status.conditions[0].type == "Ready"`, "true"],
    [`metadata.annotations["a.b/c"] == "yes"`, "true"],
    ["exists(status.hosts[1])", "true"],
    ["exists(status.hosts[2])", "false"],
    ["!exists(status.error)", "true"],
    ["exists(status.nothing)", "false"],
  ])("%s evaluates to %s", (text, expected) => {
    expect(parseAndEvaluate(text)).toBe(expected);
  });

  test.each([
    // A missing value is neither equal nor unequal.
    [`status.error != "x"`, "unknown"],
    [`!(status.error == "x")`, "unknown"],
    [`status.nothing != "x"`, "unknown"],
    ["status.error", "unknown"],
    ["status.conditions[type=Synced].status", "unknown"],
    // The types do not match.
    [`status.replicas == "3"`, "unknown"],
    [`status.replicas != "3"`, "unknown"],
    ["status.phase >= 3", "unknown"],
    [`status.phase < "Z"`, "unknown"],
    ["status.hosts == status.hosts", "unknown"],
    ["status.phase", "unknown"],
    ["status.phase.inner.more == 1", "unknown"],
    // One operand can determine the result even if the other is unknown.
    [`status.error == "x" && status.paused`, "false"],
    [`status.error == "x" || status.ready`, "true"],
    [`status.error == "x" && status.ready`, "unknown"],
    [`status.error == "x" || status.paused`, "unknown"],
    // Inherited JavaScript properties are not fields.
    ["exists(constructor)", "false"],
    ["exists(status.hosts.length)", "false"],
    ["exists(__proto__.toString)", "false"],
  ])("three-valued logic: %s evaluates to %s", (text, expected) => {
    expect(parseAndEvaluate(text)).toBe(expected);
  });

  test.each([
    ["status.ready || status.paused && status.paused", "true"],
    ["(status.ready || status.paused) && status.paused", "false"],
    [`!status.phase == "Ready" || status.paused`, "false"],
    ["!!status.ready", "true"],
    ["  ( status . ready )  ", "true"],
  ])("precedence and spacing: %s evaluates to %s", (text, expected) => {
    expect(parseAndEvaluate(text)).toBe(expected);
  });
});

describe("parseExpression errors", () => {
  test.each([
    ["", "is empty"],
    ["  ", "is empty"],
    ["status.phase = 'Ready'", "uses = instead of == at character 14"],
    ["status.phase ==", "is missing a value at the end"],
    ["== 3", "is missing a value at character 1"],
    ["status.phase == Ready and status.ready", "has an unexpected token at character 23"],
    ["(status.ready", "is missing a closing parenthesis at the end"],
    ["status.ready)", "has an unexpected token at character 13"],
    ["status..ready", "is missing a field name at character 8"],
    ["status.", "is missing a field name at the end"],
    ["status.a[", "is missing an index, a quoted name or name=value at the end"],
    ["status.a[-1]", "is missing an index, a quoted name or name=value at character 10"],
    ["status.a[*]", "has invalid syntax at character 10"],
    ["status.a[type=]", "is missing a value at character 15"],
    ["status.a[0", "is missing a closing square bracket at the end"],
    ["exists(status.ready", "is missing a closing parenthesis at the end"],
    ["exists(3)", "is missing a field name at character 8"],
    [
      "size(status.hosts) > 1",
      "calls a function other than all, any, complete, condition, exists at character 1",
    ],
    ["1 < 2 < 3", "has an unexpected token at character 7"],
    [`status.phase == "Ready`, "has invalid syntax at character 17"],
    ["status.a == 3x", "has invalid syntax at character 13"],
    ["status.a == 1.2.3", "has invalid syntax at character 13"],
    ["status.a ; process.exit()", "has invalid syntax at character 10"],
    [`${"!".repeat(17)}status.a`, "is nested too deeply at character 18"],
    [`${"(".repeat(17)}status.a${")".repeat(17)}`, "is nested too deeply at character 18"],
    [`status.${"a".repeat(1000)}`, "is longer than 1000 characters"],
  ])("the expression %j %s", (text, expected) => {
    expect(parseAndEvaluate(text)).toBe(expected);
  });

  test("sixteen levels of nesting are accepted", () => {
    expect(parseAndEvaluate(`${"!".repeat(16)}status.ready`)).toBe("true");
    expect(parseAndEvaluate(`${"(".repeat(16)}status.ready${")".repeat(16)}`)).toBe("true");
  });

  test("parseFieldPath accepts only a path", () => {
    expect(parseFieldPath("spec.image.tag")).toMatchObject({ value: { text: "spec.image.tag" } });
    expect(parseFieldPath("spec.a == 1")).toEqual({
      ok: false,
      what: "has an unexpected token at character 8",
    });
    expect(parseFieldPath(`"spec"`)).toEqual({
      ok: false,
      what: "is missing a field name at character 1",
    });
  });
});

describe("describeFields", () => {
  test.each([
    [
      `status.phase == "Up" && status.replicas >= spec.replicas`,
      `status.phase is "Ready", status.replicas is 3, spec.replicas is 3`,
    ],
    [`status.error == "x"`, "status.error is missing"],
    [
      "exists(status.hosts) || exists(spec)",
      "status.hosts is a list of length 2, spec is an object",
    ],
    // The value of a string outside the status is not shown, because it may be a password.
    [`spec.user == "hunter2"`, "spec.user is a string"],
    ["!(status.a || status.a)", "status.a is missing"],
    ["true", ""],
  ])("for %s the description is %j", (text, expected) => {
    const parsed = parseExpression(text);
    expect(parsed.ok && describeFields(parsed.value, BODY)).toBe(expected);
  });
});

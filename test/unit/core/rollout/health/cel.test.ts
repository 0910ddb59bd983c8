import { expect, test } from "vitest";
import { compileCelRule, findCelError } from "../../../../../src/core/rollout/health/cel.ts";
import { yaml } from "../../../../support/plan/graph-builders.ts";

const READY_CONDITION_RULE = {
  inProgress: "has(status.phase) && status.phase in ['Starting', 'Upgrading']",
  failed: "status.conditions.filter(e, e.type == 'Ready').all(e, e.status == 'False')",
  current: "status.conditions.filter(e, e.type == 'Ready').all(e, e.status == 'True')",
};

test.each([
  ["status: {conditions: [{type: Ready, status: 'True'}]}", "ok"],
  ["status: {conditions: [{type: Ready, status: 'False'}]}", "failed"],
  ["status: {conditions: [{type: Ready, status: Unknown}]}", "waiting"],
  ["status: {phase: Starting, conditions: [{type: Ready, status: 'False'}]}", "waiting"],
  ["status: {}", "waiting"],
  ["spec: {}", "waiting"],
])("the first true expression decides: %s is %s", (object, kind) => {
  expect(compileCelRule(READY_CONDITION_RULE)(yaml(object)).kind).toBe(kind);
});

test.each([
  ["status.ready + 1 == spec.replicas", "ok"],
  ["status.load < 1 && status.ready > 1.5", "ok"],
  ["status.?phase.orValue('none') == 'none'", "ok"],
  ["status.items.exists(e, e.name.matches('^web-[0-9]+$'))", "ok"],
  ["status.items.exists_one(e, e.name.startsWith('web')) && size(status.items) == 2", "ok"],
  ["status.items.exists(e, e.name.matches('(?i)^WEB-'))", "ok"],
  [`!'${"a".repeat(100)}!'.matches('^(a|a?)+$')`, "ok"],
  ["string(base64.decode('w6k=')) == 'é'", "ok"],
  ["string(base64.decode(status.items[0].name)) != ''", "waiting"],
  ["status.ready", "waiting"],
])("the `current` expression %s gives the verdict %s", (current, kind) => {
  const object = yaml(
    "{spec: {replicas: 3}, status: {ready: 2, load: 0.5, items: [{name: web-1}, {name: db, port: 1}]}}",
  );
  expect(compileCelRule({ current })(object).kind).toBe(kind);
});

test.each([
  ["status.phase ==", "is not valid CEL"],
  ["unknown(status)", "is not valid CEL"],
  [Array.from({ length: 200 }, () => "a.b").join(" && "), "is not valid CEL"],
  ["a.all(x, a.all(y, a.all(z, true)))", "nests more than 2 loops"],
  ["a.map(x, x + x).map(x, x + x).map(x, x + x) == a", "more than 2 calls"],
  ["a.matches('(?=a)')", "not valid in RE2 (invalid or unsupported Perl syntax)"],
  ["a.matches(b)", "calls matches"],
])("expression %# is refused", (expression, error) => {
  expect(findCelError(expression)).toContain(error);
});

test("nested loops are not run over a long list", () => {
  const assess = compileCelRule({ current: "items.all(a, items.all(b, true))" });
  // The limit is 250,000 steps, which two nested loops reach at 500 items.
  const verdicts = [500, 501].map((length) => assess({ items: Array.from({ length }, () => 1) }));
  expect(verdicts.map(({ kind }) => kind)).toEqual(["ok", "waiting"]);
});

import { expect, test } from "vitest";
import { compileCelRule, findCelError } from "../../../../../src/core/rollout/health/cel.ts";
import { LONG_RUN_STEPS, SHORT_RUN_STEPS } from "../../../../../src/core/rollout/health/script.ts";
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
  expect(compileCelRule(READY_CONDITION_RULE)(yaml(object), LONG_RUN_STEPS).verdict.kind).toBe(
    kind,
  );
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
  expect(compileCelRule({ current })(object, SHORT_RUN_STEPS).verdict.kind).toBe(kind);
});

test.each([
  ["status.phase ==", "is not valid CEL"],
  ["unknown(status)", "is not valid CEL"],
  [Array.from({ length: 200 }, () => "a.b").join(" && "), "is not valid CEL"],
  ["a.matches('(?=a)')", "not valid in RE2 (invalid or unsupported Perl syntax)"],
  [`${"a.matches('a{999}') && ".repeat(10)}true`, "too slow together"],
  ["a.matches(b)", "calls matches"],
])("expression %# is refused", (expression, error) => {
  expect(findCelError(expression)).toContain(error);
});

const LARGE = {
  few: Array.from({ length: 300 }, (_, index) => `${index}`),
  many: Array.from({ length: 5000 }, (_, index) => ({ index })),
  keys: Object.fromEntries(Array.from({ length: 20_000 }, (_, index) => [`k${index}`, 1])),
  text: "a".repeat(100_000),
};

test.each([
  "few.all(a, few.exists(b, a == b))",
  "many.all(a, a.index < size(many))",
  "text.contains('aaa') && text.matches('^a+$') && 'k1' in keys",
])("%s is within the limit on steps", (current) => {
  expect(compileCelRule({ current })(LARGE, LONG_RUN_STEPS).verdict.kind).toBe("ok");
});

test.each([
  "many.all(a, many.all(b, true))",
  "many.all(a, many.all(b, true)) || true",
  "many.all(a, a in many)",
  "many.all(a, keys.exists(b, true))",
  "many.all(a, a.missing || true)",
  "many.all(a, text.upperAscii() != '')",
  "many.all(a, timestamp(0).getHours('UTC') == 0)",
  "text.lastIndexOf(text.substring(99000) + 'b') < 0",
  "few.join(text) != ''",
  "text.matches('a{500}$')",
  "duration(text.substring(99000)) > duration('1s')",
  `${"cel.bind(text, text + text, ".repeat(12)}text != ''${")".repeat(12)}`,
])("%s is stopped", (current) => {
  expect(compileCelRule({ current })(LARGE, LONG_RUN_STEPS)).toMatchObject({
    verdict: { message: "the health rule's cel.current takes more than 10 million steps" },
    isAtLimit: true,
  });
});

import { expect, test } from "vitest";
import { parseYaml } from "../../../../src/core/manifests/yaml/parser.ts";
import { suiteSize } from "../../../../test/support/runner/soak.ts";
import { StatusError } from "../../../src/base/status-error.ts";
import { parseYamlBody } from "../../../src/requests/body/parsed-body.ts";

/** The parsed value and its duplicate keys, or the error. */
function summarize(text: string): string {
  try {
    const parsed = parseYamlBody(text);
    if (!parsed.ok) return parsed.error;
    return `${JSON.stringify(parsed.value).slice(0, 60)} ${parsed.duplicateKeyErrors.join()}`.trim();
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    return `${String(error.code)} ${error.message}`;
  }
}

const TOO_LONG = "yaml: line 1: the document is too long";

/** Each entry names a YAML construct, and builds a document that repeats it `count` times. */
const REPEATS: readonly (readonly [string, (count: number) => string])[] = [
  ["keys", (count) => Array.from({ length: count }, (_, key) => `k${key}: v\n`).join("")],
  ["comments", (count) => "#\n".repeat(count)],
  ["items", (count) => `[${"1,".repeat(count)}1]`],
  ["repeated keys", (count) => "k: 1\n".repeat(count)],
  [
    "anchors",
    (count) => Array.from({ length: count }, (_, key) => `k${key}: &a${key} 1\n`).join(""),
  ],
];

test.each(REPEATS)("%s count towards the YAML token limit", (_, build) => {
  const [document] = parseYaml(build(1_000), { lexemesMax: 1_000 });
  expect(document?.problems).toMatchObject([{ what: "the document is too long" }]);
});

// Reaching the real limit takes a second for each construct, so only the soak run tests all of them.
test.each(suiteSize({ sample: REPEATS.slice(0, 1), soak: REPEATS }))(
  "a YAML body with too many %s is rejected early",
  (_, build) => {
    expect(summarize(build(250_000))).toBe(TOO_LONG);
  },
);

test("a YAML body with too many aliases of a long string is rejected early", () => {
  const text = `a: &a ${"x".repeat(1_000_000)}\nb: [${"*a, ".repeat(900)}]\n`;
  expect(summarize(text)).toBe("500 etcdserver: request is too large");
});

test("a JSON body is not subject to the YAML token limit", () => {
  const data = Array.from({ length: 250_000 }, () => 0);
  expect(summarize(JSON.stringify({ kind: "ConfigMap", data }))).toMatch(
    /^\{"kind":"ConfigMap","data/,
  );
});

test.each([
  ['{"a": 1, "a": 2}', '{"a":2} line 1: key "a" already set in map'],
  [
    '{"a": {"data": {"b": {"x": 1, "x": 2}}}}',
    '{"a":{"data":{"b":{"x":2}}}} line 1: key "x" already set in map',
  ],
  [
    "a: {data: {b: {x: 1, x: 2}}}",
    '{"a":{"data":{"b":{"x":2}}}} line 1: key "x" already set in map',
  ],
  ['{"a": 9007199254740993}', "yaml: line 1: a: the integer is beyond 2^53 and would lose digits"],
  ["{a: yes}", '{"a":true}'],
  ['{"<<": {"a": 1}}', '{"<<":{"a":1}}'],
  ['{"__proto__": 1}', '{"__proto__":1}'],
  ["", "null"],
])("%s is parsed as %s", (text, expected) => {
  expect(summarize(text)).toBe(expected);
});

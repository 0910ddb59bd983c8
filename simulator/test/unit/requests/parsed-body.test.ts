import { expect, test } from "vitest";
import { StatusError } from "../../../src/base/status-error.ts";
import { parseYamlBody } from "../../../src/requests/body/parsed-body.ts";

/** The parsed value and its duplicate keys, or the error. */
function brief(text: string): string {
  try {
    const parsed = parseYamlBody(text);
    if (!parsed.ok) return parsed.wrong;
    return `${JSON.stringify(parsed.value).slice(0, 60)} ${parsed.repeats.join()}`.trim();
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    return `${String(error.code)} ${error.message}`;
  }
}

const TOO_LONG = "yaml: line 1: the document is too long";

test.each([
  ["comments", "#\n".repeat(1_500_000), TOO_LONG],
  ["items", `[${"1,".repeat(1_400_000)}1]`, TOO_LONG],
  ["repeated keys", "k: 1\n".repeat(500_000), TOO_LONG],
  ["keys", Array.from({ length: 250_000 }, (_, key) => `k${key}: v\n`).join(""), TOO_LONG],
  [
    "anchors",
    Array.from({ length: 200_000 }, (_, key) => `k${key}: &a${key} 1\n`).join(""),
    TOO_LONG,
  ],
  [
    "aliases of a long text",
    `a: &a ${"x".repeat(1_000_000)}\nb: [${"*a, ".repeat(900)}]\n`,
    "500 etcdserver: request is too large",
  ],
])("a YAML body with too many %s is rejected early", (_, text, expected) => {
  expect(brief(text)).toBe(expected);
});

test("a JSON body is not subject to the YAML token limit", () => {
  const data = Object.fromEntries(Array.from({ length: 150_000 }, (_, key) => [`k${key}`, "v"]));
  expect(brief(JSON.stringify({ kind: "ConfigMap", data }))).toMatch(/^\{"kind":"ConfigMap","data/);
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
  expect(brief(text)).toBe(expected);
});

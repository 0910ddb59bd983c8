import { expect, test } from "vitest";
import { parse } from "yaml";
import { listDocumentsInSteps } from "../../../../src/core/manifests/yaml/parser.ts";
import { parseSyntaxTrees } from "../../../../src/core/manifests/yaml/syntax-trees.ts";
import { countPauses } from "../../../support/manifests/steps.ts";

function read(text: string) {
  const { result, pauses } = countPauses(listDocumentsInSteps(text));
  return { value: result[0]?.value, problems: result[0]?.problems, pauses };
}

/** The fast reader leaves anchors to the full parser. */
const ANCHOR = "b: &b c\n";

test.each([
  ['"', 'a\\\\\\"\\x41 é\\u00e9\\U0001F600😀 b\t \n\n  c\\\n  \\ d '],
  ['"', "a\r\n b\\\r\n  cd"],
  ["'", "a''b \\x c  \n\n  de\n f''"],
])("a long value in %s is read in pieces, with the same result (%#)", (quote, unit) => {
  const text = `${ANCHOR}a: ${quote}${unit.repeat(200_000 / unit.length)}${quote}\n`;
  const { value, problems, pauses } = read(text);
  expect({ value, problems }).toEqual({ value: parse(text), problems: [] });
  expect(pauses).toBeGreaterThan(6);
});

test("the fast reader leaves a long value with escapes to the full parser", () => {
  expect(read(`a: "${"b".repeat(300_000)}\\n"\n`).pauses).toBeGreaterThan(9);
});

test.each([
  [`"${"b\n ".repeat(20_000)}\\q${"c".repeat(50_000)}"`, 20_002, "an unknown escape"],
  [`"${"b\n ".repeat(20_000)}c`, 20_002, "a missing quote"],
  [`'${"b\n ".repeat(20_000)}c`, 20_002, "a missing quote"],
])("an error in a long value keeps its place (%#)", (source, line, what) => {
  expect(read(`${ANCHOR}a: ${source}`).problems).toMatchObject([
    { line, what: expect.stringContaining(what) },
  ]);
});

test.each([
  ["the fast reader", "", 9],
  ["the full parser", ANCHOR, 14],
])("%s counts the length of values in its steps", (_, head, pausesMin) => {
  const text = `${head}a:\n${`- ${"b".repeat(70_000)}\n`.repeat(10)}`;
  expect(read(text).pauses).toBeGreaterThanOrEqual(pausesMin);
});

test("a value may have 200,000 lines", () => {
  expect(read(`a: |+\n${"\n".repeat(200_000)}`).problems).toEqual([]);
  const text = `a: |+\n${"\n".repeat(200_001)}`;
  expect(read(text).problems).toMatchObject([{ expected: "at most 200000 lines in one value" }]);
  expect(parseSyntaxTrees(text)[0]?.errors[0]?.message).toBe("more than 200000 lines in one value");
});

test("a very long number with underscores is an error, unless it is clearly text", () => {
  const digits = "1_".repeat(40_000);
  expect(read(`a: ${digits}`).problems).toMatchObject([{ what: "a: the number is too long" }]);
  expect(read(`a: ${digits}z`).value).toEqual({ a: `${digits}z` });
});

import { expect, test } from "vitest";
import { listDocuments } from "../../../../src/core/manifests/yaml/parser.ts";
import { parseSyntaxTrees } from "../../../../src/core/manifests/yaml/syntax-trees.ts";

function read(text: string) {
  const [document] = listDocuments(text);
  return { value: document?.value, problems: document?.problems };
}

/** The fast parser leaves anchors to the full parser. */
const ANCHOR = "b: &b c\n";

test.each([
  [`"${"b\n ".repeat(20_000)}\\q${"c".repeat(50_000)}"`, 20_002, "an unknown escape"],
  [`"${"b\n ".repeat(20_000)}c`, 20_002, "a missing quote"],
  [`'${"b\n ".repeat(20_000)}c`, 20_002, "a missing quote"],
])("an error in a long value keeps its place (%#)", (source, line, what) => {
  expect(read(`${ANCHOR}a: ${source}`).problems).toMatchObject([
    { line, what: expect.stringContaining(what) },
  ]);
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

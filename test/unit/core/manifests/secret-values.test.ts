import { describe, expect, test } from "vitest";
import { parseFile } from "../../../../src/core/manifests/parsing/file.ts";

const MARKER = "MARKERpw";
const HEAD = "apiVersion: v1\nkind: Secret\nmetadata:\n  name: a\n";

/** Every error, warning and skip reason for a file. */
function messagesOf(text: string): string {
  const parsed = parseFile({ path: "f.yaml", text });
  if (!parsed.ok) return JSON.stringify(parsed.problems);
  const { warnings, skippedInputs } = parsed.value;
  return JSON.stringify([warnings, skippedInputs]);
}

/**
 * Every YAML indicator character in several positions, and other values that are easily misread.
 */
const VALUES = [
  ..."-?:,[]{}#&*!|>'\"%@`<=~.\\/$^+0".split("").map((indicator) => `${indicator}${MARKER}`),
  ..."-?:,[]{}#&*!|>'\"%@`<=~".split("").map((indicator) => `${indicator} ${MARKER}`),
  ..."-:,[]{}#&*!|>'\"%@`".split("").map((indicator) => `${MARKER}${indicator} x`),
  `!!${MARKER}`,
  `!!${MARKER} x`,
  `!<${MARKER}> x`,
  `!<tag:yaml.org,2002:${MARKER}> x`,
  `!a!${MARKER} x`,
  `!a !${MARKER} x`,
  `!!int ${MARKER}`,
  `!!binary ${MARKER}`,
  `!!timestamp ${MARKER}`,
  `!${MARKER} [x]`,
  `!${MARKER} {x: y}`,
  `&a !${MARKER} x`,
  `&${MARKER} &${MARKER} x`,
  `&${MARKER} [*${MARKER}]`,
  `*${MARKER} x`,
  `*a!${MARKER}`,
  `"\\q${MARKER}"`,
  `"\\x${MARKER}"`,
  `"\\u${MARKER}"`,
  `"${MARKER}" x`,
  `'${MARKER}' x`,
  `{${MARKER}}`,
  `{${MARKER},${MARKER}}`,
  `{a: {${MARKER}: 1, ${MARKER}: 2}}`,
  `{${MARKER}: !x y}`,
  `{!${MARKER} x: y}`,
  `{? [${MARKER}] : y}`,
  `{*${MARKER} : y}`,
  `{<<: ${MARKER}}`,
  `{<<: *${MARKER}}`,
  `{${MARKER}: 1, <<: {${MARKER}: 2}}`,
  `{${MARKER}: .inf}`,
  `{${MARKER}: 99999999999999999999}`,
  `{.inf${MARKER}: 1, .inf: 2}`,
  `[${MARKER}, !${MARKER} x]`,
  `[{${MARKER}: *x}]`,
  `|\n  ${MARKER}`,
  `|9\n  ${MARKER}`,
  `\n  - ${MARKER}\n    ${MARKER}: x`,
  `\n    ${MARKER}: x\n    ${MARKER}: y`,
  `\n    ${MARKER}: !${MARKER}\n`,
  `\n\t${MARKER}`,
  `${MARKER}\u0007`,
  `"${MARKER}\n---\n${MARKER}"`,
  "99999999999999999999",
  ".inf",
];

describe("no message about a file contains a Secret's value", () => {
  test.each(VALUES)("%j", (value) => {
    for (const field of ["stringData", "data"]) {
      expect(messagesOf(`${HEAD}${field}:\n  k: ${value}\n`)).not.toContain("MARKER");
      expect(messagesOf(`${HEAD}${field}: {k: ${value}}\n`)).not.toContain("MARKER");
      expect(
        messagesOf(
          `apiVersion: v1\nkind: List\nitems:\n- ${HEAD.trim().replaceAll("\n", "\n  ")}\n  ${field}: {k: ${value}}\n`,
        ),
      ).not.toContain("MARKER");
    }
  });

  test("in a JSON file", () => {
    const text = `{"apiVersion":"v1","kind":"Secret","metadata":{"name":"a"},"data":{"k":"\\q${MARKER}","k":${MARKER}}}`;
    expect(messagesOf(text)).not.toContain("MARKER");
  });

  test.each([
    ["!pw", "a value without a tag, or quotes around a value that begins with `!`"],
    ["*pw", "an anchor that ends before the alias, or quotes around a value that begins with `*`"],
  ])("%s is reported with its location and a remedy", (value, expected) => {
    const parsed = parseFile({ path: "f.yaml", text: `${HEAD}stringData: {k: ${value}}\n` });
    const [problem] = parsed.ok ? [] : parsed.problems;
    expect(problem?.where).toMatch(/^f\.yaml:5:\d+$/);
    expect(problem?.what).toMatch(/^stringData\.k: (an?|unknown) /);
    expect(problem?.expected).toBe(expected);
  });

  test("errors show a Secret's keys but not its values", () => {
    const text = `${HEAD}stringData:\n  k: {p: v, p: w}\n  j: v\n  j: w\n`;
    const parsed = parseFile({ path: "f.yaml", text });
    expect(parsed.ok ? [] : parsed.problems.map(({ what }) => what)).toEqual([
      "stringData.k: a key is written twice",
      'stringData: key "j" is written twice',
      "stringData.k is not a string",
    ]);
  });
});

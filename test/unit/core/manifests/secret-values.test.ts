import { describe, expect, test } from "vitest";
import { parseFile } from "../../../../src/core/manifests/parsing/file.ts";

/** The tests search messages for the prefix `MARKER`. */
const SECRET_TEXT = "MARKERpw";
const SECRET_HEADER = "apiVersion: v1\nkind: Secret\nmetadata:\n  name: a\n";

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
  ..."-?:,[]{}#&*!|>'\"%@`<=~.\\/$^+0".split("").map((indicator) => `${indicator}${SECRET_TEXT}`),
  ..."-?:,[]{}#&*!|>'\"%@`<=~".split("").map((indicator) => `${indicator} ${SECRET_TEXT}`),
  ..."-:,[]{}#&*!|>'\"%@`".split("").map((indicator) => `${SECRET_TEXT}${indicator} x`),
  `!!${SECRET_TEXT}`,
  `!!${SECRET_TEXT} x`,
  `!<${SECRET_TEXT}> x`,
  `!<tag:yaml.org,2002:${SECRET_TEXT}> x`,
  `!a!${SECRET_TEXT} x`,
  `!a !${SECRET_TEXT} x`,
  `!!int ${SECRET_TEXT}`,
  `!!binary ${SECRET_TEXT}`,
  `!!timestamp ${SECRET_TEXT}`,
  `!${SECRET_TEXT} [x]`,
  `!${SECRET_TEXT} {x: y}`,
  `&a !${SECRET_TEXT} x`,
  `&${SECRET_TEXT} &${SECRET_TEXT} x`,
  `&${SECRET_TEXT} [*${SECRET_TEXT}]`,
  `*${SECRET_TEXT} x`,
  `*a!${SECRET_TEXT}`,
  `"\\q${SECRET_TEXT}"`,
  `"\\x${SECRET_TEXT}"`,
  `"\\u${SECRET_TEXT}"`,
  `"${SECRET_TEXT}" x`,
  `'${SECRET_TEXT}' x`,
  `{${SECRET_TEXT}}`,
  `{${SECRET_TEXT},${SECRET_TEXT}}`,
  `{a: {${SECRET_TEXT}: 1, ${SECRET_TEXT}: 2}}`,
  `{${SECRET_TEXT}: !x y}`,
  `{!${SECRET_TEXT} x: y}`,
  `{? [${SECRET_TEXT}] : y}`,
  `{*${SECRET_TEXT} : y}`,
  `{<<: ${SECRET_TEXT}}`,
  `{<<: *${SECRET_TEXT}}`,
  `{${SECRET_TEXT}: 1, <<: {${SECRET_TEXT}: 2}}`,
  `{${SECRET_TEXT}: .inf}`,
  `{${SECRET_TEXT}: 99999999999999999999}`,
  `{.inf${SECRET_TEXT}: 1, .inf: 2}`,
  `[${SECRET_TEXT}, !${SECRET_TEXT} x]`,
  `[{${SECRET_TEXT}: *x}]`,
  `|\n  ${SECRET_TEXT}`,
  `|9\n  ${SECRET_TEXT}`,
  `\n  - ${SECRET_TEXT}\n    ${SECRET_TEXT}: x`,
  `\n    ${SECRET_TEXT}: x\n    ${SECRET_TEXT}: y`,
  `\n    ${SECRET_TEXT}: !${SECRET_TEXT}\n`,
  `\n\t${SECRET_TEXT}`,
  `${SECRET_TEXT}\u0007`,
  `"${SECRET_TEXT}\n---\n${SECRET_TEXT}"`,
  "99999999999999999999",
  ".inf",
];

/** Matches the marker and the two numbers of `VALUES`, as written and as JavaScript prints them. */
const SECRET_PATTERN = /MARKER|9{20}|10{20}|\.inf|Infinity/;

describe("no message about a file contains a Secret's value", () => {
  test.each(VALUES)("%j", (value) => {
    for (const field of ["stringData", "data"]) {
      expect(messagesOf(`${SECRET_HEADER}${field}:\n  k: ${value}\n`)).not.toMatch(SECRET_PATTERN);
      expect(messagesOf(`${SECRET_HEADER}${field}: {k: ${value}}\n`)).not.toMatch(SECRET_PATTERN);
      expect(
        messagesOf(
          `apiVersion: v1\nkind: List\nitems:\n- ${SECRET_HEADER.trim().replaceAll("\n", "\n  ")}\n  ${field}: {k: ${value}}\n`,
        ),
      ).not.toMatch(SECRET_PATTERN);
    }
  });

  test("in a JSON file", () => {
    const text = `{"apiVersion":"v1","kind":"Secret","metadata":{"name":"a"},"data":{"k":"\\q${SECRET_TEXT}","k":${SECRET_TEXT}}}`;
    expect(messagesOf(text)).not.toMatch(SECRET_PATTERN);
  });

  test.each([
    ["!pw", "a value without a tag, or quotes around a value that begins with `!`"],
    ["*pw", "an anchor that ends before the alias, or quotes around a value that begins with `*`"],
  ])("%s is reported with its location and a remedy", (value, expected) => {
    const parsed = parseFile({
      path: "f.yaml",
      text: `${SECRET_HEADER}stringData: {k: ${value}}\n`,
    });
    const [problem] = parsed.ok ? [] : parsed.problems;
    expect(problem?.where).toMatch(/^f\.yaml:5:\d+$/);
    expect(problem?.what).toMatch(/^stringData\.k: (an?|unknown) /);
    expect(problem?.expected).toBe(expected);
  });

  test("errors show a Secret's keys but not its values", () => {
    const text = `${SECRET_HEADER}stringData:\n  k: {p: v, p: w}\n  j: v\n  j: w\n`;
    const parsed = parseFile({ path: "f.yaml", text });
    expect(parsed.ok ? [] : parsed.problems.map(({ what }) => what)).toEqual([
      "stringData.k: a key is written twice",
      'stringData: key "j" is written twice',
      "stringData.k is not a string",
    ]);
  });
});

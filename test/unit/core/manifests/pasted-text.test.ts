import { expect, test } from "vitest";
import { parseLocatedYaml } from "../../../../src/core/config/parsing/locations.ts";
import { parseFile } from "../../../../src/core/manifests/parsing/file.ts";

test.each([
  ["a:\n\u00A0\u00A0b: 1\n", "f:2:1 not valid YAML: a non-breaking space (U+00A0)"],
  ["a:\n  b:\u00A01\n", "f:2:1 not valid YAML: a non-breaking space (U+00A0)"],
  ["a:\n  -\u202Fb\n", "f:2:1 not valid YAML: a non-breaking space (U+202F)"],
  ["a: 1\nb\u200B: 1\n", "f:2:1 not valid YAML: an invisible character (U+200B)"],
  ["// note\na: 1\n", "f:1:1 not valid YAML: a // comment"],
  ["a: 1\ra: 2\r", "f:2:1 duplicate key"],
  // Valid: a byte order mark, and the same characters inside a value or comment.
  ["\uFEFFa: 1\n", ""],
  ["a: |\n  ```\n  // note\n  \u00A0b\nc: d\u00A0e # \u00A0\n", ""],
])("parsing the configuration %j reports the errors %j", (text, expected) => {
  const result = parseLocatedYaml(text, "f");
  expect(result.ok ? "" : result.problems.map(({ where, what }) => `${where} ${what}`).join()).toBe(
    expected,
  );
});

test.each([
  ["  name: a/b", 'contains "/"'],
  ["  name: a\u00A0b", "contains a non-breaking space (U+00A0)"],
  ["  name: a\n  namespace: my shop", "contains a space"],
  ["  name: a\n\tnamespace: b", "a tab used for indentation"],
  ["  name:\u00A0a\n  namespace: b", "a non-breaking space"],
  ["  name:\u00A0a", "a non-breaking space"],
  ["\u00A0\u00A0name: a", "a non-breaking space"],
])("the metadata %j is rejected with an error that includes %j", (metadata, cause) => {
  const text = `apiVersion: v1\nkind: ConfigMap\nmetadata:\n${metadata}\n`;
  expect(parseFile({ path: "f", text })).toMatchObject({
    problems: [{ what: expect.stringContaining(cause) as unknown }],
  });
});

test("a non-breaking space that leaves a manifest valid is a warning", () => {
  const text =
    "apiVersion: v1\nkind: A\nmetadata: {name: a}\nspec:\n  \u00A0size: 1\n  list:\n  - 5\u00A0km\n";
  expect(parseFile({ path: "f", text })).toMatchObject({
    value: {
      warnings: [
        { where: "f:5:1", what: "a non-breaking space (U+00A0) is read as part of a key or value" },
      ],
    },
  });
});

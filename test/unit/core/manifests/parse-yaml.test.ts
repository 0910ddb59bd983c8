import { describe, expect, test } from "vitest";
import { readHelmValues } from "../../../../src/core/compat/argocd/helm.ts";
import { parseValues } from "../../../../src/core/manifests/inputs/values/merge.ts";
import { listDocuments, parseYaml } from "../../../../src/core/manifests/yaml/parser.ts";

/**
 * Formats each document as JSON or as `<line>:<column> <error>`. Documents are joined by `|`,
 * and the errors of one document by `&`.
 */
function parseAndFormat(text: string): string {
  return [...parseYaml(text)]
    .map(({ value, problems }) =>
      problems.length === 0
        ? JSON.stringify(value)
        : problems
            .map(({ line, column, what }) => `${String(line)}:${String(column)} ${what}`)
            .join(" & "),
    )
    .join(" | ");
}

function documentWithAliases(count: number): string {
  return `a: &x 1\nb: [${"*x, ".repeat(count)}]`;
}

describe("parseYaml, values", () => {
  test.each([
    ["an empty text", "", ""],
    ["only a comment", "# nothing\n", ""],
    ["quoted scalars stay strings", "[\"yes\", '1', ! 12, !!str 0644]", '["yes","1","12","0644"]'],
    [
      "tags override quotes",
      '[!!int "0644", !!float "3", !!bool "yes", !!null ""]',
      "[420,3,true,null]",
    ],
    ["booleans as keys", "y: 1\noff: 2", '{"true":1,"false":2}'],
    ["numbers as keys", "0644: a\n1.50: b\n-0: c", '{"0":"c","420":"a","1.5":"b"}'],
    ["keys without values", "{a, b: }", '{"a":null,"b":null}'],
    [
      "JSON with tabs and surrogates",
      '{\n\t"a": "\\ud83d\\ude00", "b": 1e2}',
      '{"a":"😀","b":100}',
    ],
    [
      "brackets that close at the parent's column",
      "a: [\n  b\n]\nc: {\n  d: e\n}",
      '{"a":["b"],"c":{"d":"e"}}',
    ],
    ["several documents", "a: 1\n---\nb: 2\n---\n", '{"a":1} | {"b":2} | null'],
    ["documents after `...` and `---`", "a: 1\n...\n---\nb: 2", '{"a":1} | {"b":2}'],
    ["a comment after `...`", "a: 1\n...\n# end", '{"a":1}'],
    ["two document end markers", "a: 1\n...\n...\n", '{"a":1} | null'],
    ["a byte order mark", "\u{FEFF}a: 1", '{"a":1}'],
    ["a harmless directive", "%YAML 1.1\n---\na: y", '{"a":true}'],
    ["the key __proto__", "__proto__: {a: 1}", '{"__proto__":{"a":1}}'],
    ["an alias", "a: &x {b: 1}\nc: *x", '{"a":{"b":1},"c":{"b":1}}'],
    ["an anchor that is redefined", "a: &x 1\nb: &x 2\nc: *x", '{"a":1,"b":2,"c":2}'],
    ["an anchor on an empty value", "a: &x\nb: *x", '{"a":null,"b":null}'],
    ["an alias as a key", "a: &x q\nb: {*x : 1}", '{"a":"q","b":{"q":1}}'],
    ["an anchor on a key", "&x a: 1\nb: *x", '{"a":1,"b":"a"}'],
    [
      "explicit keys override a merge key",
      "a: &a {x: 1, z: 2}\nb: {<<: *a, x: 3}",
      '{"a":{"x":1,"z":2},"b":{"x":3,"z":2}}',
    ],
    ["the first of several merges wins", "{<<: [{x: 5}, {x: 6, z: 7}]}", '{"x":5,"z":7}'],
    [
      "a merge of a merge",
      "a: &a {x: 1}\nb: &b {<<: *a, z: 2}\nc: {<<: *b}",
      '{"a":{"x":1},"b":{"x":1,"z":2},"c":{"x":1,"z":2}}',
    ],
    ["a tagged merge key", "{!!merge <<: {a: b}}", '{"a":"b"}'],
    ["a quoted `<<` is a key", "{'<<': 1}", '{"<<":1}'],
  ])("%s", (_, text, expected) => {
    expect(parseAndFormat(text)).toBe(expected);
  });
});

describe("parseYaml, errors", () => {
  test.each([
    ["a: 'x", "1:6 not valid YAML: a missing quote, bracket, comma, colon or space"],
    ["a: b: c: d", "1:4 not valid YAML: a nested map or list must start on its own line"],
    ["a: b: c", "1:4 not valid YAML: a nested map or list must start on its own line"],
    ["a:\n\t- b", "2:1 not valid YAML: a tab used for indentation"],
    ["a: `x", "1:4 not valid YAML: an unquoted value starts with a reserved character"],
    ['a: "\\U00110000"', "1:5 not valid YAML: an unknown escape in a double-quoted string"],
    ["a: 1\nb: 2\na: 3", '3:1 key "a" is written twice'],
    ["x: [{y: 1, true: 2}]", '1:12 x[0]: key "true" is written twice'],
    ["{1: a, '1': b}", '1:8 key "1" is written twice'],
    ["a: {b: !foo c}", "1:13 a.b: unknown YAML tag"],
    ["a: !!binary aGk=", "1:13 a: unknown YAML tag"],
    ["a: !!set {b}", "1:10 a: unknown YAML tag"],
    ["a: !!int 1.5", "1:10 a: the value does not match its tag !!int"],
    ["a: [1, 9007199254740993]", "1:8 a[1]: the integer is beyond 2^53 and would lose digits"],
    ["a: .inf", "1:4 a: infinity and NaN cannot be represented in JSON"],
    ["? [a]\n: 1", "1:3 a key is not a string"],
    ["? {a: b}\n: 1", "1:3 a key is not a string"],
    ["~: 1", "1:1 a key that is null"],
    ["1.0: a", "1:1 a key that is a number with no exact string form"],
    ["1e-7: a", "1:1 a key that is a number with no exact string form"],
    ["%FOO\n---\na: 1", '1:1 unsupported YAML directive | {"a":1}'],
    ["%YAML 1.3\n---\na: 1", '1:1 unsupported YAML directive | {"a":1}'],
    ["a: 1\n...\nb: 2", '{"a":1} | 3:1 a document after `...`, which kubectl drops'],
    ["a: *q", "1:4 a: an alias has no anchor before it"],
    ["a: &x [*x]", "1:8 a[0]: an alias refers to its own anchor"],
    [
      "b: {x: 3, <<: {x: 1}}",
      '1:11 b: the merge key comes after key "x", so kubectl would overwrite it',
    ],
    ["b: {<<: {x: 1}, <<: {x: 2}}", "1:17 b: two merge keys set the same key"],
    ["b: {<<: null}", "1:5 b: the value of the merge key is not a map"],
    ["a: &x [{b: 1}]\nc: {<<: *x}", "2:5 c: the value of the merge key is not a map"],
    [
      "a: {b: 9007199254740993, b: 1}",
      '1:8 a.b: the integer is beyond 2^53 and would lose digits & 1:26 a: key "b" is written twice',
    ],
  ])("%s → %s", (text, expected) => {
    expect(parseAndFormat(text)).toBe(expected);
  });

  test("an error never quotes a value", () => {
    const text = 'a: "hunter2\nb: hunter2: hunter2\n- hunter2';
    expect(JSON.stringify([...parseYaml(text)])).not.toContain("hunter2");
  });

  test("1,000 aliases are accepted, and more give a single error", () => {
    expect(parseAndFormat(documentWithAliases(1_000))).not.toContain("aliases");
    expect(parseAndFormat(documentWithAliases(1_005))).toBe("2:4005 too many aliases");
  });

  test("nested aliases that expand to millions of values are rejected", () => {
    const levels = Array.from({ length: 9 }, (_, level) =>
      level === 0
        ? "a0: &a0 x"
        : `a${String(level)}: &a${String(level)} [${`*a${String(level - 1)}, `.repeat(10)}]`,
    );
    expect(parseAndFormat(levels.join("\n"))).toMatch(/^\d+:\d+ too many aliases$/);
  });

  test.each([
    ["brackets", "[".repeat(20_000)],
    ["dashes", "- ".repeat(20_000)],
    ["maps", "{a: ".repeat(20_000)],
    ["keys", "? ".repeat(20_000)],
  ])("20,000 levels of %s do not overflow the stack", (_, text) => {
    expect(parseAndFormat(text)).toBe("1:1 the document is nested too deeply");
  });

  test("a million commas, each of which is an error, do not fill the memory", () => {
    expect(parseAndFormat(`[${",".repeat(1_000_000)}`)).toBe("1:1 the document is too long");
  });

  test("two million levels are rejected for depth before the length limit applies", () => {
    expect(parseAndFormat("[".repeat(2_000_000))).toBe("1:1 the document is nested too deeply");
  });

  test("200 levels are accepted", () => {
    expect(parseAndFormat(`${"[".repeat(200)}${"]".repeat(200)}`)).toBe(
      `${"[".repeat(200)}${"]".repeat(200)}`,
    );
  });
});

describe("parseYaml, positions", () => {
  const text = "# c\na:\n  - b: 1\n    c: {d: e}\n---\nx: &x {y: 1}\nz: *x\nm: {<<: *x}\n";
  test.each([
    [0, [], "2:1"],
    [0, ["a", 0], "3:5"],
    [0, ["a", 0, "c", "d"], "4:9"],
    [0, ["a", 7], "2:1"],
    [0, ["none"], "2:1"],
    [1, ["z", "y"], "7:1"],
    [1, ["m", "y"], "8:1"],
  ])("in document %i, the path %j is at %s", (index, steps, expected) => {
    const position = [...parseYaml(text)][index]?.positionOf(steps);
    expect(`${String(position?.line)}:${String(position?.column)}`).toBe(expected);
  });
});

// Each result is that of `fromYaml` in Helm 4.2.
describe("forms that Go's parser reads in its own way", () => {
  test.each([
    ['a: "x\\\n\n  y"\n', "x\ny"],
    ['a: "x \\\r\n\r\n \r\n  y"\r\n', "x \n\ny"],
    ['a: "x\\\\\n\n  y"\n', "x\\\ny"],
    ["a: [x:, z :]\n", ["x:", "z :"]],
    ["a: {k: x:}\n", { k: "x:" }],
    ['a: [x: , "z":]\n', [{ x: null }, { z: null }]],
    ["a: |2\n     \n", "   \n"],
    ["a: >2-\n     \n    \n", "   \n  "],
    ["a: |2\n   x\n   \n", " x\n \n"],
    ["a: 'x\u2028    y'\n", "x\u2028y"],
    ["a: x\u2029  y\n", "x\u2029y"],
    ['a: "x\u0085y"\n', "x y"],
    ["a: |\n  x\n\u2028  y\u2028", "x\n\u2028y\u2028"],
    ["a: |\n  x\u0085  y\n", "x\ny\n"],
  ])("%j", (text, a) => {
    expect(parseAndFormat(text)).toBe(JSON.stringify({ a }));
  });

  test("JSON keeps the characters that are line breaks only in YAML", () => {
    const text = JSON.stringify({ a: "x\u0085 \u2028 y" });
    expect(parseAndFormat(text)).toBe(text);
  });

  test.each([
    ["a: |\n  pw", "pw", "pw\n"],
    ["a: >+\n  p\n  w", "p w", "p w\n"],
    ["a: |\n  pw\n  ", "pw\n", "pw\n"],
    ["a: |\n  pw\n# end", "pw\n", "pw\n"],
  ])(
    "%j is %j for Flux's files and either tool's values, and %j for kubectl",
    (text, forTool, forKubectl) => {
      expect(listDocuments(text, 1, "kustomize")[0]?.value).toEqual({ a: forTool });
      expect(parseValues(text)).toEqual({ a: forTool });
      expect(readHelmValues({ values: text }).values).toEqual({ a: forTool });
      expect(parseAndFormat(text)).toBe(JSON.stringify({ a: forKubectl }));
    },
  );
});

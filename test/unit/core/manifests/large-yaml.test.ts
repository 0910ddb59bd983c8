import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { describe, expect, it } from "vitest";
import { parseFile } from "../../../../src/core/manifests/parsing/file.ts";
import { parseOrdinaryYaml } from "../../../../src/core/manifests/yaml/fast-parser.ts";
import { parseFullYaml } from "../../../../src/core/manifests/yaml/full-parser.ts";
import { parseYaml } from "../../../../src/core/manifests/yaml/parser.ts";

const HEAD = "apiVersion: v1\nkind: Thing\nmetadata:\n  name: a\n";
/** The fast parser leaves anchors to the full parser. */
const ANCHOR = "anchored: &a 1\n";

function repeat(count: number, line: (index: number) => string): string {
  return Array.from({ length: count }, (_, index) => line(index)).join("");
}

describe("the fast parser", () => {
  it.each([
    ["a plain scalar with an empty line", "a: b\n  c\n\n  d\n", "b c\nd"],
    ["a scalar below its key", "a:\n  b\n  c\n", "b c"],
    ["single quotes over several lines", "a: 'b''s\n\n  c'\n", "b's\nc"],
    ["double quotes over several lines", 'a: "b\\\n  \\ c\\u00e9"\n', "b cé"],
    ["a folded block", "a: >-\n  b\n  c\n", "b c"],
    ["a block with a tab and a stated indentation", "a: |2+\n   b\n  \tc\n\n", " b\n\tc\n\n"],
    ["a non-breaking space in a block", "a: |\n  \u00A0b\n", "\u00A0b\n"],
    ["a document of 2 MB", `a: ${"b".repeat(2e6)}\n`, "b".repeat(2e6)],
  ])("reads %s", (_, text, expected) => {
    expect(parseOrdinaryYaml(text, 0, "kubectl")?.document?.value).toEqual({ a: expected });
  });
});

it.each([
  ["a key on the line of a list item", 'a:\n- "b" c: d\n'],
  ["an indented marker", "  ---\na: b\n"],
  ["a tab as indentation", "a: b\n\t\n c\n"],
])("%s is an error, although js-yaml accepts it", (_, text) => {
  expect(parseYaml(text).next().value?.isBroken).toBe(true);
});

it("a line of only a tab before the next document is an error", () => {
  expect(parseYaml("a:\n\t\n---\nb: 1\n").next().value?.isBroken).toBe(true);
});

it.each([
  ["stops before the next document", "a: [\n---\nb: 1\n", { length: 5, lineCount: 1 }],
  ["keeps a directive with its document", "%YAML 1.2\n---\nb: 1\n", undefined],
])("the full parser %s, so that the fast one can go on", (_, text, expected) => {
  const documents = parseFullYaml(text, { stopsEarly: true });
  documents.next();
  expect(documents.next()).toEqual({ done: true, value: expected });
});

it.each([
  ["fast parser", ""],
  ["full parser", ANCHOR],
])("documents from the %s share their strings, and do not keep the text", (_, anchor) => {
  setFlagsFromString("--expose-gc");
  const collectGarbage: () => void = runInNewContext("gc");
  function measureHeap(): number {
    // V8 keeps the subject of the last match.
    /a/.test("a");
    collectGarbage();
    return process.memoryUsage().heapUsed;
  }
  function read(index: number): unknown {
    const shared = repeat(20, (key) => `shared${key}: ${key}${"s".repeat(10_000)}\n`);
    return [
      ...parseYaml(`${anchor}${shared}own: the text of number ${index}\n# “${"c".repeat(1e5)}\n`),
    ];
  }
  read(0);
  const before = measureHeap();
  const documents = Array.from({ length: 40 }, (__, index) => read(index));
  // The texts take 24 MB, and copies of the shared strings would take 8 MB.
  expect(measureHeap() - before).toBeLessThan(3e6);
  expect(documents).toHaveLength(40);
});

it("warns of at most 100 unknown Lockstep keys in one map", () => {
  const text = `${HEAD}  annotations:\n${repeat(101, (index) => `    lockstep.dev/k${index}: a\n`)}`;
  const parsed = parseFile({ path: "a.yaml", text });
  expect(parsed.ok && parsed.value.warnings).toHaveLength(100);
});

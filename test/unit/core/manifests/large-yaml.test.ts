import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { describe, expect, it } from "vitest";
import { parseFile, parseFileInSteps } from "../../../../src/core/manifests/parsing/file.ts";
import { readCommonSubset } from "../../../../src/core/manifests/yaml/common-subset.ts";
import { parseYaml } from "../../../../src/core/manifests/yaml/parser.ts";
import { finish } from "../../../../src/core/manifests/yaml/steps.ts";

const HEAD = "apiVersion: v1\nkind: Thing\nmetadata:\n  name: a\n";
/** The fast reader leaves anchors to the full parser. */
const ANCHOR = "anchored: &a 1\n";

function repeat(count: number, line: (index: number) => string): string {
  return Array.from({ length: count }, (_, index) => line(index)).join("");
}

describe("the fast reader", () => {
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
    expect(finish(readCommonSubset(text, 0, "kubectl"))?.document?.value).toEqual({ a: expected });
  });
});

describe("parsing in steps", () => {
  const keys = repeat(10_000, (index) => `k${index}: 1\n`);
  const item = "- {apiVersion: v1, kind: Thing, metadata: {name: a}}\n";

  it.each([
    ["a large map", HEAD + keys, 4],
    // 34 steps lex it, 7 compose it, and 4 convert it.
    ["a large map for the full parser", HEAD + ANCHOR + keys, 45],
    ["comments", HEAD + ANCHOR + "# c\n".repeat(10_000), 9],
    ["empty documents", HEAD + "---\n".repeat(100), 100],
    ["the items of a List", `apiVersion: v1\nkind: List\nitems:\n${item.repeat(100)}`, 100],
  ])("pauses within %s", (_, text, stepsMin) => {
    expect([...parseFileInSteps({ path: "a.yaml", text })].length).toBeGreaterThanOrEqual(stepsMin);
  });
});

describe("a collection that the full parser composes in slices", () => {
  const numbers = Array.from({ length: 5_000 }, (_, index) => index);
  const map = Object.fromEntries(numbers.map((index) => [`k${index}`, index]));
  const blockMap = repeat(5_000, (index) => `  k${index}: ${index}\n`);

  it.each([
    ["a map", `\n${blockMap}`, map],
    ["a list", `\n${repeat(5_000, (index) => `- ${index}\n`)}`, numbers],
    ["a map in brackets", `${JSON.stringify(map)}\n`, map],
    ["nested lists in brackets", `${JSON.stringify([numbers, numbers])}\n`, [numbers, numbers]],
  ])("keeps all of %s", (_, text, large) => {
    const [document] = parseYaml(`${ANCHOR}large: ${text}last: *a\n`);
    expect(document?.problems).toEqual([]);
    expect(document?.value).toEqual({ anchored: 1, large, last: 1 });
  });

  it("has its errors reported in order, with those around it", () => {
    const [document] = parseYaml(`a: @\nb:\n  c: @\n${blockMap}  d: @\n e: 1\n`);
    expect(document?.problems.map(({ line }) => line)).toEqual([1, 3, 5_004, 5_005]);
  });
});

it.each([
  ["fast reader", ""],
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

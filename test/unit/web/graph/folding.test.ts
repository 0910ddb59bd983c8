import * as fc from "fast-check";
import { beforeAll, expect, test } from "vitest";
import { heightOf } from "../../../../src/web/graph/boxes.ts";
import { type Diagram, foldOutline } from "../../../../src/web/graph/folding.ts";
import { BOX_WIDTH, layOut, loadLayoutLibrary } from "../../../../src/web/graph/layout.ts";
import type { Outline } from "../../../../src/web/graph/outline.ts";

beforeAll(loadLayoutLibrary);

/** A key's first letter is its family, and `c` is minor. A link is `from to gate`. */
function outlineOf(keys: readonly string[], links: readonly string[]): Outline {
  return {
    items: keys.map((key) => ({ key, family: key.charAt(0), isMinor: key.startsWith("c") })),
    links: links.map((link) => {
      const [from, to, gate = ""] = link.split(" ");
      return { from, to, gate };
    }),
  };
}

function keysOf(family: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${family}${index}`);
}

function namesOf({ boxes }: Diagram): string[] {
  return boxes.map(({ members }) => (members.length === 1 ? members[0].key : `${members.length}×`));
}

function linesOf(diagram: Diagram): string[] {
  const names = namesOf(diagram);
  return diagram.lines.map(({ from, to, gate }) => `${names[from]} ${names[to]} ${gate}`.trim());
}

test.each([
  [11, [...keysOf("c", 11), "d"]],
  [12, ["12×", "d"]],
])("with %i supporting items and a workload, the boxes are %j", (count, expected) => {
  const minor = keysOf("c", count);
  const links = minor.map((key) => `${key} d`);
  expect(namesOf(foldOutline(outlineOf([...minor, "d"], links)))).toEqual(expected);
});

test("in a full column, an item that others depend on keeps its box, and so does a pinned one", () => {
  const keys = keysOf("d", 40);
  const outline = outlineOf(["n", ...keys, "w"], [...keys.map((key) => `n ${key}`), "d7 w ready"]);
  expect(namesOf(foldOutline(outline, new Set(["d9"])))).toEqual(["n", "38×", "d7", "d9", "w"]);
});

test("a line that a longer way implies is drawn only if it has a gate", () => {
  const links = ["n a", "n b", "n d", "a b ready", "b d ready", "a d lockstep"];
  expect(linesOf(foldOutline(outlineOf(["n", "a", "b", "d"], links)))).toEqual([
    "n a",
    "a b ready",
    "a d lockstep",
    "b d ready",
  ]);
});

test("lines that find no room are counted, and each box keeps one", () => {
  const [first, second] = [keysOf("a", 12), keysOf("b", 12)];
  const links = first.flatMap((from) => second.map((to) => `${from} ${to} ready`));
  const { lines, omittedCount } = foldOutline(outlineOf([...first, ...second], links));
  expect(omittedCount).toBeGreaterThan(0);
  expect(lines.length + omittedCount).toBe(144);
  expect(new Set(lines.map(({ to }) => to)).size).toBe(12);
});

test("an arrow ends at its box, also in a column that has the label of a longer line", () => {
  const lines = [
    [0, 1],
    [1, 2],
    [0, 2],
  ].map(([from, to]) => ({ from, to, hasLabel: true }));
  const { corners, routes } = layOut({ heights: [80, 80, 80], lines });
  expect(routes[0].curve).toMatch(new RegExp(` ${corners[1].x - 7} ${corners[1].y + 40}$`));
});

const outlines = fc
  .record({
    count: fc.integer({ min: 1, max: 500 }),
    pairs: fc.array(fc.tuple(fc.nat(), fc.nat(), fc.boolean()), { maxLength: 800, size: "max" }),
    hasCycles: fc.boolean(),
  })
  .map(({ count, pairs, hasCycles }) => {
    const keys = Array.from({ length: count }, (_, index) => `${"abcdefg"[index % 7]}${index}`);
    const links = pairs.map(([a, b, hasGate]) => {
      const ends = [a % count, b % count];
      const [from, to] = hasCycles ? ends : ends.toSorted((x, y) => x - y);
      return `${keys[from]} ${keys[to]}${hasGate ? " ready" : ""}`;
    });
    return outlineOf(keys, links);
  });

test("any outline gives a small diagram with every item, whose boxes do not overlap", () => {
  const property = fc.property(outlines, (outline) => {
    const { boxes, lines } = foldOutline(outline);
    expect(boxes.flatMap(({ members }) => members)).toHaveLength(outline.items.length);
    expect(boxes.length).toBeLessThanOrEqual(51);
    expect(lines.length).toBeLessThanOrEqual(90);
    const heights = boxes.map(heightOf);
    const shape = {
      heights,
      lines: lines.map((each) => ({ ...each, hasLabel: each.gate !== "" })),
    };
    const layout = layOut(shape);
    expect(layOut(structuredClone(shape))).toBe(layout);
    expect(JSON.stringify(layout)).not.toMatch(/NaN|null/);
    const misplaced = layout.corners.filter(
      ({ x, y }, index) =>
        x + BOX_WIDTH > layout.width ||
        y + heights[index] > layout.height ||
        layout.corners.some(
          (other, otherIndex) =>
            otherIndex !== index &&
            Math.abs(other.x - x) < BOX_WIDTH &&
            other.y >= y &&
            other.y < y + heights[index],
        ),
    );
    expect(misplaced).toEqual([]);
  });
  fc.assert(property, { numRuns: 10 });
});

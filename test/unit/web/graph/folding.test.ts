import * as fc from "fast-check";
import { beforeAll, expect, test } from "vitest";
import { findReachable } from "../../../../src/core/model/base/collections.ts";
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

test("among many alike, an item that others depend on keeps its box, and so does a pinned one", () => {
  const keys = keysOf("d", 40);
  const outline = outlineOf(["n", ...keys, "w"], [...keys.map((key) => `n ${key}`), "d7 w ready"]);
  expect(namesOf(foldOutline(outline, new Set(["d9"])))).toEqual(["n", "38×", "d9", "d7", "w"]);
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

/** `count` chains `d → a → w` and 70 other items, all children of `p`. */
function chainsOf(count: number): Outline {
  const keys = [...["d", "a", "w"].flatMap((each) => keysOf(each, count)), ...keysOf("s", 70)];
  const gates = keysOf("", count).flatMap((n) => [`d${n} a${n} ready`, `a${n} w${n} ready`]);
  return outlineOf(["p", ...keys], [...keys.map((key) => `p ${key}`), ...gates]);
}

test("ten chains among 100 items stay apart", () => {
  const chains = keysOf("", 10).flatMap((n) => [
    `p d${n}`,
    `d${n} a${n} ready`,
    `a${n} w${n} ready`,
  ]);
  expect(linesOf(foldOutline(chainsOf(10))).toSorted()).toEqual([...chains, "p 70×"].toSorted());
});

test("of 100 chains, most are folded whole, but not that of a pinned item", () => {
  const diagram = foldOutline(chainsOf(100), new Set(["a77"]));
  expect(linesOf(diagram).filter((line) => /77|×/.test(line))).toEqual([
    "p d77",
    "p 361×",
    "d77 a77 ready",
    "a77 w77 ready",
  ]);
  expect(diagram.omittedCount).toBe(0);
});

function linkLists(maxLength: number) {
  return fc.array(fc.tuple(fc.nat(), fc.nat(), fc.boolean()), { maxLength, size: "max" });
}

/** Copies of a random pattern around three shared items, with random links across them. */
const cases = fc
  .record({
    copies: fc.integer({ min: 1, max: 80 }),
    size: fc.integer({ min: 1, max: 6 }),
    pattern: linkLists(10),
    across: fc.oneof(linkLists(20), linkLists(800)),
    pins: fc.oneof(fc.array(fc.nat()), fc.array(fc.nat(), { maxLength: 300, size: "max" })),
    hasCycles: fc.boolean(),
  })
  .map(({ copies, size, pattern, across, pins, hasCycles }) => {
    function link(keys: readonly string[], pairs: typeof pattern): string[] {
      return pairs.map(([a, b, hasGate]) => {
        const ends = [a % keys.length, b % keys.length];
        const [from, to] = hasCycles ? ends : ends.toSorted((x, y) => x - y);
        return `${keys[from]} ${keys[to]}${hasGate ? " ready" : ""}`;
      });
    }
    const parts = keysOf("", copies).map((n) =>
      ["a", "b", "c", "d", "e", "f"].slice(0, size).map((each) => each + n),
    );
    const all = ["x", "y", ...parts.flat(), "z"];
    const links = parts.flatMap((part) => link(["x", "y", ...part, "z"], pattern));
    return {
      outline: outlineOf(all, [...links, ...link(all, across)]),
      pinned: new Set(pins.map((index) => all[index % all.length])),
    };
  });

function follow<End>(links: readonly { from: End; to: End }[]): (start: End) => Set<End> {
  const outgoing = Map.groupBy(links, ({ from }) => from);
  return (start) =>
    findReachable([start], (each) => (outgoing.get(each) ?? []).map(({ to }) => to));
}

test("a path between two boxes exists unfolded, from each member of one to each of the other", async () => {
  const property = fc.property(cases, ({ outline, pinned }) => {
    const { boxes, lines, boxOf } = foldOutline(outline, pinned);
    const [real, drawn] = [follow(outline.links), follow(lines)];
    const invented = outline.items.flatMap(({ key }) => {
      const reached = real(key);
      const suggested = [...drawn(boxOf.get(key))].slice(1).flatMap((box) => boxes[box].members);
      return suggested.filter((each) => !reached.has(each.key)).map((each) => `${key} ${each.key}`);
    });
    expect(invented).toEqual([]);
    const edges = new Set(
      outline.links.map(({ from, to, gate }) => `${boxOf.get(from)} ${boxOf.get(to)} ${gate}`),
    );
    expect(lines.filter(({ from, to, gate }) => !edges.has(`${from} ${to} ${gate}`))).toEqual([]);
    expect([...pinned].filter((key) => boxes[boxOf.get(key)].members.length > 1)).toEqual([]);
  });
  await fc.assert(property, { numRuns: 60 });
});

test("any outline gives a small diagram with every item, whose boxes do not overlap", async () => {
  const property = fc.property(cases, ({ outline, pinned }) => {
    const { boxes, lines } = foldOutline(outline, pinned);
    expect(boxes.flatMap(({ members }) => members)).toHaveLength(outline.items.length);
    expect(boxes.length).toBeLessThanOrEqual(51 + pinned.size);
    expect(new Set(lines.flatMap(({ from, to }) => [from, to])).size).toBeLessThanOrEqual(64);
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
  await fc.assert(property, { numRuns: 10 });
});

import { describe, expect, test } from "vitest";
import type { ObjectFights } from "../../../../../src/core/drift/fights/fight.ts";
import { utf8Size } from "../../../../../src/core/model/base/encoding.ts";
import { readFights, renderFights } from "../../../../../src/core/plan/inventory/fight-text.ts";
import { every, HOUR_MS, simulateFight } from "../../../../support/drift/fight-simulation.ts";

const ID = "ConfigMap/shop/a";
const { fights } = simulateFight(every(15_000, HOUR_MS), HOUR_MS);

describe("fights in the state ConfigMap", () => {
  test("survive a round trip, except for the time of the last activity", () => {
    const read = readFights(renderFights(new Map([[ID, fights]]))).get(ID);
    expect(read?.paths.get("/data/x")).toEqual({
      ...fights.paths.get("/data/x"),
      seenMs: fights.paths.get("/data/x")?.lastMs,
    });
    expect(renderFights(new Map([[ID, read ?? fights]]))).toBe(
      renderFights(new Map([[ID, fights]])),
    );
  });

  test("are stored as empty text if there are none", () => {
    expect(renderFights(new Map())).toBe("");
    expect(readFights("")).toEqual(new Map());
  });

  test("give the same text in any object order", () => {
    const both: (readonly [string, ObjectFights])[] = [
      ["ConfigMap/shop/b", fights],
      [ID, fights],
    ];
    expect(renderFights(new Map(both))).toBe(renderFights(new Map(both.toReversed())));
  });

  test("stay within the size limit and keep the newest objects", () => {
    const many = Array.from({ length: 500 }, (_, index) => {
      const moves = every(15_000, HOUR_MS, (move) => ({
        path: `/data/${"é".repeat(200)}${move}`,
        managers: [`m${move}${"x".repeat(100)}`],
      })).map((move) => ({ ...move, atMs: move.atMs + index }));
      return [
        `ConfigMap/shop/c${index}`,
        index < 3 ? simulateFight(moves, HOUR_MS).fights : fights,
      ] as const;
    });
    const [, [, newest] = ["", fights]] = many.toSorted(
      ([, a], [, b]) => (b.whole?.lastMs ?? 0) - (a.whole?.lastMs ?? 0),
    );
    const text = renderFights(new Map(many));
    expect(utf8Size(text)).toBeLessThanOrEqual(60_100);
    const kept = [...readFights(text).values()].map(({ whole }) => whole?.lastMs ?? 0);
    expect(kept.length).toBeGreaterThan(2);
    expect(Math.max(...kept)).toBeGreaterThanOrEqual(newest.whole?.lastMs ?? 0);
  });

  test("limit an object with long path and manager names, so that it does not crowd out others", () => {
    const [first] = fights.paths.values();
    if (first === undefined) throw new Error("nobody fights");
    const managers = Array.from({ length: 10 }, (_, index) => '"'.repeat(118 + index));
    const recentMs = Array.from({ length: 99 }, (_, index) => first.lastMs - index);
    const long = { ...first, managers, recentMs, lastMs: first.lastMs + 1 };
    const paths = Array.from(
      { length: 20 },
      (_, index) => [`/data/${"é".repeat(290)}${index}`, long] as const,
    );
    const hostile = { whole: long, paths: new Map(paths) };
    const read = readFights(
      renderFights(
        new Map([
          ["ConfigMap/shop/b", hostile],
          [ID, fights],
        ]),
      ),
    );
    expect(read.get(ID)?.paths.size).toBe(1);
    expect(read.get("ConfigMap/shop/b")?.whole?.count).toBe(first.count);
    expect(read.get("ConfigMap/shop/b")?.paths.size).toBeGreaterThan(2);
  });

  test.each([
    ["no JSON", "fights"],
    ["JSON of another shape", '[{"id":"a"}]'],
    [
      "an invalid number",
      renderFights(new Map([[ID, fights]])).replace(/"count":\d+/, '"count":-1'),
    ],
    ["deeply nested JSON", `${"[".repeat(20_000)}${"]".repeat(20_000)}`],
  ])("are read as none from %s", (_title, text) => {
    expect(readFights(text)).toEqual(new Map());
  });
});

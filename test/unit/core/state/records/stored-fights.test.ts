import { describe, expect, test } from "vitest";
import type { ObjectFights } from "../../../../../src/core/drift/fights/fight.ts";
import { utf8Size } from "../../../../../src/core/model/base/encoding.ts";
import { readFights, renderFights } from "../../../../../src/core/state/records/stored-fights.ts";
import {
  changesEvery,
  HOUR_MS,
  simulateFight,
} from "../../../../support/drift/fight-simulation.ts";

const ID = "ConfigMap/shop/a";
const { fights } = simulateFight(changesEvery(15_000, HOUR_MS), HOUR_MS);

describe("fights in the state ConfigMap", () => {
  test("survive a round trip, except for the time of the last activity", () => {
    const restored = readFights(renderFights(new Map([[ID, fights]]))).get(ID);
    expect(restored?.paths.get("/data/x")).toEqual({
      ...fights.paths.get("/data/x"),
      lastActivityMs: fights.paths.get("/data/x")?.lastMs,
    });
    expect(renderFights(new Map([[ID, restored ?? fights]]))).toBe(
      renderFights(new Map([[ID, fights]])),
    );
  });

  test("keep the keys that earlier releases stored", () => {
    // `slowed`, `hasSpent` and `isTaken` store `delayedCount`, `hasExhaustedBudget` and `isDrifted`.
    const fight = {
      managers: ["k9s"],
      count: 7,
      firstMs: 1,
      lastMs: 9,
      recentMs: [9],
      slowed: 2,
      hasSpent: true,
      isNeverStopped: true,
      isTaken: true,
    };
    const stored = [{ id: ID, whole: fight, paths: [["/data/x", fight]] }];
    expect(JSON.parse(renderFights(readFights(JSON.stringify(stored))) || "[]")).toEqual(stored);
  });

  test("are stored as empty text if there are none", () => {
    expect(renderFights(new Map())).toBe("");
    expect(readFights("")).toEqual(new Map());
  });

  test("give the same text in any object order", () => {
    const entries: (readonly [string, ObjectFights])[] = [
      ["ConfigMap/shop/b", fights],
      [ID, fights],
    ];
    expect(renderFights(new Map(entries))).toBe(renderFights(new Map(entries.toReversed())));
  });

  test("stay within the size limit and keep the newest objects", () => {
    const manyEntries = Array.from({ length: 500 }, (_, index) => {
      const edits = changesEvery(15_000, HOUR_MS, (editIndex) => ({
        path: `/data/${"é".repeat(200)}${editIndex}`,
        managers: [`m${editIndex}${"x".repeat(100)}`],
      })).map((edit) => ({ ...edit, atMs: edit.atMs + index }));
      return [
        `ConfigMap/shop/c${index}`,
        // Only the last three objects get the long paths and the later times.
        index >= 497 ? simulateFight(edits, HOUR_MS).fights : fights,
      ] as const;
    });
    // `whole` is the fight over the object as a whole. `lastMs` is its last revert.
    const newestMs = Math.max(...manyEntries.map(([, { whole }]) => whole?.lastMs ?? 0));
    const text = renderFights(new Map(manyEntries));
    // The limit is 60,000 bytes, with a small margin.
    expect(utf8Size(text)).toBeLessThanOrEqual(60_100);
    const keptTimes = [...readFights(text).values()].map(({ whole }) => whole?.lastMs ?? 0);
    expect(keptTimes.length).toBeGreaterThan(2);
    expect(Math.max(...keptTimes)).toBe(newestMs);
  });

  test("limit an object with long path and manager names, so that it does not crowd out others", () => {
    const [first] = fights.paths.values();
    if (first === undefined) throw new Error("the fixture has no fight");
    // JSON escapes each quote, which doubles the stored size of these names.
    const managers = Array.from({ length: 10 }, (_, index) => '"'.repeat(118 + index));
    const recentMs = Array.from({ length: 99 }, (_, index) => first.lastMs - index);
    const longFight = { ...first, managers, recentMs, lastMs: first.lastMs + 1 };
    const paths = Array.from(
      { length: 20 },
      (_, index) => [`/data/${"é".repeat(290)}${index}`, longFight] as const,
    );
    const oversizedFights = { whole: longFight, paths: new Map(paths) };
    const restored = readFights(
      renderFights(
        new Map([
          ["ConfigMap/shop/b", oversizedFights],
          [ID, fights],
        ]),
      ),
    );
    expect(restored.get(ID)?.paths.size).toBe(1);
    expect(restored.get("ConfigMap/shop/b")?.whole?.count).toBe(first.count);
    expect(restored.get("ConfigMap/shop/b")?.paths.size).toBeGreaterThan(2);
  });

  test.each([
    ["text that is not JSON", "fights"],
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

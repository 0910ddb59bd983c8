import { describe, expect, test } from "vitest";
import { runSeeds, seedRangesOfShard } from "./seeds.ts";

describe("no write raises a dependent's version above its target's, and every stack gets in sync once Git satisfies its gates", () => {
  test.each(seedRangesOfShard(0))("seeds $from to $to", { timeout: 300_000 }, async (range) => {
    expect(await runSeeds(range)).toEqual([]);
  });
});

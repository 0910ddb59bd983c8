import { describe, expect, test } from "vitest";
import {
  CALLS,
  CAUSES,
  DEFAULTS,
  EDITS,
  FAMILY,
  ONE_STACK,
  PUSHES,
  RELEASES,
  runSeeds,
  SIBLINGS,
  seedRangesOfShard,
  TAGS,
  WAVE,
} from "./seeds.ts";

describe("no write raises a dependent's version above its target's, and every stack gets in sync once Git satisfies its gates", () => {
  test.each(seedRangesOfShard(ONE_STACK, 0))(
    "seeds $from to $to",
    { timeout: 300_000 },
    async (range) => {
      expect(await runSeeds(ONE_STACK, range)).toEqual([]);
    },
  );
});

describe("whatever the tags, dependents go back first, and no manual edit opens a gate", () => {
  test.each(seedRangesOfShard(TAGS, 0))(
    "seeds $from to $to",
    { timeout: 300_000 },
    async (range) => {
      expect(await runSeeds(TAGS, range)).toEqual([]);
    },
  );
});

describe("a family obeys windows, rollbacks, suspensions and gates, through renames, restarts and Git outages", () => {
  test.each(seedRangesOfShard(FAMILY, 0))(
    "seeds $from to $to",
    { timeout: 300_000 },
    async (range) => {
      expect(await runSeeds(FAMILY, range)).toEqual([]);
    },
  );
});

test("a child that was stopped in its parent's rollback does not keep its stored in-sync status through a slow start", async () => {
  expect(await runSeeds(FAMILY, { from: 7968, to: 7969 })).toEqual([]);
});

test("a stored in-sync status does not last through a slow render after a first pass that a freeze cut short", async () => {
  expect(await runSeeds(FAMILY, { from: 71, to: 72 })).toEqual([]);
});

test.each([
  ["an unchanged child that cannot read its commit stays out of its parent's rollback", 459],
  ["a new leader reverts drift after a resume while Git is down", 871],
  ["a child is renamed in an open window while its parent is rolled back", 892],
  ["a child stores no rollback that its parent has ended during the comparison", 1279],
])("%s", async (_, seed) => {
  expect(await runSeeds(FAMILY, { from: seed, to: seed + 1 })).toEqual([]);
});

describe("a child applies, prunes and rolls back the same beside siblings as alone", () => {
  test.each(seedRangesOfShard(SIBLINGS, 0))(
    "seeds $from to $to",
    { timeout: 300_000 },
    async (range) => {
      expect(await runSeeds(SIBLINGS, range)).toEqual([]);
    },
  );
});

describe("a wave promotes only what ran healthy in both clusters, and in the end promotes a healthy commit", () => {
  test.each(seedRangesOfShard(WAVE, 0))(
    "seeds $from to $to",
    { timeout: 300_000 },
    async (range) => {
      expect(await runSeeds(WAVE, range)).toEqual([]);
    },
  );
});

describe("bad releases are taken back before they spread, and good ones are promoted among routine events", () => {
  test.each(seedRangesOfShard(RELEASES, 0))(
    "seeds $from to $to",
    { timeout: 300_000 },
    async (range) => {
      expect(await runSeeds(RELEASES, range)).toEqual([]);
    },
  );
});

describe("a release is rolled back only for its own faults, and never across a migration", () => {
  test.each(seedRangesOfShard(CAUSES, 0))(
    "seeds $from to $to",
    { timeout: 300_000 },
    async (range) => {
      expect(await runSeeds(CAUSES, range)).toEqual([]);
    },
  );
});

describe("with default settings, in sync means that the pods run what Git says, and no data goes unasked", () => {
  test.each(seedRangesOfShard(DEFAULTS, 0))(
    "seeds $from to $to",
    { timeout: 300_000 },
    async (range) => {
      expect(await runSeeds(DEFAULTS, range)).toEqual([]);
    },
  );
});

describe("inferred edges order a release and its revert, also between stacks, and hold nothing else", () => {
  test.each(seedRangesOfShard(CALLS, 0))(
    "seeds $from to $to",
    { timeout: 300_000 },
    async (range) => {
      expect(await runSeeds(CALLS, range)).toEqual([]);
    },
  );
});

describe("manual edits end once, and a merge keeps what was ticked, through crashes and outages", () => {
  test.each(seedRangesOfShard(EDITS, 0))(
    "seeds $from to $to",
    { timeout: 300_000 },
    async (range) => {
      expect(await runSeeds(EDITS, range)).toEqual([]);
    },
  );
});

describe("blame and each commit's state are the same, whether commits are pushed one by one or together", () => {
  test.each(seedRangesOfShard(PUSHES, 0))(
    "seeds $from to $to",
    { timeout: 300_000 },
    async (range) => {
      expect(await runSeeds(PUSHES, range)).toEqual([]);
    },
  );
});

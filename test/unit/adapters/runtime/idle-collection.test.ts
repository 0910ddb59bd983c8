import { describe, expect, it } from "vitest";
import { IdleCollection } from "../../../../src/adapters/runtime/idle-collection.ts";

const MIB = 2 ** 20;

/** A heap with this much live data, which is checked every five seconds. */
function openHeap({ liveMiB = 60, pauseMs = 40 } = {}) {
  const state = { nowMs: 0, workMs: 0, garbageMiB: 0 };
  const collections: string[] = [];
  const collection = new IdleCollection({
    nowMs: () => state.nowMs,
    workMs: () => state.workMs,
    sizeBytes: () => (liveMiB + state.garbageMiB) * MIB,
    collect(what) {
      collections.push(`${Math.floor(state.nowMs / 1000)} s: ${what}`);
      state.nowMs += pauseMs;
      state.workMs += pauseMs;
      state.garbageMiB = 0;
    },
  });
  /** `each` is what happens between two checks. */
  function run(seconds: number, each = { workMs: 0, garbageMiB: 0 }) {
    for (let passed = 0; passed < seconds; passed += 5) {
      state.nowMs = (Math.floor(state.nowMs / 5_000) + 1) * 5_000;
      state.workMs += each.workMs;
      state.garbageMiB += each.garbageMiB;
      collection.check();
    }
  }
  return { run, collections, collection };
}

describe("IdleCollection", () => {
  it("waits for the end of a burst, frees the code later, and then does nothing", () => {
    const { run, collections } = openHeap();
    run(20, { workMs: 2_000, garbageMiB: 20 });
    run(3_600);
    expect(collections).toEqual(["25 s: garbage", "45 s: garbage and code"]);
  });

  it("collects beside the steady work of polls and scrapes", () => {
    const { run, collections } = openHeap();
    run(10, { workMs: 2_000, garbageMiB: 20 });
    run(10, { workMs: 250, garbageMiB: 0 });
    expect(collections).toEqual(["15 s: garbage"]);
  });

  it("keeps the code while bursts follow each other", () => {
    const { run, collections } = openHeap();
    for (let burst = 0; burst < 3; burst += 1) {
      run(5, { workMs: 2_000, garbageMiB: 20 });
      run(10);
    }
    expect(collections).toEqual(["10 s: garbage", "25 s: garbage", "40 s: garbage"]);
  });

  it("collects what was dropped, although the heap has not grown", () => {
    const { run, collections, collection } = openHeap();
    run(60);
    collection.expectGarbage();
    run(60);
    expect(collections.slice(2)).toEqual(["65 s: garbage", "85 s: garbage and code"]);
  });

  it("collects less often if that takes long", () => {
    const { run, collections } = openHeap({ pauseMs: 200 });
    run(45, { workMs: 0, garbageMiB: 10 });
    expect(collections).toEqual(["5 s: garbage", "25 s: garbage", "45 s: garbage"]);
  });

  it("leaves a heap alone whose collection would block for long", () => {
    const { run, collections } = openHeap({ liveMiB: 400 });
    run(600);
    expect(collections).toEqual([]);
  });
});

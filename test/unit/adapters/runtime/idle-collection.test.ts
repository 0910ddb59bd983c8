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
  it("collects once after each burst, and drops the code only after the first", () => {
    const { run, collections } = openHeap();
    for (let burst = 0; burst < 2; burst += 1) {
      run(20, { workMs: 2_000, garbageMiB: 20 });
      run(980);
    }
    expect(collections).toEqual(["40 s: garbage and code", "1040 s: garbage"]);
  });

  it("collects beside the steady work of polls and scrapes", () => {
    const { run, collections } = openHeap();
    run(10, { workMs: 2_000, garbageMiB: 20 });
    run(30, { workMs: 250, garbageMiB: 0 });
    expect(collections).toEqual(["30 s: garbage and code"]);
  });

  it("leaves garbage that is little beside the heap", () => {
    const { run, collections } = openHeap();
    run(60);
    run(5, { workMs: 2_000, garbageMiB: 14 });
    run(600);
    expect(collections.slice(1)).toEqual([]);
  });

  it("collects what was dropped, although the heap has not grown", () => {
    const { run, collections, collection } = openHeap();
    run(60);
    collection.expectGarbage();
    run(60);
    expect(collections.slice(1)).toEqual(["65 s: garbage and code"]);
  });

  it("collects less often if that takes long", () => {
    const { run, collections } = openHeap({ pauseMs: 200 });
    run(60, { workMs: 0, garbageMiB: 20 });
    expect(collections).toEqual(["20 s: garbage and code", "40 s: garbage", "60 s: garbage"]);
  });

  it("leaves a heap alone whose collection would block for long", () => {
    const { run, collections } = openHeap({ liveMiB: 400 });
    run(600);
    expect(collections).toEqual([]);
  });
});

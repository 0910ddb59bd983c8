import { expect, test } from "vitest";
import { nextSequence } from "../../../../../src/core/report/fleet/sequence.ts";

const OWN = { epoch: 1_000, count: 5 };

test.for([
  ["a new leader", undefined, OWN, 2_000, [2_000, 0]],
  ["a new leader whose clock went back", undefined, OWN, 0, [1_001, 0]],
  ["a leader whose clock went back", OWN, OWN, 0, [1_000, 6]],
  ["a leader whose file was replaced by an older one", OWN, { ...OWN, count: 1 }, 0, [1_000, 6]],
  ["a leader whose memory was restored", OWN, { ...OWN, count: 9 }, 0, [1_001, 0]],
  ["a leader after an hour", OWN, OWN, 3_601_000, [3_601_000, 0]],
])("the next report of %s follows all earlier ones", ([, own, onBranch, nowMs, [epoch, count]]) => {
  expect(nextSequence(own, onBranch, nowMs)).toEqual({ epoch, count });
});

import { expect, test } from "vitest";
import {
  advanceStallClock,
  type StallClock,
} from "../../../../../src/core/plan/failure/stall-clock.ts";

const PHASES = { S: "Stalled", D: "Stalled", a: "ApplyingChanges" } as const;

// One letter for each second: `S` stalled, `D` past its progress deadline, `a` applying, `-` ready.
// A rollout fails once an object has been stalled for three seconds in total since it was last
// ready, or at once if it is past its deadline. The expected second is `undefined` if the object is
// not stalled at the end.
test.each<[string, number | undefined]>([
  ["S", 3],
  ["aaS", 5],
  ["SSS", 3],
  ["SSa", undefined],
  ["SSaaS", 5],
  ["SS--S", 7],
  ["aaD", 2],
])(
  "with the phases %s, the second at which the rollout is due to fail is %s",
  (phaseLetters, expected) => {
    let clock: StallClock | undefined;
    for (const [second, letter] of Array.from(phaseLetters).entries()) {
      const cause = {
        pod: "",
        reason: letter === "D" ? "ProgressDeadlineExceeded" : "",
        message: "",
      };
      const unready = letter === "-" ? [] : [{ id: "web", phase: PHASES[letter], cause }];
      clock = advanceStallClock(clock, unready, { nowMs: second * 1_000, afterMs: 3_000 });
    }
    expect(clock?.dueAtMs).toBe(expected && expected * 1_000);
  },
);

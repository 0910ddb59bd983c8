import { expect, test } from "vitest";
import { advanceStalls, findActionTime } from "../../../../../src/core/release/judgement/stalls.ts";
import type { Stall } from "../../../../../src/core/state/status/judgement.ts";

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
    let stalls: readonly Stall[] = [];
    for (const [second, letter] of Array.from(phaseLetters).entries()) {
      const cause = {
        pod: "",
        reason: letter === "D" ? "ProgressDeadlineExceeded" : "",
        message: "",
      };
      const unready = letter === "-" ? [] : [{ id: "web", phase: PHASES[letter], cause }];
      stalls = advanceStalls(stalls, unready, second * 1_000);
    }
    expect(findActionTime(stalls, 3_000)).toBe(expected && expected * 1_000);
  },
);

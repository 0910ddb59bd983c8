import { expect, test } from "vitest";
import type { FightStatus } from "../../../../../src/core/state/status/status-document.ts";
import { explainFight } from "../../../../../src/core/state/wording/fights.ts";

const FIGHT = { path: "/data/sky", managers: ["painter"], count: 9, contested: false };

// Stored states: a `quiet` field was contested and has not changed since. An `again` field was
// contested and is changing again, within the revert budget. A `left` field is no longer reverted,
// and the property `left` gives the reason.
test.each<readonly [Partial<FightStatus>, string]>([
  [{ state: "in-budget", count: 2 }, "painter changed data.sky 2 times. Reverted each time"],
  [
    { state: "contested", contested: true },
    "painter changed data.sky 9 times. Further reverts are rate-limited",
  ],
  [
    { state: "stopped", contested: true, stopped: true },
    "painter changed data.sky 9 times. Reverts are held until the changes stop",
  ],
  [{ state: "quiet" }, "painter changed data.sky 9 times. Contested earlier, unchanged since"],
  [
    { state: "again" },
    "painter changed data.sky 9 times. Contested earlier, since then reverted within the budget",
  ],
  [
    { state: "left", left: "ignored by a rule (ignore /data/*)" },
    "painter changed data.sky 9 times. No longer reverted: ignored by a rule (ignore /data/*)",
  ],
  // Earlier releases stored no `state`.
  [{}, "painter changed data.sky 9 times. Not contested now"],
  [{ contested: true }, "painter changed data.sky 9 times. Further reverts are rate-limited"],
  [
    { contested: true, stopped: true },
    "painter changed data.sky 9 times. Reverts are held until the changes stop",
  ],
  [
    { managers: [], path: "", state: "quiet" },
    "an unknown field manager changed the whole object 9 times. Contested earlier, unchanged since",
  ],
])("explains the fight %o", (fight, expected) => {
  expect(explainFight({ ...FIGHT, ...fight })).toBe(expected);
});

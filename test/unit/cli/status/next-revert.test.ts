import { expect, test } from "vitest";
import { listFindings } from "../../../../src/cli/status/findings.ts";
import type { FightStatus } from "../../../../src/core/state/status/status-document.ts";
import { NOW_MS, stackStatus } from "../../../support/documents/status-builder.ts";

const FIGHT: FightStatus = {
  id: "ConfigMap/shop/a",
  path: "/data/x",
  managers: ["painter"],
  count: 7,
  first: new Date(NOW_MS - 600_000).toISOString(),
  last: new Date(NOW_MS - 60_000).toISOString(),
  contested: true,
  state: "contested",
};

const FIGHT_TEXT =
  "painter changed data.x 7 times. Further reverts are rate-limited (last revert 1m ago";

/** The status line of a fight. */
function fightLine(fight: FightStatus): string {
  const lines = listFindings(stackStatus({ fights: [fight] }), { nowMs: NOW_MS, tense: "done" });
  return lines
    .flat()
    .map((part) => (typeof part === "string" ? part : part.text))
    .join("");
}

test.each([
  [90_000, `${FIGHT_TEXT}, next revert in 1m)`],
  [20_000, `${FIGHT_TEXT}, next revert in 20s)`],
  [-1_000, `${FIGHT_TEXT}, next revert now)`],
])("a contested field whose next revert is due in %d ms is shown as: %s", (dueInMs, text) => {
  const nextRevertAt = new Date(NOW_MS + dueInMs).toISOString();
  expect(fightLine({ ...FIGHT, nextRevertAt })).toContain(text);
});

test("a fight without a pending revert shows no time for it", () => {
  expect(fightLine(FIGHT).endsWith(`${FIGHT_TEXT})`)).toBe(true);
});

test("edits that never used up the revert budget are not called a fight", () => {
  expect(fightLine({ ...FIGHT, contested: false, state: "in-budget" })).toMatch(/^ {2}drift: /);
  expect(fightLine(FIGHT)).toMatch(/^ {2}fight: /);
});

import { expect, test } from "vitest";
import type { FightRules } from "../../../../../src/core/drift/fights/fight.ts";
import {
  recordForeignChanges,
  recordReverts,
} from "../../../../../src/core/drift/fights/history.ts";
import { listFights, type UnenforcedPaths } from "../../../../../src/core/drift/fights/summary.ts";
import {
  changesEvery,
  FIGHT_RULES,
  MINUTE_MS,
  simulateFight,
} from "../../../../support/drift/fight-simulation.ts";

const STOP_RULES: FightRules = { ...FIGHT_RULES, onBudget: "stop" };
const change = { path: "/data/x", managers: ["k9s"], isNeverStopped: false };

test.each<{
  readonly what: string;
  /** How many times the path is changed, at 15 s intervals. */
  readonly changeCount: number;
  readonly atMinute: number;
  readonly rules?: FightRules;
  readonly unenforced?: UnenforcedPaths;
  /**
   * The expected fights, as `formatFight` formats them. The state `quiet` means that the path was
   * contested but has not changed for a whole window. `left` means that it is no longer reverted.
   */
  readonly rows: readonly string[];
}>([
  { what: "one revert is not a fight", changeCount: 1, atMinute: 1, rows: [] },
  { what: "a person's four edits are not a fight", changeCount: 4, atMinute: 1, rows: [] },
  { what: "a spent budget", changeCount: 5, atMinute: 2, rows: ["5 contested, contested now"] },
  {
    what: "a spent budget with onBudget: stop",
    changeCount: 5,
    atMinute: 2,
    rules: STOP_RULES,
    rows: ["5 stopped, contested now"],
  },
  { what: "contested, then quiet", changeCount: 5, atMinute: 12, rows: ["5 quiet"] },
  {
    what: "contested, and the path is no longer enforced",
    changeCount: 5,
    atMinute: 2,
    unenforced: new Map([["/data/x", "ignored"]]),
    rows: ["5 left: ignored"],
  },
  {
    what: "contested, and the object is no longer enforced",
    changeCount: 5,
    atMinute: 2,
    unenforced: new Map([["", "mode off"]]),
    rows: ["5 left: mode off"],
  },
  {
    what: "contested, and another path is no longer enforced",
    changeCount: 5,
    atMinute: 2,
    unenforced: new Map([["/data/y", "ignored"]]),
    rows: ["5 contested, contested now"],
  },
])("$what", ({ changeCount, atMinute, rules = FIGHT_RULES, unenforced = new Map(), rows }) => {
  const { fights } = simulateFight(
    changesEvery(15_000, changeCount * 15_000),
    2 * MINUTE_MS,
    rules,
  );
  const context = { rules, nowMs: atMinute * MINUTE_MS, unenforced };
  expect(listFights(fights, context).map(formatFight)).toEqual(rows);
});

test("a path that changes again after a quiet window gets a new budget and keeps its history", () => {
  const { fights } = simulateFight(changesEvery(15_000, 75_000), 2 * MINUTE_MS);
  const context = { rules: FIGHT_RULES, nowMs: 20 * MINUTE_MS };
  const updatedFights = recordReverts(
    recordForeignChanges(fights, [change], context),
    [change],
    context,
  );
  // The state `again` means that the path was contested earlier, and is now within a new budget.
  expect(listFights(updatedFights, context).map(formatFight)).toEqual(["6 again"]);
});

test.each([
  { manager: "kubectl-edit", count: 2, everyMinutes: 2, rows: [] },
  { manager: "kubectl-edit", count: 9, everyMinutes: 60, rows: [] },
  { manager: "kubectl-edit", count: 5, everyMinutes: 8, rows: ["5 in-budget"] },
  { manager: "painter", count: 2, everyMinutes: 2, rows: [] },
  { manager: "painter", count: 3, everyMinutes: 2, rows: ["3 in-budget"] },
  { manager: "painter", count: 3, everyMinutes: 60, rows: ["3 in-budget"] },
])(
  "$count edits by $manager, $everyMinutes minutes apart, are listed as $rows",
  ({ manager, count, everyMinutes, rows }) => {
    const changes = Array.from({ length: count }, (_, index) => ({
      atMs: index * everyMinutes * MINUTE_MS,
      managers: [manager],
    }));
    const nowMs = 1_000 * MINUTE_MS;
    const { fights } = simulateFight(changes, nowMs);
    expect(listFights(fights, { rules: FIGHT_RULES, nowMs }).map(formatFight)).toEqual(rows);
  },
);

/** Formats a fight as `<reverts> <state>[: why it is not enforced][, contested now]`. */
function formatFight({
  count,
  state,
  unenforcedReason,
  isContested,
}: ReturnType<typeof listFights>[number]): string {
  const reason = unenforcedReason === undefined ? "" : `: ${unenforcedReason}`;
  return `${count} ${state}${reason}${isContested ? ", contested now" : ""}`;
}

import { describe, expect, test } from "vitest";
import { chooseRevertTime, type FightRules } from "../../../../../src/core/drift/fights/fight.ts";
import { recordForeignChanges } from "../../../../../src/core/drift/fights/history.ts";
import { listFights } from "../../../../../src/core/drift/fights/summary.ts";
import {
  changesEvery,
  FIGHT_RULES,
  type FightResult,
  HOUR_MS,
  MINUTE_MS,
  simulateFight,
  type TimedChange,
} from "../../../../support/drift/fight-simulation.ts";

/** Formats a time as `minutes:seconds`. */
function clockText(ms: number): string {
  if (ms === Number.POSITIVE_INFINITY) return "end";
  return `${Math.floor(ms / MINUTE_MS)}:${String(Math.floor((ms % MINUTE_MS) / 1000)).padStart(2, "0")}`;
}

/** Formats a fight as `<revert times> | <contested periods>`. */
function formatFight({ revertTimesMs, contestedSpans }: FightResult): string {
  const spans = contestedSpans.map(([from, to]) => `${clockText(from)}-${clockText(to)}`).join(" ");
  return `${revertTimesMs.map(clockText).join(" ")} | ${spans}`;
}

const STOP_RULES: FightRules = { ...FIGHT_RULES, onBudget: "stop" };

describe("with the default budget, five reverts are immediate and later ones wait 1, 2 and 5 minutes", () => {
  test.each<{
    readonly title: string;
    readonly changes: readonly TimedChange[];
    readonly rules?: FightRules;
    readonly untilMs?: number;
    readonly expected: string;
  }>([
    {
      title: "a change every 15 s",
      changes: changesEvery(15_000, 20 * MINUTE_MS),
      expected: "0:00 0:15 0:30 0:45 1:00 2:00 4:00 9:00 14:00 19:00 | 1:00-end",
    },
    {
      title: "a change every 60 s",
      changes: changesEvery(60_000, 20 * MINUTE_MS),
      expected: "0:00 1:00 2:00 3:00 4:00 5:00 7:00 12:00 17:00 | 4:00-end",
    },
    {
      title: "a change within 50 ms of each revert",
      changes: changesEvery(50, 10 * MINUTE_MS),
      untilMs: 10 * MINUTE_MS,
      expected: "0:00 0:00 0:00 0:00 0:00 1:00 3:00 8:00 | 0:00-end",
    },
    {
      title: "a new manager name for each change",
      changes: changesEvery(15_000, 10 * MINUTE_MS, (index) => ({ managers: [`x${index}`] })),
      untilMs: 10 * MINUTE_MS,
      expected: "0:00 0:15 0:30 0:45 1:00 2:00 4:00 9:00 | 1:00-end",
    },
    {
      title: "if the changes stop after the sixth, the fight ends ten minutes later",
      changes: changesEvery(15_000, 90_000),
      untilMs: HOUR_MS,
      expected: "0:00 0:15 0:30 0:45 1:00 2:00 | 1:00-12:00",
    },
    {
      title: "changes that resume after the fight ended get a full budget",
      changes: [
        ...changesEvery(15_000, 75_000),
        ...changesEvery(15_000, 75_000).map(delayedBy(20 * MINUTE_MS)),
      ],
      untilMs: HOUR_MS,
      expected: "0:00 0:15 0:30 0:45 1:00 20:00 20:15 20:30 20:45 21:00 | 1:00-11:00 21:00-31:00",
    },
    {
      title: "a change every three minutes stays within the budget",
      changes: changesEvery(3 * MINUTE_MS, 16 * MINUTE_MS),
      untilMs: HOUR_MS,
      expected: "0:00 3:00 6:00 9:00 12:00 15:00 | ",
    },
    {
      title: "a change every three minutes against a budget of two",
      changes: changesEvery(3 * MINUTE_MS, 16 * MINUTE_MS),
      rules: { ...FIGHT_RULES, budget: 2 },
      untilMs: HOUR_MS,
      expected: "0:00 3:00 6:00 9:00 14:00 19:00 | 3:00-29:00",
    },
    {
      title: "with onBudget: stop, continued changes are no longer reverted",
      changes: changesEvery(15_000, HOUR_MS),
      rules: STOP_RULES,
      untilMs: HOUR_MS,
      expected: "0:00 0:15 0:30 0:45 1:00 | 1:00-end",
    },
    {
      title: "changes to an image are reverted even with onBudget: stop",
      changes: changesEvery(15_000, 20 * MINUTE_MS, () => ({ isNeverStopped: true })),
      rules: STOP_RULES,
      untilMs: 20 * MINUTE_MS,
      expected: "0:00 0:15 0:30 0:45 1:00 2:00 4:00 9:00 14:00 19:00 | 1:00-end",
    },
    {
      title: "with onBudget: stop, the fight does not end while the path stays changed",
      changes: [...changesEvery(15_000, 90_000)],
      rules: STOP_RULES,
      untilMs: HOUR_MS,
      expected: "0:00 0:15 0:30 0:45 1:00 | 1:00-end",
    },
  ])("$title", ({ changes, rules, untilMs, expected }) => {
    expect(formatFight(simulateFight(changes, untilMs ?? 20 * MINUTE_MS, rules))).toBe(expected);
  });

  test.each([
    { stepMs: 15_000, name: "every 15 s" },
    { stepMs: 60_000, name: "every 60 s" },
    { stepMs: 1_000, name: "every second" },
  ])(
    "six hours of changes $name cause five quick reverts, two slower ones, then one every 5 minutes",
    ({ stepMs }) => {
      const { revertTimesMs, fights } = simulateFight(
        changesEvery(stepMs, 6 * HOUR_MS),
        6 * HOUR_MS,
      );
      // After the first seven reverts, up to 72 intervals of 5 minutes fit into six hours.
      expect(revertTimesMs.length).toBeGreaterThanOrEqual(7 + 70);
      expect(revertTimesMs.length).toBeLessThanOrEqual(7 + 72);
      const gaps = revertTimesMs.slice(1).map((atMs, index) => atMs - (revertTimesMs[index] ?? 0));
      expect(Math.max(...gaps)).toBeLessThanOrEqual(5 * MINUTE_MS + stepMs);
      expect(fights.paths.get("/data/x")?.count).toBe(revertTimesMs.length);
    },
  );

  test("changing a new path each time uses up the object's budget of 20, and reverts continue", () => {
    const changes = changesEvery(15_000, HOUR_MS, (index) => ({ path: `/data/x${index}` }));
    const { revertTimesMs, fights } = simulateFight(changes, HOUR_MS);
    expect(revertTimesMs.filter((atMs) => atMs <= 5 * MINUTE_MS)).toHaveLength(20);
    expect(revertTimesMs.slice(20).map(clockText)).toEqual(
      [
        "5:45",
        "7:45",
        "12:45",
        "17:45",
        "22:45",
        "27:45",
        "32:45",
        "37:45",
        "42:45",
        "47:45",
      ].concat(["52:45", "57:45"]),
    );
    const [objectFight, ...others] = listFights(fights, { rules: FIGHT_RULES, nowMs: HOUR_MS });
    expect(others).toEqual([]);
    // An empty path stands for the object as a whole.
    expect(objectFight).toMatchObject({
      path: "",
      count: 32,
      managers: ["k9s"],
      isContested: true,
    });
  });

  test("changing both the list item and the manager name each time does not evade the budget", () => {
    const changes = changesEvery(5_000, HOUR_MS, (index) => ({
      path: `/spec/ports/[port=${index},protocol=TCP]`,
      managers: [`m${index}`],
    }));
    const { revertTimesMs, fights } = simulateFight(changes, HOUR_MS);
    // The object's budget, two slower reverts, and then one every 5 minutes for an hour.
    expect(revertTimesMs.length).toBeLessThanOrEqual(20 + 2 + 12);
    // `whole` is the fight over the object as a whole. It records at most ten managers.
    expect(fights.whole?.managers).toHaveLength(10);
    expect(simulateFight(changes, HOUR_MS, STOP_RULES).revertTimesMs).toEqual(revertTimesMs);
  });

  test("one write to many paths counts as one revert and is not a fight", () => {
    const changes = Array.from({ length: 30 }, (_, index) => ({
      atMs: 0,
      path: `/data/x${index}`,
    }));
    const { revertTimesMs, contestedSpans } = simulateFight(changes, HOUR_MS);
    expect([revertTimesMs, contestedSpans]).toEqual([[0], []]);
  });

  test("a change to another path is reverted at once, together with the contested path", () => {
    const changes = [...changesEvery(15_000, 4 * MINUTE_MS), { atMs: 95_000, path: "/data/y" }];
    const { revertTimesMs, revertedPaths, fights } = simulateFight(changes, 4 * MINUTE_MS);
    expect(revertTimesMs.map(clockText)).toEqual([
      "0:00",
      "0:15",
      "0:30",
      "0:45",
      "1:00",
      "1:35",
      "3:35",
    ]);
    expect(revertedPaths[5]).toEqual(["/data/x", "/data/y"]);
    expect(fights.paths.get("/data/x")?.count).toBe(7);
    expect(fights.paths.get("/data/y")?.count).toBe(1);
  });
});

test("no next revert is reported when every path is stopped, even if the object's budget is spent", () => {
  const changes = changesEvery(5_000, 5 * MINUTE_MS, (index) => ({ path: `/data/x${index % 4}` }));
  const { revertTimesMs, fights } = simulateFight(changes, HOUR_MS, STOP_RULES);
  expect(revertTimesMs).toHaveLength(20);
  const rows = listFights(fights, { rules: STOP_RULES, nowMs: HOUR_MS });
  expect(
    rows.map(({ path, nextRevertMs, isContested }) => [path, nextRevertMs, isContested]),
  ).toEqual(
    ["/data/x0", "/data/x1", "/data/x2", "/data/x3", ""].map((path) => [path, undefined, true]),
  );
});

test("a clock that was set back does not delay the next revert beyond its normal interval", () => {
  const nowMs = 7 * HOUR_MS;
  const { fights } = simulateFight(
    changesEvery(15_000, 90_000).map(delayedBy(9 * HOUR_MS)),
    10 * HOUR_MS,
  );
  const change = { path: "/data/x", managers: ["k9s"], isNeverStopped: false };
  const context = { rules: FIGHT_RULES, nowMs };
  const { atMs } = chooseRevertTime(
    recordForeignChanges(fights, [change], context),
    [change],
    context,
  );
  expect(atMs).toBeLessThanOrEqual(nowMs + 2 * MINUTE_MS);
});

test("a check that finds nothing new returns the same history object", () => {
  const { fights } = simulateFight(changesEvery(15_000, 30_000), HOUR_MS);
  const context = { rules: FIGHT_RULES, nowMs: 2 * HOUR_MS };
  const history = recordForeignChanges(fights, [], context);
  expect(recordForeignChanges(history, [], context)).toBe(history);
});

function delayedBy(byMs: number): (change: TimedChange) => TimedChange {
  return (change) => ({ ...change, atMs: change.atMs + byMs });
}

test("every waiting path shows the time of the first revert, which restores them all", () => {
  const { fights } = simulateFight(changesEvery(15_000, 75_000), 2 * MINUTE_MS);
  const paths = new Map(
    [...fights.paths.values()].flatMap((fight) =>
      [0, 2].map(
        (delayedCount) =>
          [`/x${delayedCount}`, { ...fight, delayedCount, isDrifted: true }] as const,
      ),
    ),
  );
  const rows = listFights({ ...fights, paths }, { rules: FIGHT_RULES, nowMs: 90_000 });
  expect(rows.map(({ nextRevertMs }) => nextRevertMs)).toEqual([2 * MINUTE_MS, 2 * MINUTE_MS]);
});

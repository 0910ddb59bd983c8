import { describe, expect, test } from "vitest";
import { WindowCalendar } from "../../../../../src/core/config/windows/calendar.ts";
import type { DeploymentWindow } from "../../../../../src/core/config/windows/window.ts";
import { configWithStackLines, summarizeConfig } from "../../../../support/cli/config-text.ts";

const calendar = new WindowCalendar();

function window(
  kind: "allow" | "deny",
  schedule: string,
  hours: number,
  keys: Partial<DeploymentWindow> = {},
): DeploymentWindow {
  return { kind, schedule, durationMs: hours * 3_600_000, ...keys };
}

/** The verdict, or for a closed one the time at which it opens. Times are in UTC. */
function verdictAt(
  windows: readonly DeploymentWindow[],
  time: string,
  commitMessage = "Fix",
): string {
  const stack = { name: "shop", windows, parent: { lineage: ["prod"] } };
  const verdict = calendar.assess(stack, Date.parse(`${time}Z`), commitMessage);
  if (verdict.kind !== "closed") return verdict.kind;
  const { opensAtMs, mayOverride } = verdict;
  const opening =
    opensAtMs === undefined ? "never" : new Date(opensAtMs).toISOString().slice(0, 16);
  return mayOverride ? `${opening} or override` : opening;
}

const OFFICE_HOURS = window("allow", "0 9 * * mon-fri", 8);
const DECEMBER_FREEZE = window("deny", "0 0 1 12 *", 31 * 24);

// Columns: title, the windows, the current time, and `open` or the time of the next opening.
// 2026-06-05 is a Friday.
test.each([
  ["no windows", [], "2026-06-05T03:00", "open"],
  ["just before the start", [OFFICE_HOURS], "2026-06-05T08:59:59.999", "2026-06-05T09:00"],
  ["at the start", [OFFICE_HOURS], "2026-06-05T09:00", "open"],
  ["just before the end", [OFFICE_HOURS], "2026-06-05T16:59:59.999", "open"],
  ["at the end", [OFFICE_HOURS], "2026-06-05T17:00", "2026-06-08T09:00"],
  [
    "one of two allow windows is enough",
    [OFFICE_HOURS, window("allow", "0 0 * * 7", 1)],
    "2026-06-07T00:30",
    "open",
  ],
  [
    "a deny window wins over an allow window",
    [OFFICE_HOURS, DECEMBER_FREEZE],
    "2026-12-01T10:00",
    "2027-01-01T09:00",
  ],
  [
    "adjacent deny windows form one closed period",
    [DECEMBER_FREEZE, window("deny", "0 0 1 1 *", 24)],
    "2026-12-24T10:00",
    "2027-01-02T00:00",
  ],
  [
    "a window that starts again before it ends lasts until its last end",
    [window("deny", "* * * 6 *", 1)],
    "2026-06-05T10:00",
    "2026-07-01T00:59",
  ],
  [
    "either the day of the month or the day of the week must match",
    [window("allow", "0 0 13 * 1", 1)],
    "2026-06-09T00:00",
    "2026-06-13T00:00",
  ],
  [
    "a permanent deny window never opens",
    [window("deny", "* * * * *", 1 / 60)],
    "2026-06-05T10:00",
    "never",
  ],
  [
    "a leap day more than a year away counts as never",
    [window("allow", "0 0 29 2 *", 1)],
    "2026-06-05T10:00",
    "never",
  ],
  [
    "alternating deny windows leave no opening",
    [window("deny", "*/2 * * * *", 1 / 60), window("deny", "1-59/2 * * * *", 1 / 60)],
    "2026-06-05T10:00",
    "never",
  ],
  [
    "a child's allow window is open only while its parent's is too",
    [{ ...OFFICE_HOURS, inheritedFrom: "prod" }, window("allow", "0 16 * * *", 4)],
    "2026-06-05T18:00",
    "2026-06-08T16:00",
  ],
])("%s", (_, windows, time, expected) => {
  expect(verdictAt(windows, time)).toBe(expected);
});

// Columns: title, the window's kind, schedule and hours, the current time, and the next opening.
// Berlin skips 02:00 to 03:00 on 2026-03-29, and repeats it on 2026-10-25, both at 01:00 UTC.
test.each([
  [
    "opens at the clock change if its start is skipped",
    "allow",
    "30 2 * * *",
    1,
    "03-29T00:00",
    "03-29T01:00",
  ],
  ["keeps its end if its start is skipped", "allow", "30 2 * * *", 1, "03-29T01:30", "03-30T00:30"],
  ["is left out if all of it is skipped", "allow", "0 2 * * *", 1, "03-29T00:00", "03-30T00:00"],
  ["opens twice in the repeated hour", "allow", "30 2 * * *", 0.25, "10-25T00:50", "10-25T01:30"],
  ["ends at its local time in spring", "deny", "0 17 * * fri", 64, "03-28T00:00", "03-30T07:00"],
  ["ends at its local time in autumn", "deny", "0 17 * * fri", 64, "10-24T00:00", "10-26T08:00"],
  ["leaves no gap on a day of 25 hours", "deny", "0 0 * 10 *", 24, "10-25T22:30", "10-31T23:00"],
] as const)(
  "across daylight saving, a window %s",
  (...[, kind, schedule, hours, time, opensAt]) => {
    const windows = [window(kind, schedule, hours, { timeZone: "Europe/Berlin" })];
    expect(verdictAt(windows, `2026-${time}`)).toBe(`2026-${opensAt}`);
  },
);

describe("the Lockstep-Override-Window trailer", () => {
  // The stack is `shop` and its parent is `prod`. The commit is checked on Saturday, 2026-12-05.
  const overridableDecember = { ...DECEMBER_FREEZE, allowOverride: true };
  test.each([
    [[overridableDecember], "shop", "overridden"],
    [[overridableDecember], "prod", "overridden"],
    [[overridableDecember], "other", "2027-01-01T00:00 or override"],
    [[DECEMBER_FREEZE], "shop", "2027-01-01T00:00"],
    [[overridableDecember, OFFICE_HOURS], "shop", "2026-12-07T09:00"],
    [[overridableDecember, OFFICE_HOURS], "other", "2027-01-01T09:00"],
    [[{ ...OFFICE_HOURS, allowOverride: true }, OFFICE_HOURS], "shop", "2026-12-07T09:00"],
    [[], "shop", "open"],
  ])("with the windows %j, a trailer that names %s gives: %s", (windows, name, expected) => {
    const message = `Fix\n\nLockstep-Override-Window: ${name}\n`;
    expect(verdictAt(windows, "2026-12-05T10:00", message)).toBe(expected);
  });
});

test.each([
  ["timeZone", "Europe/Berlim", "is not a known time zone"],
  ["timeZone", "+01:00", "is not a known time zone"],
  ["schedule", "0 0 9 * * *", "is not a valid cron expression"],
  ["schedule", "0 0 30 2 *", "never runs"],
  ["duration", "367d", "is out of range"],
])("the %s %s gives exactly one error, with its line", (key, value, what) => {
  const valid = { kind: "deny", schedule: "0 0 30 2 mon", duration: "31d", timeZone: "Etc/GMT+1" };
  const text = configWithStackLines(`windows: [${JSON.stringify({ ...valid, [key]: value })}]`);
  expect(summarizeConfig(text)).toEqual([
    expect.stringMatching(new RegExp(`^\\d+:\\d+ stacks.0..windows.0..${key} ${what}`)),
  ]);
});

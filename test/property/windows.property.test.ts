import * as fc from "fast-check";
import { expect, test } from "vitest";
import { WindowCalendar } from "../../src/core/config/windows/calendar.ts";
import type { DeploymentWindow } from "../../src/core/config/windows/window.ts";
import { propertyRuns } from "../support/runner/property-runs.ts";

const calendar = new WindowCalendar();

/**
 * All starts, durations and UTC offsets are multiples of this step, so checking each step misses no
 * opening or closing of a window.
 */
const TICK_MS = 15 * 60_000;
const TICKS_PER_DAY = 96;
const TICKS_AHEAD = 3 * TICKS_PER_DAY;

/**
 * Time zones, each with a date shortly before a daylight saving change or, for Kathmandu, a leap day.
 * Santiago changes at midnight, and Lord Howe by half an hour.
 */
const ZONES_AND_DATES = [
  ["Europe/Berlin", "2026-03-27"],
  ["Europe/Berlin", "2026-10-23"],
  ["America/Santiago", "2026-04-03"],
  ["America/Santiago", "2026-09-04"],
  ["Australia/Lord_Howe", "2026-04-02"],
  ["Asia/Kathmandu", "2028-02-27"],
] as const;

/** A cron field's text, and a predicate that says which values it matches without using a parser. */
type CronField = readonly [string, (value: number) => boolean];

const ANY: CronField = ["*", () => true];

const randomWindow = fc.record({
  kind: fc.constantFrom("allow", "deny"),
  minute: fc.constantFrom<CronField>(
    ["0", (n) => n === 0],
    ["45,30", (n) => n >= 30],
    ["*/15", () => true],
  ),
  hour: fc.constantFrom<CronField>(
    ANY,
    ["0", (n) => n === 0],
    ["2", (n) => n === 2],
    ["1-3", (n) => n >= 1 && n <= 3],
    ["23,9", (n) => n === 9 || n === 23],
  ),
  day: fc.constantFrom<CronField>(ANY, ANY, ["*/2", (n) => n % 2 === 1], ["25-31", (n) => n >= 25]),
  month: fc.constantFrom<CronField>(ANY, ANY, ["mar-sep", (n) => n >= 3 && n <= 9]),
  weekday: fc.constantFrom<CronField>(ANY, ["7", (n) => n === 0], ["mon-sat", (n) => n > 0]),
  durationTicks: fc.constantFrom(1, 2, 4, 9, 32, 96, 130),
  hasTimeZone: fc.constantFrom(true, true, false),
  allowOverride: fc.boolean(),
  // The window belongs to the stack's parent.
  isInherited: fc.boolean(),
});
type RandomWindow = typeof randomWindow extends fc.Arbitrary<infer Value> ? Value : never;

const localTimeCache = new Map<string, number>();

/** The local time in the zone at `atMs`, as the epoch milliseconds of the same date and time in UTC. */
function localTimeAt(timeZone: string, atMs: number): number {
  // The Swedish locale formats a time as `YYYY-MM-DD hh:mm:ss`.
  const key = `${timeZone} ${atMs}`;
  const localMs =
    localTimeCache.get(key) ??
    Date.parse(`${new Date(atMs).toLocaleString("sv", { timeZone }).replace(" ", "T")}Z`);
  localTimeCache.set(key, localMs);
  return localMs;
}

function startsAt({ minute, hour, day, month, weekday }: RandomWindow, date: Date): boolean {
  const dayMatches = [day[1](date.getUTCDate()), weekday[1](date.getUTCDay())];
  // As in cron, if both the day of the month and the weekday are restricted, either one may match.
  return (
    minute[1](date.getUTCMinutes()) &&
    hour[1](date.getUTCHours()) &&
    month[1](date.getUTCMonth() + 1) &&
    (day === ANY || weekday === ANY ? !dayMatches.includes(false) : dayMatches.includes(true))
  );
}

/** The expected verdict at a time, found by trying every possible start of every window. */
function assessByBruteForce(windows: readonly RandomWindow[], zone: string, atMs: number) {
  const activeWindows = windows.filter((each) => {
    const localMs = each.hasTimeZone ? localTimeAt(zone, atMs) : atMs;
    for (let ticksAgo = 0; ticksAgo < each.durationTicks; ticksAgo += 1) {
      if (startsAt(each, new Date(localMs - ticksAgo * TICK_MS))) return true;
    }
    return false;
  });
  // A deny window blocks while it is active. An allow window blocks unless an allow window of the
  // same stack (the child or its parent) is active.
  const blockingWindows = windows.filter(({ kind, isInherited }, index) =>
    kind === "deny"
      ? activeWindows.some((each) => each === windows[index])
      : !activeWindows.some((each) => each.kind === "allow" && each.isInherited === isInherited),
  );
  return {
    isOpen: blockingWindows.length === 0,
    mayOverride: blockingWindows.every((each) => each.allowOverride),
  };
}

function configOf(generated: RandomWindow, zone: string): DeploymentWindow {
  const { kind, minute, hour, day, month, weekday, allowOverride } = generated;
  return {
    kind,
    schedule: [minute, hour, day, month, weekday].map(([text]) => text).join(" "),
    durationMs: generated.durationTicks * TICK_MS,
    allowOverride,
    ...(generated.hasTimeZone && { timeZone: zone }),
    ...(generated.isInherited && { inheritedFrom: "prod" }),
  };
}

test("the calendar's verdict and next opening time match a brute-force search in steps of 15 minutes", async () => {
  const scenario = fc.record({
    zoneAndDate: fc.constantFrom(...ZONES_AND_DATES),
    randomWindows: fc.array(randomWindow, { minLength: 1, maxLength: 4 }),
    // Several times in any order, so that a cached search is reused and invalidated.
    ticks: fc.array(fc.nat(TICKS_AHEAD), { minLength: 3, maxLength: 3 }),
    offsetInTickMs: fc.constantFrom(0, TICK_MS - 1),
    hasOverrideTrailer: fc.boolean(),
  });
  await fc.assert(
    fc.property(
      scenario,
      ({ zoneAndDate: [zone, date], randomWindows, ticks, offsetInTickMs, hasOverrideTrailer }) => {
        const stack = { name: "shop", windows: randomWindows.map((each) => configOf(each, zone)) };
        const message = hasOverrideTrailer ? "Fix\n\nLockstep-Override-Window: shop" : "Fix";
        for (const tick of ticks) {
          const atMs = Date.parse(date) + tick * TICK_MS;
          const verdict = calendar.assess(stack, atMs + offsetInTickMs, message);
          const { isOpen, mayOverride } = assessByBruteForce(randomWindows, zone, atMs);
          const closedKind = hasOverrideTrailer && mayOverride ? "overridden" : "closed";
          expect(verdict.kind).toBe(isOpen ? "open" : closedKind);
          if (verdict.kind !== "closed") continue;
          const limitMs = atMs + TICKS_AHEAD * TICK_MS;
          let opensAtMs = atMs;
          for (; opensAtMs < limitMs; opensAtMs += TICK_MS) {
            if (
              assessByBruteForce(randomWindows, zone, opensAtMs)[
                hasOverrideTrailer ? "mayOverride" : "isOpen"
              ]
            ) {
              break;
            }
          }
          const calendarOpensAtMs = Math.min(verdict.opensAtMs ?? limitMs, limitMs);
          expect([verdict.mayOverride, calendarOpensAtMs]).toEqual([mayOverride, opensAtMs]);
        }
      },
    ),
    propertyRuns(3000, { sample: 200 }),
  );
});

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { WindowCalendar } from "../../src/core/config/windows/calendar.ts";
import type { DeploymentWindow } from "../../src/core/config/windows/window.ts";
import { runs } from "../support/runner/property-runs.ts";

const calendar = new WindowCalendar();

/** All starts, durations and offsets are multiples of this, so the judge misses no change. */
const TICK_MS = 15 * 60_000;
const TICKS_PER_DAY = 96;
const TICKS_AHEAD = 3 * TICKS_PER_DAY;

/** Two days before a change of the clock. Santiago changes at midnight, and Lord Howe by half an hour. */
const PLACES = [
  ["Europe/Berlin", "2026-03-27"],
  ["Europe/Berlin", "2026-10-23"],
  ["America/Santiago", "2026-04-03"],
  ["America/Santiago", "2026-09-04"],
  ["Australia/Lord_Howe", "2026-04-02"],
  ["Asia/Kathmandu", "2028-02-27"],
] as const;

/** A field's text, and its meaning written without a parser. */
type Field = readonly [string, (value: number) => boolean];

const ANY: Field = ["*", () => true];

const drawnWindow = fc.record({
  kind: fc.constantFrom("allow", "deny"),
  minute: fc.constantFrom<Field>(
    ["0", (n) => n === 0],
    ["45,30", (n) => n >= 30],
    ["*/15", () => true],
  ),
  hour: fc.constantFrom<Field>(
    ANY,
    ["0", (n) => n === 0],
    ["2", (n) => n === 2],
    ["1-3", (n) => n >= 1 && n <= 3],
    ["23,9", (n) => n === 9 || n === 23],
  ),
  day: fc.constantFrom<Field>(ANY, ANY, ["*/2", (n) => n % 2 === 1], ["25-31", (n) => n >= 25]),
  month: fc.constantFrom<Field>(ANY, ANY, ["mar-sep", (n) => n >= 3 && n <= 9]),
  weekday: fc.constantFrom<Field>(ANY, ["7", (n) => n === 0], ["mon-sat", (n) => n > 0]),
  ticks: fc.constantFrom(1, 2, 4, 9, 32, 96, 130),
  isLocal: fc.constantFrom(true, true, false),
  allowOverride: fc.boolean(),
  isInherited: fc.boolean(),
});
type Drawn = typeof drawnWindow extends fc.Arbitrary<infer Value> ? Value : never;

const clocks = new Map<string, number>();

/** What the zone's clock shows, as a time in UTC. */
function clockAt(timeZone: string, atMs: number): number {
  const key = `${timeZone} ${atMs}`;
  const shownMs =
    clocks.get(key) ??
    Date.parse(`${new Date(atMs).toLocaleString("sv", { timeZone }).replace(" ", "T")}Z`);
  clocks.set(key, shownMs);
  return shownMs;
}

function startsAt({ minute, hour, day, month, weekday }: Drawn, date: Date): boolean {
  const days = [day[1](date.getUTCDate()), weekday[1](date.getUTCDay())];
  return (
    minute[1](date.getUTCMinutes()) &&
    hour[1](date.getUTCHours()) &&
    month[1](date.getUTCMonth() + 1) &&
    (day === ANY || weekday === ANY ? !days.includes(false) : days.includes(true))
  );
}

function judge(windows: readonly Drawn[], zone: string, atMs: number) {
  const active = windows.filter((each) => {
    const shownMs = each.isLocal ? clockAt(zone, atMs) : atMs;
    for (let back = 0; back < each.ticks; back += 1) {
      if (startsAt(each, new Date(shownMs - back * TICK_MS))) return true;
    }
    return false;
  });
  const blocking = windows.filter(({ kind, isInherited }, index) =>
    kind === "deny"
      ? active.some((each) => each === windows[index])
      : !active.some((each) => each.kind === "allow" && each.isInherited === isInherited),
  );
  return {
    isOpen: blocking.length === 0,
    mayOverride: blocking.every((each) => each.allowOverride),
  };
}

function configOf(drawn: Drawn, zone: string): DeploymentWindow {
  const { kind, minute, hour, day, month, weekday, allowOverride } = drawn;
  return {
    kind,
    schedule: [minute, hour, day, month, weekday].map(([text]) => text).join(" "),
    durationMs: drawn.ticks * TICK_MS,
    allowOverride,
    ...(drawn.isLocal && { timeZone: zone }),
    ...(drawn.isInherited && { inheritedFrom: "prod" }),
  };
}

test("the calendar agrees with a judge that tries every quarter of an hour", () => {
  const scenario = fc.record({
    place: fc.constantFrom(...PLACES),
    drawn: fc.array(drawnWindow, { minLength: 1, maxLength: 4 }),
    // Several times in any order, so that a cached search is reused and invalidated.
    ticks: fc.array(fc.nat(TICKS_AHEAD), { minLength: 3, maxLength: 3 }),
    pastTickMs: fc.constantFrom(0, TICK_MS - 1),
    hasTrailer: fc.boolean(),
  });
  fc.assert(
    fc.property(scenario, ({ place: [zone, date], drawn, ticks, pastTickMs, hasTrailer }) => {
      const stack = { name: "shop", windows: drawn.map((each) => configOf(each, zone)) };
      const message = hasTrailer ? "Fix\n\nLockstep-Override-Window: shop" : "Fix";
      for (const tick of ticks) {
        const atMs = Date.parse(date) + tick * TICK_MS;
        const verdict = calendar.assess(stack, atMs + pastTickMs, message);
        const { isOpen, mayOverride } = judge(drawn, zone, atMs);
        const closedKind = hasTrailer && mayOverride ? "overridden" : "closed";
        expect(verdict.kind).toBe(isOpen ? "open" : closedKind);
        if (verdict.kind !== "closed") continue;
        const limitMs = atMs + TICKS_AHEAD * TICK_MS;
        let opensAtMs = atMs;
        for (; opensAtMs < limitMs; opensAtMs += TICK_MS) {
          if (judge(drawn, zone, opensAtMs)[hasTrailer ? "mayOverride" : "isOpen"]) break;
        }
        const foundMs = Math.min(verdict.opensAtMs ?? limitMs, limitMs);
        expect([verdict.mayOverride, foundMs]).toEqual([mayOverride, opensAtMs]);
      }
    }),
    runs(3000, { sample: 200 }),
  );
});

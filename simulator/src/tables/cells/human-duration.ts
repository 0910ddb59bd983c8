const SECOND_MS = 1000;
const MINUTE_MS = 60 * SECOND_MS;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;
const YEAR_MS = 365 * DAY_MS;

const SECONDS: Unit = { ms: SECOND_MS, suffix: "s" };
const MINUTES: Unit = { ms: MINUTE_MS, suffix: "m" };
const HOURS: Unit = { ms: HOUR_MS, suffix: "h" };
const DAYS: Unit = { ms: DAY_MS, suffix: "d" };
const YEARS: Unit = { ms: YEAR_MS, suffix: "y" };

/**
 * The units to show, by duration. The first matching row applies. If a row has two units, the smaller
 * one is omitted when its count is 0.
 */
const UNITS_BY_DURATION: readonly { readonly belowMs: number; readonly units: readonly Unit[] }[] =
  [
    { belowMs: 2 * MINUTE_MS, units: [SECONDS] },
    { belowMs: 10 * MINUTE_MS, units: [MINUTES, SECONDS] },
    { belowMs: 3 * HOUR_MS, units: [MINUTES] },
    { belowMs: 8 * HOUR_MS, units: [HOURS, MINUTES] },
    { belowMs: 2 * DAY_MS, units: [HOURS] },
    { belowMs: 8 * DAY_MS, units: [DAYS, HOURS] },
    { belowMs: 2 * YEAR_MS, units: [DAYS] },
    { belowMs: 8 * YEAR_MS, units: [YEARS, DAYS] },
    { belowMs: Number.POSITIVE_INFINITY, units: [YEARS] },
  ];

interface Unit {
  readonly ms: number;
  readonly suffix: string;
}

/**
 * Formats milliseconds as kubectl does: `5m32s`, `2d3h`. A negative duration of under two seconds counts
 * as clock skew, and shows as `0s`.
 */
export function humanDuration(ms: number): string {
  if (Math.trunc(ms / SECOND_MS) < -1) return "<invalid>";
  if (ms < 0) return "0s";
  const units = UNITS_BY_DURATION.find(({ belowMs }) => ms < belowMs)?.units ?? [];
  let remainingMs = ms;
  const counts = units.map((unit) => {
    const count = Math.floor(remainingMs / unit.ms);
    remainingMs -= count * unit.ms;
    return { count, text: `${String(count)}${unit.suffix}` };
  });
  return counts
    .filter(({ count }, index) => index === 0 || count > 0)
    .map(({ text }) => text)
    .join("");
}

/** The age of a timestamp, or `<unknown>` if it is missing. `now` is in epoch milliseconds. */
export function ageSince(time: string | undefined, now: number): string {
  const ms = time === undefined ? Number.NaN : Date.parse(time);
  return Number.isNaN(ms) ? "<unknown>" : humanDuration(now - ms);
}

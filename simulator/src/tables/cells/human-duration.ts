const SECOND = 1000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const YEAR = 365 * DAY;

const SECONDS: Unit = { ms: SECOND, suffix: "s" };
const MINUTES: Unit = { ms: MINUTE, suffix: "m" };
const HOURS: Unit = { ms: HOUR, suffix: "h" };
const DAYS: Unit = { ms: DAY, suffix: "d" };
const YEARS: Unit = { ms: YEAR, suffix: "y" };

/**
 * The units to show, by duration. The first matching row applies. A second unit is omitted if its
 * count is 0.
 */
const UNITS_BY_DURATION: readonly { readonly belowMs: number; readonly units: readonly Unit[] }[] =
  [
    { belowMs: 2 * MINUTE, units: [SECONDS] },
    { belowMs: 10 * MINUTE, units: [MINUTES, SECONDS] },
    { belowMs: 3 * HOUR, units: [MINUTES] },
    { belowMs: 8 * HOUR, units: [HOURS, MINUTES] },
    { belowMs: 2 * DAY, units: [HOURS] },
    { belowMs: 8 * DAY, units: [DAYS, HOURS] },
    { belowMs: 2 * YEAR, units: [DAYS] },
    { belowMs: 8 * YEAR, units: [YEARS, DAYS] },
    { belowMs: Number.POSITIVE_INFINITY, units: [YEARS] },
  ];

interface Unit {
  readonly ms: number;
  readonly suffix: string;
}

/**
 * Formats milliseconds as kubectl does: `5m32s`, `2d3h`. Clock skew of under two seconds shows as
 * `0s`.
 */
export function humanDuration(ms: number): string {
  if (Math.trunc(ms / SECOND) < -1) return "<invalid>";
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

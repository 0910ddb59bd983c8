const SECOND = 1000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const YEAR = 365 * DAY;

const SECONDS: Unit = { ms: SECOND, sign: "s" };
const MINUTES: Unit = { ms: MINUTE, sign: "m" };
const HOURS: Unit = { ms: HOUR, sign: "h" };
const DAYS: Unit = { ms: DAY, sign: "d" };
const YEARS: Unit = { ms: YEAR, sign: "y" };

/**
 * A duration uses the units of the first row that it is below. A second unit is omitted if its
 * count is 0.
 */
const ROWS: readonly { readonly below: number; readonly units: readonly Unit[] }[] = [
  { below: 2 * MINUTE, units: [SECONDS] },
  { below: 10 * MINUTE, units: [MINUTES, SECONDS] },
  { below: 3 * HOUR, units: [MINUTES] },
  { below: 8 * HOUR, units: [HOURS, MINUTES] },
  { below: 2 * DAY, units: [HOURS] },
  { below: 8 * DAY, units: [DAYS, HOURS] },
  { below: 2 * YEAR, units: [DAYS] },
  { below: 8 * YEAR, units: [YEARS, DAYS] },
  { below: Number.POSITIVE_INFINITY, units: [YEARS] },
];

interface Unit {
  readonly ms: number;
  readonly sign: string;
}

/**
 * Formats milliseconds as kubectl does: `5m32s`, `2d3h`. Clock skew of under two seconds shows as
 * `0s`.
 */
export function humanDuration(ms: number): string {
  if (Math.trunc(ms / SECOND) < -1) return "<invalid>";
  if (ms < 0) return "0s";
  const units = ROWS.find(({ below }) => ms < below)?.units ?? [];
  let rest = ms;
  const counts = units.map((unit) => {
    const count = Math.floor(rest / unit.ms);
    rest -= count * unit.ms;
    return { count, text: `${String(count)}${unit.sign}` };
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

import { invariant } from "../base/invariant.ts";
import { type Checked, invalid } from "./checked.ts";

/** The units of the groups of `DURATION`: d, h, m, s and ms. */
const UNITS_MS = [86_400_000, 3_600_000, 60_000, 1000, 1];

const DURATION =
  /^(?:(\d{1,10})d)?(?:(\d{1,10})h)?(?:(\d{1,10})m(?!s))?(?:(\d{1,10})s)?(?:(\d{1,10})ms)?$/;

/** Ten years, so that the end of any duration is a valid date. */
const DURATION_MAX_MS = 3650 * 86_400_000;

/**
 * Parses `30s`, `7d` or `1d12h`: integers with the units `d` (24 hours), `h`, `m`, `s` and `ms`, each
 * at most once and in this order. The result may exceed what `setTimeout` accepts; `ClockPort.after`
 * has no such limit.
 *
 * @returns Milliseconds, or `undefined` if the text is invalid or exceeds 3650 days.
 */
export function parseDuration(text: string): number | undefined {
  const match = DURATION.exec(text);
  if (match === null || text === "") return undefined;
  const totalMs = UNITS_MS.reduce(
    (sum, unitMs, index) => sum + Number(match[index + 1] ?? 0) * unitMs,
    0,
  );
  return totalMs <= DURATION_MAX_MS ? totalMs : undefined;
}

/** Returns a check for a duration between `min` and `max`, inclusive. */
export function checkDuration(min: string, max: string): (text: string) => Checked<number> {
  const expected = `a duration such as 30s, 10m or 1h30m, from ${min} to ${max}`;
  const [minMs, maxMs] = [parseDuration(min), parseDuration(max)];
  invariant(minMs !== undefined && maxMs !== undefined, `invalid bounds: ${min}, ${max}`);
  return (text) => {
    const ms = parseDuration(text);
    if (ms === undefined) return invalid("is not a valid duration", expected);
    return ms < minMs || ms > maxMs
      ? invalid("is out of range", expected)
      : { ok: true, value: ms };
  };
}

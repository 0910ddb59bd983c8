import { memoizeByString } from "../../model/base/memoize.ts";
import { type Checked, invalid } from "./checked.ts";

const WEEK_MS = 7 * 86_400_000;

/** A time zone's offset from UTC, which is valid at least until `untilMs`. */
export interface Offset {
  readonly offsetMs: number;
  readonly untilMs: number;
}

/** Validates the name of an IANA time zone. */
export function checkTimeZone(text: string): Checked<string> {
  // Only some versions of Node.js accept an offset such as +01:00.
  return /^[a-z][\w+/-]{0,63}$/i.test(text) && createFormat(text) !== undefined
    ? { ok: true, value: text }
    : invalid("is not a known time zone", "an IANA name such as Europe/Berlin or UTC");
}

/** Looks up the offsets of valid time zones, and caches them. */
export class TimeZones {
  /** Creating a formatter takes far longer than using one. */
  readonly #formatOf = memoizeByString((zone) => ({ format: createFormat(zone) }), {
    countMax: 100,
    lengthMax: 100,
  });

  /** The key is `<weeks since the epoch> <zone>`. */
  readonly #weekOf = memoizeByString(
    (key) => {
      const [week, zone = ""] = key.split(" ");
      return readWeek(this.#formatOf(zone).format, Number(week) * WEEK_MS);
    },
    { countMax: 10_000, lengthMax: 100 },
  );

  /** The zone's offset at `atMs`. Its `untilMs` is the next change, but at most a week away. */
  offsetAt(zone: string, atMs: number): Offset {
    const { before, after } = this.#weekOf(`${Math.floor(atMs / WEEK_MS)} ${zone}`);
    return atMs < before.untilMs ? before : after;
  }
}

/**
 * Finds the week's offset change, if any, by binary search, and returns the offsets before and
 * after it. No zone changes its offset twice in a week.
 */
function readWeek(
  format: Intl.DateTimeFormat | undefined,
  startMs: number,
): { readonly before: Offset; readonly after: Offset } {
  const endMs = startMs + WEEK_MS;
  const [startOffsetMs, endOffsetMs] = [readOffset(format, startMs), readOffset(format, endMs)];
  let [lowMs, highMs] = [startOffsetMs === endOffsetMs ? endMs : startMs, endMs];
  while (highMs - lowMs > 1) {
    const middleMs = Math.floor((lowMs + highMs) / 2);
    if (readOffset(format, middleMs) === startOffsetMs) lowMs = middleMs;
    else highMs = middleMs;
  }
  return {
    before: { offsetMs: startOffsetMs, untilMs: highMs },
    after: { offsetMs: endOffsetMs, untilMs: endMs },
  };
}

function readOffset(format: Intl.DateTimeFormat | undefined, atMs: number): number {
  const text = format?.format(atMs) ?? "";
  const [, sign, hours = 0, minutes = 0] = /GMT(\D)(\d\d):(\d\d)/.exec(text) ?? [];
  const distanceMs = (Number(hours) * 60 + Number(minutes)) * 60_000;
  return sign === "+" ? distanceMs : 0 - distanceMs;
}

/** `undefined` for an unknown zone. */
function createFormat(timeZone: string): Intl.DateTimeFormat | undefined {
  try {
    return new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" });
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

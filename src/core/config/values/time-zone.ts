import { memoizeByString } from "../../model/base/memoize.ts";
import { type Checked, invalid } from "./checked.ts";

const WEEK_MS = 7 * 86_400_000;

/** A zone's distance from UTC, which holds at least until `untilMs`. */
interface Offset {
  readonly offsetMs: number;
  readonly untilMs: number;
}

/** Validates the name of an IANA time zone. */
export function checkTimeZone(text: string): Checked<string> {
  // Only some versions of Node.js accept an offset such as +01:00.
  return /^[a-z][\w+/-]{0,63}$/i.test(text) && formatOf(text).format !== undefined
    ? { ok: true, value: text }
    : invalid("is not a known time zone", "an IANA name such as Europe/Berlin or UTC");
}

/** The offset of a valid zone at a time. `untilMs` is its next change, or at most a week away. */
export function offsetAt(zone: string, atMs: number): Offset {
  const { before, after } = weekOf(`${Math.floor(atMs / WEEK_MS)} ${zone}`);
  return atMs < before.untilMs ? before : after;
}

/** No zone changes its offset twice in a week. */
const weekOf = memoizeByString(
  (key): { readonly before: Offset; readonly after: Offset } => {
    const [week, zone = ""] = key.split(" ");
    const startMs = Number(week) * WEEK_MS;
    const endMs = startMs + WEEK_MS;
    const [first, last] = [readOffset(zone, startMs), readOffset(zone, endMs)];
    let [lowMs, highMs] = [first === last ? endMs : startMs, endMs];
    while (highMs - lowMs > 1) {
      const middleMs = Math.floor((lowMs + highMs) / 2);
      if (readOffset(zone, middleMs) === first) lowMs = middleMs;
      else highMs = middleMs;
    }
    return {
      before: { offsetMs: first, untilMs: highMs },
      after: { offsetMs: last, untilMs: endMs },
    };
  },
  { countMax: 10_000, lengthMax: 100 },
);

function readOffset(zone: string, atMs: number): number {
  const text = formatOf(zone).format?.format(atMs) ?? "";
  const [, sign, hours = 0, minutes = 0] = /GMT(\D)(\d\d):(\d\d)/.exec(text) ?? [];
  const distanceMs = (Number(hours) * 60 + Number(minutes)) * 60_000;
  return sign === "+" ? distanceMs : 0 - distanceMs;
}

/** Creating a formatter takes far longer than using one. */
const formatOf = memoizeByString(
  (timeZone): { readonly format?: Intl.DateTimeFormat } => {
    try {
      return { format: new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" }) };
    } catch (error) {
      if (error instanceof RangeError) return {};
      throw error;
    }
  },
  { countMax: 100, lengthMax: 100 },
);

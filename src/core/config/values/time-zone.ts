import { type Checked, invalid } from "../../model/values/checked.ts";

const WEEK_MS = 7 * 86_400_000;

/** A time zone's offset from UTC, which is valid at least until `untilMs`. */
export interface Offset {
  readonly offsetMs: number;
  readonly untilMs: number;
}

/** Validates the name of an IANA time zone. One of ICU's abbreviations, such as JST, becomes its zone's name. */
export function checkTimeZone(text: string): Checked<string> {
  // Temporal also accepts an offset such as +01:00.
  if (/^[a-z][\w+/-]{0,63}$/i.test(text)) {
    const name = isIanaZone(text) ? text : expandAbbreviation(text);
    if (name !== undefined && isIanaZone(name)) return { ok: true, value: name };
  }
  return invalid("is not a known time zone", "an IANA name such as Europe/Berlin or UTC");
}

function isIanaZone(name: string): boolean {
  return unlessOutOfRange(() => new Temporal.ZonedDateTime(0n, name)) !== undefined;
}

/** Only a fallback, because the first formatter takes 8 MB. */
function expandAbbreviation(timeZone: string): string | undefined {
  return unlessOutOfRange(() => new Intl.DateTimeFormat("en-US", { timeZone }))?.resolvedOptions()
    .timeZone;
}

function unlessOutOfRange<Value>(create: () => Value): Value | undefined {
  try {
    return create();
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

/**
 * A valid zone's offset at `atMs`. Its `untilMs` is the next change, but at most a week away, which limits the search
 * for a window's next start.
 */
export function offsetAt(zone: string, atMs: number): Offset {
  const time = Temporal.Instant.fromEpochMilliseconds(Math.floor(atMs)).toZonedDateTimeISO(zone);
  const changeMs = time.getTimeZoneTransition("next")?.epochMilliseconds ?? Infinity;
  const weekEndMs = (Math.floor(atMs / WEEK_MS) + 1) * WEEK_MS;
  return { offsetMs: time.offsetNanoseconds / 1e6, untilMs: Math.min(changeMs, weekEndMs) };
}

/** A normalized time, or the parse error. */
type ParsedTime =
  | { readonly kind: "parsed"; readonly text: string }
  | { readonly kind: "invalid"; readonly message: string };

/** `Time` has no fractional digits, and `MicroTime` has six. */
type TimePrecision = "seconds" | "micros";

interface ParseState {
  /** The unparsed input. */
  readonly remaining: string;
  /** The text that each layout element has matched so far. `partAsNumber` lists the indices. */
  readonly parts: readonly string[];
  readonly error: string | undefined;
}

interface LayoutElement {
  /**
   * The element in Go's reference time, as error messages quote it: `2006` is the year, `01` the
   * month, `02` the day, and `15:04:05` the time.
   */
  readonly name: string;
  readonly pattern: RegExp;
  /** The name and bounds of a numeric element. */
  readonly range?: { readonly name: string; readonly min: number; readonly max: number };
}

const DATE_ELEMENTS: readonly LayoutElement[] = [
  { name: "2006", pattern: /^\d{4}/ },
  { name: "-", pattern: /^-/ },
  { name: "01", pattern: /^\d{2}/, range: { name: "month", min: 1, max: 12 } },
  { name: "-", pattern: /^-/ },
  { name: "02", pattern: /^\d{2}/ },
];

const CLOCK_ELEMENTS: readonly LayoutElement[] = [
  { name: "T", pattern: /^T/ },
  { name: "15", pattern: /^\d{1,2}/, range: { name: "hour", min: 0, max: 23 } },
  { name: ":", pattern: /^:/ },
  { name: "04", pattern: /^\d{2}/, range: { name: "minute", min: 0, max: 59 } },
  { name: ":", pattern: /^:/ },
  { name: "05", pattern: /^\d{2}/, range: { name: "second", min: 0, max: 59 } },
];

const ZONE_ELEMENT: LayoutElement = { name: "Z07:00", pattern: /^(?:Z|[+-]\d{2}:\d{2})/ };

const LAYOUTS: Readonly<
  Record<TimePrecision, { readonly text: string; readonly elements: readonly LayoutElement[] }>
> = {
  seconds: {
    text: "2006-01-02T15:04:05Z07:00",
    elements: [
      ...DATE_ELEMENTS,
      ...CLOCK_ELEMENTS,
      // Go accepts fractional seconds even though this layout has none.
      { name: "", pattern: /^(?:[.,]\d+)?/ },
      ZONE_ELEMENT,
    ],
  },
  micros: {
    text: "2006-01-02T15:04:05.000000Z07:00",
    elements: [
      ...DATE_ELEMENTS,
      ...CLOCK_ELEMENTS,
      { name: ".000000", pattern: /^\.\d{6}/ },
      ZONE_ELEMENT,
    ],
  },
};

const MINUTES_PER_HOUR = 60;
const MS_PER_MINUTE = 60_000;
const ZONE_HOURS_MAX = 24;
/** The length of a microsecond fraction: a dot and six digits. */
const MICROS_LENGTH = 7;

/**
 * Parses an RFC 3339 time with Go's error messages, and returns it in UTC at the given precision.
 *
 * @see https://www.rfc-editor.org/rfc/rfc3339
 */
export function parseTime(raw: string, precision: TimePrecision): ParsedTime {
  const layout = LAYOUTS[precision];
  const messagePrefix = `parsing time ${JSON.stringify(raw)}`;
  const { remaining, parts, error } = layout.elements.reduce<ParseState>(readElement, {
    remaining: raw,
    parts: [],
    error: undefined,
  });
  if (error !== undefined) {
    const layoutPhrase = error.startsWith("cannot parse") ? ` as "${layout.text}"` : "";
    return { kind: "invalid", message: `${messagePrefix}${layoutPhrase}: ${error}` };
  }
  const finalError = errorAfterParsing(parts, remaining);
  if (finalError !== undefined) {
    return { kind: "invalid", message: `${messagePrefix}: ${finalError}` };
  }
  return { kind: "parsed", text: formatUtc(parts, precision) };
}

function readElement({ remaining, parts, error }: ParseState, element: LayoutElement): ParseState {
  if (error !== undefined) return { remaining, parts, error };
  const match = element.pattern.exec(remaining)?.[0];
  if (match === undefined) {
    return {
      remaining,
      parts,
      error: `cannot parse ${JSON.stringify(remaining)} as ${JSON.stringify(element.name)}`,
    };
  }
  const { range } = element;
  const isOutOfRange =
    range !== undefined && (Number(match) < range.min || Number(match) > range.max);
  return {
    remaining: remaining.slice(match.length),
    parts: [...parts, match],
    error: isOutOfRange ? `${range.name} out of range` : undefined,
  };
}

/** The errors that Go reports only after parsing every element. */
function errorAfterParsing(parts: readonly string[], remaining: string): string | undefined {
  const [zoneHours = 0, zoneMinutes = 0] = zoneHoursAndMinutes(parts);
  if (zoneHours > ZONE_HOURS_MAX) return "time zone offset hour out of range";
  if (zoneMinutes >= MINUTES_PER_HOUR) return "time zone offset minute out of range";
  if (remaining !== "") return `extra text: ${JSON.stringify(remaining)}`;
  return isValidDayOfMonth(parts) ? undefined : "day out of range";
}

function isValidDayOfMonth(parts: readonly string[]): boolean {
  const day = partAsNumber(parts, 4);
  const month = new Temporal.PlainYearMonth(partAsNumber(parts, 0), partAsNumber(parts, 2));
  return day >= 1 && day <= month.daysInMonth;
}

function zoneHoursAndMinutes(parts: readonly string[]): readonly number[] {
  const zone = parts.at(-1) ?? "Z";
  return zone === "Z" ? [] : zone.slice(1).split(":").map(Number);
}

function formatUtc(parts: readonly string[], precision: TimePrecision): string {
  const [hours = 0, minutes = 0] = zoneHoursAndMinutes(parts);
  const sign = parts.at(-1)?.startsWith("-") === true ? -1 : 1;
  const time = new Date(0);
  time.setUTCFullYear(partAsNumber(parts, 0), partAsNumber(parts, 2) - 1, partAsNumber(parts, 4));
  time.setUTCHours(partAsNumber(parts, 6), partAsNumber(parts, 8), partAsNumber(parts, 10), 0);
  const offsetMs = sign * (hours * MINUTES_PER_HOUR + minutes) * MS_PER_MINUTE;
  const [wholeSeconds = ""] = new Date(time.getTime() - offsetMs).toISOString().split(".");
  const micros = (parts.at(-2) ?? "").slice(0, MICROS_LENGTH);
  return precision === "micros" ? `${wholeSeconds}${micros}Z` : `${wholeSeconds}Z`;
}

/**
 * A parsed part as a number: 0 is the year, 2 the month, 4 the day, 6 the hour, 8 the minute and 10
 * the second. Odd indices are separators.
 */
function partAsNumber(parts: readonly string[], index: number): number {
  return Number(parts[index] ?? 0);
}

import { hashOf } from "../../model/base/text.ts";
import { type Checked, invalid } from "../../model/values/checked.ts";
import { checkDuration } from "../../model/values/duration.ts";

interface Field {
  readonly name: string;
  readonly min: number;
  readonly max: number;
  /**
   * Lower-case names for the values, starting at `min`. Their first three letters are accepted too.
   */
  readonly valueNames: readonly string[];
}

const MONTHS =
  "january february march april may june july august september october november december".split(
    " ",
  );
const DAYS = "sunday monday tuesday wednesday thursday friday saturday".split(" ");

const MONTH_DAYS = [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];

const FIELDS: readonly Field[] = [
  { name: "second", min: 0, max: 59, valueNames: [] },
  { name: "minute", min: 0, max: 59, valueNames: [] },
  { name: "hour", min: 0, max: 23, valueNames: [] },
  { name: "day of month", min: 1, max: 31, valueNames: [] },
  { name: "month", min: 1, max: 12, valueNames: MONTHS },
  { name: "day of week", min: 0, max: 7, valueNames: DAYS },
];

const EXPECTED =
  'five cron fields, or six with the seconds first: "*/1 * * * *"; a field accepts *, numbers or names, ranges, */steps and lists of these';

const WINDOW_EXPECTED =
  'five cron fields, such as "0 17 * * fri"; a field accepts *, numbers or names, ranges, */steps and lists of these';

/** Validates a cron expression. Only a subset of node-cron's syntax is accepted. */
export function checkSchedule(text: string): Checked<string> {
  const fieldTexts = text.trim().split(/\s+/);
  const values = checkFields(fieldTexts, [5, 6], EXPECTED);
  if (!values.ok) return values;
  const [days = [], months = []] = values.value.slice(-3);
  return doesAnyDateExist(days, months) ? { ok: true, value: fieldTexts.join(" ") } : NEVER_RUNS;
}

/**
 * When a stack polls. By default each cluster has its own second of the minute, so that a fleet does not
 * reach the Git server at once. The stacks of one cluster poll together, because they share fetches.
 */
export function pollScheduleOf(written: string | undefined, clusterName: string): string {
  return written ?? `${(hashOf(clusterName) >>> 0) % 60} * * * * *`;
}

/** The times at which a window starts. */
export interface WindowSchedule {
  /** The expression, with single spaces. */
  readonly text: string;
  /** Minutes after midnight, ascending. */
  readonly minutes: readonly number[];
  /** Whether the window starts on the given date. Only the date's UTC fields are read. */
  readonly startsOn: (date: Date) => boolean;
}

/**
 * Parses the schedule of a window. If it restricts both the day of the month and the day of the
 * week, a date needs to match only one of them, as in Argo CD.
 *
 * @see https://github.com/robfig/cron/blob/master/spec.go (dayMatches)
 */
export function parseWindowSchedule(text: string): Checked<WindowSchedule> {
  const fieldTexts = text.trim().split(/\s+/);
  const values = checkFields(fieldTexts, [5], WINDOW_EXPECTED);
  if (!values.ok) return values;
  const [minutes = [], hours = [], days = [], months = [], weekdays = []] = values.value;
  const hasWildcardDayField = [fieldTexts[2], fieldTexts[4]].some((field = "") =>
    field.split(",").some((item) => item === "*" || item === "*/1"),
  );
  if (hasWildcardDayField && !doesAnyDateExist(days, months)) return NEVER_RUNS;
  function startsOn(date: Date): boolean {
    if (!months.includes(date.getUTCMonth() + 1)) return false;
    const matchesDay = days.includes(date.getUTCDate());
    const matchesWeekday = weekdays.some((weekday) => weekday % 7 === date.getUTCDay());
    return hasWildcardDayField ? matchesDay && matchesWeekday : matchesDay || matchesWeekday;
  }
  const starts = hours.flatMap((hour) => minutes.map((minute) => hour * 60 + minute));
  return { ok: true, value: { text: fieldTexts.join(" "), minutes: starts, startsOn } };
}

const FIELD_LENGTH_MAX = 1024;

const NEVER_RUNS = invalid("never runs", "a day that exists in one of its months");

function doesAnyDateExist(days: readonly number[], months: readonly number[]): boolean {
  return months.some((month) => Math.min(...days) <= (MONTH_DAYS[month - 1] ?? 0));
}

/** Parses cron fields, and returns the values of each in ascending order. */
function checkFields(
  fieldTexts: readonly string[],
  allowedFieldCounts: readonly number[],
  expected: string,
): Checked<readonly (readonly number[])[]> {
  if (
    !allowedFieldCounts.includes(fieldTexts.length) ||
    fieldTexts.some(({ length }) => length > FIELD_LENGTH_MAX)
  ) {
    return invalid("is not a valid cron expression", expected);
  }
  const values: (readonly number[])[] = [];
  for (const [index, field] of FIELDS.slice(-fieldTexts.length).entries()) {
    const fieldValues = valuesOf(fieldTexts[index] ?? "", field);
    if (fieldValues === undefined) {
      const what = `has an invalid ${field.name} (${field.min} to ${field.max})`;
      return invalid(what, adviseOnWrappedRange(fieldTexts[index] ?? "", field) ?? expected);
    }
    values.push([...new Set(fieldValues)].toSorted((a, b) => a - b));
  }
  return { ok: true, value: values };
}

/** If the field has a range that wraps around, such as `fri-mon`, says what to write instead. */
function adviseOnWrappedRange(text: string, field: Field): string | undefined {
  for (const item of text.split(",")) {
    const [from, to] = item.split(/[-/]/, 2).map((end) => numberOf(end, field));
    if (!item.includes("-") || from === undefined || to === undefined || from <= to) continue;
    const advice = "ranges that ascend, because a range cannot wrap around";
    // Two plain ranges would not select the same values as a range with a step.
    if (item.includes("/")) return advice;
    return `${advice}; write ${from}-${field.max},${field.min}-${to}`;
  }
  return undefined;
}

/** The values of a field; `undefined` if it is not valid. */
function valuesOf(text: string, field: Field): readonly number[] | undefined {
  const items = text.split(",").map((item) => valuesOfItem(item, field));
  return items.every((each) => each !== undefined) ? items.flat() : undefined;
}

function valuesOfItem(item: string, field: Field): readonly number[] | undefined {
  const [range = "", step, ...extraParts] = item.split("/");
  if (extraParts.length > 0 || (step !== undefined && !/^[1-9]\d?$/.test(step))) return undefined;
  const bounds =
    range === "*" ? [field.min, field.max] : range.split("-").map((end) => numberOf(end, field));
  // A step needs a range: node-cron rejects `5/10`.
  if (bounds.length > 2 || (bounds.length === 1 && step !== undefined)) return undefined;
  const [from, to] = [bounds[0], bounds.at(-1)];
  if (from === undefined || to === undefined || from > to) return undefined;
  const stride = Number(step ?? 1);
  return Array.from(
    { length: Math.floor((to - from) / stride) + 1 },
    (_, index) => from + index * stride,
  );
}

function numberOf(text: string, field: Field): number | undefined {
  const word = text.toLowerCase();
  const index = field.valueNames.findIndex((name) => name === word || name.slice(0, 3) === word);
  if (index >= 0) return index + field.min;
  if (!/^\d{1,2}$/.test(text)) return undefined;
  const value = Number(text);
  return value >= field.min && value <= field.max ? value : undefined;
}

export const checkWindowDuration = checkDuration("1s", "366d");

import { type Checked, invalid } from "./checked.ts";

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

/**
 * Validates a cron expression. It accepts a subset of node-cron's syntax, so node-cron accepts
 * whatever passes.
 */
export function checkSchedule(text: string): Checked<string> {
  const fieldTexts = text.trim().split(/\s+/);
  if (fieldTexts.length !== 5 && fieldTexts.length !== 6) {
    return invalid("is not a valid cron expression", EXPECTED);
  }
  const fields = FIELDS.slice(FIELDS.length - fieldTexts.length);
  const values = fields.map((field, index) => valuesOf(fieldTexts[index] ?? "", field));
  const invalidField = fields.find((_, index) => values[index] === undefined);
  if (invalidField !== undefined) {
    return invalid(
      `has an invalid ${invalidField.name} (${invalidField.min} to ${invalidField.max})`,
      EXPECTED,
    );
  }
  const [days = [], months = []] = values.slice(-3);
  return months.some((month) => Math.min(...days) <= (MONTH_DAYS[month - 1] ?? 0))
    ? { ok: true, value: fieldTexts.join(" ") }
    : invalid("never runs", "a day that exists in one of its months");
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

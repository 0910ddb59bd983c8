/** One field of a cron schedule. */
interface CronField {
  readonly min: number;
  readonly max: number;
  /** The names of the values, starting at `min`. */
  readonly names: readonly string[];
}

/** Minute, hour, day of month, month and day of week. */
const CRON_FIELDS: readonly CronField[] = [
  { min: 0, max: 59, names: [] },
  { min: 0, max: 23, names: [] },
  { min: 1, max: 31, names: [] },
  {
    min: 1,
    max: 12,
    names: ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"],
  },
  { min: 0, max: 6, names: ["sun", "mon", "tue", "wed", "thu", "fri", "sat"] },
];

const DESCRIPTORS = new Set([
  "@yearly",
  "@annually",
  "@monthly",
  "@weekly",
  "@daily",
  "@midnight",
  "@hourly",
]);

const EVERY_PREFIX = "@every ";

/** A Go duration, such as `1h30m`. */
const DURATION = /^[+-]?(?:0|(?:(?:\d+(?:\.\d*)?|\.\d+)(?:ns|us|µs|ms|s|m|h))+)$/;

/**
 * The real server's error message for an invalid schedule, or `undefined` for a valid one.
 *
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/cron-jobs/#schedule-syntax
 */
export function scheduleError(schedule: string): string | undefined {
  if (schedule.startsWith("@")) return descriptorError(schedule);
  const expressions = schedule.split(/\s+/).filter((each) => each !== "");
  if (expressions.length !== CRON_FIELDS.length) {
    return `expected exactly ${CRON_FIELDS.length} fields, found ${expressions.length}: [${expressions.join(" ")}]`;
  }
  for (const [index, field] of CRON_FIELDS.entries()) {
    const error = firstError((expressions[index] ?? "").split(","), (each) =>
      rangeError(each, field),
    );
    if (error !== undefined) return error;
  }
  return undefined;
}

function firstError(
  expressions: readonly string[],
  check: (expression: string) => string | undefined,
): string | undefined {
  for (const expression of expressions) {
    const error = expression === "" ? undefined : check(expression);
    if (error !== undefined) return error;
  }
  return undefined;
}

function descriptorError(expression: string): string | undefined {
  if (DESCRIPTORS.has(expression)) return undefined;
  if (!expression.startsWith(EVERY_PREFIX)) return `unrecognized descriptor: ${expression}`;
  const duration = expression.slice(EVERY_PREFIX.length);
  if (DURATION.test(duration)) return undefined;
  return `failed to parse duration ${expression}: time: invalid duration ${JSON.stringify(duration)}`;
}

/** Validates `*`, `5` or `1-5`, with an optional step. Returns the first error. */
function rangeError(expression: string, field: CronField): string | undefined {
  const [range = "", step, ...extra] = expression.split("/");
  const bounds = parseBounds(range, field);
  if (typeof bounds === "string") return bounds === "" ? `too many hyphens: ${expression}` : bounds;
  if (extra.length > 0) return `too many slashes: ${expression}`;
  const stepSize = step === undefined ? 1 : parseNonNegativeInt(step);
  if (typeof stepSize === "string") return stepSize;
  // A single value with a step, as in `5/20`, runs to the field's maximum.
  const isOpenEnded = step !== undefined && !range.includes("-");
  return boundsError(
    expression,
    { ...bounds, end: isOpenEnded ? field.max : bounds.end, stepSize },
    field,
  );
}

/**
 * The bounds of a range, or an error message. An empty string means that the range has too many hyphens;
 * the caller builds that message.
 */
function parseBounds(
  range: string,
  field: CronField,
): { readonly start: number; readonly end: number } | string {
  const [low = "", high, ...extraParts] = range.split("-");
  if (low === "*" || low === "?") {
    return extraParts.length > 0 ? "" : { start: field.min, end: field.max };
  }
  const start = parseIntOrName(low, field);
  if (typeof start === "string") return start;
  if (extraParts.length > 0) return "";
  const end = high === undefined ? start : parseIntOrName(high, field);
  return typeof end === "string" ? end : { start, end };
}

function boundsError(
  expression: string,
  {
    start,
    end,
    stepSize,
  }: { readonly start: number; readonly end: number; readonly stepSize: number },
  field: CronField,
): string | undefined {
  if (start < field.min) {
    return `beginning of range (${start}) below minimum (${field.min}): ${expression}`;
  }
  if (end > field.max) return `end of range (${end}) above maximum (${field.max}): ${expression}`;
  if (start > end) {
    return `beginning of range (${start}) beyond end of range (${end}): ${expression}`;
  }
  return stepSize === 0 ? `step of range should be a positive number: ${expression}` : undefined;
}

/** Parses a number or a name. Returns an error message if it is neither. */
function parseIntOrName(expression: string, field: CronField): number | string {
  const index = field.names.indexOf(expression.toLowerCase());
  return index === -1 ? parseNonNegativeInt(expression) : index + field.min;
}

/** Returns the number, or an error message. */
function parseNonNegativeInt(expression: string): number | string {
  if (!/^[+-]?\d+$/.test(expression)) {
    return `failed to parse int from ${expression}: strconv.Atoi: parsing ${JSON.stringify(expression)}: invalid syntax`;
  }
  const value = Number(expression);
  return value < 0 ? `negative number (${value}) not allowed: ${expression}` : value;
}

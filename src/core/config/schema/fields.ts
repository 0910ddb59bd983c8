import { z } from "zod";
import type { Checked } from "../../model/values/checked.ts";
import { STRING_CHECKS } from "../values/text.ts";

/**
 * A mapping that rejects unknown keys. The error carries the list of known keys for
 * `describeIssue`.
 */
export function section<Shape extends z.ZodRawShape>(
  shape: Shape,
): z.ZodObject<Shape, z.core.$strict> {
  return z.strictObject(shape, {
    error: (issue) =>
      issue.code === "unrecognized_keys"
        ? encodeIssueData(Object.keys(shape).join(", "))
        : undefined,
  });
}

/**
 * A string that `check` validates and converts. For a value of another type, the error carries the
 * expected format for `describeIssue`. The format is taken from the error that `check` returns for
 * the empty string, if any.
 */
export function text<Value>(
  check: (rawValue: string) => Checked<Value>,
): z.ZodPipe<z.ZodString, z.ZodTransform<Awaited<Value>, string>> {
  function describeFormat(): string {
    const emptyResult = check("");
    return emptyResult.ok ? "text" : emptyResult.expected;
  }
  return z
    .string({ error: () => encodeIssueData(describeFormat()) })
    .transform((rawValue, context): Value => {
      const checked = check(rawValue);
      if (checked.ok) return checked.value;
      context.issues.push({
        code: "custom",
        input: rawValue,
        message: checked.what,
        params: { expected: checked.expected },
      });
      return z.NEVER;
    });
}

export function wholeNumber(range: { readonly min: number; readonly max: number }): z.ZodNumber {
  return z
    .number()
    .meta({ type: "integer", minimum: range.min, maximum: range.max })
    .refine((value) => Number.isInteger(value) && value >= range.min && value <= range.max, {
      message: "is out of range",
      params: { expected: `an integer from ${range.min} to ${range.max}` },
    });
}

/** The prefix that distinguishes our data from zod's own messages. */
const ISSUE_DATA_PREFIX = "lockstep:";

/**
 * Encodes data for `describeIssue` as a message, which is all that zod lets us set on its built-in
 * issues.
 */
export function encodeIssueData(data: string): string {
  return `${ISSUE_DATA_PREFIX}${data}`;
}

/**
 * Decodes our data from an issue's message. Returns `undefined` for zod's own messages, which are
 * never shown to users.
 */
export function decodeIssueData(message: string): string | undefined {
  return message.startsWith(ISSUE_DATA_PREFIX)
    ? message.slice(ISSUE_DATA_PREFIX.length)
    : undefined;
}

export function boundedList<Item extends z.ZodType>(
  item: Item,
  lengthMax: number,
  expected: string,
): z.ZodArray<Item> {
  return z
    .array(item)
    .refine((items) => items.length <= lengthMax, { message: "is too long", params: { expected } });
}

export const plainString = text(STRING_CHECKS.plain);
export const dnsLabel = text(STRING_CHECKS.dnsLabel);
export const stackName = text(STRING_CHECKS.stackName);
export const kindName = text(STRING_CHECKS.kind);
export const optionalString = plainString.optional();
export const optionalFlag = z.boolean().optional();
export const stringMap = z.record(z.string(), z.string());

import { z } from "zod";
import type { Checked } from "../values/checked.ts";

/** A mapping of which all keys are known. Its message for unknown ones lists the known ones: `describeIssue` reads it. */
export function section<Shape extends z.ZodRawShape>(
  shape: Shape,
): z.ZodObject<Shape, z.core.$strict> {
  return z.strictObject(shape, {
    error: (issue) =>
      issue.code === "unrecognized_keys"
        ? writeIssueNote(Object.keys(shape).join(", "))
        : undefined,
  });
}

/**
 * A text that `check` turns into a value, or complains about. Whoever wrote something else than a text is told the form,
 * too: no form takes the empty text. `describeIssue` reads it from the message.
 */
export function text<Value>(
  check: (written: string) => Checked<Value>,
): z.ZodPipe<z.ZodString, z.ZodTransform<Awaited<Value>, string>> {
  const empty = check("");
  const form = empty.ok ? "text" : empty.expected;
  return z.string({ error: () => writeIssueNote(form) }).transform((written, context): Value => {
    const checked = check(written);
    if (checked.ok) return checked.value;
    context.issues.push({
      code: "custom",
      input: written,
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

/** What no message of the schema library begins with. */
const MARK = "lockstep:";

/** A message that is no sentence, but what `describeIssue` makes one of: the schema library hands messages through and nothing else. */
function writeIssueNote(note: string): string {
  return `${MARK}${note}`;
}

/** `undefined` for a message of the schema library's own, which is nothing for a person. */
export function readIssueNote(message: string): string | undefined {
  return message.startsWith(MARK) ? message.slice(MARK.length) : undefined;
}

/** A list with a limit on its length. */
export function shortList<Item extends z.ZodType>(
  item: Item,
  lengthMax: number,
  expected: string,
): z.ZodArray<Item> {
  return z
    .array(item)
    .refine((items) => items.length <= lengthMax, { message: "is too long", params: { expected } });
}

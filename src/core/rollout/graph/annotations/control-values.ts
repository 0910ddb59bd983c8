import { CONTROL_KEYS } from "../../../model/base/control-keys.ts";
import { maskedExcerpt } from "../../../model/base/masking.ts";
import { MODES } from "../../../model/base/mode.ts";
import { suggestionText, suggestKey } from "../../../model/base/spelling.ts";
import type { ObjectProblem, ObjectSet } from "../model/object-set.ts";
import { type AnnotationError, annotationProblem, readAnnotation } from "./annotation.ts";

/** A hint for annotations that accept `off`, which YAML 1.1 reads as false unless it is quoted. */
const QUOTE_HINT = '; quote "off", because YAML reads it as false otherwise';

/** Lockstep's annotations that accept only certain values. */
const VALIDATORS: readonly { readonly key: string; readonly validate: Validator }[] = [
  { key: CONTROL_KEYS.mode, validate: (text) => checkEnum(text, MODES) },
  { key: CONTROL_KEYS.restart, validate: (text) => checkEnum(text, ["on", "off"]) },
  { key: CONTROL_KEYS.recreate, validate: (text) => checkEnum(text, ["allowed"]) },
  { key: CONTROL_KEYS.prune, validate: (text) => checkEnum(text, ["disabled"]) },
  { key: CONTROL_KEYS.takeOver, validate: checkOwnerName },
];

/** The name of a stack or of another tool's ApplySet. It must be a valid label value. */
const OWNER_NAME = /^[A-Za-z0-9](?:[A-Za-z0-9._-]*[A-Za-z0-9])?$/;

/**
 * Finds invalid values in Lockstep's annotations. An object with an invalid value is not written,
 * because its author may have meant to forbid something.
 */
export function findInvalidControlValues({ objects }: ObjectSet): readonly ObjectProblem[] {
  return objects.flatMap((object) =>
    VALIDATORS.flatMap(({ key, validate }): readonly ObjectProblem[] => {
      const { text, problems } = readAnnotation(object, key);
      if (text === undefined && problems.length === 0) return [];
      const error = validate(text);
      return error === undefined
        ? []
        : [{ object, problem: annotationProblem(object, key, error) }];
    }),
  );
}

/** Validates an annotation's value. `text` is `undefined` if the value is not a string. */
type Validator = (text: string | undefined) => AnnotationError | undefined;

function checkEnum(
  text: string | undefined,
  allowed: readonly string[],
): AnnotationError | undefined {
  if (text !== undefined && allowed.includes(text)) return undefined;
  const quoteHint = allowed.includes("off") ? QUOTE_HINT : "";
  const expected = allowed.length === 1 ? `${allowed[0]}, or none` : `one of ${allowed.join(", ")}`;
  return {
    what: `${describeValue(text)}${suggestValue(text, allowed)}`,
    expected: `${expected}${quoteHint}`,
  };
}

function checkOwnerName(text: string | undefined): AnnotationError | undefined {
  if (text !== undefined && OWNER_NAME.test(text)) return undefined;
  return { what: describeValue(text), expected: "the name of the stack that owns the object now" };
}

function describeValue(text: string | undefined): string {
  return text === undefined ? "is not a string" : `is "${maskedExcerpt(text)}"`;
}

function suggestValue(text: string | undefined, allowed: readonly string[]): string {
  return suggestionText(text === undefined ? undefined : suggestKey(text.trim(), allowed));
}

import { CONTROL_KEYS } from "../../base/control-keys.ts";
import { shortText } from "../../base/masking.ts";
import { MODES } from "../../base/mode.ts";
import { suggestionText, suggestKey } from "../../base/spelling.ts";
import type { ObjectProblem, ObjectSet } from "../model/object-set.ts";
import { type AnnotationFault, annotationProblem, readAnnotation } from "./annotation.ts";

/** YAML 1.1 reads an unquoted `off` as false. */
const UNQUOTED = '; quote "off", because YAML reads it as false otherwise';

/** Lockstep's annotations that accept only certain values. */
const FAULTS: readonly { readonly key: string; readonly faultOf: FaultOf }[] = [
  { key: CONTROL_KEYS.mode, faultOf: (text) => findFault(text, MODES) },
  { key: CONTROL_KEYS.restart, faultOf: (text) => findFault(text, ["on", "off"]) },
  { key: CONTROL_KEYS.recreate, faultOf: (text) => findFault(text, ["allowed"]) },
  { key: CONTROL_KEYS.prune, faultOf: (text) => findFault(text, ["disabled"]) },
  { key: CONTROL_KEYS.takeOver, faultOf: findNameFault },
];

/** The name of a stack or of another tool's ApplySet. It must be a valid label value. */
const OWNER_NAME = /^[A-Za-z0-9](?:[A-Za-z0-9._-]*[A-Za-z0-9])?$/;

/**
 * Finds invalid values in Lockstep's annotations. Such an object is not written, because the author
 * may have meant to forbid something.
 */
export function findWordFaults({ objects }: ObjectSet): readonly ObjectProblem[] {
  return objects.flatMap((object) =>
    FAULTS.flatMap(({ key, faultOf }): readonly ObjectProblem[] => {
      const { text, problems } = readAnnotation(object, key);
      if (text === undefined && problems.length === 0) return [];
      const fault = faultOf(text);
      return fault === undefined
        ? []
        : [{ object, problem: annotationProblem(object, key, fault) }];
    }),
  );
}

/** Validates an annotation's value. `text` is `undefined` if the value is not a string. */
type FaultOf = (text: string | undefined) => AnnotationFault | undefined;

function findFault(
  text: string | undefined,
  words: readonly string[],
): AnnotationFault | undefined {
  if (text !== undefined && words.includes(text)) return undefined;
  const unquoted = words.includes("off") ? UNQUOTED : "";
  const expected = words.length === 1 ? `${words[0]}, or none` : `one of ${words.join(", ")}`;
  return { what: `${saidText(text)}${meantText(text, words)}`, expected: `${expected}${unquoted}` };
}

function findNameFault(text: string | undefined): AnnotationFault | undefined {
  if (text !== undefined && OWNER_NAME.test(text)) return undefined;
  return { what: saidText(text), expected: "the name of the stack that owns the object now" };
}

function saidText(text: string | undefined): string {
  return text === undefined ? "is not a string" : `is "${shortText(text)}"`;
}

function meantText(text: string | undefined, words: readonly string[]): string {
  return suggestionText(text === undefined ? undefined : suggestKey(text.trim(), words));
}

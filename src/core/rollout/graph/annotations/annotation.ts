import type { Problem } from "../../../model/base/problem.ts";
import { valueAt } from "../../../model/object/json.ts";
import { objectKey } from "../../../model/object/object-id.ts";
import type { GraphObject } from "../model/object-set.ts";

/**
 * An error in an annotation. `what` continues a sentence that starts with the annotation's name.
 */
export interface AnnotationError {
  readonly what: string;
  readonly expected: string;
}

/** Reads an annotation. Null counts as absent, and any other non-string value is an error. */
export function readAnnotation(
  object: GraphObject,
  key: string,
): { readonly text: string | undefined; readonly problems: readonly Problem[] } {
  const value = valueAt(object.body, "metadata", "annotations", key);
  if (value === undefined || value === null) return { text: undefined, problems: [] };
  if (typeof value === "string") return { text: value, problems: [] };
  const error = { what: "is not a string", expected: "a string" };
  return { text: undefined, problems: [annotationProblem(object, key, error)] };
}

export function annotationProblem(
  object: GraphObject,
  key: string,
  { what, expected }: AnnotationError,
): Problem {
  const prefix = `${objectKey(object.id)}: metadata.annotations["${key}"]`;
  return { where: object.where, what: `${prefix} ${what}`, expected };
}

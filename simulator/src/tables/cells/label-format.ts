import { compareText } from "../../../../src/core/model/base/text.ts";
import {
  isJsonObject,
  type Json,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";

const NONE = "<none>";

/** Formats labels as `a=b,c=d`, sorted by key. Returns `fallback` if there are none. */
export function formatLabels(labels: Json | undefined, fallback = NONE): string {
  const parts = equalityTerms(labels).map(({ text }) => text);
  return parts.length === 0 ? fallback : parts.join(",");
}

/**
 * Formats a label selector in the syntax of the `labelSelector` parameter. Returns `fallback` if it
 * is empty.
 */
export function formatSelector(selector: Json | undefined, fallback = NONE): string {
  const expressions = listAt(selector, "matchExpressions").map(expressionTerm);
  const all = [...equalityTerms(objectAt(selector, "matchLabels")), ...expressions];
  const parts = all.toSorted((a, b) => compareText(a.key, b.key)).map(({ text }) => text);
  return parts.length === 0 ? fallback : parts.join(",");
}

interface SelectorTerm {
  readonly key: string;
  readonly text: string;
}

function equalityTerms(labels: Json | undefined): readonly SelectorTerm[] {
  if (!isJsonObject(labels)) return [];
  return Object.keys(labels)
    .toSorted(compareText)
    .map((key) => ({ key, text: `${key}=${textAt(labels, key) ?? ""}` }));
}

function expressionTerm(requirement: Json): SelectorTerm {
  const key = textAt(requirement, "key") ?? "";
  const values = listAt(requirement, "values").map(String).toSorted(compareText);
  switch (textAt(requirement, "operator")) {
    case "In":
      return { key, text: `${key} in (${values.join(",")})` };
    case "NotIn":
      return { key, text: `${key} notin (${values.join(",")})` };
    case "DoesNotExist":
      return { key, text: `!${key}` };
    case "Exists":
    case undefined:
    default:
      return { key, text: key };
  }
}

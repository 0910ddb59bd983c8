import { isJsonObject, type Json, listAt, valueAt } from "../../model/object/json.ts";

/** A parsed health expression. Only `parseExpression` creates one, so its depth is limited. */
export type Expression =
  | { readonly kind: "comparison"; readonly operator: Comparator; readonly sides: Sides }
  /** `complete` is true for a count such as `3/3`. */
  | { readonly kind: "exists" | "complete"; readonly path: ExpressionPath }
  /** `path` leads to the condition of that type. */
  | { readonly kind: "condition"; readonly type: string; readonly path: ExpressionPath }
  /** The paths of `inner` start at each item of the list. */
  | { readonly kind: "any" | "all"; readonly path: ExpressionPath; readonly inner: Expression }
  /** A boolean literal or field. */
  | { readonly kind: "value"; readonly operand: Operand }
  | { readonly kind: "not"; readonly inner: Expression }
  | { readonly kind: "and" | "or"; readonly parts: readonly Expression[] };

export const COMPARATORS = ["==", "!=", "<", "<=", ">", ">=", "contains"] as const;
export type Comparator = (typeof COMPARATORS)[number];

export type Operand =
  | { readonly kind: "path"; readonly path: ExpressionPath }
  | { readonly kind: "literal"; readonly value: string | number | boolean };

interface Sides {
  readonly left: Operand;
  readonly right: Operand;
}

/**
 * One step of a path: a field name, a zero-based index, or the first list item whose `key` equals
 * `value`.
 */
export type ExpressionPathStep =
  | { readonly kind: "key"; readonly key: string }
  | { readonly kind: "index"; readonly index: number }
  | { readonly kind: "item"; readonly key: string; readonly value: string };

/** A parsed path in an expression, such as `status.conditions[type=Ready].status`. */
export interface ExpressionPath {
  /** The path as written. */
  readonly text: string;
  readonly steps: readonly ExpressionPathStep[];
}

/**
 * The value at the path. It is `undefined` for a missing field and also for null, because the API
 * server treats null as missing.
 */
export function fieldAt(body: Json, path: ExpressionPath): Json | undefined {
  let current: Json | undefined = body;
  for (const step of path.steps) current = stepInto(current, step);
  return current ?? undefined;
}

/** Builds a path from field names: `["status", "version"]`. */
export function pathFromKeys(keys: readonly string[]): ExpressionPath {
  return { text: keys.join("."), steps: keys.map((key) => ({ kind: "key", key })) };
}

function stepInto(value: Json | undefined, step: ExpressionPathStep): Json | undefined {
  switch (step.kind) {
    case "key":
      return valueAt(value, step.key);
    case "index":
      return valueAt(value, step.index);
    case "item":
      return listAt(value).find(
        (each) => isJsonObject(each) && valueAt(each, step.key) === step.value,
      );
  }
}

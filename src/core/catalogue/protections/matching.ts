import { type JsonObject, objectAt } from "../../model/object/json.ts";
import { isOperatorMark } from "../delivery/operators.ts";
import { type Effect, PROTECTIONS, type Protection } from "./protections.ts";

/**
 * A label or annotation (a "mark") found on an object. Another deployment tool reads it as a
 * request not to delete or change the object.
 */
export interface ProtectionMark extends Protection {
  readonly field: "labels" | "annotations";
}

const BY_KEY = Map.groupBy(PROTECTIONS, ({ key }) => key);

/** The values that Go's `strconv.ParseBool` reads as true. */
const GO_TRUE_VALUE = /^(?:1|t|T|true|True|TRUE)$/;

/** The protections on a manifest or a live object, matched the way each tool matches them. */
export function findProtections(object: JsonObject): readonly ProtectionMark[] {
  const marks: ProtectionMark[] = [];
  for (const field of ["annotations", "labels"] as const) {
    const entries = objectAt(object, "metadata", field) ?? {};
    for (const key of Object.keys(entries)) {
      const value = entries[key];
      if (typeof value !== "string") continue;
      for (const each of BY_KEY.get(key) ?? []) {
        const isReadByTool = field === "annotations" || each.isAlsoLabel === true;
        if (isReadByTool && matches(each, value)) marks.push({ ...each, field });
      }
    }
  }
  return marks.filter(({ field, key }) => field === "labels" || !isOperatorMark(object, key));
}

/** The first protection on the object that has one of these effects. */
export function findProtection(
  object: JsonObject,
  effects: readonly Effect[],
): ProtectionMark | undefined {
  return findProtections(object).find(({ effect }) => effects.includes(effect));
}

/** Whether a label or annotation value activates the protection, by its tool's comparison rule. */
export function matches({ value, comparison }: Protection, actualValue: string): boolean {
  switch (comparison) {
    case "exact":
      return actualValue === value;
    case "ignore-case":
      return actualValue.toLowerCase() === value.toLowerCase();
    case "trimmed":
      return actualValue.trim().toLowerCase() === value;
    case "list":
      return actualValue.split(",").some((item) => item.trim() === value);
    case "boolean":
      return GO_TRUE_VALUE.test(actualValue);
    case "any":
      return true;
  }
}

/** The protections that use this label or annotation. */
export function protectionsWithKey(key: string): readonly Protection[] {
  return BY_KEY.get(key) ?? [];
}

/** Names the label or annotation for a message: `annotation helm.sh/resource-policy`. */
export function describeMark({ field, key }: Pick<ProtectionMark, "field" | "key">): string {
  return `${field === "labels" ? "label" : "annotation"} ${key}`;
}

/** The warning for a protection whose effect is `unsupported`. */
export function explainUnsupported(mark: Pick<ProtectionMark, "field" | "key" | "tool">): string {
  return `${describeMark(mark)} of ${mark.tool} is not supported, so live edits are reverted; keep them with ownership.allow or ignore in the configuration`;
}

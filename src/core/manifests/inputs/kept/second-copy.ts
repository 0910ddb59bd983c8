import { isJsonEqual } from "../../../model/object/json.ts";
import { fieldIdOf } from "../generated/generated-fields.ts";
import { readPattern } from "../generated/pattern.ts";
import { type GeneratedText, type KeptField, withValues } from "./rendered-strings.ts";

/** How many texts with other patterns are kept for rollbacks. */
const EARLIER_MAX = 4;

export function findSecondCopy({
  object,
  path,
}: Pick<GeneratedText, "object" | "path">): KeptField | undefined {
  return object.kept.get(fieldIdOf(object.manifest.body, path));
}

/** The text to apply or, if that is unknown, the live one. A damaged live text does not replace an intact copy. */
export function toSecondCopy(generated: GeneratedText): KeptField | undefined {
  const { field, holdReason: heldFor, live, livePinned, object, text } = generated;
  const before = findSecondCopy(generated);
  if (object.access === "unknown") return before;
  const { earlier = [] } = before ?? {};
  if (heldFor === undefined && field.pinned) {
    const replaced =
      before && !isJsonEqual(before.pinned, field.pinned)
        ? [{ text: before.text, pinned: before.pinned }]
        : [];
    return {
      text,
      pinned: field.pinned,
      isUnverified: generated.isUnverified,
      earlier: [...replaced, ...earlier].slice(0, EARLIER_MAX),
    };
  }
  if (live === undefined || (before && isJsonEqual(livePinned, field.pinned))) {
    return before && { ...before, heldFor };
  }
  return {
    text: live,
    pinned: typeof livePinned === "object" ? livePinned : undefined,
    earlier,
    heldFor,
  };
}

/** In a rollback, a value that the undone commit removed from a text comes back, such as one user's password. */
export function restoreRemovedValues(field: GeneratedText): GeneratedText {
  const { holdReason, holes, object, pattern } = field;
  if (
    !object.isRollback ||
    holdReason !== undefined ||
    holes.every(({ value }) => value !== undefined)
  ) {
    return field;
  }
  const copy = findSecondCopy(field)?.earlier?.find(({ pinned }) =>
    isJsonEqual(pinned, field.pinned),
  );
  const values = copy && readPattern(pattern, copy.text);
  return withValues(
    field,
    holes.map(({ value }, index) => value ?? values?.[index]),
  );
}

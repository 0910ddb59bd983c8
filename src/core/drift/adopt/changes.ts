import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type PathSegment,
  valueAt,
} from "../../model/object/json.ts";
import { type FieldPath, type PathElement, parsePath } from "../ownership/fields/path.ts";
import { canContain } from "../ownership/fields/resolution.ts";
import { isSubsetOf } from "../watched-edits.ts";
import type { AdoptableDrift, UnadoptedReason } from "./adoption.ts";
import { type FollowedPath, followPath, withoutControlKeys } from "./paths.ts";
import type { ValueChange } from "./text/text-change.ts";

/** A request to give one field of a manifest its live value. */
export interface FieldEdit {
  readonly path: FieldPath;
  /** `undefined` removes the field. */
  readonly live: Json | undefined;
  /** The value in Git when the drift was detected. `undefined` if it is unknown or was not set. */
  readonly desired?: Json | undefined;
  /** Git did not set the field when the drift was detected. */
  readonly isAddition?: boolean;
  /** The item before which a new list item goes. By default it is appended. */
  readonly next?: PathElement | undefined;
}

/** The edit that gives a drift's field its live value. `undefined` if its path is malformed. */
export function fieldEditOf(drift: AdoptableDrift): FieldEdit | undefined {
  const { live, desired, nextItem = "" } = drift;
  const path = parsePath(drift.path);
  const next = parsePath(nextItem)?.at(-1);
  return path && { path, live, desired, isAddition: drift.class === "added", next };
}

/** A field edit for one object in a file. */
export interface DocumentEdit extends FieldEdit {
  /** The 0-based index of the YAML document in the file. */
  readonly document: number;
  /** The path of the manifest within the document. It is not empty for an item of a `List`. */
  readonly manifestPath: readonly PathSegment[];
}

/**
 * The change that an edit still needs. It skips the check against the old value in Git, which is
 * valid only before other edits have changed the text.
 */
export function planRemainingChange(
  document: Json | undefined,
  { manifestPath, path, live, next }: DocumentEdit,
): ValueChange | UnadoptedReason {
  return planDocumentChange(document ?? null, manifestPath, { path, live, next });
}

/**
 * The document change that performs an edit, or the reason why there is none. `already` means that
 * Git has the live value, and `git-moved` that its value changed after the drift was detected.
 *
 * @param manifestPath The path of the manifest within the document.
 */
export function planDocumentChange(
  document: Json,
  manifestPath: readonly PathSegment[],
  edit: FieldEdit,
): ValueChange | UnadoptedReason {
  const resolved = followPath(valueAt(document, ...manifestPath) ?? null, edit.path);
  const [next] = resolved.unresolved;
  // A null can become a map or a list.
  if (next && resolved.value !== null && !canContain(resolved.value, next)) return "unclear-path";
  const steps = [...manifestPath, ...resolved.steps];
  return resolved.unresolved.length === 0
    ? changeExisting(resolved.value, steps, edit)
    : changeMissing(resolved, steps, edit);
}

function changeExisting(
  value: Json,
  steps: readonly PathSegment[],
  edit: FieldEdit,
): ValueChange | UnadoptedReason {
  const { live, desired, isAddition } = edit;
  if (isJsonEqual(value, live)) return "already";
  if (isAddition || (desired !== undefined && !isSameIgnoringControlKeys(value, desired))) {
    return "git-moved";
  }
  if (live === undefined) {
    return isAddressedByIndex(edit.path, steps) ? "unclear-path" : { kind: "remove", steps };
  }
  const order = findReordering(value, live);
  return order === undefined
    ? { kind: "set", steps, value: live }
    : { kind: "reorder", steps, order };
}

/**
 * Whether a list item is addressed by position, which becomes unreliable once another item is
 * removed.
 */
function isAddressedByIndex(path: FieldPath, steps: readonly PathSegment[]): boolean {
  const kind = path.at(-1)?.kind;
  return typeof steps.at(-1) === "number" && (kind === "index" || kind === "field");
}

function isSameIgnoringControlKeys(value: Json, desired: Json): boolean {
  return isJsonEqual(withoutControlKeys(value), withoutControlKeys(desired));
}

function changeMissing(
  { value, unresolved }: FollowedPath,
  steps: readonly PathSegment[],
  edit: FieldEdit,
): ValueChange | UnadoptedReason {
  const { live, next } = edit;
  if (live === undefined) return "not-in-file";
  if (isItemGone(unresolved, edit)) return "git-moved";
  const collection = wrapInPath(unresolved, live);
  if (collection === undefined) return "unclear-path";
  if (value === null) return { kind: "set", steps, value: collection };
  // The new collection has one member, which is added to the existing one.
  const [name = ""] = Object.keys(collection ?? {});
  const member = valueAt(collection, isJsonList(collection) ? 0 : name) ?? null;
  const [nextIndex] = next && unresolved.length === 1 ? followPath(value, [next]).steps : [];
  if (nextIndex !== undefined) {
    return { kind: "insert", steps: [...steps, nextIndex], value: member };
  }
  return { kind: "set", steps: [...steps, isJsonList(value) ? value.length : name], value: member };
}

/**
 * Whether Git lacks a list item that existed before the drift, such as a container that a commit
 * removed or a webhook injected. One field is not enough to add such an item to Git. A missing map
 * key does not count, because `desired` may be a server default.
 */
function isItemGone(unresolved: FieldPath, { desired, isAddition }: FieldEdit): boolean {
  if (!isAddition && desired === undefined) return false;
  // An addition is reported at the highest path that was added, so only its last element is new.
  const existingPath = isAddition ? unresolved.slice(0, -1) : unresolved;
  return existingPath.some(({ kind }) => kind === "key");
}

/**
 * Wraps a value in the maps and lists of its path: `/a/b` gives `{a: {b: value}}`. Returns
 * `undefined` if that is impossible, as for a path with a list index.
 */
export function wrapInPath(path: FieldPath, value: Json): Json | undefined {
  const [element, ...remainingPath] = path;
  if (element === undefined) return value;
  const inner = wrapInPath(remainingPath, value);
  if (inner === undefined) return undefined;
  switch (element.kind) {
    case "field":
      return { [element.name]: inner };
    case "value":
      return [element.value];
    case "index":
      return undefined;
    case "key": {
      if (remainingPath.length === 0) return [inner];
      return isJsonObject(inner) ? [{ ...Object.fromEntries(element.keys), ...inner }] : undefined;
    }
  }
}

/** The longest list that is checked for reordering. The check is quadratic. */
const ITEMS_MAX = 200;

/**
 * If the live list is a reordering of the list in Git, returns the Git index of each live item.
 * Live items may have extra fields, such as defaults. Returns `undefined` for any other difference.
 */
function findReordering(gitValue: Json, live: Json): readonly number[] | undefined {
  if (!isJsonList(gitValue) || !isJsonList(live)) return undefined;
  if (gitValue.length !== live.length || gitValue.length > ITEMS_MAX) return undefined;
  const unmatchedIndexes = new Set(gitValue.keys());
  const order = live.map((item) => {
    const index =
      [...unmatchedIndexes].find((each) => isJsonEqual(gitValue[each], item)) ??
      [...unmatchedIndexes].find((each) => isSubsetOf(gitValue[each], item)) ??
      -1;
    unmatchedIndexes.delete(index);
    return index;
  });
  const isReordered = order.some((from, to) => from !== to);
  return isReordered && !order.includes(-1) ? order : undefined;
}

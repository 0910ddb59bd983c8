import { dequal } from "dequal";
import { CONTROL_KEYS } from "../model/base/control-keys.ts";
import {
  canonicalText,
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  valueAt,
} from "../model/object/json.ts";
import { isBuiltInKind } from "../model/object/kind-family.ts";
import { resourceVersionOf } from "../model/object/live-object.ts";
import { type AtomicEdit, recordAtomicEdits } from "./atomic-edits.ts";
import type { Drift } from "./drift.ts";
import { diffJson } from "./ownership/fields/diff.ts";
import { differenceSets, hasPath, isEmptySet } from "./ownership/fields/field-set.ts";
import {
  entryIdentity,
  type ManagerEntry,
  readManagerEntries,
} from "./ownership/fields/manager-entry.ts";
import { shapeOf } from "./ownership/fields/merge-shape.ts";
import { fieldPath, formatPath } from "./ownership/fields/path.ts";
import { isPathPrefixOf } from "./ownership/fields/pattern.ts";
import { isAttributable } from "./ownership/rules/field-managers.ts";

/** A write that the watch saw. It identifies the writer of a drift when `managedFields` cannot. */
export type WatchedEdit = ValueEdit | AtomicEdit;

/** A removal, or a value set by another manager's apply, as seen by the watch. */
interface ValueEdit {
  /** The highest path that differs, from `formatPath`. */
  readonly path: string;
  /** `undefined` if the path was absent. */
  readonly before: Json | undefined;
  /** `undefined` if the path was removed. */
  readonly after: Json | undefined;
  /** The manager that made the write, if `managedFields` shows it. */
  readonly writer: AtomicEdit["writer"] | undefined;
}

/** The edits seen up to one resourceVersion. */
export interface WatchedHistory {
  readonly resourceVersion: string;
  readonly edits: readonly WatchedEdit[];
}

/** The most edits kept for one object. The oldest are dropped. */
const EDITS_MAX = 16;
/** The largest value kept, in characters. Edits of larger values stay unattributed. */
const VALUE_CHARACTERS_MAX = 4096;

/**
 * Records the changes of one write that `managedFields` cannot attribute later: removals, values
 * set by another manager's apply, and edits inside a custom resource's atomic values. It drops
 * edits that the write replaced. `before` and `after` must be consecutive versions from a watch.
 * @returns `earlierEdits` itself if no compared field changed.
 */
export function recordEdits(
  earlierEdits: readonly WatchedEdit[],
  before: JsonObject,
  after: JsonObject,
): readonly WatchedEdit[] {
  const [comparedBefore, comparedAfter] = [comparedPart(before), comparedPart(after)];
  if (isJsonEqual(comparedBefore, comparedAfter)) return earlierEdits;
  const { entries: entriesBefore } = readManagerEntries(before);
  const { entries } = readManagerEntries(after);
  const shape = shapeOf([...entriesBefore, ...entries].map(({ fields }) => fields));
  const differences = diffJson(comparedBefore, comparedAfter, shape);
  const changes = differences.map((each) => ({ ...each, path: formatPath(each.path) }));
  const unaffectedEdits = earlierEdits.filter(
    (edit) => !isAtomicEdit(edit) && !changes.some(({ path }) => pathsOverlap(edit.path, path)),
  );
  const entry = findWriter(entriesBefore, entries);
  // The entry's field set is omitted to save memory.
  const writer = entry && { manager: entry.manager, operation: entry.operation, time: entry.time };
  const newEdits = changes
    .filter((each) => each.after === undefined || isForeignApply(entry))
    .filter((each) => each.kind === "value" && isSmall(each.after ?? each.before))
    .map((each) => ({ path: each.path, before: each.before, after: each.after, writer }));
  const entriesOfOthers = entries.filter(
    (each) => each.operation === "Update" || isForeignApply(each),
  );
  const atomicEdits = isBuiltInKind(after)
    ? []
    : recordAtomicEdits(earlierEdits.filter(isAtomicEdit), {
        differences,
        after,
        entries: entriesOfOthers,
      });
  return [...[...unaffectedEdits, ...newEdits].slice(-EDITS_MAX), ...atomicEdits];
}

/**
 * The watched edits that explain a live object. If a read is ahead of the watch, as after a status
 * write, those are the edits whose writer's `managedFields` entry has stayed as it was since.
 */
export function editsExplaining(live: JsonObject, history: WatchedHistory): readonly WatchedEdit[] {
  if (history.resourceVersion === resourceVersionOf(live)) return history.edits;
  const { entries } = readManagerEntries(live);
  return history.edits.filter(
    (edit) =>
      !isAtomicEdit(edit) &&
      entries.some(({ manager, operation, time }) =>
        dequal(edit.writer, { manager, operation, time }),
      ),
  );
}

export function isAtomicEdit(edit: WatchedEdit): edit is AtomicEdit {
  return "members" in edit;
}

function isSmall(value: Json = null): boolean {
  return canonicalText(value).length <= VALUE_CHARACTERS_MAX;
}

/**
 * Whether the entry is another manager's Apply. Lockstep's is recognized by the `part-of` label
 * that it owns.
 */
function isForeignApply(entry: ManagerEntry | undefined): boolean {
  return entry?.operation === "Apply" && !hasPath(entry.fields, PART_OF);
}

const PART_OF = fieldPath(["metadata", "labels", CONTROL_KEYS.partOf]);

/**
 * Finds the manager that made a write: the one entry that is new, has a new time, or gained fields.
 * Other entries can only lose fields.
 *
 * The writer is unknown if the write only removed fields, went to a subresource, or made the server
 * merge old entries.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management
 */
function findWriter(
  before: readonly ManagerEntry[],
  after: readonly ManagerEntry[],
): ManagerEntry | undefined {
  const earlierEntries = new Map(before.map((entry) => [entryIdentity(entry), entry]));
  const [writer, ...others] = after.filter((entry) =>
    hasNewTimeOrFields(earlierEntries.get(entryIdentity(entry)), entry),
  );
  const isCertain = writer !== undefined && others.length === 0 && isAttributable(writer);
  return isCertain && writer.subresource === "" ? writer : undefined;
}

function hasNewTimeOrFields(before: ManagerEntry | undefined, after: ManagerEntry): boolean {
  if (before === undefined || before.time !== after.time) return true;
  return !isEmptySet(differenceSets(after.fields, before.fields));
}

/** The object without `status`, and with only the labels and annotations of `metadata`. */
function comparedPart(object: JsonObject): JsonObject {
  const { status: _, metadata, ...otherFields } = object;
  if (!isJsonObject(metadata)) return otherFields;
  const { labels = {}, annotations = {} } = metadata;
  return { ...otherFields, metadata: { labels, annotations } };
}

/** Whether two paths are equal, or one contains the other. */
function pathsOverlap(a: string, b: string): boolean {
  return isPathPrefixOf(a, b) || isPathPrefixOf(b, a);
}

/**
 * If `managedFields` does not show who caused a drift, takes the writer from a watched edit.
 * Lockstep's own applies are never blamed.
 *
 * For a removal, that write must have removed the whole desired value. For a value that only Apply
 * entries own, it must have set exactly the live value.
 */
export function attributeFromWatch(
  drift: Drift,
  watched: { readonly edits: readonly WatchedEdit[]; readonly ownManager: string },
): Drift {
  if (!isUnattributed(drift)) return drift;
  const edit = watched.edits.findLast(
    (each): each is ValueEdit => !isAtomicEdit(each) && each.path === drift.path,
  );
  if (edit?.writer === undefined || !isCausedBy(drift, edit)) return drift;
  const { manager, operation, time = "" } = edit.writer;
  if (manager === watched.ownManager && operation === "Apply") return drift;
  return { ...drift, manager, operation, at: time, attribution: "recorded", sharedWith: [] };
}

function isUnattributed({ class: kind, manager, operation, attribution }: Drift): boolean {
  if (kind === "removed") return manager === "";
  const hasLiveValue = kind === "changed" || kind === "added";
  return hasLiveValue && attribution === "unknown" && operation === "Apply";
}

function isCausedBy(drift: Drift, { before = null, after }: ValueEdit): boolean {
  if (drift.class === "removed") return after === undefined && isSubsetOf(drift.desired, before);
  return after !== undefined && isJsonEqual(drift.live, after);
}

/** Whether `actual` has every desired value. It may also have defaults that the server added. */
export function isSubsetOf(desired: Json | undefined, actual: Json): boolean {
  if (isJsonObject(desired)) {
    return Object.keys(desired).every((key) => {
      const actualValue = valueAt(actual, key);
      return actualValue !== undefined && isSubsetOf(valueAt(desired, key), actualValue);
    });
  }
  if (isJsonList(desired)) {
    const hasSameLength = isJsonList(actual) && actual.length === desired.length;
    return hasSameLength && desired.every((item, index) => isSubsetOf(item, actual[index] ?? null));
  }
  return isJsonEqual(desired, actual);
}

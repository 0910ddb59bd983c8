import { CONTROL_KEYS } from "../base/control-keys.ts";
import {
  canonicalText,
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  valueAt,
} from "../object/json.ts";
import { isBuiltInKind } from "../object/kind-family.ts";
import { diffJson } from "../ownership/fields/diff.ts";
import { differenceSets, hasPath, isEmptySet } from "../ownership/fields/field-set.ts";
import {
  identityOf,
  type ManagerEntry,
  readManagerEntries,
} from "../ownership/fields/manager-entry.ts";
import { shapeOf } from "../ownership/fields/merge-shape.ts";
import { fieldPath, formatPath } from "../ownership/fields/path.ts";
import { isPlaceOrBelow } from "../ownership/fields/pattern.ts";
import { isAttributable } from "../ownership/rules/field-managers.ts";
import { type AtomicEdit, noteAtomicEdits } from "./atomic-edits.ts";
import type { Drift } from "./drift.ts";

export type SeenEdit = ValueEdit | AtomicEdit;

/** What one write took away from an object, or somebody's apply put there, while we watched it. */
interface ValueEdit {
  /** Text of `formatPath`: the highest place that differs. */
  readonly path: string;
  /** What stood there before; `undefined`: nothing. */
  readonly before: Json | undefined;
  /** What stands there since; `undefined`: nothing. */
  readonly after: Json | undefined;
  /** Whose write it was, where that write shows it. */
  readonly writer: AtomicEdit["writer"] | undefined;
}

/** What was seen of an object up to one version of it: of a later one it says nothing, for another write may lie between. */
export interface SeenHistory {
  readonly resourceVersion: string;
  readonly edits: readonly SeenEdit[];
}

/** The newest that are kept of one object. */
const EDITS_MAX = 16;
/** Characters of a value that is kept; who wrote or removed a larger one is not known. */
const VALUE_CHARACTERS_MAX = 4096;

/**
 * Notes what one write took away, and what somebody's apply put there: the entry of an apply does not tell who wrote first, that of an
 * update does. The two versions must follow each other without a gap: a watch sends every version, a list
 * does not. What was noted before of the places that this write touched is over.
 *
 * @returns `known` itself when the write concerns nothing that is kept.
 */
export function noteEdits(
  known: readonly SeenEdit[],
  before: JsonObject,
  after: JsonObject,
): readonly SeenEdit[] {
  const [left, right] = [comparedPart(before), comparedPart(after)];
  if (isJsonEqual(left, right)) return known;
  const [old, now] = [readManagerEntries(before), readManagerEntries(after)];
  const shape = shapeOf([...old.entries, ...now.entries].map(({ fields }) => fields));
  const changes = diffJson(left, right, shape);
  const differences = changes.map((each) => ({
    ...each,
    path: formatPath(each.path),
  }));
  const kept = known
    .filter(isValueEdit)
    .filter(({ path }) => !differences.some((each) => isRelated(path, each.path)));
  const writer = findWriter(old.entries, now.entries);
  const noted = differences
    .filter(({ after: value }) => value === undefined || isForeignApply(writer))
    .filter(({ kind, ...values }) => kind === "value" && isSmall(values.after ?? values.before))
    .map((each) => ({
      path: each.path,
      before: each.before,
      after: each.after,
      writer: nameOf(writer),
    }));
  const entries = now.entries.filter((each) => each.operation === "Update" || isForeignApply(each));
  const atomic = isBuiltInKind(after)
    ? []
    : noteAtomicEdits(known.filter(isAtomicEdit), { differences: changes, after, entries });
  return [...[...kept, ...noted].slice(-EDITS_MAX), ...atomic];
}

export function isAtomicEdit(edit: SeenEdit): edit is AtomicEdit {
  return "members" in edit;
}

function isValueEdit(edit: SeenEdit): edit is ValueEdit {
  return !isAtomicEdit(edit);
}

function isSmall(value: Json = null): boolean {
  return canonicalText(value).length <= VALUE_CHARACTERS_MAX;
}

/** Not of Lockstep, whose entry owns the label that marks the members of a stack. */
function isForeignApply(writer: ManagerEntry | undefined): boolean {
  return writer?.operation === "Apply" && !hasPath(writer.fields, PART_OF);
}

const PART_OF = fieldPath(["metadata", "labels", CONTROL_KEYS.partOf]);

/** Without what the entry owns: that would be kept in memory, too. */
function nameOf(writer: ManagerEntry | undefined): SeenEdit["writer"] {
  if (writer === undefined) return undefined;
  const { manager, operation, time } = writer;
  return { manager, operation, time };
}

/**
 * Whose write lies between two versions: the one entry that is new, has another time or owns more than before. In a write only
 * the writer's own entry gains anything; all others can but lose. A write that only takes away gives its writer nothing, and
 * when the server merges entries at the same time, two gain: then it is not known.
 *
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management
 */
function findWriter(
  before: readonly ManagerEntry[],
  after: readonly ManagerEntry[],
): ManagerEntry | undefined {
  const earlier = new Map(before.map((entry) => [identityOf(entry), entry]));
  const [writer, ...others] = after.filter((entry) =>
    hasGained(earlier.get(identityOf(entry)), entry),
  );
  const isCertain = writer !== undefined && others.length === 0 && isAttributable(writer);
  return isCertain && writer.subresource === "" ? writer : undefined;
}

function hasGained(before: ManagerEntry | undefined, after: ManagerEntry): boolean {
  if (before === undefined || before.time !== after.time) return true;
  return !isEmptySet(differenceSets(after.fields, before.fields));
}

/** What may be Git's. */
function comparedPart(object: JsonObject): JsonObject {
  const { status: _, metadata, ...rest } = object;
  if (!isJsonObject(metadata)) return rest;
  const { labels = {}, annotations = {} } = metadata;
  return { ...rest, metadata: { labels, annotations } };
}

/** One is the other, or lies in it. */
function isRelated(a: string, b: string): boolean {
  return isPlaceOrBelow(a, b) || isPlaceOrBelow(b, a);
}

/**
 * Names who made a drift that ownership alone does not tell, where the one write that did was seen. Not our own writes.
 *
 * Of a removal: right before the write all that Git wants stood there, and right after it nothing; who takes a field away leaves no
 * entry. Of a value that only applies hold: the write put this very value there; who applied it first may have let go of it since.
 */
export function attributeSeen(
  drift: Drift,
  seen: { readonly edits: readonly SeenEdit[]; readonly ownManager: string },
): Drift {
  if (!isOpen(drift)) return drift;
  const found = seen.edits.filter(isValueEdit).findLast(({ path }) => path === drift.path);
  if (found?.writer === undefined || !isOf(drift, found)) return drift;
  const { manager, operation, time = "" } = found.writer;
  if (manager === seen.ownManager && operation === "Apply") return drift;
  return { ...drift, manager, operation, at: time, attribution: "recorded", sharedWith: [] };
}

function isOpen({ class: kind, manager, operation, attribution }: Drift): boolean {
  if (kind === "removed") return manager === "";
  const isValue = kind === "changed" || kind === "added";
  return isValue && attribution === "unknown" && operation === "Apply";
}

function isOf(drift: Drift, { before = null, after }: ValueEdit): boolean {
  if (drift.class === "removed") return after === undefined && isHeldBy(drift.desired, before);
  return after !== undefined && isJsonEqual(drift.live, after);
}

/** Every value that is wanted stood there; the server adds defaults beside them. */
function isHeldBy(wanted: Json | undefined, held: Json): boolean {
  if (isJsonObject(wanted)) {
    return Object.keys(wanted).every((key) => {
      const below = valueAt(held, key);
      return below !== undefined && isHeldBy(valueAt(wanted, key), below);
    });
  }
  if (isJsonList(wanted)) {
    const isAsLong = isJsonList(held) && held.length === wanted.length;
    return isAsLong && wanted.every((item, index) => isHeldBy(item, held[index] ?? null));
  }
  return isJsonEqual(wanted, held);
}

import { isJsonList, isJsonObject, type Json, type JsonObject } from "../object/json.ts";
import type { Mismatch } from "../ownership/fields/atomic-values.ts";
import { type Difference, diffJson, itemsByKey } from "../ownership/fields/diff.ts";
import { EMPTY_SET, leavesOf, ownsPath } from "../ownership/fields/field-set.ts";
import type { ManagerEntry } from "../ownership/fields/manager-entry.ts";
import { type MergeShape, shapeBelow, shapeOf } from "../ownership/fields/merge-shape.ts";
import { type FieldPath, formatPath } from "../ownership/fields/path.ts";
import { setsPath, valueIn } from "../ownership/fields/resolution.ts";
import { type Allowance, allowChange, findHiddenWriters } from "./allowed-changes.ts";
import { attributeValue, UNATTRIBUTED } from "./attribution.ts";
import { type DriftScene, type FoundDrift, isReleased, ownersOf } from "./context.ts";
import type { Drift } from "./drift.ts";

/** Where the cluster differs from what Git sets. */
export interface ChangedValues {
  readonly found: readonly FoundDrift[];
  /**
   * Changes by allowed managers, which are reported but not reverted. They always come from
   * comparing raw values, never from a dry run.
   */
  readonly allowed: readonly AllowedChange[];
}

/** A value that differs from Git because a rule allows its manager to change it. */
export interface AllowedChange {
  readonly drift: Drift;
  readonly place: FieldPath;
  readonly by: Allowance["by"];
}

/**
 * Finds values that Git sets and the cluster does not have. It uses a dry-run apply if there is
 * one. Otherwise it compares raw values, but only at paths that Lockstep no longer owns, so that
 * server normalization is not mistaken for drift.
 */
export function findChanged(scene: DriftScene): ChangedValues {
  const shape = shapeOf(scene.entries.map((entry) => entry.fields));
  const written = writtenValues(scene, shape);
  const changes = judgedChanges(scene, shape) ?? written;
  return {
    found: unreleased(scene, changes)
      .filter((change) => findAllowing(scene, change) === undefined)
      .map((change) => ({
        drift: describe(scene, change),
        place: change.path,
        concerns: "value",
        isRevertible: true,
        moves: [],
        claims: EMPTY_SET,
      })),
    allowed: unreleased(scene, written).flatMap((change) => {
      const allowance = findAllowing(scene, change);
      if (allowance === undefined) return [];
      const drift = { ...describe(scene, change), rule: allowance.why };
      return [{ drift, place: change.path, by: allowance.by }];
    }),
  };
}

function unreleased(scene: DriftScene, changes: readonly Change[]): readonly Change[] {
  return changes.filter(({ path }) => !isReleased(scene, formatPath(path)));
}

function writtenValues(scene: DriftScene, shape: MergeShape): readonly Change[] {
  const { intent } = scene.input;
  return intent === "unknown" ? takenOver(scene) : lostValues(scene, { intent, shape });
}

interface Change extends Mismatch {
  readonly class: "changed" | "removed" | "added";
}

/** Returns `undefined` if there is no dry-run result. */
function judgedChanges(scene: DriftScene, shape: MergeShape): readonly Change[] | undefined {
  const { applied, intent } = scene.input;
  if (intent === "unknown" || applied === undefined) return undefined;
  return diffJson(judgedPart(scene.input.live), judgedPart(applied), shape)
    .filter((difference) => isRealOrder(difference, { intent, shape }))
    .map((difference) => asChange(difference, intent));
}

/** Metadata that the server maintains, which is never compared. */
const OUTSIDE_METADATA: readonly string[] = [
  "managedFields",
  "resourceVersion",
  "generation",
  "creationTimestamp",
  "uid",
  "selfLink",
];

function judgedPart(body: JsonObject): JsonObject {
  const { status: _, metadata, ...rest } = body;
  if (!isJsonObject(metadata)) return rest;
  const kept = Object.entries(metadata).filter(([name]) => !OUTSIDE_METADATA.includes(name));
  return kept.length === 0 ? rest : { ...rest, metadata: Object.fromEntries(kept) };
}

interface Judge {
  readonly intent: JsonObject;
  readonly shape: MergeShape;
}

/** Only the relative order of the items that Git sets matters. */
function isRealOrder(difference: Difference, { intent, shape }: Judge): boolean {
  if (difference.kind !== "order") return true;
  const below = shapeBelow(shape, difference.path);
  const wanted = orderOf(valueIn(intent, difference.path), below);
  const [before, after] = [difference.before, difference.after].map((value) =>
    orderOf(value, below).filter((item) => wanted.includes(item)),
  );
  return JSON.stringify(before) !== JSON.stringify(after);
}

function orderOf(list: Json | undefined, shape: MergeShape | undefined): readonly string[] {
  if (!isJsonList(list) || shape === undefined) return [];
  return [...(itemsByKey(list, shape)?.keys() ?? [])];
}

function asChange(difference: Difference, intent: JsonObject): Change {
  const { path, before, after } = difference;
  const wanted = valueIn(intent, path);
  const desired = wanted === undefined ? after : wanted;
  return { path, class: classOf(before, after), live: before, desired };
}

/**
 * A field that an apply would remove is an addition. It has already been transferred to Lockstep,
 * so no foreign entry shows it.
 */
function classOf(live: Json | undefined, applied: Json | undefined): Change["class"] {
  if (live === undefined) return "removed";
  return applied === undefined ? "added" : "changed";
}

/**
 * Without a dry run: the desired values that the live object lacks, or that a foreign manager has
 * overwritten.
 */
function lostValues(scene: DriftScene, { intent, shape }: Judge): readonly Change[] {
  return diffJson(judgedPart(scene.input.live), intent, shape)
    .filter(({ kind, after }) => kind === "value" && after !== undefined)
    .filter(({ path, before, after }) =>
      before === undefined ? isLost(scene, path) && !isEmptyValue(after) : isTaken(scene, path),
    )
    .map((difference) => asChange(difference, intent));
}

/**
 * Removing a field removes it from every entry. A missing field that Lockstep still owns was only
 * normalized.
 */
function isLost(scene: DriftScene, path: FieldPath): boolean {
  return scene.own !== undefined && !isOurs(scene, path);
}

function isTaken(scene: DriftScene, path: FieldPath): boolean {
  return changersOf(scene, path).length > 0;
}

/** Whether a value is null, `[]` or `{}`, which the server omits. */
export function isEmptyValue(value: Json | undefined): boolean {
  if (isJsonList(value)) return value.length === 0;
  return value === null || (isJsonObject(value) && Object.keys(value).length === 0);
}

/**
 * When the last applied object is unknown, finds the paths that the pending one sets and that only
 * other managers own.
 */
function takenOver(scene: DriftScene): readonly Change[] {
  const { git } = scene;
  if (git === undefined) return [];
  const paths = new Map(
    scene.entries
      .flatMap((entry) => leavesOf(entry.fields))
      .filter((path) => setsPath(git, path) && isTaken(scene, path))
      .map((path) => [formatPath(path), path]),
  );
  return [...paths.values()].flatMap((path): readonly Change[] => {
    const live = valueIn(scene.input.live, path);
    return live === undefined ? [] : [{ path, class: "changed", live, desired: undefined }];
  });
}

/** The allowance of the first manager that changed the value, if all of them have one. */
function findAllowing(scene: DriftScene, change: Change): Allowance | undefined {
  const { id, live, rules } = scene.input;
  const context = { id, rules, object: { live, git: scene.git ?? {} } };
  const all = writersOf(scene, change).map((entry) => allowChange(entry, change, context));
  // Before the first sync, a member that Git lacks may come from an older manifest.
  if (scene.own === undefined && all.some((each) => each?.by === "controller")) return undefined;
  return all.includes(undefined) ? undefined : all[0];
}

/**
 * The managers to blame for a changed value. These are its owners, unless they only rewrote an
 * atomic value with another manager's addition in it.
 */
function writersOf(scene: DriftScene, change: Change): readonly ManagerEntry[] {
  const { id, live, rules, atomicEdits = [] } = scene.input;
  const owners = changersOf(scene, change.path);
  if (owners.length === 0 || atomicEdits.length === 0) return owners;
  const context = { id, rules, object: { live, git: scene.git ?? {} } };
  // A rule gives the whole value to its owner, and a revert would also undo what that rule protects.
  const isInferred = owners.every((entry) => {
    const by = allowChange(entry, change, context)?.by;
    return by === "controller" || by === "serialization";
  });
  const hidden = isInferred ? findHiddenWriters(change, atomicEdits, context) : [];
  return hidden.length > 0 ? hidden : owners;
}

function describe(scene: DriftScene, change: Change): Drift {
  return {
    id: scene.input.id,
    class: change.class,
    path: formatPath(change.path),
    desired: change.class === "added" ? undefined : change.desired,
    live: change.live,
    ...(change.class === "removed" ? UNATTRIBUTED : attributeValue(writersOf(scene, change))),
  };
}

/**
 * The managers that may have changed a value. There are none while Lockstep owns the path: then a
 * webhook changed it, not a co-owner.
 */
function changersOf(scene: DriftScene, path: FieldPath): readonly ManagerEntry[] {
  return isOurs(scene, path) ? [] : ownersOf(scene, path);
}

function isOurs(scene: DriftScene, path: FieldPath): boolean {
  return scene.own !== undefined && ownsPath(scene.own.fields, path, scene.owned);
}

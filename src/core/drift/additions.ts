import { LAST_APPLIED } from "../base/control-keys.ts";
import {
  isJsonEqual,
  isJsonObject,
  type Json,
  type JsonObject,
  parseJsonText,
  textAt,
  valueAt,
} from "../object/json.ts";
import {
  differenceSets,
  EMPTY_SET,
  type FieldNode,
  type FieldSet,
  filterSet,
  isEmptySet,
  isLeaf,
  nodeAt,
  sortedNodes,
  unionAll,
} from "../ownership/fields/field-set.ts";
import type { ManagerEntry } from "../ownership/fields/manager-entry.ts";
import { type FieldPath, formatPath, type PathElement } from "../ownership/fields/path.ts";
import { matchesPattern } from "../ownership/fields/pattern.ts";
import { resolvePath, setsPath, valueIn } from "../ownership/fields/resolution.ts";
import { standingOf } from "../ownership/rules/allow-rules.ts";
import { type Move, rebasePaths } from "../ownership/transfer.ts";
import { attributeValue } from "./attribution.ts";
import {
  type DriftScene,
  type FoundDrift,
  isAllowedOwner,
  isLeftAlone,
  ownersOf,
} from "./context.ts";

/**
 * Finds fields that only foreign managers own and that Git does not set. Each addition is reported
 * at the highest path that was added whole, such as a list item. It lists the paths to transfer to
 * Lockstep, so that the next apply removes it.
 *
 * If neither the last applied nor the pending desired object is known, an addition looks the same
 * as an overwritten field. It is then reported as `changed`, with nothing to transfer.
 */
export function findAdded(scene: DriftScene): readonly FoundDrift[] {
  const added = addedByEntry(scene);
  const all = unionAll(added.map(({ paths }) => paths));
  return chooseWholePaths(scene, all).map((path) => describe(scene, path, added));
}

function addedByEntry(scene: DriftScene): readonly Move[] {
  const kept = keptByOthers(scene);
  return scene.entries
    .filter((entry) => mayAdd(scene, entry))
    .map((entry) => ({ entry, paths: addedBelow({ scene, entry, kept }, entry.fields, []) }))
    .filter(({ paths }) => !isEmptySet(paths));
}

/**
 * Whether an entry's paths can be additions. Writes through `scale` are not, because replicas that
 * Git omits are left to others. An Apply entry under an earlier name of Lockstep is migrated whole
 * instead.
 */
function mayAdd(scene: DriftScene, entry: ManagerEntry): boolean {
  const standing = standingOf(entry, scene.input.rules);
  const isForeign = standing === "other" || standing === "legacy";
  return isForeign && entry.subresource === "" && !isEarlierApply(scene, entry);
}

/**
 * The paths owned by Lockstep, through subresources, or by allowed managers. None of them is an
 * addition.
 */
function keptByOthers(scene: DriftScene): FieldSet {
  const sets = scene.entries
    .filter((other) => !isEarlierApply(scene, other))
    .map((other) =>
      mayAdd(scene, other)
        ? filterSet(other.fields, (path) => isAllowedOwner(scene, other, path))
        : other.fields,
    );
  return unionAll(sets);
}

function isEarlierApply(scene: DriftScene, entry: ManagerEntry): boolean {
  return entry.operation === "Apply" && standingOf(entry, scene.input.rules) === "legacy";
}

interface Ground {
  readonly scene: DriftScene;
  readonly entry: ManagerEntry;
  /** The result of `ownedByAllowed`. */
  readonly kept: FieldSet;
}

/**
 * The paths of a set that are additions. A container counts only if everything that the entry owns
 * in it does.
 */
function addedBelow(ground: Ground, set: FieldSet, prefix: FieldPath): FieldSet {
  const nodes = new Map<string, FieldNode>();
  for (const [text, node] of set.nodes) {
    const added = addedNode(ground, node, [...prefix, node.element]);
    if (added.isMember || !isEmptySet(added.children)) nodes.set(text, added);
  }
  return { nodes };
}

/**
 * An added list item includes all its fields, even protected ones and those of other owners. The
 * server removes an item whole once no manager owns the item itself.
 */
function addedNode(ground: Ground, node: FieldNode, path: FieldPath): FieldNode {
  const isAdded = node.isMember && isAddition(ground, node, path);
  if (isAdded && node.element.kind === "key") return node;
  const children = addedBelow(ground, node.children, path);
  const isMember = isAdded && isSameSet(children, node.children);
  return { element: node.element, isMember, children: withoutKeys(children, node.element) };
}

/** A list item that remains must keep its merge keys. */
function withoutKeys(set: FieldSet, element: PathElement): FieldSet {
  if (element.kind !== "key") return set;
  const names = new Set([...element.keys.keys()].map((name) => `f:${name}`));
  return { nodes: new Map([...set.nodes].filter(([text]) => !names.has(text))) };
}

/** Set equality, given that `part` is a subset of `whole`. */
function isSameSet(part: FieldSet, whole: FieldSet): boolean {
  return (
    part.nodes.size === whole.nodes.size &&
    [...whole.nodes].every(([text, node]) => {
      const other = part.nodes.get(text);
      return other?.isMember === node.isMember && isSameSet(other.children, node.children);
    })
  );
}

function isAddition(ground: Ground, node: FieldNode, path: FieldPath): boolean {
  const { scene, entry, kept } = ground;
  if (setsPath(scene.git ?? {}, path) || isKeptByOthers(kept, path, node)) return false;
  if (isLeftAlone(scene, formatPath(path)) || isAllowedOwner(scene, entry, path)) return false;
  const live = resolvePath(scene.input.live, path);
  return live.kind === "found" && !isDefault(scene, path, node, live.value);
}

/**
 * Whether an allowed manager owns the path or fields below it. A path with separately owned
 * children cannot be atomic.
 */
function isKeptByOthers(kept: FieldSet, path: FieldPath, node: FieldNode): boolean {
  const other = nodeAt(kept, path);
  const isKeptInParts = (isLeaf(node) || node.element.kind === "field") && other !== undefined;
  return (other?.isMember ?? false) || isKeptInParts;
}

/**
 * Whether a dry-run create produces the value too. For a container that it produces, only the
 * contents can be additions.
 */
function isDefault(scene: DriftScene, path: FieldPath, node: FieldNode, value: Json): boolean {
  const { clean } = scene.input;
  if (clean === undefined) return false;
  const there = resolvePath(clean, path);
  if (there.kind === "missing") return false;
  return !isLeaf(node) || isJsonEqual(there.value, value);
}

function describe(scene: DriftScene, path: FieldPath, added: readonly Move[]): FoundDrift {
  const parts = added
    .map(({ entry, paths }) => ({ entry, paths: partAt(paths, path) }))
    .filter((part) => !isEmptySet(part.paths));
  const owners = parts.map((part) => part.entry);
  const beside = ownersOf(scene, path).filter((entry) => !owners.includes(entry));
  const text = formatPath(path);
  const isKnown = scene.git !== undefined;
  const moves = isKnown ? parts.flatMap((part) => movable(scene, part, text)) : [];
  return {
    drift: {
      id: scene.input.id,
      class: isKnown ? "added" : "changed",
      path: text,
      desired: undefined,
      live: valueIn(scene.input.live, path),
      ...attributeValue(owners, beside),
    },
    place: path,
    concerns: "value",
    isRevertible: moves.length > 0,
    moves,
    claims: EMPTY_SET,
  };
}

/**
 * The paths at or below `path`, with any added containers above it. It is empty if there is nothing
 * at `path`.
 */
function partAt(paths: FieldSet, path: FieldPath): FieldSet {
  if (nodeAt(paths, path) === undefined) return EMPTY_SET;
  return filterSet(paths, (each) => {
    const shorter = Math.min(each.length, path.length);
    return formatPath(each.slice(0, shorter)) === formatPath(path.slice(0, shorter));
  });
}

/**
 * The part of an addition that can be transferred to Lockstep. `ancient-changes` may hold fields of
 * allowed managers, so only paths in `ownership.revert` are taken from it. From an entry with
 * another apiVersion, only paths that mean the same in both versions are taken.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#managers
 */
function movable(scene: DriftScene, part: Move, path: string): readonly Move[] {
  const { entry } = part;
  const { live, neverTouched, readings = new Map() } = scene.input;
  const isUnlisted = !neverTouched.revert.some((pattern) => matchesPattern(pattern, path));
  if (entry.manager === "ancient-changes" && isUnlisted) return [];
  const apiVersion = scene.own?.apiVersion ?? textAt(live, "apiVersion") ?? entry.apiVersion;
  const paths = rebasePaths(entry, part.paths, { apiVersion, readings });
  return isEmptySet(paths) ? [] : [{ entry, paths }];
}

/**
 * Chooses the paths at which additions are reported: the highest ones that were added whole. Keyed
 * lists and maps such as `labels` are reported by item, so that a second addition does not change
 * the path of the first.
 */
function chooseWholePaths(
  scene: DriftScene,
  added: FieldSet,
  prefix: FieldPath = [],
): readonly FieldPath[] {
  return sortedNodes(added).flatMap((node) => {
    const path = [...prefix, node.element];
    return isWhole(scene, node, path) ? [path] : chooseWholePaths(scene, node.children, path);
  });
}

/** Maps whose keys are independent of each other, and `metadata`, which is never reported whole. */
const KEY_BY_KEY = ["metadata", "labels", "annotations", "data", "binaryData"];

function isWhole(scene: DriftScene, node: FieldNode, path: FieldPath): boolean {
  const isAddedItem = node.isMember && node.element.kind === "key";
  if (isLeaf(node) || isAddedItem) return true;
  if (isKeyByKey(node) || isSharedGround(scene, node, path)) return false;
  const live = resolvePath(scene.input.live, path);
  return node.isMember || (live.kind === "found" && isCovered(live.value, node));
}

/**
 * Whether a container also holds something that is not an addition: a field of another manager, one
 * from Git, or a default.
 */
function isSharedGround(scene: DriftScene, node: FieldNode, path: FieldPath): boolean {
  const all = nodeAt(scene.owned, path)?.children ?? EMPTY_SET;
  const isOnlyAdded = isEmptySet(differenceSets(all, node.children));
  return !isOnlyAdded || setsPath(scene.git ?? {}, path) || isInClean(scene, path);
}

function isInClean(scene: DriftScene, path: FieldPath): boolean {
  const { clean } = scene.input;
  return clean !== undefined && resolvePath(clean, path).kind === "found";
}

function isKeyByKey(node: FieldNode): boolean {
  return (
    (node.element.kind === "field" && KEY_BY_KEY.includes(node.element.name)) ||
    [...node.children.nodes.values()].some((child) => child.element.kind !== "field")
  );
}

/** Whether every value below the node was added, so that it holds no unowned default. */
function isCovered(value: Json, node: FieldNode): boolean {
  if (isLeaf(node)) return true;
  if (!isJsonObject(value)) return false;
  return Object.keys(value).every((name) => {
    const child = node.children.nodes.get(`f:${name}`);
    const below = valueAt(value, name);
    return child !== undefined && below !== undefined && isCovered(below, child);
  });
}

/**
 * Whether an addition is certainly not a default, for use when no dry-run create is available.
 *
 * `kubectl-client-side-apply` and `before-first-apply` also own defaults. Their fields count only
 * if the last-applied annotation has them. For kubectl, labels and annotations count too, because
 * those have no defaults.
 */
export function isCertainlyAdded({ drift, place }: FoundDrift, live: JsonObject): boolean {
  const given = readLastApplied(live);
  if (given !== undefined && setsPath(given, place)) return true;
  if (drift.attribution === "unknown") return false;
  const isMetadata = drift.path.startsWith("/metadata/");
  return isMetadata || drift.manager !== "kubectl-client-side-apply";
}

function readLastApplied(live: JsonObject): JsonObject | undefined {
  const text = textAt(live, "metadata", "annotations", LAST_APPLIED);
  const given = text === undefined ? undefined : parseJsonText(text)?.value;
  return isJsonObject(given) ? given : undefined;
}

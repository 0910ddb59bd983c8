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
 * Finds what foreign managers alone own and Git does not set. Each is reported at the highest place that was added as a
 * whole (a list item, a sub-object), and carries the paths that must become ours so that the next apply takes it away.
 *
 * While the last applied intent is unknown and no pending one stands in for it, an addition cannot be told from a
 * taken-over field: then it is `changed`, with nothing to move.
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
 * An entry whose paths can be additions. What came through `scale` is not: where Git sets no replicas, scaling is
 * somebody else's. What an earlier name of ours applied is migrated as a whole.
 */
function mayAdd(scene: DriftScene, entry: ManagerEntry): boolean {
  const standing = standingOf(entry, scene.input.rules);
  const isForeign = standing === "other" || standing === "legacy";
  return isForeign && entry.subresource === "" && !isEarlierApply(scene, entry);
}

/** All that ours, subresources, and others by a rule own: a path in it is not foreign alone. */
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
  /** What is owned by those who may (`keptByOthers`). */
  readonly kept: FieldSet;
}

/** The members that are additions; a container only together with all that the same entry owns in it. */
function addedBelow(ground: Ground, set: FieldSet, prefix: FieldPath): FieldSet {
  const nodes = new Map<string, FieldNode>();
  for (const [text, node] of set.nodes) {
    const added = addedNode(ground, node, [...prefix, node.element]);
    if (added.isMember || !isEmptySet(added.children)) nodes.set(text, added);
  }
  return { nodes };
}

/**
 * A list item that was added goes with all that is in it, whoever owns that and whatever protects it elsewhere: the
 * server removes an item as a whole when nobody else owns the item itself.
 */
function addedNode(ground: Ground, node: FieldNode, path: FieldPath): FieldNode {
  const isAdded = node.isMember && isAddition(ground, node, path);
  if (isAdded && node.element.kind === "key") return node;
  const children = addedBelow(ground, node.children, path);
  const isMember = isAdded && isSameSet(children, node.children);
  return { element: node.element, isMember, children: withoutKeys(children, node.element) };
}

/** An item that stays keeps the fields that name it. */
function withoutKeys(set: FieldSet, element: PathElement): FieldSet {
  if (element.kind !== "key") return set;
  const names = new Set([...element.keys.keys()].map((name) => `f:${name}`));
  return { nodes: new Map([...set.nodes].filter(([text]) => !names.has(text))) };
}

/** `part` was made of `whole` by leaving out members: equal when nothing was left out. */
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

/** Owned by somebody who may, as a field or in parts below it. What is owned in part here lies in nothing atomic. */
function isKeptByOthers(kept: FieldSet, path: FieldPath, node: FieldNode): boolean {
  const other = nodeAt(kept, path);
  const isKeptInParts = (isLeaf(node) || node.element.kind === "field") && other !== undefined;
  return (other?.isMember ?? false) || isKeptInParts;
}

/** A clean object has it, too. Of a container that a clean object has, only the contents can be an addition. */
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

/** What lies at or below the path, with the containers above it that were added for it; empty when nothing does. */
function partAt(paths: FieldSet, path: FieldPath): FieldSet {
  if (nodeAt(paths, path) === undefined) return EMPTY_SET;
  return filterSet(paths, (each) => {
    const shorter = Math.min(each.length, path.length);
    return formatPath(each.slice(0, shorter)) === formatPath(path.slice(0, shorter));
  });
}

/**
 * The bucket of the oldest managers may hold fields of allowed ones: only a path that the user lists is taken from it.
 * Of another apiVersion than that of our entry only those paths are taken that mean the same there.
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
 * The places at which a set of additions is reported: the highest that were added as a whole. Never a list whose items
 * can be named, nor a map that people think of key by key: a second addition must not change what the first is called.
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

/** Maps whose keys are independent of each other, and `metadata`, which is never a thing of its own. */
const KEY_BY_KEY = ["metadata", "labels", "annotations", "data", "binaryData"];

function isWhole(scene: DriftScene, node: FieldNode, path: FieldPath): boolean {
  const isAddedItem = node.isMember && node.element.kind === "key";
  if (isLeaf(node) || isAddedItem) return true;
  if (isKeyByKey(node) || isSharedGround(scene, node, path)) return false;
  const live = resolvePath(scene.input.live, path);
  return node.isMember || (live.kind === "found" && isCovered(live.value, node));
}

/** Something in it is not an addition: somebody else's, Git's, or a default. */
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

/** Every value below was added: nothing in it is a default that nobody owns. */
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
 * Where no clean object of the intent can be had: whether an addition is one for certain, and no default. The entry of
 * kubectl's client-side apply also owns the defaults of its create, and `before-first-apply` all that was there, so of these
 * only what kubectl says that a person gave to it, and labels and annotations, which have no defaults.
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

import {
  differenceSets,
  EMPTY_SET,
  type FieldNode,
  type FieldSet,
  fieldSetOf,
  filterSet,
  hasPath,
  isEmptySet,
  nodeAt,
  pathsOf,
  unionSets,
} from "../../../src/core/drift/ownership/fields/field-set.ts";
import { formatFieldSet } from "../../../src/core/drift/ownership/fields/fields-v1.ts";
import { readManagerEntries } from "../../../src/core/drift/ownership/fields/manager-entry.ts";
import {
  elementKey,
  type FieldPath,
  type PathElement,
} from "../../../src/core/drift/ownership/fields/path.ts";
import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../src/core/model/object/json.ts";

/**
 * Models a forced server-side apply, including the update of `managedFields`. In this model, a list
 * whose items have a `name` is keyed by that name, other lists are atomic, and bodies have no empty
 * maps or lists.
 */
export function applyAs(manager: string, live: JsonObject, config: JsonObject): JsonObject {
  const setsBefore = fieldSetsByEntry(live);
  const entryName = `${manager}/Apply`;
  const previouslyApplied = setsBefore.get(entryName) ?? EMPTY_SET;
  const newlyApplied = fieldsOwnedByApply(config);
  const otherEntries = [...setsBefore].filter(([name]) => name !== entryName);
  const stillOwnedFields = otherEntries.map(([, set]) => set).reduce(unionSets, newlyApplied);
  const body = bodyOf(live);
  const merged = mergeJson(body, config);
  const removedFields = filterSet(
    differenceSets(previouslyApplied, newlyApplied),
    (path) => !isStillOwned(stillOwnedFields, path),
  );
  const after = withoutEmpty(removePaths(merged, removedFields));
  const { added, modified, removed } = compare(body, after);
  const changedFields = unionSets(unionSets(added, modified), removed);
  // The other managers lose the fields that this apply changed.
  const reducedEntries = otherEntries.map(
    ([name, set]) => [name, differenceSets(set, changedFields)] as const,
  );
  return withManagedFields(after, new Map([...reducedEntries, [entryName, newlyApplied]]));
}

/** Models an update (PUT) that replaces the object with `body`, and updates `managedFields`. */
export function updateAs(manager: string, live: JsonObject, body: JsonObject): JsonObject {
  const after = withoutEmpty(body);
  const changes = compare(bodyOf(live), after);
  const entryName = `${manager}/Update`;
  const writtenFields = unionSets(changes.added, changes.modified);
  const changedFields = unionSets(writtenFields, changes.removed);
  const sets = new Map(
    [...fieldSetsByEntry(live)].map(([name, ownedFields]) => [
      name,
      differenceSets(ownedFields, changedFields),
    ]),
  );
  // The writer keeps its unchanged fields, and gains those that it added or modified.
  const writerFields = unionSets(sets.get(entryName) ?? EMPTY_SET, writtenFields);
  return withManagedFields(after, sets.set(entryName, writerFields));
}

/** The object without `managedFields` and `resourceVersion`. */
export function bodyOf(live: JsonObject): JsonObject {
  const { metadata: _, ...body } = live;
  const {
    managedFields: __,
    resourceVersion: ___,
    ...otherMetadata
  } = objectAt(live, "metadata") ?? {};
  return Object.keys(otherMetadata).length === 0 ? body : { ...body, metadata: otherMetadata };
}

/**
 * Merges deeply, as an apply does: lists of named items merge by name, and other lists are
 * replaced. Unchanged parts are reused, not copied.
 */
export function mergeJson(live: JsonObject, config: JsonObject): JsonObject {
  const changedEntries = Object.entries(config)
    .map(([name, value]): readonly [string, Json] => [name, mergeValue(valueAt(live, name), value)])
    .filter(([name, value]) => valueAt(live, name) !== value);
  return changedEntries.length === 0 ? live : { ...live, ...Object.fromEntries(changedEntries) };
}

function mergeValue(live: Json | undefined, config: Json): Json {
  if (isJsonObject(live) && isJsonObject(config)) return mergeJson(live, config);
  if (!isNamedList(live) || !isNamedList(config)) return config;
  // The live items, each merged with the configured item of the same name.
  const mergedItems = live.map((item) => {
    const configItem = config.find((candidate) => candidate["name"] === item["name"]);
    return configItem === undefined ? item : mergeJson(item, configItem);
  });
  const newItems = config.filter(
    (item) => !live.some((liveItem) => liveItem["name"] === item["name"]),
  );
  return [...mergedItems, ...newItems];
}

function isNamedList(value: Json | undefined): value is readonly JsonObject[] {
  return (
    isJsonList(value) &&
    value.length > 0 &&
    value.every((item) => isJsonObject(item) && Object.hasOwn(item, "name"))
  );
}

/** The fields that an apply of this configuration owns: scalars, atomic lists and list items. */
function fieldsOwnedByApply(config: Json): FieldSet {
  const nodes = new Map<string, FieldNode>();
  for (const [element, child] of childrenOf(config)) {
    const isMember = !isMapOrKeyedList(child) || element.kind === "key";
    const children = isMapOrKeyedList(child) ? fieldsOwnedByApply(child) : EMPTY_SET;
    if (isMember || !isEmptySet(children)) {
      nodes.set(elementKey(element), { element, isMember, children });
    }
  }
  return nodes.size === 0 ? EMPTY_SET : { nodes };
}

interface Descendant {
  readonly path: FieldPath;
  readonly isCollection: boolean;
}

function descendantsOf(value: Json, path: FieldPath): readonly Descendant[] {
  return childrenOf(value).flatMap(([element, child]) => {
    const childPath = [...path, element];
    const descendant = { path: childPath, isCollection: isMapOrKeyedList(child) };
    return descendant.isCollection
      ? [descendant, ...descendantsOf(child, childPath)]
      : [descendant];
  });
}

function isMapOrKeyedList(value: Json): boolean {
  return isJsonObject(value) || isNamedList(value);
}

function childrenOf(value: Json): readonly (readonly [PathElement, Json])[] {
  if (isNamedList(value)) {
    return value.map((item) => [
      { kind: "key", keys: new Map([["name", item["name"] ?? null]]) },
      item,
    ]);
  }
  return isJsonObject(value)
    ? Object.entries(value).map(([name, child]) => [{ kind: "field", name }, child])
    : [];
}

interface Changes {
  readonly added: FieldSet;
  readonly modified: FieldSet;
  readonly removed: FieldSet;
}

function compare(before: JsonObject, after: JsonObject): Changes {
  const paths: ChangedPaths = { added: [], modified: [], removed: [] };
  collectChanges({ before, after, path: [] }, paths);
  return {
    added: fieldSetOf(paths.added),
    modified: fieldSetOf(paths.modified),
    removed: fieldSetOf(paths.removed),
  };
}

interface ChangedPaths {
  readonly added: FieldPath[];
  readonly modified: FieldPath[];
  readonly removed: FieldPath[];
}

/**
 * Collects the changed paths. A map or keyed list can only be added or removed: a change inside it
 * is recorded at the child's path. Other values can also be modified.
 */
function collectChanges(
  {
    before,
    after,
    path,
  }: { readonly before: Json; readonly after: Json; readonly path: FieldPath },
  paths: ChangedPaths,
): void {
  // Fast path: an unchanged part is the same JavaScript object.
  if (before === after) return;
  // The children of `before`. Those that remain after the loop were removed.
  const unmatchedChildren = new Map(childrenOf(before).map((each) => [elementKey(each[0]), each]));
  for (const [element, child] of childrenOf(after)) {
    const key = elementKey(element);
    const childPath = [...path, element];
    const previous = unmatchedChildren.get(key);
    unmatchedChildren.delete(key);
    if (previous === undefined) paths.added.push(childPath, ...pathsBelow(child, childPath));
    else {
      if (!isMapOrKeyedList(child) && !isJsonEqual(previous[1], child)) {
        paths.modified.push(childPath);
      }
      collectChanges({ before: previous[1], after: child, path: childPath }, paths);
    }
  }
  for (const [element, child] of unmatchedChildren.values()) {
    const childPath = [...path, element];
    paths.removed.push(childPath, ...pathsBelow(child, childPath));
  }
}

function pathsBelow(value: Json, path: FieldPath): readonly FieldPath[] {
  return descendantsOf(value, path).map((descendant) => descendant.path);
}

/**
 * Whether the set's ownership prevents the removal of this path. A map stays if any of its fields
 * is owned, and a list item only if it is owned itself.
 */
function isStillOwned(set: FieldSet, path: FieldPath): boolean {
  const isItem = path.at(-1)?.kind === "key";
  return hasPath(set, path) || (!isItem && nodeAt(set, path) !== undefined);
}

function removePaths(body: JsonObject, removedFields: FieldSet): JsonObject {
  return pathsOf(removedFields).reduce((value, path) => {
    const removed = removePath(value, path);
    return isJsonObject(removed) ? removed : {};
  }, body);
}

function removePath(value: Json, path: FieldPath): Json {
  const [element, ...rest] = path;
  if (element?.kind === "field" && isJsonObject(value)) {
    const child = valueAt(value, element.name);
    const { [element.name]: _, ...others } = value;
    if (child === undefined) return value;
    return rest.length === 0 ? others : { ...others, [element.name]: removePath(child, rest) };
  }
  if (element?.kind !== "key" || !isNamedList(value)) return value;
  const name = element.keys.get("name");
  return value.flatMap((item) => {
    if (item["name"] !== name) return [item];
    return rest.length === 0 ? [] : [removePath(item, rest)];
  });
}

/** Removes empty maps and lists. Returns the same object if it has none. */
function withoutEmpty(value: JsonObject): JsonObject {
  const before = Object.entries(value);
  const after = before.flatMap(([name, child]): (readonly [string, Json])[] => {
    const clean = valueWithoutEmpty(child);
    return isEmptyCollection(clean) ? [] : [[name, clean]];
  });
  const isSame = after.every(([, each], index) => each === before[index]?.[1]);
  return isSame && before.length === after.length ? value : Object.fromEntries(after);
}

function valueWithoutEmpty(value: Json): Json {
  if (isJsonObject(value)) return withoutEmpty(value);
  if (!isNamedList(value)) return value;
  const items = value.map(withoutEmpty);
  return items.every((item, index) => item === value[index]) ? value : items;
}

function isEmptyCollection(value: Json): boolean {
  if (isJsonList(value)) return value.length === 0;
  return isJsonObject(value) && Object.keys(value).length === 0;
}

/** Caches the field sets that this model has serialized, in both directions. */
const parsedSets = new WeakMap<JsonObject, FieldSet>();
const serializedSets = new WeakMap<FieldSet, JsonObject>();

function fieldSetsByEntry(live: JsonObject): Map<string, FieldSet> {
  const sets = new Map<string, FieldSet>();
  for (const entry of listAt(live, "metadata", "managedFields")) {
    const fields = fieldSetOfEntry(entry);
    const entryName = `${textAt(entry, "manager") ?? ""}/${textAt(entry, "operation") ?? ""}`;
    if (fields !== undefined) sets.set(entryName, fields);
  }
  return sets;
}

function fieldSetOfEntry(entry: Json): FieldSet | undefined {
  const fieldsV1 = objectAt(entry, "fieldsV1");
  const cachedSet = fieldsV1 && parsedSets.get(fieldsV1);
  return (
    cachedSet ?? readManagerEntries({ metadata: { managedFields: [entry] } }).entries[0]?.fields
  );
}

function formatSet(set: FieldSet): JsonObject {
  const fieldsV1 = serializedSets.get(set) ?? formatFieldSet(set);
  serializedSets.set(set, fieldsV1);
  parsedSets.set(fieldsV1, set);
  return fieldsV1;
}

function withManagedFields(body: JsonObject, sets: ReadonlyMap<string, FieldSet>): JsonObject {
  const managedFields = [...sets]
    .filter(([, set]) => !isEmptySet(set))
    .map(([entryName, set]) => {
      const [manager = "", operation = ""] = entryName.split("/");
      return {
        manager,
        operation,
        apiVersion: "v1",
        fieldsType: "FieldsV1",
        fieldsV1: formatSet(set),
      };
    });
  const metadata = { ...objectAt(body, "metadata"), resourceVersion: "1", managedFields };
  return { ...body, metadata };
}

import {
  isJsonEqual,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
} from "../../../src/core/model/object/json.ts";
import { entriesOf, entryOf, ownedPaths, ownersOf } from "../ownership/managed-fields.ts";
import { ALLOWED_MANAGER } from "./foreign-writes.ts";
import type { DroppableFields } from "./kinds.ts";
import { findMissingFields, valueIn } from "./merge-parts.ts";
import type { FuzzCase } from "./random-case.ts";

/** The versions of one object that the checks compare. */
export interface CheckedObjects {
  /** The object just before the last commit, which drops some of its fields. */
  readonly before: JsonObject;
  /** The object after the last commit was reconciled. */
  readonly after: JsonObject;
  /** The result of creating the last commit's manifest from scratch. */
  readonly fresh: JsonObject;
}

/**
 * Checks an object after the last commit of a fuzz case was reconciled, and returns the failures.
 * It uses only the server's data, and not the agent's reports.
 */
export function checkCase(fuzzCase: FuzzCase, objects: CheckedObjects): readonly string[] {
  const { before, after } = objects;
  return [
    ...findMissingGitFields(fuzzCase, after),
    ...findLeftovers(fuzzCase, objects),
    ...findRemainingAdditions(before, after),
    ...findUnwantedChanges(before, after),
  ];
}

/** Finds fields in Git that are missing from the object. */
function findMissingGitFields({ lastManifest }: FuzzCase, after: JsonObject): readonly string[] {
  return findMissingFields(lastManifest, after).map(
    ({ path, value }) => `Git's ${path.join(" ")} = ${JSON.stringify(value)} is not there`,
  );
}

/** Finds fields that Git dropped but that remain, unless an allowed manager owns them. */
export function findLeftovers(fuzzCase: FuzzCase, objects: CheckedObjects): readonly string[] {
  const { before, after, fresh } = objects;
  const { kind, lastManifest } = fuzzCase;
  const allowedPaths = pathsOfAllowedManager(before);
  const droppedParts = kind.droppable.filter(
    (part) => findMissingFields(part.fields, lastManifest).length > 0,
  );
  return droppedParts
    .filter((part) => !allowedPaths.some((path) => path === part.ownedPath))
    .flatMap((part) =>
      findMissingFields(part.fields, lastManifest).flatMap((droppedField) =>
        describeLeftover(part, droppedField, { after, fresh }),
      ),
    );
}

function describeLeftover(
  part: DroppableFields,
  { path, value }: { readonly path: readonly string[]; readonly value: Json },
  { after, fresh }: Pick<CheckedObjects, "after" | "fresh">,
): readonly string[] {
  const liveValue = valueIn(after, path);
  if (liveValue === undefined || !hasRemnantOf(liveValue, value)) return [];
  // A value that a fresh object also has is no leftover. The server adds some empty maps itself.
  if (isJsonEqual(liveValue, valueIn(fresh, path))) return [];
  return [`${part.ownedPath}: ${path.join(" ")} = ${JSON.stringify(liveValue)} remains`];
}

/**
 * Whether any part of a dropped value remains. A map may stay for another manager's keys, but an
 * empty map counts as remaining.
 */
function hasRemnantOf(liveValue: Json, value: Json): boolean {
  if (isJsonObject(liveValue) && isJsonObject(value)) {
    const isEmpty = Object.keys(liveValue).length === 0;
    return (
      isEmpty ||
      Object.keys(value).some((name) => {
        const [liveChild, droppedChild] = [liveValue[name], value[name]];
        return (
          liveChild !== undefined &&
          droppedChild !== undefined &&
          hasRemnantOf(liveChild, droppedChild)
        );
      })
    );
  }
  return isJsonEqual(liveValue, value);
}

/**
 * Finds foreign additions that remain. Their names or values start with `zz` or `many-`.
 * Additions that `ancient-changes` owns may remain. That is the `managedFields` entry into which
 * the server merges the oldest entries, so their writer is unknown.
 */
function findRemainingAdditions(before: JsonObject, after: JsonObject): readonly string[] {
  const ancientChangesPaths = [before, after].flatMap((object) =>
    ownedPaths(object, "ancient-changes Update"),
  );
  return foreignAdditionPaths(withReducedMetadata(after), [])
    .filter(
      (additionPath) =>
        !ancientChangesPaths.some(
          (path) =>
            path.endsWith(`.${additionPath.at(-1)}`) || path.endsWith(`["${additionPath.at(-1)}"]`),
        ),
    )
    .filter((path) => !hasLostOwner(path.join("."), after))
    .map((path) => `the foreign addition at ${path.join(" ")} remains`);
}

/** Whether a label lost its owner when the server merged the oldest managers. */
function hasLostOwner(path: string, object: JsonObject): boolean {
  return path.includes("labels.many-") && ownersOf(object, path).length === 0;
}

function foreignAdditionPaths(
  value: Json,
  path: readonly string[],
): readonly (readonly string[])[] {
  if (Array.isArray(value)) {
    return value.flatMap((item: Json, index) =>
      foreignAdditionPaths(item, [...path, String(index)]),
    );
  }
  if (isJsonObject(value)) {
    return Object.entries(value).flatMap(([name, child]) =>
      /^(?:zz|many-)/.test(name) ? [[...path, name]] : foreignAdditionPaths(child, [...path, name]),
    );
  }
  return typeof value === "string" && /^zz/i.test(value) ? [[...path, value]] : [];
}

/** Keeps only the labels and annotations of the metadata. */
function withReducedMetadata(object: JsonObject): JsonObject {
  const metadata = isJsonObject(object["metadata"]) ? object["metadata"] : {};
  const { labels = {}, annotations = {} } = metadata;
  return { ...object, metadata: { labels, annotations } };
}

/** Finds changes to allowed managers' entries and to protected fields. */
function findUnwantedChanges(before: JsonObject, after: JsonObject): readonly string[] {
  const protectedEntries = entriesOf(before).filter(
    (name) => name.startsWith(`${ALLOWED_MANAGER} `) || name === "operator Update status",
  );
  const entryFailures = protectedEntries.flatMap((name) =>
    isJsonEqual(entryOf(before, name) ?? null, entryOf(after, name) ?? null)
      ? []
      : [`the entry of ${name} has changed: ${JSON.stringify(entryOf(after, name))}`],
  );
  const valueFailures = [
    ["status", "phase"],
    ["metadata", "finalizers"],
    ["spec", "clusterIP"],
  ].flatMap((path) => {
    const [oldValue, newValue] = [valueIn(before, path), valueIn(after, path)];
    return isJsonEqual(oldValue ?? null, newValue ?? null) ? [] : [`${path.join(" ")} has changed`];
  });
  const ownershipFailures =
    listAt(after, "metadata", "managedFields").length === 0 ? ["no ownership is left"] : [];
  return [...entryFailures, ...valueFailures, ...ownershipFailures];
}

function pathsOfAllowedManager(object: JsonObject): readonly string[] {
  return entriesOf(object)
    .filter((name) => name.startsWith(`${ALLOWED_MANAGER} `))
    .flatMap((name) => ownedPaths(object, name));
}

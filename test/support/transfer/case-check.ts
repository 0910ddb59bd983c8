import {
  isJsonEqual,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
} from "../../../src/core/model/object/json.ts";
import { entriesOf, entryOf, ownedPaths, ownersOf } from "../ownership/managed-fields.ts";
import { ALLOWED } from "./acts.ts";
import type { FuzzCase } from "./draw-case.ts";
import type { Part } from "./kinds.ts";
import { findMissingFields, valueIn } from "./merge-parts.ts";

/** The versions of one object that the checks compare. */
export interface CheckedObjects {
  /** The object just before Git dropped its parts. */
  readonly before: JsonObject;
  readonly after: JsonObject;
  /** The result of creating the last commit's manifest from scratch. */
  readonly clean: JsonObject;
}

/**
 * Returns the failures in an object after the last commit was reconciled, using only the server's
 * data.
 */
export function checkCase(fuzzCase: FuzzCase, objects: CheckedObjects): readonly string[] {
  const { before, after } = objects;
  return [
    ...findMissing(fuzzCase, after),
    ...findRemains(fuzzCase, objects),
    ...findAdditions(before, after),
    ...findLost(before, after),
  ];
}

/** Finds fields in Git that are missing from the object. */
function findMissing({ last }: FuzzCase, after: JsonObject): readonly string[] {
  return findMissingFields(last, after).map(
    ({ location: place, value }) =>
      `Git's ${place.join(" ")} = ${JSON.stringify(value)} is not there`,
  );
}

/** Finds fields that Git dropped but that remain, unless an allowed manager owns them. */
export function findRemains(fuzzCase: FuzzCase, objects: CheckedObjects): readonly string[] {
  const { before, after, clean } = objects;
  const { kind, last } = fuzzCase;
  const kept = allowedOwned(before);
  const dropped = kind.parts.filter((part) => findMissingFields(part.fields, last).length > 0);
  return dropped
    .filter((part) => !kept.some((path) => path === part.owned))
    .flatMap((part) =>
      findMissingFields(part.fields, last).flatMap((lack) => remains(part, lack, { after, clean })),
    );
}

function remains(
  part: Part,
  { location: place, value }: { readonly location: readonly string[]; readonly value: Json },
  { after, clean }: Pick<CheckedObjects, "after" | "clean">,
): readonly string[] {
  const there = valueIn(after, place);
  if (there === undefined || !holdsValue(there, value)) return [];
  // The server itself adds some empty maps to built-in kinds.
  if (isJsonEqual(there, valueIn(clean, place))) return [];
  return [`${part.owned}: ${place.join(" ")} = ${JSON.stringify(there)} remains`];
}

/**
 * Whether any part of a dropped value remains. A map may stay for another manager's keys, but an
 * empty map counts as remaining.
 */
function holdsValue(there: Json, value: Json): boolean {
  if (isJsonObject(there) && isJsonObject(value)) {
    const isBare = Object.keys(there).length === 0;
    return (
      isBare ||
      Object.keys(value).some((name) => {
        const [left, right] = [there[name], value[name]];
        return left !== undefined && right !== undefined && holdsValue(left, right);
      })
    );
  }
  return isJsonEqual(there, value);
}

/**
 * Finds foreign additions that remain, except those that the server has merged into
 * `ancient-changes`.
 */
function findAdditions(before: JsonObject, after: JsonObject): readonly string[] {
  const merged = [before, after].flatMap((object) => ownedPaths(object, "ancient-changes Update"));
  return addedPlaces(withoutBookkeeping(after), [])
    .filter(
      (place) =>
        !merged.some(
          (path) => path.endsWith(`.${place.at(-1)}`) || path.endsWith(`["${place.at(-1)}"]`),
        ),
    )
    .filter((place) => !isForgotten(place.join("."), after))
    .map((place) => `the foreign addition at ${place.join(" ")} remains`);
}

/** Whether a label lost its owner when the server merged the oldest managers. */
function isForgotten(path: string, object: JsonObject): boolean {
  return path.includes("labels.many-") && ownersOf(object, path).length === 0;
}

function addedPlaces(value: Json, place: readonly string[]): readonly (readonly string[])[] {
  if (Array.isArray(value)) {
    return value.flatMap((item: Json, index) => addedPlaces(item, [...place, String(index)]));
  }
  if (isJsonObject(value)) {
    return Object.entries(value).flatMap(([name, child]) =>
      /^(?:zz|many-)/.test(name) ? [[...place, name]] : addedPlaces(child, [...place, name]),
    );
  }
  return typeof value === "string" && /^zz/i.test(value) ? [[...place, value]] : [];
}

/** Keeps only the labels and annotations of the metadata. */
function withoutBookkeeping(object: JsonObject): JsonObject {
  const metadata = isJsonObject(object["metadata"]) ? object["metadata"] : {};
  const { labels = {}, annotations = {} } = metadata;
  return { ...object, metadata: { labels, annotations } };
}

/** Finds changes to allowed managers' entries and to protected fields. */
function findLost(before: JsonObject, after: JsonObject): readonly string[] {
  const kept = entriesOf(before).filter(
    (name) => name.startsWith(`${ALLOWED} `) || name === "operator Update status",
  );
  const entries = kept.flatMap((name) =>
    isJsonEqual(entryOf(before, name) ?? null, entryOf(after, name) ?? null)
      ? []
      : [`the entry of ${name} has changed: ${JSON.stringify(entryOf(after, name))}`],
  );
  const values = [
    ["status", "phase"],
    ["metadata", "finalizers"],
    ["spec", "clusterIP"],
  ].flatMap((place) => {
    const [was, is] = [valueIn(before, place), valueIn(after, place)];
    return isJsonEqual(was ?? null, is ?? null) ? [] : [`${place.join(" ")} has changed`];
  });
  const bad =
    listAt(after, "metadata", "managedFields").length === 0 ? ["no ownership is left"] : [];
  return [...entries, ...values, ...bad];
}

function allowedOwned(object: JsonObject): readonly string[] {
  return entriesOf(object)
    .filter((name) => name.startsWith(`${ALLOWED} `))
    .flatMap((name) => ownedPaths(object, name));
}

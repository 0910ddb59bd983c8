import {
  differenceSets,
  type FieldSet,
  intersectSets,
  isEmptySet,
  sortedNodes,
  unionSets,
} from "../../../../src/core/drift/ownership/fields/field-set.ts";
import type { FieldPath } from "../../../../src/core/drift/ownership/fields/path.ts";
import { compareText } from "../../../../src/core/model/base/text.ts";
import { StatusError } from "../../base/status-error.ts";
import type { Comparison } from "../values/comparison.ts";
import { formatFieldPath } from "../values/field-sets.ts";

/** A parsed entry of `metadata.managedFields`. */
export interface Manager {
  readonly name: string;
  readonly operation: "Apply" | "Update";
  /** Empty for the main resource. */
  readonly subresource: string;
  readonly apiVersion: string;
  /** Seconds since 1970; `undefined` for an entry without a time. */
  readonly timeSeconds: number | undefined;
  readonly fields: FieldSet;
}

/** Keyed by `managerIdentity`. */
export type Managers = ReadonlyMap<string, Manager>;

export const NO_MANAGERS: Managers = new Map();

export type ManagerIdentity = Pick<Manager, "name" | "operation" | "subresource" | "apiVersion">;

/**
 * The key of an entry. For Apply it excludes the API version. The server also sorts by this key
 * when times are equal.
 */
export function managerIdentity({
  name,
  operation,
  subresource,
  apiVersion,
}: ManagerIdentity): string {
  return JSON.stringify({
    ...(name === "" ? {} : { manager: name }),
    operation,
    ...(operation === "Apply" ? {} : { apiVersion }),
    ...(subresource === "" ? {} : { subresource }),
  });
}

/** The manager of the fields that an object had before ownership was tracked. */
export const UNKNOWN_MANAGER = "before-first-apply";

/**
 * Removes the fields that a write touched from all managers except `writerIdentity`. Managers left
 * without fields are dropped.
 */
export function removeChangedFields(
  managers: Managers,
  changes: Comparison,
  writerIdentity: string,
): Managers {
  const touchedFields = unionSets(unionSets(changes.added, changes.modified), changes.removed);
  const remainingManagers = new Map<string, Manager>();
  for (const [identity, manager] of managers) {
    const isUntouched =
      identity === writerIdentity || isEmptySet(intersectSets(touchedFields, manager.fields));
    const fields = isUntouched ? manager.fields : differenceSets(manager.fields, touchedFields);
    if (!isEmptySet(fields)) {
      remainingManagers.set(identity, isUntouched ? manager : { ...manager, fields });
    }
  }
  return remainingManagers;
}

const UPDATERS_MAX = 10;
const BUCKET_NAME = "ancient-changes";

/**
 * Keeps at most ten Update entries, by merging the oldest of each API version into one "bucket"
 * entry named `ancient-changes`. Merging starts at the second-oldest entry of a version, because a
 * single entry would only be renamed.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management
 */
export function capUpdateManagers(managers: Managers): Managers {
  const updaters = [...managers]
    .filter(([, manager]) => manager.operation === "Update")
    .toSorted(compareAge);
  if (updaters.length <= UPDATERS_MAX) return managers;
  const result = new Map(managers);
  const oldestByVersion = new Map<string, string>();
  let count = updaters.length;
  for (const [identity, manager] of updaters) {
    if (count <= UPDATERS_MAX) break;
    const first = oldestByVersion.get(manager.apiVersion);
    if (first === undefined) {
      oldestByVersion.set(manager.apiVersion, identity);
      continue;
    }
    moveToBucket(result, { first, identity, manager });
    count -= 1;
  }
  return result;
}

/** Merges an entry into its bucket. A new bucket also absorbs `first`, the oldest entry. */
function moveToBucket(
  result: Map<string, Manager>,
  { first, identity, manager }: { first: string; identity: string; manager: Manager },
): void {
  const bucketIdentity: ManagerIdentity = {
    name: BUCKET_NAME,
    operation: "Update",
    apiVersion: manager.apiVersion,
    subresource: "",
  };
  const bucketKey = managerIdentity(bucketIdentity);
  const baseEntry = result.get(bucketKey) ?? result.get(first);
  if (!result.has(bucketKey)) result.delete(first);
  result.delete(identity);
  const fields =
    baseEntry === undefined ? manager.fields : unionSets(manager.fields, baseEntry.fields);
  result.set(bucketKey, { ...manager, ...bucketIdentity, fields });
}

function compareAge([a, first]: [string, Manager], [b, second]: [string, Manager]): number {
  return (first.timeSeconds ?? 0) - (second.timeSeconds ?? 0) || compareText(a, b);
}

/** The fields that an apply would take from another manager. */
export interface Conflict {
  readonly manager: Manager;
  readonly fields: FieldSet;
}

/**
 * The 409 for a conflicting apply, with one cause for each field. The real server lists managers in
 * arbitrary order. This keeps the given order.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#conflicts
 */
export function conflictError(conflicts: readonly Conflict[]): StatusError {
  const groups = conflicts.map(({ manager, fields }) => ({
    name: formatManager(manager),
    paths: pathsInServerOrder(fields, []).map(formatFieldPath),
  }));
  const causes = groups.flatMap(({ name, paths }) =>
    paths.map((field) => ({
      reason: "FieldManagerConflict",
      message: `conflict with ${name}`,
      field,
    })),
  );
  const message = `Apply failed with ${causes.length} conflict${causes.length === 1 ? "" : "s"}: ${formatConflicts(groups)}`;
  return new StatusError(409, { reason: "Conflict", message, details: { causes } });
}

interface ManagerConflicts {
  readonly name: string;
  readonly paths: readonly string[];
}

function formatConflicts(groups: readonly ManagerConflicts[]): string {
  const [firstGroup] = groups;
  if (firstGroup !== undefined && groups.length === 1 && firstGroup.paths.length === 1) {
    return `conflict with ${firstGroup.name}: ${firstGroup.paths.join("")}`;
  }
  return groups
    .flatMap(({ name, paths }) => [`conflicts with ${name}:`, ...paths.map((path) => `- ${path}`)])
    .join("\n");
}

function formatManager({ name, operation, subresource, apiVersion }: Manager): string {
  const subresourcePhrase =
    subresource === "" ? "" : ` with subresource ${JSON.stringify(subresource)}`;
  const versionPhrase = operation === "Update" ? ` using ${apiVersion}` : "";
  return `${JSON.stringify(name)}${subresourcePhrase}${versionPhrase}`;
}

/**
 * The paths of a set in the real server's order: all paths that end at one level, then the deeper
 * ones.
 */
function pathsInServerOrder(set: FieldSet, prefix: FieldPath): readonly FieldPath[] {
  const nodes = sortedNodes(set);
  return [
    ...nodes.filter(({ isMember }) => isMember).map(({ element }) => [...prefix, element]),
    ...nodes.flatMap(({ element, children }) => pathsInServerOrder(children, [...prefix, element])),
  ];
}

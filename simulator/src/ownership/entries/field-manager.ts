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
  /** The subresource through which the manager wrote. Empty for the object itself. */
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
 * The key that distinguishes one `managedFields` entry from another. For an Apply entry it excludes the
 * API version. The real server also sorts entries with equal times by this key.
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

const UPDATE_ENTRIES_MAX = 10;
const ANCIENT_CHANGES_MANAGER = "ancient-changes";

/**
 * Keeps at most ten Update entries in `managedFields`, by merging the oldest entries of each API version
 * into one entry named `ancient-changes`. Merging starts at the second-oldest entry of a version,
 * because merging a single entry would only rename it.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management
 */
export function capUpdateManagers(managers: Managers): Managers {
  const updateEntries = [...managers]
    .filter(([, manager]) => manager.operation === "Update")
    .toSorted(compareAge);
  if (updateEntries.length <= UPDATE_ENTRIES_MAX) return managers;
  const cappedManagers = new Map(managers);
  const oldestByVersion = new Map<string, string>();
  let updateEntryCount = updateEntries.length;
  for (const [identity, manager] of updateEntries) {
    if (updateEntryCount <= UPDATE_ENTRIES_MAX) break;
    const oldestIdentity = oldestByVersion.get(manager.apiVersion);
    if (oldestIdentity === undefined) {
      oldestByVersion.set(manager.apiVersion, identity);
      continue;
    }
    mergeIntoAncientChanges(cappedManagers, { oldestIdentity, identity, manager });
    updateEntryCount -= 1;
  }
  return cappedManagers;
}

/**
 * Merges one entry into the `ancient-changes` entry of its API version. If there is no
 * `ancient-changes` entry yet, the entry `oldestIdentity` is merged into it too.
 */
function mergeIntoAncientChanges(
  managers: Map<string, Manager>,
  {
    oldestIdentity,
    identity,
    manager,
  }: { oldestIdentity: string; identity: string; manager: Manager },
): void {
  const ancientIdentity: ManagerIdentity = {
    name: ANCIENT_CHANGES_MANAGER,
    operation: "Update",
    apiVersion: manager.apiVersion,
    subresource: "",
  };
  const ancientKey = managerIdentity(ancientIdentity);
  const baseEntry = managers.get(ancientKey) ?? managers.get(oldestIdentity);
  if (!managers.has(ancientKey)) managers.delete(oldestIdentity);
  managers.delete(identity);
  const fields =
    baseEntry === undefined ? manager.fields : unionSets(manager.fields, baseEntry.fields);
  managers.set(ancientKey, { ...manager, ...ancientIdentity, fields });
}

function compareAge([keyA, a]: [string, Manager], [keyB, b]: [string, Manager]): number {
  return (a.timeSeconds ?? 0) - (b.timeSeconds ?? 0) || compareText(keyA, keyB);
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

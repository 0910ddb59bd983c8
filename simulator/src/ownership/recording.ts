import {
  differenceSets,
  EMPTY_SET,
  type FieldSet,
  fieldSetOf,
  intersectSets,
  isEmptySet,
  unionSets,
} from "../../../src/core/drift/ownership/fields/field-set.ts";
import { compareText } from "../../../src/core/model/base/text.ts";
import { isJsonEqual, type JsonObject } from "../../../src/core/model/object/json.ts";
import { apiVersionOf } from "../../../src/core/model/object/object-id.ts";
import { unclassifiedError } from "../base/status-error.ts";
import {
  type Conflict,
  capUpdateManagers,
  type Manager,
  type ManagerIdentity,
  type Managers,
  managerIdentity,
  NO_MANAGERS,
  removeChangedFields,
} from "./entries/field-manager.ts";
import {
  type Endpoint,
  ownableFieldsOf,
  type TrackedResource,
  type Writer,
} from "./tracked-resource.ts";
import { type Comparison, compareValues } from "./values/comparison.ts";
import { collapseAtomicPaths, fieldPathOf, toFieldSet } from "./values/field-sets.ts";
import { mergeValues } from "./values/merge.ts";
import { pruneDroppedFields } from "./values/pruning.ts";

/** The inputs of an apply. */
interface ApplyInput extends Writer {
  readonly live: JsonObject;
  readonly config: JsonObject;
}

/** The result of an apply, as if it were forced. */
interface ApplyResult {
  readonly object: JsonObject;
  /** The managers after conflicting fields were taken from their owners. */
  readonly managers: Managers;
  /**
   * The other managers' fields that this apply changes, sorted by manager identity. If there are any,
   * the apply needs `force`.
   */
  readonly conflicts: readonly Conflict[];
}

/**
 * Merges an applied configuration and computes the new ownership.
 * @throws {StatusError} 500 if a custom resource has a `managedFields` entry whose API version is
 * not in its CRD.
 */
export function recordApply(liveManagers: Managers, apply: ApplyInput): ApplyResult {
  const { live, config, resource, now } = apply;
  const managers = requireReconciledManagers(liveManagers, resource);
  const writerIdentity = identityOf(apply, "Apply");
  const applierKey = managerIdentity(writerIdentity);
  const previousEntry = managers.get(applierKey);
  const fields = ownableFieldsOf(toFieldSet(config, resource.schema), apply);
  const managersWithApplier = new Map<string, Manager>([
    ...managers,
    [applierKey, { ...writerIdentity, timeSeconds: previousEntry?.timeSeconds, fields }],
  ]);
  const otherFieldSets = [...managers].flatMap(([otherIdentity, otherManager]) =>
    otherIdentity === applierKey ? [] : [otherManager.fields],
  );
  const merged = mergeValues(live, config, resource.schema);
  const object = pruneDroppedFields(
    merged,
    { previousFields: previousEntry?.fields ?? EMPTY_SET, applierFields: fields, otherFieldSets },
    resource.schema,
  );
  const comparison = compareValues(live, object, resource.schema);
  const changes = trackedChanges(comparison, apply);
  const changedFields = unionSets(changes.added, changes.modified);
  const remainingManagers = new Map(removeChangedFields(managersWithApplier, changes, applierKey));
  const ownableFields = withoutNeverOwned(fields);
  const timeSeconds = isJsonEqual(live, object)
    ? previousEntry?.timeSeconds
    : Math.floor(now / 1000);
  if (isEmptySet(ownableFields)) remainingManagers.delete(applierKey);
  else remainingManagers.set(applierKey, { ...writerIdentity, timeSeconds, fields: ownableFields });
  return {
    object,
    managers: remainingManagers,
    conflicts: findConflicts(managersWithApplier, { identity: applierKey, changedFields }),
  };
}

function requireReconciledManagers(managers: Managers, resource: TrackedResource): Managers {
  const reconciled = reconcileWithSchema(managers, resource);
  if (reconciled.kind === "reconciled") return reconciled.managers;
  const message = `request to convert CR to an invalid group/version: ${reconciled.apiVersion}`;
  throw unclassifiedError(message);
}

function findConflicts(
  managers: Managers,
  { identity, changedFields }: { readonly identity: string; readonly changedFields: FieldSet },
): readonly Conflict[] {
  return [...managers]
    .filter(([otherIdentity]) => otherIdentity !== identity)
    .toSorted(([a], [b]) => compareText(a, b))
    .map(([, manager]) => ({ manager, fields: intersectSets(manager.fields, changedFields) }))
    .filter(({ fields }) => !isEmptySet(fields));
}

/** The inputs of any write other than an apply. */
interface UpdateInput extends Writer {
  readonly live: JsonObject;
  readonly next: JsonObject;
}

/**
 * Computes field ownership after an update. The updating manager gains the fields that it added or
 * changed, and all other managers lose the fields that it touched. The time of its entry changes only if
 * it gained a field. All ownership is dropped if a custom resource has an entry whose API version
 * is not in its CRD.
 */
export function recordUpdate(managers: Managers, update: UpdateInput): Managers {
  const { live, next, resource, now } = update;
  const reconciled = reconcileWithSchema(managers, resource);
  if (reconciled.kind === "unknown-version") return NO_MANAGERS;
  const changes = trackedChanges(compareValues(live, next, resource.schema), update);
  // The last argument names a manager that keeps its fields. Pass none, so that the updating manager
  // also loses the fields that it removed.
  const remainingManagers = removeChangedFields(reconciled.managers, changes, "");
  const gainedFields = withoutNeverOwned(unionSets(changes.modified, changes.added));
  if (isEmptySet(gainedFields)) return capUpdateManagers(remainingManagers);
  const writerIdentity = identityOf(update, "Update");
  const identity = managerIdentity(writerIdentity);
  const previousEntry = remainingManagers.get(identity);
  const fields =
    previousEntry === undefined ? gainedFields : unionSets(gainedFields, previousEntry.fields);
  const timeSeconds = Math.floor(now / 1000);
  return capUpdateManagers(
    new Map([...remainingManagers, [identity, { ...writerIdentity, timeSeconds, fields }]]),
  );
}

/**
 * Limits a comparison to the fields that can be owned through this endpoint (the object itself or a
 * subresource).
 */
function trackedChanges(changes: Comparison, endpoint: Endpoint): Comparison {
  return {
    added: ownableFieldsOf(changes.added, endpoint),
    modified: ownableFieldsOf(changes.modified, endpoint),
    removed: ownableFieldsOf(changes.removed, endpoint),
  };
}

/**
 * The managers after their fields were adapted to the current schema, or the unknown API version of an
 * entry that made this impossible.
 */
type ReconciledManagers =
  | { readonly kind: "reconciled"; readonly managers: Managers }
  | { readonly kind: "unknown-version"; readonly apiVersion: string };

/**
 * Adapts the managers' field sets to the current schema. For a built-in kind, entries of an
 * unserved version are dropped. For a custom kind, a version that the CRD lacks is an error.
 */
function reconcileWithSchema(managers: Managers, resource: TrackedResource): ReconciledManagers {
  const reconciled = new Map<string, Manager>();
  for (const [identity, manager] of managers) {
    const { apiVersion, fields } = manager;
    if (isKnownVersion(apiVersion, resource)) {
      const collapsedFields = collapseAtomicPaths(fields, resource.schema);
      reconciled.set(
        identity,
        collapsedFields === fields ? manager : { ...manager, fields: collapsedFields },
      );
    } else if (resource.isCustom) return { kind: "unknown-version", apiVersion };
  }
  return { kind: "reconciled", managers: reconciled };
}

/** Whether a `managedFields` entry of this resource may have this API version. */
export function isKnownVersion(
  apiVersion: string,
  { group, version, versions, isCustom }: TrackedResource,
): boolean {
  if (apiVersion === apiVersionOf({ group, version })) return true;
  if (versions === undefined) return isCustom && apiVersion.startsWith(`${group}/`);
  return versions.some((each) => apiVersionOf({ group, version: each }) === apiVersion);
}

const SYSTEM_METADATA_FIELDS = [
  "name",
  "namespace",
  "creationTimestamp",
  "selfLink",
  "uid",
  "clusterName",
  "generation",
  "managedFields",
  "resourceVersion",
];

/** The fields that identify an object, and server-set metadata, which no entry ever owns. */
const NEVER_OWNED = fieldSetOf([
  ...["apiVersion", "kind", "metadata"].map((name) => fieldPathOf(name)),
  ...SYSTEM_METADATA_FIELDS.map((name) => fieldPathOf("metadata", name)),
]);

/**
 * Removes the paths in `NEVER_OWNED` from a set. Other paths below `metadata`, such as labels, are kept.
 */
function withoutNeverOwned(set: FieldSet): FieldSet {
  return differenceSets(set, NEVER_OWNED);
}

function identityOf(
  { manager, subresource, resource }: Writer,
  operation: ManagerIdentity["operation"],
): ManagerIdentity {
  const name = manager === "" ? "unknown" : manager;
  return { name, operation, subresource, apiVersion: apiVersionOf(resource) };
}

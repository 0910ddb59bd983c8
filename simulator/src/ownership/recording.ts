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
import { internalError } from "../base/status-error.ts";
import {
  type Conflict,
  type Identity,
  limitUpdaters,
  type Manager,
  type Managers,
  managerIdentity,
  NO_MANAGERS,
  removeChangedFields,
} from "./entries/field-manager.ts";
import {
  type Endpoint,
  type TrackedResource,
  trackedPart,
  type Writer,
} from "./tracked-resource.ts";
import { type Comparison, compareValues } from "./values/comparison.ts";
import { fieldPathOf, fitSet, ownedSet } from "./values/field-sets.ts";
import { mergeValues } from "./values/merge.ts";
import { pruneDropped } from "./values/pruning.ts";

/** The inputs of an apply. */
interface ApplyRecord extends Writer {
  readonly live: JsonObject;
  readonly config: JsonObject;
}

/** The result of an apply, as if it were forced. */
interface Applied {
  readonly object: JsonObject;
  /** The managers after conflicting fields were taken from their owners. */
  readonly managers: Managers;
  /** Sorted by manager identity. If there are any, the apply needs `force`. */
  readonly conflicts: readonly Conflict[];
}

/**
 * Merges an applied configuration and computes the new ownership.
 * @throws {StatusError} 500 if a custom resource has an entry of an unknown version.
 */
export function recordApply(before: Managers, apply: ApplyRecord): Applied {
  const { live, config, resource, now } = apply;
  const managers = readableManagers(before, resource);
  const self = identityOf(apply, "Apply");
  const identity = managerIdentity(self);
  const last = managers.get(identity);
  const fields = trackedPart(ownedSet(config, resource.schema), apply);
  const claimed = new Map<string, Manager>([
    ...managers,
    [identity, { ...self, seconds: last?.seconds, fields }],
  ]);
  const others = [...managers].flatMap(([other, each]) =>
    other === identity ? [] : [each.fields],
  );
  const merged = mergeValues(live, config, resource.schema);
  const object = pruneDropped(
    merged,
    { last: last?.fields ?? EMPTY_SET, own: fields, others },
    resource.schema,
  );
  const compared = compareValues(live, object, resource.schema);
  const changes = trackedChanges(compared, apply);
  const changed = unionSets(changes.added, changes.modified);
  const remaining = new Map(removeChangedFields(claimed, changes, identity));
  const stripped = withoutNeverOwned(fields);
  const seconds = isJsonEqual(live, object) ? last?.seconds : Math.floor(now / 1000);
  if (isEmptySet(stripped)) remaining.delete(identity);
  else remaining.set(identity, { ...self, seconds, fields: stripped });
  return { object, managers: remaining, conflicts: findConflicts(claimed, { identity, changed }) };
}

function readableManagers(managers: Managers, resource: TrackedResource): Managers {
  const current = currentManagers(managers, resource);
  if (current.kind === "managers") return current.managers;
  const message = `request to convert CR to an invalid group/version: ${current.apiVersion}`;
  throw internalError(message);
}

function findConflicts(
  managers: Managers,
  { identity, changed }: { readonly identity: string; readonly changed: FieldSet },
): readonly Conflict[] {
  return [...managers]
    .filter(([other]) => other !== identity)
    .toSorted(([a], [b]) => compareText(a, b))
    .map(([, manager]) => ({ manager, fields: intersectSets(manager.fields, changed) }))
    .filter(({ fields }) => !isEmptySet(fields));
}

/** The inputs of any write other than an apply. */
interface UpdateRecord extends Writer {
  readonly live: JsonObject;
  readonly next: JsonObject;
}

/**
 * Computes ownership after an update. The updater gains the fields that it added or changed, and
 * all other managers lose the fields that it touched. Its time changes only if it gained a field.
 *
 * All ownership is dropped if a custom resource has an entry of an unknown version.
 */
export function recordUpdate(managers: Managers, update: UpdateRecord): Managers {
  const { live, next, resource, now } = update;
  const current = currentManagers(managers, resource);
  if (current.kind === "unknown") return NO_MANAGERS;
  const changes = trackedChanges(compareValues(live, next, resource.schema), update);
  const remaining = removeChangedFields(current.managers, changes, "");
  const taken = withoutNeverOwned(unionSets(changes.modified, changes.added));
  if (isEmptySet(taken)) return limitUpdaters(remaining);
  const self = identityOf(update, "Update");
  const identity = managerIdentity(self);
  const before = remaining.get(identity);
  const fields = before === undefined ? taken : unionSets(taken, before.fields);
  const seconds = Math.floor(now / 1000);
  return limitUpdaters(new Map([...remaining, [identity, { ...self, seconds, fields }]]));
}

/** Limits a comparison to the fields that this endpoint can write. */
function trackedChanges(changes: Comparison, endpoint: Endpoint): Comparison {
  return {
    added: trackedPart(changes.added, endpoint),
    modified: trackedPart(changes.modified, endpoint),
    removed: trackedPart(changes.removed, endpoint),
  };
}

/** The managers under the current schema, or the unknown version that prevents computing them. */
type Current =
  | { readonly kind: "managers"; readonly managers: Managers }
  | { readonly kind: "unknown"; readonly apiVersion: string };

/**
 * Adapts the managers' field sets to the current schema. For a built-in kind, entries of an
 * unserved version are dropped. For a custom kind, a version that the CRD lacks is an error.
 */
function currentManagers(managers: Managers, resource: TrackedResource): Current {
  const current = new Map<string, Manager>();
  for (const [identity, manager] of managers) {
    const { apiVersion, fields } = manager;
    if (isKnownVersion(apiVersion, resource)) {
      const fitted = fitSet(fields, resource.schema);
      current.set(identity, fitted === fields ? manager : { ...manager, fields: fitted });
    } else if (resource.isCustom) return { kind: "unknown", apiVersion };
  }
  return { kind: "managers", managers: current };
}

/** Whether an entry may have this API version. */
export function isKnownVersion(
  apiVersion: string,
  { group, version, versions, isCustom }: TrackedResource,
): boolean {
  if (apiVersion === apiVersionOf({ group, version })) return true;
  if (versions === undefined) return isCustom && apiVersion.startsWith(`${group}/`);
  return versions.some((each) => apiVersionOf({ group, version: each }) === apiVersion);
}

const OF_METADATA = [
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

/** Identity fields and server-set metadata, which no entry ever owns. */
const NEVER_OWNED = fieldSetOf([
  ...["apiVersion", "kind", "metadata"].map((name) => fieldPathOf(name)),
  ...OF_METADATA.map((name) => fieldPathOf("metadata", name)),
]);

/** Removes the paths that are never owned. Other children of `metadata` are kept. */
function withoutNeverOwned(set: FieldSet): FieldSet {
  return differenceSets(set, NEVER_OWNED);
}

function identityOf(
  { manager, subresource, resource }: Writer,
  operation: Identity["operation"],
): Identity {
  const name = manager === "" ? "unknown" : manager;
  return { name, operation, subresource, apiVersion: apiVersionOf(resource) };
}

import { compareText } from "../../core/base/text.ts";
import { isJsonEqual, type JsonObject } from "../../core/object/json.ts";
import { apiVersionOf } from "../../core/object/object-id.ts";
import {
  differenceSets,
  EMPTY_SET,
  type FieldSet,
  fieldSetOf,
  intersectSets,
  isEmptySet,
  unionSets,
} from "../../core/ownership/fields/field-set.ts";
import { internalError } from "../base/status-error.ts";
import {
  type Conflict,
  giveWay,
  type Identity,
  limitUpdaters,
  type Manager,
  type Managers,
  managerIdentity,
  NOBODY,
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

/** A configuration that somebody applies. */
interface ApplyRecord extends Writer {
  readonly live: JsonObject;
  readonly config: JsonObject;
}

/** What an apply makes of an object, and of whom it takes fields. */
interface Applied {
  readonly object: JsonObject;
  /** After everybody gave way. */
  readonly managers: Managers;
  /** By identity of the managers. Not empty: carried out only when forced. */
  readonly conflicts: readonly Conflict[];
}

/**
 * Merges a configuration and says who owns what afterwards.
 * @throws {StatusError} 500 when a custom kind has an entry of a version that it does not know.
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
  const left = new Map(giveWay(claimed, changes, identity));
  const stripped = withoutNeverOwned(fields);
  const seconds = isJsonEqual(live, object) ? last?.seconds : Math.floor(now / 1000);
  if (isEmptySet(stripped)) left.delete(identity);
  else left.set(identity, { ...self, seconds, fields: stripped });
  return { object, managers: left, conflicts: findConflicts(claimed, { identity, changed }) };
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

/** A write by someone who does not apply. */
interface UpdateRecord extends Writer {
  readonly live: JsonObject;
  readonly next: JsonObject;
}

/**
 * Who owns what after an update: the updater takes what it added or changed, and everybody loses what it touched. Its time
 * is the last time at which it took something. Nobody owns anything when a custom kind has an entry of a version that it does not know.
 */
export function recordUpdate(managers: Managers, update: UpdateRecord): Managers {
  const { live, next, resource, now } = update;
  const current = currentManagers(managers, resource);
  if (current.kind === "unknown") return NOBODY;
  const changes = trackedChanges(compareValues(live, next, resource.schema), update);
  const left = giveWay(current.managers, changes, "");
  const taken = withoutNeverOwned(unionSets(changes.modified, changes.added));
  if (isEmptySet(taken)) return limitUpdaters(left);
  const self = identityOf(update, "Update");
  const identity = managerIdentity(self);
  const before = left.get(identity);
  const fields = before === undefined ? taken : unionSets(taken, before.fields);
  const seconds = Math.floor(now / 1000);
  return limitUpdaters(new Map([...left, [identity, { ...self, seconds, fields }]]));
}

/** The part of a comparison that a write through this endpoint can bring about. */
function trackedChanges(changes: Comparison, endpoint: Endpoint): Comparison {
  return {
    added: trackedPart(changes.added, endpoint),
    modified: trackedPart(changes.modified, endpoint),
    removed: trackedPart(changes.removed, endpoint),
  };
}

/** The managers of an object as its kind is now, or the version of which a custom kind knows nothing any more. */
type Current =
  | { readonly kind: "managers"; readonly managers: Managers }
  | { readonly kind: "unknown"; readonly apiVersion: string };

/**
 * The managers with their sets as the present schema sees them. Of a built-in kind entries of a version that is not served are
 * dropped; an object of a custom kind cannot be seen in a version that its definition does not name.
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

/** Whether an entry of the version can be there. */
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

/** What an entry never holds: what the server sets itself, and who the object is. */
const NEVER_OWNED = fieldSetOf([
  ...["apiVersion", "kind", "metadata"].map((name) => fieldPathOf(name)),
  ...OF_METADATA.map((name) => fieldPathOf("metadata", name)),
]);

/** The set without paths that nobody owns. Below `metadata` the rest stays. */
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

import {
  differenceSets,
  fieldSetOf,
  hasPath,
  isEmptySet,
} from "../../../src/core/drift/ownership/fields/field-set.ts";
import type { FieldPath } from "../../../src/core/drift/ownership/fields/path.ts";
import {
  isJsonEqual,
  type Json,
  type JsonObject,
  objectAt,
  textAt,
  valueAt,
} from "../../../src/core/model/object/json.ts";
import { apiVersionOf } from "../../../src/core/model/object/object-id.ts";
import { unclassifiedError } from "../base/status-error.ts";
import { createSchema } from "../schema/schema.ts";
import {
  conflictError,
  type Manager,
  type Managers,
  managerIdentity,
  NO_MANAGERS,
  UNKNOWN_MANAGER,
} from "./entries/field-manager.ts";
import { managersOf, withManagers } from "./entries/managed-fields.ts";
import { isKnownVersion, recordApply, recordUpdate } from "./recording.ts";
import type { TrackedResource, Writer } from "./tracked-resource.ts";
import { fieldPathOf } from "./values/field-sets.ts";

interface ScaleWrite extends Writer {
  /** The object that is scaled. */
  readonly live: JsonObject;
}

interface ScaleUpdate extends ScaleWrite {
  readonly next: JsonObject;
}

interface ScaleApply extends ScaleWrite {
  /** An apply configuration that has only the replica count. */
  readonly config: JsonObject;
  readonly force: boolean;
}

const SCALE: TrackedResource = {
  group: "autoscaling",
  version: "v1",
  kind: "Scale",
  isCustom: false,
  subresources: [],
  schema: createSchema({
    type: "object",
    properties: new Map([
      [
        "spec",
        createSchema({
          type: "object",
          properties: new Map([["replicas", createSchema({ type: "integer" })]]),
        }),
      ],
    ]),
  }),
};

/**
 * Sets the `managedFields` of `next` after an update of `scale`, which the server tracks on the
 * `Scale` object. Unowned replicas stay unowned, and a count of 0 cannot be owned.
 */
export function trackScaleUpdate(update: ScaleUpdate): JsonObject {
  const { live, next, resource } = update;
  const { parent, owners } = ownersOf(update);
  const scale =
    owners.size === 0
      ? NO_MANAGERS
      : recordUpdate(owners, {
          ...update,
          resource: SCALE,
          live: scaleOf(live, resource),
          next: scaleOf(next, resource),
        });
  return withManagers(next, ownersAfterScale({ parent, scale }, resource));
}

/**
 * Applies a replica count through `scale`. The count becomes 0 if no manager sets it.
 * @throws {StatusError} 409 for conflicts. Like the real server, it throws 500 whenever a custom
 * resource would change.
 */
export function trackScaleApply(apply: ScaleApply): JsonObject {
  const { live, config, resource, subresource, manager, now, force } = apply;
  const liveScale = scaleOf(live, resource);
  const { parent, owners } = ownersOf(apply);
  const unknownWriter = { manager: UNKNOWN_MANAGER, resource: SCALE, subresource, now };
  if (owners.size === 0) rejectCustomKind(resource, FIRST_APPLY_FAILURE);
  const initialOwners =
    owners.size === 0
      ? recordUpdate(owners, { ...unknownWriter, live: {}, next: liveScale })
      : owners;
  const replicas = replicasOf(config, resource);
  const scaleConfig: JsonObject = replicas === undefined ? {} : { spec: { replicas } };
  const applyResult = recordApply(initialOwners, {
    resource: SCALE,
    subresource,
    manager,
    now,
    live: liveScale,
    config: scaleConfig,
  });
  if (applyResult.conflicts.length > 0 && !force) throw conflictError(applyResult.conflicts);
  if (!isJsonEqual(liveScale, applyResult.object)) {
    rejectCustomKind(resource, conversionFailure(config));
  }
  const next = withReplicas(live, resource, valueAt(applyResult.object, "spec", "replicas") ?? 0);
  const scale = applyResult.managers;
  return withManagers(next, ownersAfterScale({ parent, scale }, resource));
}

/** The managers of the scaled object (`parent`), and those of its replica count (`owners`). */
function ownersOf({ live, resource }: ScaleWrite): {
  readonly parent: Managers;
  readonly owners: Managers;
} {
  const parent = managersOf(live);
  return { parent, owners: scaleOwners(parent, resource) };
}

/** The part of a `Scale` that can be owned. Zero replicas are omitted, as in Go. */
function scaleOf(object: JsonObject, resource: TrackedResource): JsonObject {
  const replicas = replicasOf(object, resource) ?? 0;
  return { spec: replicas === 0 ? {} : { replicas } };
}

function replicasOf(object: JsonObject, { scale }: TrackedResource): Json | undefined {
  return valueAt(object, ...(scale?.specReplicas ?? []));
}

const FIRST_APPLY_FAILURE =
  "failed to create manager for existing fields: failed to convert live object (/; autoscaling/v1, Kind=Scale)";

function conversionFailure(config: JsonObject): string {
  const namespace = textAt(config, "metadata", "namespace") ?? "";
  const name = textAt(config, "metadata", "name") ?? "";
  return `failed to convert new object (${namespace}/${name}; autoscaling/v1, Kind=Scale)`;
}

function rejectCustomKind({ isCustom }: TrackedResource, failure: string): void {
  if (!isCustom) return;
  const detail = "request to convert CR to an invalid group/version: autoscaling/v1";
  throw unclassifiedError(`${failure} to proper version: ${detail}`);
}

const SCALE_VERSION = "autoscaling/v1";
const SCALE_REPLICAS_PATH = fieldPathOf("spec", "replicas");

/** The owners of an object's replica count, as managers of its `Scale`. */
function scaleOwners(parent: Managers, resource: TrackedResource): Managers {
  const path = replicasPath(resource);
  const owners = managersOfKnownVersions(parent, resource)
    .filter(({ fields }) => hasPath(fields, path))
    .map((manager): Manager => {
      return { ...manager, apiVersion: SCALE_VERSION, fields: fieldSetOf([SCALE_REPLICAS_PATH]) };
    });
  return new Map(owners.map((manager) => [managerIdentity(manager), manager]));
}

/**
 * Maps the managers of a `Scale` (`scale`) back to those of the scaled object (`parent`). Those
 * that lost the replicas lose that field, and new owners get a subresource entry. As on the real
 * server, such entries have no time, and an Update entry that keeps the replicas is split in two.
 */
function ownersAfterScale(
  { parent, scale }: { readonly parent: Managers; readonly scale: Managers },
  resource: TrackedResource,
): readonly Manager[] {
  const path = replicasPath(resource);
  const replicas = fieldSetOf([path]);
  const scaleManagers = new Map(scale);
  const existingManagers = managersOfKnownVersions(parent, resource).flatMap((manager) => {
    if (!hasPath(manager.fields, path)) return [manager];
    // An Update's identity includes its API version, which differs for `Scale`, so only Apply
    // entries match.
    if (scaleManagers.delete(managerIdentity(manager))) return [manager];
    const fields = differenceSets(manager.fields, replicas);
    return isEmptySet(fields) ? [] : [{ ...manager, fields }];
  });
  const newManagers = [...scaleManagers.values()]
    .filter(({ fields }) => hasPath(fields, SCALE_REPLICAS_PATH))
    .map((manager): Manager => {
      const apiVersion = apiVersionOf(resource);
      return { ...manager, apiVersion, timeSeconds: undefined, fields: replicas };
    });
  return [...existingManagers, ...newManagers];
}

function managersOfKnownVersions(
  managers: Managers,
  resource: TrackedResource,
): readonly Manager[] {
  return [...managers.values()].filter(({ apiVersion }) => isKnownVersion(apiVersion, resource));
}

function replicasPath(resource: TrackedResource): FieldPath {
  return fieldPathOf(...(resource.scale?.specReplicas ?? []));
}

/** Sets the replica count at the kind's scale path. */
export function withReplicas(
  object: JsonObject,
  { scale }: Pick<TrackedResource, "scale">,
  replicas: Json,
): JsonObject {
  return withValue(object, scale?.specReplicas ?? [], replicas);
}

function withValue(object: JsonObject, path: readonly string[], value: Json): JsonObject {
  const [field, ...remainingPath] = path;
  if (field === undefined) return object;
  if (remainingPath.length === 0) return { ...object, [field]: value };
  return { ...object, [field]: withValue(objectAt(object, field) ?? {}, remainingPath, value) };
}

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
 * Sets the `managedFields` of `next` after an update through the `scale` subresource. Like the real
 * server, it tracks ownership on the `Scale` object and maps the result back. If no manager owned the
 * replica count before, none does afterwards. A count of 0 cannot be owned, because a `Scale` omits it.
 */
export function trackScaleUpdate(update: ScaleUpdate): JsonObject {
  const { live, next, resource } = update;
  const { objectManagers, replicaOwners } = ownersOf(update);
  const scaleManagers =
    replicaOwners.size === 0
      ? NO_MANAGERS
      : recordUpdate(replicaOwners, {
          ...update,
          resource: SCALE,
          live: scaleOf(live, resource),
          next: scaleOf(next, resource),
        });
  return withManagers(next, managersAfterScale({ objectManagers, scaleManagers }, resource));
}

/**
 * Applies a replica count through `scale`. The count becomes 0 if no manager sets it.
 * @throws {StatusError} 409 for conflicts. Like the real server, it throws 500 whenever a custom
 * resource would change.
 */
export function trackScaleApply(apply: ScaleApply): JsonObject {
  const { live, config, resource, subresource, manager, now, force } = apply;
  const liveScale = scaleOf(live, resource);
  const { objectManagers, replicaOwners } = ownersOf(apply);
  const unknownWriter = { manager: UNKNOWN_MANAGER, resource: SCALE, subresource, now };
  if (replicaOwners.size === 0) rejectCustomKind(resource, FIRST_APPLY_FAILURE);
  const initialOwners =
    replicaOwners.size === 0
      ? recordUpdate(replicaOwners, { ...unknownWriter, live: {}, next: liveScale })
      : replicaOwners;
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
  const scaleManagers = applyResult.managers;
  return withManagers(next, managersAfterScale({ objectManagers, scaleManagers }, resource));
}

/** All managers of the scaled object, and those among them that own its replica count. */
function ownersOf({ live, resource }: ScaleWrite): {
  readonly objectManagers: Managers;
  readonly replicaOwners: Managers;
} {
  const objectManagers = managersOf(live);
  return { objectManagers, replicaOwners: scaleOwners(objectManagers, resource) };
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

/** Throws the real server's 500 for a custom kind, whose `Scale` it cannot convert during an apply. */
function rejectCustomKind({ isCustom }: TrackedResource, failure: string): void {
  if (!isCustom) return;
  const detail = "request to convert CR to an invalid group/version: autoscaling/v1";
  throw unclassifiedError(`${failure} to proper version: ${detail}`);
}

const SCALE_VERSION = "autoscaling/v1";
const SCALE_REPLICAS_PATH = fieldPathOf("spec", "replicas");

/** The owners of an object's replica count, as managers of its `Scale`. */
function scaleOwners(objectManagers: Managers, resource: TrackedResource): Managers {
  const path = replicasPath(resource);
  const replicaOwners = managersOfKnownVersions(objectManagers, resource)
    .filter(({ fields }) => hasPath(fields, path))
    .map((manager): Manager => {
      return { ...manager, apiVersion: SCALE_VERSION, fields: fieldSetOf([SCALE_REPLICAS_PATH]) };
    });
  return new Map(replicaOwners.map((manager) => [managerIdentity(manager), manager]));
}

/**
 * Maps the managers of a `Scale` back to `managedFields` entries of the scaled object. A manager that
 * lost the replica count loses that field, and a new owner gets an entry for the `scale` subresource. As
 * on the real server, new entries have no time, and an Update entry that keeps the replica count is
 * split in two.
 */
function managersAfterScale(
  {
    objectManagers,
    scaleManagers,
  }: { readonly objectManagers: Managers; readonly scaleManagers: Managers },
  resource: TrackedResource,
): readonly Manager[] {
  const path = replicasPath(resource);
  const replicasFieldSet = fieldSetOf([path]);
  const unmatchedScaleManagers = new Map(scaleManagers);
  const existingManagers = managersOfKnownVersions(objectManagers, resource).flatMap((manager) => {
    if (!hasPath(manager.fields, path)) return [manager];
    // An entry that still owns the count in the `Scale` stays unchanged. Only Apply entries match,
    // because an Update entry's identity includes the API version, which differs for a `Scale`.
    if (unmatchedScaleManagers.delete(managerIdentity(manager))) return [manager];
    const fields = differenceSets(manager.fields, replicasFieldSet);
    return isEmptySet(fields) ? [] : [{ ...manager, fields }];
  });
  const newManagers = [...unmatchedScaleManagers.values()]
    .filter(({ fields }) => hasPath(fields, SCALE_REPLICAS_PATH))
    .map((manager): Manager => {
      const apiVersion = apiVersionOf(resource);
      return { ...manager, apiVersion, timeSeconds: undefined, fields: replicasFieldSet };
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

import {
  isJsonEqual,
  type Json,
  type JsonObject,
  objectAt,
  textAt,
  valueAt,
} from "../../core/object/json.ts";
import { apiVersionOf } from "../../core/object/object-id.ts";
import {
  differenceSets,
  fieldSetOf,
  hasPath,
  isEmptySet,
} from "../../core/ownership/fields/field-set.ts";
import type { FieldPath } from "../../core/ownership/fields/path.ts";
import { internalError } from "../base/status-error.ts";
import { makeSchema } from "../schema/schema.ts";
import {
  conflictError,
  type Manager,
  type Managers,
  managerIdentity,
  NOBODY,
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
  /** An applied configuration of the object with nothing but the number of replicas. */
  readonly config: JsonObject;
  readonly force: boolean;
}

const SCALE: TrackedResource = {
  group: "autoscaling",
  version: "v1",
  kind: "Scale",
  isCustom: false,
  subresources: [],
  schema: makeSchema({
    type: "object",
    properties: new Map([
      [
        "spec",
        makeSchema({
          type: "object",
          properties: new Map([["replicas", makeSchema({ type: "integer" })]]),
        }),
      ],
    ]),
  }),
};

/**
 * `next` with its owners after an update of the scale, which the server tracks as one of the `Scale`: when nobody owns the replicas,
 * nobody does afterwards either, and a 0 is nothing that could be owned.
 */
export function trackScaleUpdate(update: ScaleUpdate): JsonObject {
  const { live, next, resource } = update;
  const { parent, owners } = ownersOf(update);
  const scale =
    owners.size === 0
      ? NOBODY
      : recordUpdate(owners, {
          ...update,
          resource: SCALE,
          live: scaleOf(live, resource),
          next: scaleOf(next, resource),
        });
  return withManagers(next, ownersAfterScale({ parent, scale }, resource));
}

/**
 * The live object with the applied number of replicas, 0 when nobody wants one.
 * @throws {StatusError} 409 for conflicts; 500 where the server itself fails, which is whenever a custom object would change.
 */
export function trackScaleApply(apply: ScaleApply): JsonObject {
  const { live, config, resource, subresource, manager, now, force } = apply;
  const before = scaleOf(live, resource);
  const { parent, owners } = ownersOf(apply);
  const unknown = { manager: UNKNOWN_MANAGER, resource: SCALE, subresource, now };
  if (owners.size === 0) refuseCustom(resource, FIRST_FAILURE);
  const known =
    owners.size === 0 ? recordUpdate(owners, { ...unknown, live: {}, next: before }) : owners;
  const replicas = replicasOf(config, resource);
  const scaleConfig: JsonObject = replicas === undefined ? {} : { spec: { replicas } };
  const applied = recordApply(known, {
    resource: SCALE,
    subresource,
    manager,
    now,
    live: before,
    config: scaleConfig,
  });
  if (applied.conflicts.length > 0 && !force) throw conflictError(applied.conflicts);
  if (!isJsonEqual(before, applied.object)) refuseCustom(resource, failureOf(config));
  const next = withReplicas(live, resource, valueAt(applied.object, "spec", "replicas") ?? 0);
  const scale = applied.managers;
  return withManagers(next, ownersAfterScale({ parent, scale }, resource));
}

function ownersOf({ live, resource }: ScaleWrite): {
  readonly parent: Managers;
  readonly owners: Managers;
} {
  const parent = managersOf(live);
  return { parent, owners: scaleOwners(parent, resource) };
}

/** The part of a `Scale` that can be owned. A 0 is left out, as in Go. */
function scaleOf(object: JsonObject, resource: TrackedResource): JsonObject {
  const replicas = replicasOf(object, resource) ?? 0;
  return { spec: replicas === 0 ? {} : { replicas } };
}

function replicasOf(object: JsonObject, { scale }: TrackedResource): Json | undefined {
  return valueAt(object, ...(scale?.specReplicas ?? []));
}

const FIRST_FAILURE =
  "failed to create manager for existing fields: failed to convert live object (/; autoscaling/v1, Kind=Scale)";

function failureOf(config: JsonObject): string {
  const namespace = textAt(config, "metadata", "namespace") ?? "";
  const name = textAt(config, "metadata", "name") ?? "";
  return `failed to convert new object (${namespace}/${name}; autoscaling/v1, Kind=Scale)`;
}

function refuseCustom({ isCustom }: TrackedResource, failure: string): void {
  if (!isCustom) return;
  const why = "request to convert CR to an invalid group/version: autoscaling/v1";
  throw internalError(`${failure} to proper version: ${why}`);
}

const SCALE_VERSION = "autoscaling/v1";
const IN_SCALE = fieldPathOf("spec", "replicas");

/** Who owns the number of replicas of an object, as owners of its `Scale`. */
function scaleOwners(parent: Managers, resource: TrackedResource): Managers {
  const path = replicasPath(resource);
  const owners = knownOf(parent, resource)
    .filter(({ fields }) => hasPath(fields, path))
    .map((manager): Manager => {
      return { ...manager, apiVersion: SCALE_VERSION, fields: fieldSetOf([IN_SCALE]) };
    });
  return new Map(owners.map((manager) => [managerIdentity(manager), manager]));
}

/**
 * The owners of an object after a write to its scale. Who does not own the replicas of the scale any more loses them; who owns
 * them newly has an entry of the subresource. As the server does it, such entries carry no time, and the entry of an
 * update that keeps the replicas is split in two.
 */
function ownersAfterScale(
  { parent, scale }: { readonly parent: Managers; readonly scale: Managers },
  resource: TrackedResource,
): readonly Manager[] {
  const path = replicasPath(resource);
  const replicas = fieldSetOf([path]);
  const scalers = new Map(scale);
  const kept = knownOf(parent, resource).flatMap((manager) => {
    if (!hasPath(manager.fields, path)) return [manager];
    // The identity of an update names its version, which is another one here: only appliers are found again.
    if (scalers.delete(managerIdentity(manager))) return [manager];
    const fields = differenceSets(manager.fields, replicas);
    return isEmptySet(fields) ? [] : [{ ...manager, fields }];
  });
  const added = [...scalers.values()]
    .filter(({ fields }) => hasPath(fields, IN_SCALE))
    .map((manager): Manager => {
      const apiVersion = apiVersionOf(resource);
      return { ...manager, apiVersion, seconds: undefined, fields: replicas };
    });
  return [...kept, ...added];
}

function knownOf(managers: Managers, resource: TrackedResource): readonly Manager[] {
  return [...managers.values()].filter(({ apiVersion }) => isKnownVersion(apiVersion, resource));
}

function replicasPath(resource: TrackedResource): FieldPath {
  return fieldPathOf(...(resource.scale?.specReplicas ?? []));
}

/** The object with another number of replicas, where its kind has it. */
export function withReplicas(
  object: JsonObject,
  { scale }: Pick<TrackedResource, "scale">,
  replicas: Json,
): JsonObject {
  return withValue(object, scale?.specReplicas ?? [], replicas);
}

function withValue(object: JsonObject, path: readonly string[], value: Json): JsonObject {
  const [field, ...rest] = path;
  if (field === undefined) return object;
  if (rest.length === 0) return { ...object, [field]: value };
  return { ...object, [field]: withValue(objectAt(object, field) ?? {}, rest, value) };
}

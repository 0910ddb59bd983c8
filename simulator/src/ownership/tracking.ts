import {
  differenceSets,
  type FieldSet,
  isEmptySet,
  unionSets,
} from "../../../src/core/drift/ownership/fields/field-set.ts";
import { utf8Size } from "../../../src/core/model/base/encoding.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  objectAt,
  parseJson,
  textAt,
  valueAt,
} from "../../../src/core/model/object/json.ts";
import { apiVersionOf } from "../../../src/core/model/object/object-id.ts";
import { badRequest, unclassifiedError } from "../base/status-error.ts";
import { marshalGoJson } from "../schema/scalars/go-format.ts";
import { zeroOf } from "../schema/zero-value.ts";
import {
  type Conflict,
  conflictError,
  type Managers,
  NO_MANAGERS,
  UNKNOWN_MANAGER,
} from "./entries/field-manager.ts";
import { decodeManagedFields, managersOf, withManagers } from "./entries/managed-fields.ts";
import { recordApply, recordUpdate } from "./recording.ts";
import { trackScaleApply, trackScaleUpdate } from "./scale-tracking.ts";
import type { TrackedResource, Writer } from "./tracked-resource.ts";
import { compareValues } from "./values/comparison.ts";
import { toFieldSet } from "./values/field-sets.ts";
import { findTypeErrors } from "./values/type-errors.ts";

interface ApplyRequest extends Writer {
  /** `undefined` for a create. */
  readonly live: JsonObject | undefined;
  /** The configuration as sent, without defaults. */
  readonly config: JsonObject;
  readonly force: boolean;
}

/**
 * Performs a server-side apply, and returns the merged object with its `managedFields`. Defaults are not
 * filled in, and a list or map that loses its last entry becomes null. For the `scale` subresource,
 * `live` is the scaled object and `config` has only its replica count.
 * @throws {StatusError} 409 for conflicts, unless forced. 400 if the configuration has `managedFields`
 * or another API version. 500, like the real server, if it does not match the schema.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/
 */
export function trackApply(apply: ApplyRequest): JsonObject {
  checkConfig(apply);
  const { config } = apply;
  if (apply.subresource === "scale" && apply.live !== undefined) {
    return trackScaleApply({ ...apply, live: apply.live });
  }
  const live = apply.live === undefined ? {} : withManagers(apply.live, []);
  const applyResult = recordApply(initialManagers(apply, live), { ...apply, live });
  const conflicts = apply.force ? [] : blockingConflicts(apply, applyResult.conflicts);
  if (conflicts.length > 0) throw conflictError(conflicts);
  const object = withManagers(applyResult.object, [...applyResult.managers.values()]);
  return apply.manager === KUBECTL_APPLIER ? updateLastApplied(object, config) : object;
}

function checkConfig({ live, config, resource }: ApplyRequest): void {
  const version = textAt(config, "apiVersion") ?? "";
  const expected = apiVersionOf(resource);
  if (version !== expected) {
    throw badRequest(
      `Incorrect version specified in apply patch. Specified patch version: ${version}, expected: ${expected}`,
    );
  }
  if ((valueAt(config, "metadata", "managedFields") ?? null) !== null) {
    throw badRequest("metadata.managedFields must be nil");
  }
  checkTypes("patch", { object: config, resource }, { isLive: false });
  if (live !== undefined) checkTypes("live", { object: live, resource }, { isLive: true });
}

function checkTypes(
  objectRole: "patch" | "live",
  {
    object,
    resource,
  }: { readonly object: JsonObject; readonly resource: ApplyRequest["resource"] },
  options: { readonly isLive: boolean },
): void {
  const errors = findTypeErrors(object, resource.schema, options);
  if (errors.length === 0) return;
  const namespace = textAt(object, "metadata", "namespace") ?? "";
  const name = textAt(object, "metadata", "name") ?? "";
  const kind = `${resource.group}/${resource.version}, Kind=${resource.kind}`;
  const detail = errors.length === 1 ? errors.join("") : ["errors:", ...errors].join("\n  ");
  // The real server reports this as an internal error without a reason.
  throw unclassifiedError(
    `failed to create typed ${objectRole} object (${namespace}/${name}; ${kind}): ${detail}`,
  );
}

/**
 * The managers of the live object. If it has none, a placeholder manager named `before-first-apply`
 * owns all its fields.
 */
function initialManagers(
  { live, resource, subresource, now }: ApplyRequest,
  liveWithoutManagers: JsonObject,
): Managers {
  const managers = managersOf(live);
  if (managers.size > 0 || live === undefined) return managers;
  return recordUpdate(managers, {
    live: zeroObject(resource),
    next: liveWithoutManagers,
    manager: UNKNOWN_MANAGER,
    resource,
    subresource,
    now,
  });
}

/**
 * The conflicts that fail an apply without `force`. The manager `kubectl` may take over the fields of an
 * earlier client-side `kubectl apply`, so those conflicts are left out.
 */
function blockingConflicts(
  { live, manager, resource }: ApplyRequest,
  conflicts: readonly Conflict[],
): readonly Conflict[] {
  if (manager !== KUBECTL_APPLIER || live === undefined) return conflicts;
  const lastAppliedFields = unchangedLastAppliedFields(live, resource);
  if (lastAppliedFields === undefined) return conflicts;
  return conflicts
    .map((conflict) => ({
      ...conflict,
      fields: differenceSets(conflict.fields, lastAppliedFields),
    }))
    .filter(({ fields }) => !isEmptySet(fields));
}

interface UpdateRequest extends Writer {
  /** `undefined` for a create. */
  readonly live: JsonObject | undefined;
  /** The new object, with defaults. */
  readonly next: JsonObject;
}

/**
 * Sets the `managedFields` of `next` after a create, an update or a patch other than apply. An object
 * whose `managedFields` were cleared gets no entries until its next apply. For the `scale` subresource,
 * `live` and `next` are the scaled object, not its `Scale`.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management
 */
export function trackUpdate(update: UpdateRequest): JsonObject {
  const { live, resource, subresource } = update;
  if (subresource === "scale" && live !== undefined) return trackScaleUpdate({ ...update, live });
  const next = withManagers(update.next, []);
  const managers = managersBeforeUpdate(update);
  if (managers.size === 0 && live !== undefined) return next;
  const before = live === undefined ? zeroObject(resource) : withManagers(live, []);
  const nextManagers = recordUpdate(managers, { ...update, live: before, next });
  return withManagers(next, [...nextManagers.values()]);
}

/**
 * The managers to which an update is applied: those in the request's own `managedFields`, or those of
 * the live object if the request has no valid ones or is for a subresource.
 */
function managersBeforeUpdate({ live, next, subresource, resource }: UpdateRequest): Managers {
  const requestedFields = valueAt(next, "metadata", "managedFields");
  if (subresource === "") {
    if (clearsManagedFields(requestedFields, resource)) return NO_MANAGERS;
    const managers = decodeManagedFields(requestedFields);
    if (managers !== undefined && managers.size > 0) return managers;
  }
  return managersOf(live);
}

/**
 * Whether the request clears `managedFields`. `[{}]` always does, and `[]` only for a built-in
 * kind.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#clearing-managedfields
 */
function clearsManagedFields(
  requestedFields: Json | undefined,
  { isCustom }: TrackedResource,
): boolean {
  if (!isJsonList(requestedFields)) return false;
  const [first, ...otherEntries] = requestedFields;
  if (first === undefined) return !isCustom;
  return otherEntries.length === 0 && isJsonObject(first) && Object.keys(first).length === 0;
}

/**
 * The baseline for a create: the creator owns the fields that differ from it. For a built-in kind
 * it is the empty Go struct, whose nested structs always exist and so are not owned. For a custom
 * resource it is empty.
 */
function zeroObject({ isCustom, schema }: TrackedResource): JsonObject {
  const zero = isCustom ? {} : zeroOf(schema);
  return isJsonObject(zero) ? zero : {};
}

/** The annotation in which client-side `kubectl apply` stores its last configuration. */
const LAST_APPLIED_ANNOTATION = "kubectl.kubernetes.io/last-applied-configuration";
const ANNOTATIONS_MAX_BYTES = 256 * 1024;

/**
 * The field manager of `kubectl apply --server-side`. On its applies, the server also updates the
 * last-applied annotation.
 */
const KUBECTL_APPLIER = "kubectl";

/**
 * The fields of the last client-side apply that still have their values. `kubectl` may take them
 * without force. Returns `undefined` if the annotation is missing or invalid.
 * @see
 * https://kubernetes.io/docs/reference/using-api/server-side-apply/#upgrading-from-client-side-apply-to-server-side-apply
 */
function unchangedLastAppliedFields(
  live: JsonObject,
  resource: TrackedResource,
): FieldSet | undefined {
  const lastApplied = objectAt(parseJson(lastAppliedAnnotation(live)));
  if (lastApplied === undefined || textAt(lastApplied, "apiVersion") !== apiVersionOf(resource)) {
    return undefined;
  }
  const { schema } = resource;
  if (findTypeErrors(lastApplied, schema, { isLive: false }).length > 0) return undefined;
  const { added, modified, removed } = compareValues(lastApplied, live, schema);
  const differingFields = unionSets(unionSets(added, modified), removed);
  return differenceSets(toFieldSet(lastApplied, schema), differingFields);
}

/** Updates the last-applied annotation as a client-side apply would, if the object has one. */
function updateLastApplied(object: JsonObject, config: JsonObject): JsonObject {
  if (lastAppliedAnnotation(object) === "") return object;
  const serializedConfig = `${marshalGoJson(withoutLastAppliedAnnotation(config))}\n`;
  const metadata = objectAt(object, "metadata") ?? {};
  const { [LAST_APPLIED_ANNOTATION]: _, ...otherEntries } = objectAt(metadata, "annotations") ?? {};
  const annotations = { ...otherEntries, [LAST_APPLIED_ANNOTATION]: serializedConfig };
  const isTooLong = annotationBytes(annotations) > ANNOTATIONS_MAX_BYTES;
  return {
    ...object,
    metadata: { ...metadata, annotations: isTooLong ? otherEntries : annotations },
  };
}

function lastAppliedAnnotation(object: JsonObject): string {
  return textAt(object, "metadata", "annotations", LAST_APPLIED_ANNOTATION) ?? "";
}

function withoutLastAppliedAnnotation(config: JsonObject): JsonObject {
  const metadata = objectAt(config, "metadata");
  const annotations = objectAt(metadata, "annotations");
  if (annotations === undefined) return config;
  const { [LAST_APPLIED_ANNOTATION]: _, ...otherEntries } = annotations;
  return { ...config, metadata: { ...metadata, annotations: otherEntries } };
}

function annotationBytes(annotations: JsonObject): number {
  return Object.entries(annotations).reduce(
    (sum, [name, value]) => sum + utf8Size(name) + utf8Size(typeof value === "string" ? value : ""),
    0,
  );
}

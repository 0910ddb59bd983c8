import {
  type Json,
  type JsonObject,
  listAt,
  numberAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, invalid, invalidObject, notSupported } from "../../base/field-error.ts";
import {
  conflict,
  forbidden,
  groupKind,
  statusDetails,
  unclassifiedError,
} from "../../base/status-error.ts";
import type { ClusterContext } from "../../kinds/model/resource.ts";
import { decodeObject } from "../../schema/decoding/object-decoder.ts";
import { typeMetaDecodeError } from "../body/body-errors.ts";
import { bodyTypeOf } from "../body/body-type.ts";
import { parseBody } from "../body/object-body.ts";
import { objectOrEmpty } from "../body/parsed-body.ts";
import { convertToVersion, findLive, locationOf, requireLive } from "../call/identity.ts";
import type { CallResult, ObjectCall } from "../call/object-call.ts";
import { dryRunErrors, parseBooleanParameter, parseInteger } from "../call/options.ts";
import { listObjects } from "../read/reads.ts";
import {
  canBeRemoved,
  type DeleteOptions,
  deletionWarnings,
  isGraceful,
  markForDeletion,
  type Propagation,
  returnsDeletedObject,
} from "./deletion-rules.ts";

const UNDELETABLE_NAMESPACES: ReadonlySet<string> = new Set([
  "default",
  "kube-system",
  "kube-public",
]);

/**
 * Handles a `DELETE` of one object. @throws {StatusError} 404, or 409 for a failed precondition.
 */
export function deleteObject(call: ObjectCall, context: ClusterContext): CallResult {
  const { resource } = call;
  const options = readDeleteOptions(call);
  if (
    resource.group === "" &&
    resource.kind === "Namespace" &&
    UNDELETABLE_NAMESPACES.has(call.name)
  ) {
    throw forbidden(resource, { name: call.name, detail: "this namespace may not be deleted" });
  }
  const live = requireLive(call, context);
  const { object, isRemoved } = removeObject({ call, context, options, live });
  const returnsObject = !isRemoved || returnsDeletedObject(resource);
  return {
    code: !isRemoved && options.hasOrphanDependentsFalse ? 202 : 200,
    body: returnsObject ? object : successStatus(call, live),
    warnings: deletionWarnings(resource, options.propagation),
  };
}

function successStatus({ resource, name }: ObjectCall, live: JsonObject): JsonObject {
  const { group, plural: kind } = resource;
  const uid = textAt(live, "metadata", "uid") ?? "";
  return {
    kind: "Status",
    apiVersion: "v1",
    metadata: {},
    status: "Success",
    details: statusDetails({ group, kind, name }, { uid }),
  };
}

/** Handles a `DELETE` of a collection, by deleting each selected object. @throws {StatusError} */
export function deleteCollection(call: ObjectCall, context: ClusterContext): CallResult {
  const options = readDeleteOptions(call);
  const { items, result } = listObjects(call, context);
  for (const item of items) {
    const name = textAt(item, "metadata", "name") ?? "";
    const namespace = textAt(item, "metadata", "namespace") ?? "";
    const itemCall: ObjectCall = { ...call, name, namespace };
    const live = findLive(itemCall, context);
    if (live !== undefined) removeObject({ call: itemCall, context, options, live });
  }
  return result;
}

interface Removal {
  readonly call: ObjectCall;
  readonly context: ClusterContext;
  readonly options: DeleteOptions;
  readonly live: JsonObject;
}

/**
 * For these kinds, the real server checks delete preconditions in its storage layer, whose error message
 * differs.
 */
const STORAGE_CHECKED_KINDS: ReadonlySet<string> = new Set([
  "Namespace",
  "CustomResourceDefinition.apiextensions.k8s.io",
]);

/**
 * Removes an object, or marks it for deletion while finalizers or a grace period remain.
 *
 * @returns its last state, and whether it was removed from the store.
 * @throws {StatusError} 409 for a failed precondition.
 */
export function removeObject(removal: Removal): { object: JsonObject; isRemoved: boolean } {
  const { call, context, options, live } = removal;
  const { resource } = call;
  checkPreconditions(removal);
  const markedObject = markForDeletion(live, { resource, options, now: context.now() });
  const isRemoved = canBeRemoved(markedObject);
  // An object that is removed at once gets no `deletionTimestamp` first, unless its kind supports
  // graceful deletion.
  const shouldStoreMarked = markedObject !== live && (!isRemoved || isGraceful(resource));
  const lastState = shouldStoreMarked ? markedObject : live;
  if (options.isDryRun) return { object: lastState, isRemoved };
  const storedObject = shouldStoreMarked ? context.store.put(locationOf(call), markedObject) : live;
  const finalObject = isRemoved
    ? (context.store.remove(locationOf(call)) ?? storedObject)
    : storedObject;
  return { object: convertToVersion(finalObject, resource), isRemoved };
}

function checkPreconditions(removal: Removal): void {
  const { call, options, live } = removal;
  const { resource, name } = call;
  if (STORAGE_CHECKED_KINDS.has(groupKind(resource))) {
    checkStoragePreconditions(removal);
    return;
  }
  // In this error the real server names the kind (`Pod`), although other conflicts name the resource
  // (`pods`).
  const kindAsResource = { group: resource.group, plural: resource.kind };
  const uid = textAt(live, "metadata", "uid") ?? "";
  if (options.uid !== "" && options.uid !== uid) {
    const reason = `the UID in the precondition (${options.uid}) does not match the UID in record (${uid}). The object might have been deleted and then recreated`;
    throw conflict(kindAsResource, { name, detail: reason });
  }
  const version = textAt(live, "metadata", "resourceVersion") ?? "";
  if (options.resourceVersion !== "" && options.resourceVersion !== version) {
    const reason = `the ResourceVersion in the precondition (${options.resourceVersion}) does not match the ResourceVersion in record (${version}). The object might have been modified`;
    throw conflict(kindAsResource, { name, detail: reason });
  }
}

function checkStoragePreconditions({ call, options, live }: Removal): void {
  const { resource, name } = call;
  for (const [field, expected] of [
    ["uid", options.uid],
    ["resourceVersion", options.resourceVersion],
  ] as const) {
    const actual = textAt(live, "metadata", field) ?? "";
    if (expected === "" || expected === actual) continue;
    const fieldLabel = field === "uid" ? "UID" : "ResourceVersion";
    throw conflict(resource, {
      name,
      detail: `Precondition failed: ${fieldLabel} in precondition: ${expected}, ${fieldLabel} in object meta: ${actual}`,
    });
  }
}

const DELETE_OPTIONS_TYPE = { group: "", version: "v1", kind: "DeleteOptions" };
const PROPAGATIONS: readonly Propagation[] = ["Foreground", "Background", "Orphan"];

/**
 * Parses the options from the body, or from the query if there is no body.
 *
 * @throws {StatusError} 400 for an invalid number, 422 for an invalid value, 500 for a body that is
 * not DeleteOptions.
 */
export function readDeleteOptions(call: ObjectCall): DeleteOptions {
  const rawOptions = call.body === "" ? rawOptionsFromQuery(call.query) : rawOptionsFromBody(call);
  const errors = deleteOptionErrors(rawOptions);
  if (errors.length > 0) {
    throw invalidObject({ group: "meta.k8s.io", kind: "DeleteOptions", name: "" }, errors);
  }
  const policy = textAt(rawOptions, "propagationPolicy");
  return {
    isDryRun: listAt(rawOptions, "dryRun").length > 0,
    graceSeconds: numberAt(rawOptions, "gracePeriodSeconds"),
    uid: textAt(rawOptions, "preconditions", "uid") ?? "",
    resourceVersion: textAt(rawOptions, "preconditions", "resourceVersion") ?? "",
    propagation: propagationOf(rawOptions["orphanDependents"], policy),
    hasOrphanDependentsFalse: rawOptions["orphanDependents"] === false,
  };
}

function propagationOf(
  orphanDependents: Json | undefined,
  policy: string | undefined,
): Propagation | undefined {
  if (typeof orphanDependents === "boolean") return orphanDependents ? "Orphan" : "Background";
  return PROPAGATIONS.find((each) => each === policy);
}

function rawOptionsFromQuery(query: URLSearchParams): JsonObject {
  const seconds = query.get("gracePeriodSeconds");
  const orphanDependents = query.get("orphanDependents");
  const policy = query.get("propagationPolicy");
  return {
    dryRun: query.getAll("dryRun"),
    ...(seconds === null ? {} : { gracePeriodSeconds: parseInteger(seconds) }),
    ...(orphanDependents === null
      ? {}
      : { orphanDependents: parseBooleanParameter(orphanDependents) }),
    ...(policy === null ? {} : { propagationPolicy: policy }),
  };
}

function rawOptionsFromBody(call: ObjectCall): JsonObject {
  const parsed = parseBody(call);
  if (!parsed.ok) throw unclassifiedError(parsed.error);
  const typeError = typeMetaDecodeError(parsed.value);
  if (typeError !== undefined) throw unclassifiedError(typeError);
  const value = objectOrEmpty(parsed.value);
  const kind = textAt(value, "kind") ?? "";
  if (kind !== "" && kind !== DELETE_OPTIONS_TYPE.kind) {
    const version = textAt(value, "apiVersion") ?? "";
    throw unclassifiedError(
      `no kind "${kind}" is registered for version "${version}" in scheme "pkg/runtime/scheme.go:110"`,
    );
  }
  const { object, decodeError: error } = decodeObject(
    value,
    bodyTypeOf(DELETE_OPTIONS_TYPE).schema,
  );
  if (error !== undefined) throw unclassifiedError(error);
  return object;
}

function deleteOptionErrors(rawOptions: JsonObject): readonly FieldError[] {
  const policy = textAt(rawOptions, "propagationPolicy");
  const hasOrphanDependents = typeof rawOptions["orphanDependents"] === "boolean";
  return [
    ...(policy === undefined ? [] : propagationPolicyErrors(policy, hasOrphanDependents)),
    ...dryRunErrors(listAt(rawOptions, "dryRun").map(String)),
  ];
}

function propagationPolicyErrors(
  policy: string,
  hasOrphanDependents: boolean,
): readonly FieldError[] {
  const field = "propagationPolicy";
  if (hasOrphanDependents) {
    const detail = "orphanDependents and deletionPropagation cannot be both set";
    return [invalid(field, policy, detail)];
  }
  if (PROPAGATIONS.some((each) => each === policy)) return [];
  const supported = [...PROPAGATIONS, "nil"];
  return [notSupported(field, policy, supported)];
}

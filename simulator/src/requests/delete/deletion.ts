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
  detailsOf,
  forbidden,
  groupKind,
  internalError,
} from "../../base/status-error.ts";
import type { ClusterContext } from "../../kinds/model/resource.ts";
import { decodeObject } from "../../schema/decoding/object-decoder.ts";
import { typeMetaDecodeError } from "../body/body-errors.ts";
import { bodyTypeOf } from "../body/body-type.ts";
import { parsedBody } from "../body/object-body.ts";
import { objectOf } from "../body/parsed-body.ts";
import { findLive, inVersion, locationOf, requireLive } from "../call/identity.ts";
import type { CallResult, ObjectCall } from "../call/object-call.ts";
import { errorsOfDryRun, isTrue, parseInteger } from "../call/options.ts";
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

/** Namespaces that cannot be deleted. */
const IMMORTAL_NAMESPACES: ReadonlySet<string> = new Set(["default", "kube-system", "kube-public"]);

/**
 * Handles a `DELETE` of one object. @throws {StatusError} 404, or 409 for a failed precondition.
 */
export function deleteObject(call: ObjectCall, context: ClusterContext): CallResult {
  const { resource } = call;
  const options = readDeleteOptions(call);
  if (
    resource.group === "" &&
    resource.kind === "Namespace" &&
    IMMORTAL_NAMESPACES.has(call.name)
  ) {
    throw forbidden(resource, { name: call.name, why: "this namespace may not be deleted" });
  }
  const live = requireLive(call, context);
  const { object, isGone: isRemoved } = removeObject({ call, context, options, live });
  const returnsObject = !isRemoved || returnsDeletedObject(resource);
  return {
    code: !isRemoved && options.hasOrphanDependentsFalse ? 202 : 200,
    body: returnsObject ? object : successOf(call, live),
    warnings: deletionWarnings(resource, options.propagation),
  };
}

function successOf({ resource, name }: ObjectCall, live: JsonObject): JsonObject {
  const { group, plural: kind } = resource;
  const uid = textAt(live, "metadata", "uid") ?? "";
  return {
    kind: "Status",
    apiVersion: "v1",
    metadata: {},
    status: "Success",
    details: detailsOf({ group, kind, name }, { uid }),
  };
}

/** Handles a `DELETE` of a collection, by deleting each selected object. @throws {StatusError} */
export function deleteCollection(call: ObjectCall, context: ClusterContext): CallResult {
  const options = readDeleteOptions(call);
  const { items, answer: result } = listObjects(call, context);
  for (const item of items) {
    const name = textAt(item, "metadata", "name") ?? "";
    const namespace = textAt(item, "metadata", "namespace") ?? "";
    const one: ObjectCall = { ...call, name, namespace };
    const live = findLive(one, context);
    if (live !== undefined) removeObject({ call: one, context, options, live });
  }
  return result;
}

interface Removal {
  readonly call: ObjectCall;
  readonly context: ClusterContext;
  readonly options: DeleteOptions;
  readonly live: JsonObject;
}

/** The real server checks these kinds' preconditions in storage, with a different message. */
const COMPARED_IN_STORE: ReadonlySet<string> = new Set([
  "Namespace",
  "CustomResourceDefinition.apiextensions.k8s.io",
]);

/**
 * Removes an object, or marks it for deletion while finalizers or a grace period remain.
 *
 * @returns its last state, and whether it was removed from the store.
 * @throws {StatusError} 409 for a failed precondition.
 */
export function removeObject(removal: Removal): { object: JsonObject; isGone: boolean } {
  const { call, context, options, live } = removal;
  const { resource } = call;
  checkPreconditions(removal);
  const marked = markForDeletion(live, { resource, options, now: context.now() });
  const isRemoved = canBeRemoved(marked);
  // An object that is removed at once is not marked first, unless its kind supports graceful
  // deletion.
  const isMarked = marked !== live && (!isRemoved || isGraceful(resource));
  const last = isMarked ? marked : live;
  if (options.isDryRun) return { object: last, isGone: isRemoved };
  const stored = isMarked ? context.store.put(locationOf(call), marked) : live;
  const removed = isRemoved ? (context.store.remove(locationOf(call)) ?? stored) : stored;
  return { object: inVersion(removed, resource), isGone: isRemoved };
}

function checkPreconditions(removal: Removal): void {
  const { call, options, live } = removal;
  const { resource, name } = call;
  if (COMPARED_IN_STORE.has(groupKind(resource))) {
    checkAsStored(removal);
    return;
  }
  // The real server names the kind here, and not the resource as in other conflicts.
  const named = { group: resource.group, plural: resource.kind };
  const uid = textAt(live, "metadata", "uid") ?? "";
  if (options.uid !== "" && options.uid !== uid) {
    const reason = `the UID in the precondition (${options.uid}) does not match the UID in record (${uid}). The object might have been deleted and then recreated`;
    throw conflict(named, { name, why: reason });
  }
  const version = textAt(live, "metadata", "resourceVersion") ?? "";
  if (options.resourceVersion !== "" && options.resourceVersion !== version) {
    const reason = `the ResourceVersion in the precondition (${options.resourceVersion}) does not match the ResourceVersion in record (${version}). The object might have been modified`;
    throw conflict(named, { name, why: reason });
  }
}

function checkAsStored({ call, options, live }: Removal): void {
  const { resource, name } = call;
  for (const [field, wanted] of [
    ["uid", options.uid],
    ["resourceVersion", options.resourceVersion],
  ] as const) {
    const actual = textAt(live, "metadata", field) ?? "";
    if (wanted === "" || wanted === actual) continue;
    const what = field === "uid" ? "UID" : "ResourceVersion";
    throw conflict(resource, {
      name,
      why: `Precondition failed: ${what} in precondition: ${wanted}, ${what} in object meta: ${actual}`,
    });
  }
}

const DELETE_OPTIONS = { group: "", version: "v1", kind: "DeleteOptions" };
const PROPAGATIONS: readonly Propagation[] = ["Foreground", "Background", "Orphan"];

/**
 * Parses the options from the body, or from the query if there is no body.
 *
 * @throws {StatusError} 400 for an invalid number, 422 for an invalid value, 500 for a body that is
 * not DeleteOptions.
 */
export function readDeleteOptions(call: ObjectCall): DeleteOptions {
  const written = call.body === "" ? fromQuery(call.query) : fromBody(call);
  const errors = faultsOf(written);
  if (errors.length > 0) {
    throw invalidObject({ group: "meta.k8s.io", kind: "DeleteOptions", name: "" }, errors);
  }
  const policy = textAt(written, "propagationPolicy");
  return {
    isDryRun: listAt(written, "dryRun").length > 0,
    graceSeconds: numberAt(written, "gracePeriodSeconds"),
    uid: textAt(written, "preconditions", "uid") ?? "",
    resourceVersion: textAt(written, "preconditions", "resourceVersion") ?? "",
    propagation: propagationOf(written["orphanDependents"], policy),
    hasOrphanDependentsFalse: written["orphanDependents"] === false,
  };
}

function propagationOf(
  orphans: Json | undefined,
  policy: string | undefined,
): Propagation | undefined {
  if (typeof orphans === "boolean") return orphans ? "Orphan" : "Background";
  return PROPAGATIONS.find((each) => each === policy);
}

function fromQuery(query: URLSearchParams): JsonObject {
  const seconds = query.get("gracePeriodSeconds");
  const orphans = query.get("orphanDependents");
  const policy = query.get("propagationPolicy");
  return {
    dryRun: query.getAll("dryRun"),
    ...(seconds === null ? {} : { gracePeriodSeconds: parseInteger(seconds) }),
    ...(orphans === null ? {} : { orphanDependents: isTrue(orphans) }),
    ...(policy === null ? {} : { propagationPolicy: policy }),
  };
}

function fromBody(call: ObjectCall): JsonObject {
  const parsed = parsedBody(call);
  if (!parsed.ok) throw internalError(parsed.wrong);
  const mistyped = typeMetaDecodeError(parsed.value);
  if (mistyped !== undefined) throw internalError(mistyped);
  const value = objectOf(parsed.value);
  const kind = textAt(value, "kind") ?? "";
  if (kind !== "" && kind !== DELETE_OPTIONS.kind) {
    const version = textAt(value, "apiVersion") ?? "";
    throw internalError(
      `no kind "${kind}" is registered for version "${version}" in scheme "pkg/runtime/scheme.go:110"`,
    );
  }
  const { object, wrong: error } = decodeObject(value, bodyTypeOf(DELETE_OPTIONS).schema);
  if (error !== undefined) throw internalError(error);
  return object;
}

function faultsOf(written: JsonObject): readonly FieldError[] {
  const policy = textAt(written, "propagationPolicy");
  const hasOrphans = typeof written["orphanDependents"] === "boolean";
  return [
    ...(policy === undefined ? [] : errorsOfPolicy(policy, hasOrphans)),
    ...errorsOfDryRun(listAt(written, "dryRun").map(String)),
  ];
}

function errorsOfPolicy(policy: string, hasOrphans: boolean): readonly FieldError[] {
  const field = "propagationPolicy";
  if (hasOrphans) {
    const detail = "orphanDependents and deletionPropagation cannot be both set";
    return [invalid(field, policy, detail)];
  }
  if (PROPAGATIONS.some((each) => each === policy)) return [];
  const supported = [...PROPAGATIONS, "nil"];
  return [notSupported(field, policy, supported)];
}

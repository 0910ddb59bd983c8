import { type JsonObject, textAt } from "../../../core/object/json.ts";
import { conflict, detailsOf, forbidden, groupKind } from "../../base/status-error.ts";
import type { World } from "../../kinds/model/resource.ts";
import type { ObjectAnswer, ObjectCall } from "../call/object-call.ts";
import { findLive, inVersion, placeOf, requireLive } from "../call/object-place.ts";
import { listObjects } from "../read/reads.ts";
import { type DeleteOptions, readDeleteOptions } from "./delete-options.ts";
import {
  deletionWarnings,
  isGraceful,
  isShownWhenDeleted,
  markForDeletion,
  mayGo,
} from "./deletion-rules.ts";

/** Namespaces that nobody deletes. */
const LASTING: ReadonlySet<string> = new Set(["default", "kube-system", "kube-public"]);

/** Answers a `DELETE` of one object. @throws {StatusError} 404, or 409 for a precondition that does not hold. */
export function deleteObject(call: ObjectCall, world: World): ObjectAnswer {
  const { resource } = call;
  const options = readDeleteOptions(call);
  if (resource.group === "" && resource.kind === "Namespace" && LASTING.has(call.name)) {
    throw forbidden(resource, { name: call.name, why: "this namespace may not be deleted" });
  }
  const live = requireLive(call, world);
  const { object, isGone } = removeObject({ call, world, options, live });
  const isShown = !isGone || isShownWhenDeleted(resource);
  return {
    code: !isGone && options.isDependentDelete ? 202 : 200,
    body: isShown ? object : successOf(call, live),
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

/** Answers a `DELETE` of a collection: each of its objects that the selectors take. @throws {StatusError} */
export function deleteCollection(call: ObjectCall, world: World): ObjectAnswer {
  const options = readDeleteOptions(call);
  const { items, answer } = listObjects(call, world);
  for (const item of items) {
    const name = textAt(item, "metadata", "name") ?? "";
    const namespace = textAt(item, "metadata", "namespace") ?? "";
    const one: ObjectCall = { ...call, name, namespace };
    const live = findLive(one, world);
    if (live !== undefined) removeObject({ call: one, world, options, live });
  }
  return answer;
}

/** One object that is to be deleted. */
interface Removal {
  readonly call: ObjectCall;
  readonly world: World;
  readonly options: DeleteOptions;
  readonly live: JsonObject;
}

/** Kinds whose preconditions are compared in the store, which has other words. */
const COMPARED_IN_STORE: ReadonlySet<string> = new Set([
  "Namespace",
  "CustomResourceDefinition.apiextensions.k8s.io",
]);

/**
 * Deletes an object, or marks it as one that goes away when its grace period is over and its finalizers are gone.
 *
 * @returns the object as it was last; `isGone` tells whether it is out of the store.
 * @throws {StatusError} 409 when a precondition does not hold.
 */
export function removeObject(removal: Removal): { object: JsonObject; isGone: boolean } {
  const { call, world, options, live } = removal;
  const { resource } = call;
  checkPreconditions(removal);
  const marked = markForDeletion(live, { resource, options, now: world.now() });
  const isGone = mayGo(marked);
  // What goes at once is not marked first, but for kinds that are given time.
  const isMarked = marked !== live && (!isGone || isGraceful(resource));
  const last = isMarked ? marked : live;
  if (options.isDryRun) return { object: last, isGone };
  const stored = isMarked ? world.store.put(placeOf(call), marked) : live;
  const removed = isGone ? (world.store.remove(placeOf(call)) ?? stored) : stored;
  return { object: inVersion(removed, resource), isGone };
}

function checkPreconditions(removal: Removal): void {
  const { call, options, live } = removal;
  const { resource, name } = call;
  if (COMPARED_IN_STORE.has(groupKind(resource))) {
    checkAsStored(removal);
    return;
  }
  // The server names the kind here where it names the resource elsewhere.
  const named = { group: resource.group, plural: resource.kind };
  const uid = textAt(live, "metadata", "uid") ?? "";
  if (options.uid !== "" && options.uid !== uid) {
    const why = `the UID in the precondition (${options.uid}) does not match the UID in record (${uid}). The object might have been deleted and then recreated`;
    throw conflict(named, { name, why });
  }
  const version = textAt(live, "metadata", "resourceVersion") ?? "";
  if (options.resourceVersion !== "" && options.resourceVersion !== version) {
    const why = `the ResourceVersion in the precondition (${options.resourceVersion}) does not match the ResourceVersion in record (${version}). The object might have been modified`;
    throw conflict(named, { name, why });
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

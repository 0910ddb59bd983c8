import { CONTROL_KEYS } from "../../core/model/base/control-keys.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import {
  idOf,
  isNewerResourceVersion,
  resourceVersionOf,
} from "../../core/model/object/live-object.ts";
import {
  groupOf,
  kindKey,
  type ObjectId,
  type ObjectKey,
  type ObjectRef,
} from "../../core/model/object/object-id.ts";
import type { ObjectSelection, WatchState } from "../../ports/cluster-port.ts";

export type KindAtVersion = Pick<ObjectSelection, "apiVersion" | "kind">;

/** The label selector for the members of any of these ApplySets. */
export function memberLabelSelector(...applySetIds: readonly string[]): string {
  return applySetIds.length === 1
    ? `${CONTROL_KEYS.partOf}=${applySetIds[0]}`
    : `${CONTROL_KEYS.partOf} in (${applySetIds.join(",")})`;
}

export function memberSelection(
  { apiVersion, kind }: KindAtVersion,
  applySetId: string,
): ObjectSelection {
  const labelSelector = memberLabelSelector(applySetId);
  return { apiVersion, kind, namespace: "", labelSelector, name: "" };
}

export function isMemberSelection({ labelSelector }: ObjectSelection): boolean {
  return labelSelector.startsWith(`${CONTROL_KEYS.partOf}=`);
}

export function namedSelection({ id, apiVersion }: ObjectRef): ObjectSelection {
  return { apiVersion, kind: id.kind, namespace: id.namespace, labelSelector: "", name: id.name };
}

/** All objects of a kind in a namespace or, without one, in the cluster. */
export function selectAll(apiVersion: string, kind: string, namespace = ""): ObjectSelection {
  return { apiVersion, kind, namespace, labelSelector: "", name: "" };
}

export function podSelection(kind: "Pod" | "ReplicaSet", namespace: string): ObjectSelection {
  return selectAll(kind === "Pod" ? "v1" : "apps/v1", kind, namespace);
}

/** The Warning Events in an object's namespace, or only those about the object with this uid. */
export function warningSelection(objectNamespace: string, uid?: string): ObjectSelection {
  // Events about cluster-scoped objects are in the default namespace.
  const namespace = objectNamespace || "default";
  const fieldSelector = `${uid === undefined ? "" : `involvedObject.uid=${uid},`}type=Warning`;
  return { apiVersion: "v1", kind: "Event", namespace, labelSelector: "", name: "", fieldSelector };
}

export function selectionKey(selection: ObjectSelection): string {
  const { apiVersion, kind, namespace, labelSelector, name } = selection;
  return [apiVersion, kind, namespace, labelSelector, name].join("\n");
}

/** The kind and its API group, such as `Deployment.apps`. */
export function kindKeyOf({ apiVersion, kind }: KindAtVersion): string {
  return kindKey({ group: groupOf(apiVersion), kind });
}

export function scopeKey(selection: KindAtVersion & Pick<ObjectSelection, "namespace">): string {
  return `${kindKeyOf(selection)} ${selection.namespace}`;
}

/** The kind key and namespace of an object key. */
export function kindAndNamespaceOf(key: ObjectKey): Pick<ObjectId, "kind" | "namespace"> {
  const [kind = "", namespace = "", name] = key.split("/");
  return { kind, namespace: name === undefined ? "" : namespace };
}

/**
 * Whether a watch has reached the object's resourceVersion. If so, and the watch lacks the object,
 * the object is gone.
 */
export function hasCaughtUp(state: WatchState, object: JsonObject): boolean {
  if (state.kind !== "synced") return false;
  const reached = state.resourceVersionAt?.(idOf(object)) ?? state.resourceVersion;
  return !isNewerResourceVersion(resourceVersionOf(object), reached);
}

export function isNewer(object: JsonObject, other: JsonObject): boolean {
  return isNewerResourceVersion(resourceVersionOf(object), resourceVersionOf(other));
}

import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
} from "../../../core/object/json.ts";
import type { Selection } from "../../../ports/cluster-port.ts";

/**
 * What is kept of an item of a followed selection. Of all pods of a namespace only what rollouts need; a Pod that is asked for by
 * name or label is looked at for its own sake, as a member of a stack is.
 */
export function keepItem(item: JsonObject, selection: Selection): JsonObject {
  const { apiVersion, kind, labelSelector, name } = selection;
  const isOneOfMany = labelSelector === "" && name === "";
  if (isOneOfMany && kind === "Pod" && apiVersion === "v1") return trimPod(item);
  // Items of a built-in kind's list do not say what they are.
  return { ...item, apiVersion, kind };
}

const METADATA = [
  "name",
  "namespace",
  "uid",
  "resourceVersion",
  "generation",
  "creationTimestamp",
  "deletionTimestamp",
  "labels",
  "annotations",
  "ownerReferences",
];
const STATUS = [
  "phase",
  "reason",
  "message",
  "conditions",
  "containerStatuses",
  "initContainerStatuses",
  "startTime",
];

/** A pod with only what the rollout rules read: there are many of them, and most of a pod is its spec. */
export function trimPod(pod: JsonObject): JsonObject {
  const containers = listAt(pod, "spec", "containers").map((each) => pick(each, ["name", "image"]));
  const initContainers = listAt(pod, "spec", "initContainers").map((each) =>
    pick(each, ["name", "image", "restartPolicy"]),
  );
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: pick(objectAt(pod, "metadata"), METADATA),
    spec: { containers, ...(initContainers.length === 0 ? {} : { initContainers }) },
    status: pick(objectAt(pod, "status"), STATUS),
  };
}

function pick(value: Json | undefined, keys: readonly string[]): JsonObject {
  if (!isJsonObject(value)) return {};
  const picked = keys.flatMap((key) => {
    const member = value[key];
    return member === undefined ? [] : [[key, member] as const];
  });
  return Object.fromEntries(picked);
}

import { metadataOfCreation } from "../../../core/drift/created/creator.ts";
import { internIfLong } from "../../../core/model/base/text.ts";
import { withSharedSchemas } from "../../../core/model/object/crd-schemas.ts";
import {
  isJsonEqual,
  isJsonObject,
  isMarkedCanonical,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../core/model/object/json.ts";
import { restartsOnResize } from "../../../core/rollout/pods/containers.ts";
import { controllerOf } from "../../../core/rollout/pods/owned-pods.ts";
import { conditionStatus } from "../../../core/rollout/status-fields.ts";
import type { ObjectSelection } from "../../../ports/cluster-port.ts";
import { METADATA_ONLY_ACCEPT } from "../resources/kind-search.ts";

/**
 * Reduces an item to what the cache keeps. Unfiltered watches of pods and `apps` kinds drop the
 * fields that the health and version checks do not read. An object that is selected by name or
 * label, such as one that a stack applied, is kept whole.
 */
export function trimForCache(item: JsonObject, selection: ObjectSelection): JsonObject {
  const { apiVersion, kind, labelSelector, name } = selection;
  if (selection.isMetadataOnly === true) {
    const kept = pick(objectAt(item, "metadata"), [...KEPT_METADATA_FIELDS, "managedFields"]);
    return { apiVersion, kind, metadata: metadataOfCreation(kept) };
  }
  const isUnfiltered = labelSelector === "" && name === "";
  if (isUnfiltered && kind === "Pod" && apiVersion === "v1") return trimPod(item);
  if (isUnfiltered && apiVersion === "apps/v1") {
    const metadata = pick(objectAt(item, "metadata"), KEPT_METADATA_FIELDS);
    return { apiVersion, kind, ...item, metadata };
  }
  // List items of built-in kinds have no apiVersion or kind.
  return { apiVersion, kind, ...item };
}

/** List items of built-in kinds have no kind, and metadata alone has that of its wrapper. */
export function withSelectedKind(item: JsonObject, selection: ObjectSelection): JsonObject {
  const hasOwnKind = item["kind"] !== undefined && item["kind"] !== "PartialObjectMetadata";
  return hasOwnKind ? item : { ...item, apiVersion: selection.apiVersion, kind: selection.kind };
}

/** The `Accept` header for the list that precedes a watch. */
export function listAcceptOf({ isMetadataOnly }: ObjectSelection): string | undefined {
  return isMetadataOnly === true ? METADATA_ONLY_ACCEPT : undefined;
}

/** Stands in for every `{}`. This saves memory, because each leaf of managedFields is `{}`. */
const EMPTY_OBJECT = Object.freeze({});

/**
 * Saves memory by replacing each part of `fresh` with the equal part of `similar`. Objects of one
 * kind mostly have the same managedFields, labels and defaults. Only `fresh` is modified, so it
 * must be newly parsed, apart from what is frozen.
 */
export function shareEqualParts(fresh: JsonObject, similar: JsonObject | undefined): JsonObject {
  const shared = shareValue(withSharedSchemas(fresh, "sorted"), similar);
  return isJsonObject(shared) ? shared : fresh;
}

function shareValue(fresh: unknown, similar: unknown): unknown {
  // Return `similar`, because two equal strings may still be separate copies in memory.
  if (fresh === similar) return similar;
  if (!isMapOrList(fresh)) return typeof fresh === "string" ? internIfLong(fresh) : fresh;
  if (!hasOtherHolders(fresh)) return shareMembers(fresh, similar);
  return isJsonObject(similar) && isJsonEqual(fresh, similar) ? similar : fresh;
}

/** The schemas and the spec of a CRD are shared already, so they must stay as they are. */
function hasOtherHolders(value: object): value is JsonObject {
  return isMarkedCanonical(value) || Object.isFrozen(value);
}

function shareMembers(fresh: Record<string, unknown>, similar: unknown): unknown {
  const keys = Object.keys(fresh);
  if (keys.length === 0 && !Array.isArray(fresh)) return EMPTY_OBJECT;
  const similarCollection =
    isMapOrList(similar) && Array.isArray(similar) === Array.isArray(fresh) ? similar : undefined;
  let isEqual = similarCollection !== undefined;
  for (const key of keys) {
    const counterpart =
      similarCollection !== undefined && Object.hasOwn(similarCollection, key)
        ? similarCollection[key]
        : undefined;
    const fieldValue = shareValue(fresh[key], counterpart);
    fresh[key] = fieldValue;
    isEqual &&= fieldValue === counterpart;
  }
  return isEqual && Object.keys(similarCollection ?? {}).length === keys.length
    ? similarCollection
    : fresh;
}

function isMapOrList(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null;
}

const KEPT_METADATA_FIELDS = [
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
const KEPT_POD_STATUS_FIELDS = [
  "phase",
  "reason",
  "message",
  "conditions",
  "containerStatuses",
  "initContainerStatuses",
  "startTime",
];

/**
 * Reduces a pod to the fields that the health and version checks read. This saves much memory,
 * because pods are numerous and most of their size is in the spec.
 */
export function trimPod(pod: JsonObject): JsonObject {
  // `onFailure.deletePods` tells by these which release a stuck pod is of.
  const mayBeStuck =
    textAt(controllerOf(pod), "kind") === "StatefulSet" && conditionStatus(pod, "Ready") !== "True";
  const more = mayBeStuck ? ["command", "args", "env"] : [];
  const containers = listAt(pod, "spec", "containers").map((each) => ({
    ...trimContainer(each),
    ...pick(each, more),
  }));
  const initContainers = listAt(pod, "spec", "initContainers").map((each) =>
    pick(each, ["name", "image", "restartPolicy", ...resizeFieldsOf(each), ...more]),
  );
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: pick(objectAt(pod, "metadata"), KEPT_METADATA_FIELDS),
    spec: {
      containers,
      ...(initContainers.length === 0 ? {} : { initContainers }),
      ...pick(objectAt(pod, "spec"), ["nodeName", "restartPolicy"]),
    },
    status: pick(objectAt(pod, "status"), KEPT_POD_STATUS_FIELDS),
  };
}

/**
 * Keeps a container's name, image and the environment variables with "version" in their name, which
 * version rules may read (`PGVERSION`).
 */
function trimContainer(container: Json): JsonObject {
  const env = listAt(container, "env").filter((each) =>
    /version/i.test(textAt(each, "name") ?? ""),
  );
  const fields = ["name", "image", ...resizeFieldsOf(container)];
  return { ...pick(container, fields), ...(env.length > 0 && { env }) };
}

/** These tell a restart for a resize from a crash. */
function resizeFieldsOf(container: Json): readonly string[] {
  return restartsOnResize(container) ? ["resizePolicy", "resources"] : [];
}

function pick(value: Json | undefined, keys: readonly string[]): JsonObject {
  if (!isJsonObject(value)) return {};
  return Object.fromEntries(
    keys.flatMap((key) => (value[key] === undefined ? [] : [[key, value[key]]])),
  );
}

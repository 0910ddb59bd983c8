import { claimTemplatesOf } from "../../model/object/claim-templates.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  textAt,
  valueAt,
} from "../../model/object/json.ts";
import {
  isBuiltInKind,
  podTemplateOrPodOf,
  workloadFamilyOf,
} from "../../model/object/kind-family.ts";
import type { VersionPaths } from "../../rollout/graph/declared-version.ts";
import { conditionOf } from "../../rollout/status-fields.ts";
import { imageSetOf } from "../../rollout/versions/image-history.ts";
import type { VersionStep } from "./downgrade.ts";
import type { SpecChange } from "./scale-down.ts";

/** Matches the names of custom resource fields that request a volume. */
const STORAGE_FIELD = /^(?:storage|persistence|persistentVolume|volumeClaim)/i;

/** Whether a workload's pods have a volume claim, or a custom resource asks for storage. */
export function hasClaim(object: JsonObject): boolean {
  if (!isBuiltInKind(object)) return asksForStorage(object["spec"]);
  const volumes = listAt(podTemplateOrPodOf(object), "spec", "volumes");
  return (
    claimTemplatesOf(object).length > 0 ||
    volumes.some((each) => valueAt(each, "persistentVolumeClaim") !== undefined)
  );
}

function asksForStorage(value: Json | undefined): boolean {
  if (isJsonList(value)) return value.some(asksForStorage);
  if (!isJsonObject(value)) return false;
  return Object.entries(value).some(([key, each]) =>
    STORAGE_FIELD.test(key) ? !isTurnedOff(each) : asksForStorage(each),
  );
}

function isTurnedOff(field: Json | undefined): boolean {
  return field === false || valueAt(field, "enabled") === false;
}

/** Finds an image that a change replaces in a workload with a volume claim. Any program may have upgraded its data. */
export function findImageChangeOverData(
  { live, wanted, applied = live }: SpecChange,
  paths: VersionPaths,
): VersionStep | undefined {
  if (!hasClaim(live)) return undefined;
  function listImages(body: JsonObject): readonly string[] {
    const { images, version } = imageSetOf(body, paths);
    // An operator derives the image from the version.
    return [...images.values(), ...(version === undefined || isBuiltInKind(body) ? [] : [version])];
  }
  const [running, previous, next] = [listImages(live), listImages(applied), listImages(wanted)];
  const before = previous.find((each) => !next.includes(each));
  const after = next.find((each) => !previous.includes(each) && !running.includes(each));
  return before === undefined || after === undefined
    ? undefined
    : { before, after, hasClaim: true };
}

/**
 * Whether a workload's controller says that its pods have never all been ready with the present template.
 * Source: `completeRollingUpdate` of the StatefulSet controller, and `syncRolloutStatus` for Deployments.
 */
export function hasNeverRolledOut(live: JsonObject): boolean {
  const family = workloadFamilyOf(live);
  if (family === "StatefulSet") {
    // With `OnDelete`, the controller never records the end of a rollout.
    if (textAt(live, "spec", "updateStrategy", "type") === "OnDelete") return false;
    return textAt(live, "status", "currentRevision") !== textAt(live, "status", "updateRevision");
  }
  const reason = textAt(conditionOf(live, "Progressing"), "reason");
  return family === "Deployment" && reason !== undefined && reason !== "NewReplicaSetAvailable";
}

import { CONTROL_KEYS, CONTROL_PREFIXES } from "../model/base/control-keys.ts";
import { isJsonObject } from "../model/object/json.ts";
import { pointerSegments } from "../model/object/pointer.ts";
import type { Drift } from "./drift.ts";

/** The annotations that Lockstep writes in an object's own metadata. */
const OBJECT_ANNOTATIONS: ReadonlySet<string> = new Set([
  CONTROL_KEYS.revision,
  CONTROL_KEYS.rendered,
  CONTROL_KEYS.sourcePath,
  CONTROL_KEYS.filledBy,
  CONTROL_KEYS.shared,
  CONTROL_KEYS.lastEdit,
]);

/**
 * Whether a difference is only in the annotations that Lockstep writes for itself. They are
 * restored but not reported, because users change them unintentionally: `kubectl rollout undo`
 * copies old ones from a ReplicaSet, and `kubectl replace` drops them.
 */
export function isOwnAnnotation(drift: Pick<Drift, "path" | "desired" | "live">): boolean {
  const { path, desired, live } = drift;
  const segments = pointerSegments(path);
  const metadataIndex = segments.lastIndexOf("metadata");
  const [field, key, ...deeperSegments] = segments.slice(metadataIndex + 1);
  if (metadataIndex < 0 || field !== "annotations" || deeperSegments.length > 0) return false;
  const keys =
    key === undefined
      ? [desired, live].flatMap((map) => (isJsonObject(map) ? Object.keys(map) : []))
      : [key];
  const isLockstepKey = metadataIndex === 0 ? isLockstepObjectKey : isLockstepTemplateKey;
  return keys.length > 0 && keys.every(isLockstepKey);
}

/**
 * The `seen-` annotations record the content of the Secrets and ConfigMaps that a workload uses.
 */
function isLockstepObjectKey(key: string): boolean {
  return OBJECT_ANNOTATIONS.has(key) || key.startsWith(CONTROL_PREFIXES.seen);
}

/** A pod template's `content-` annotations restart the pods when a Secret or ConfigMap changes. */
function isLockstepTemplateKey(key: string): boolean {
  return key.startsWith(CONTROL_PREFIXES.content);
}

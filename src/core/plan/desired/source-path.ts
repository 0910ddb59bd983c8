// An object's revision annotation does not say which files of that commit it came from. After a
// change of `source.path`, the new files would be mistaken for the last applied state, and a revert
// would apply them without gates. So once the stack's path has changed, each apply adds an
// annotation with the path. An object without it came from the stack's first path.

import { isOwnPath } from "../../drift/ownership/field-owners.ts";
import { metadataPath } from "../../drift/ownership/fields/path.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import type { Snapshot } from "../model/snapshot.ts";
import { type DesiredObject, withMetadata } from "./desired-object.ts";

const ANNOTATION_PATH = metadataPath("annotations", CONTROL_KEYS.sourcePath);

export function wasAppliedFromOtherPath(
  live: JsonObject | undefined,
  { rules, sourcePaths }: Snapshot,
): boolean {
  if (live === undefined || annotationOf(live, CONTROL_KEYS.revision) === undefined) return false;
  const annotated = annotationOf(live, CONTROL_KEYS.sourcePath);
  const isOurs = annotated !== undefined && isOwnPath(live, ANNOTATION_PATH, rules.manager);
  return (
    sourcePaths !== undefined && (isOurs ? annotated : sourcePaths.first) !== sourcePaths.current
  );
}

/**
 * Adds the annotation without changing the hash. A manifest with a digest needs none, because the
 * digest already identifies its content.
 */
export function withSourcePath(
  desired: DesiredObject,
  { digest, isImplicit }: Manifest,
  { sourcePaths }: Snapshot,
): DesiredObject {
  if (sourcePaths === undefined || sourcePaths.first === sourcePaths.current) return desired;
  if (digest !== undefined || isImplicit === true) return desired;
  const annotations = { [CONTROL_KEYS.sourcePath]: sourcePaths.current };
  return {
    ...desired,
    body: withMetadata(desired.body, "annotations", annotations),
    created: withMetadata(desired.created, "annotations", annotations),
    expected: withMetadata(desired.expected, "annotations", annotations),
  };
}

import { APPLIERS, isAppliedByTool } from "../../catalogue/delivery/tracking.ts";
import { readLastApplied } from "../../drift/additions.ts";
import { findDrift } from "../../drift/finding.ts";
import { nodeAt } from "../../drift/ownership/fields/field-set.ts";
import { readManagerEntries } from "../../drift/ownership/fields/manager-entry.ts";
import { metadataPath } from "../../drift/ownership/fields/path.ts";
import { preservedPathOptionsOf } from "../../drift/ownership/rules/preserved-paths.ts";
import { setField } from "../../manifests/inputs/generated/generated-fields.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { LAST_APPLIED } from "../../model/base/control-keys.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { findLive, type Snapshot } from "../model/snapshot.ts";
import { isStoredAs } from "./live-match.ts";
import { withoutPaths } from "./request-body.ts";

/**
 * Whether Flux or Argo CD has applied this manifest, although someone has edited the object since. The tool's
 * record of what it applied decides. Without one, the owners of the differing fields do.
 */
export function wasAppliedBeforeEdit(manifest: Manifest, snapshot: Snapshot): boolean {
  const { body, id, rendering } = manifest;
  const live = findLive(objectKey(id), snapshot);
  const fixed = [...(rendering?.generated ?? []), { path: ["metadata", "namespace"] }].reduce(
    (rest, { path }) => setField(rest, path, null),
    body,
  );
  const recorded = snapshot.helmObjects?.get(objectKey(id)) ?? (live && readToolRecord(live));
  if (recorded !== undefined) return isStoredAs(fixed, recorded);
  return live !== undefined && differsOnlyByEdits(manifest, { fixed, live }, snapshot);
}

export function isToolManager(name: string): boolean {
  return [...APPLIERS.values()].some(({ manager }) => manager === name);
}

/** What Argo CD last applied on the client side. `kubectl apply` overwrites the same annotation. */
function readToolRecord(live: JsonObject): JsonObject | undefined {
  const path = metadataPath("annotations", LAST_APPLIED);
  const isFromTool = readManagerEntries(live).entries.some(
    ({ manager, fields }) => isToolManager(manager) && nodeAt(fields, path) !== undefined,
  );
  return isFromTool ? readLastApplied(live) : undefined;
}

/** A missing field has no owner, and an edited image may hide a release, so neither counts as an edit. */
function differsOnlyByEdits(
  { body: desired, id }: Manifest,
  { fixed, live }: { readonly fixed: JsonObject; readonly live: JsonObject },
  { rules }: Snapshot,
): boolean {
  if (!isAppliedByTool(live)) return false;
  const preservedPaths = preservedPathOptionsOf(rules);
  const { found } = findDrift({ id, live, desired, rules, preservedPaths, unmanaged: [] });
  const edits = found
    .filter(({ category, drift }) => category === "value" && drift.class !== "removed")
    .filter(({ drift: { manager, path } }) => !isToolManager(manager) && !path.endsWith("/image"))
    .map(({ parsedPath }) => parsedPath);
  return isStoredAs(withoutPaths(fixed, edits), withoutPaths(live, edits));
}

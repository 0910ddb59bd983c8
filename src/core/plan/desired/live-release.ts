import { setField } from "../../manifests/inputs/generated/generated-fields.ts";
import { appliedDigestOf } from "../../manifests/inputs/render-digest.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { indexOfKey } from "../../manifests/parsing/reassembly.ts";
import { dataEntriesOf, type Lookup } from "../../manifests/render/lookup.ts";
import { type JsonObject, objectAt, textAt } from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { groupOf, objectKey } from "../../model/object/object-id.ts";
import { type EarlierManifest, findLive, type Snapshot } from "../model/snapshot.ts";
import { isProtectedKind } from "../policy/keep.ts";
import { provesInstall } from "./hook-runs.ts";
import { isStoredAs } from "./live-match.ts";
import { wasAppliedBeforeEdit } from "./tool-content.ts";

/** The objects of the Helm release, without its hooks and `crds/`. */
function mainObjectsOf({ desired }: Snapshot): readonly Manifest[] {
  return desired.manifests.filter(
    ({ hook, rendering }) =>
      hook === undefined && rendering?.isInRelease === true && rendering.isChartCrd !== true,
  );
}

/** Whether a live object shows that the release was installed, by any tool. */
export function isReleaseInstalled(snapshot: Snapshot): boolean {
  return mainObjectsOf(snapshot).some(({ id }) => provesInstall(objectKey(id), snapshot));
}

/** Whether it is certain that the stack's install has yet to create its first main object. */
export function isInstallPending(snapshot: Snapshot): boolean {
  for (const key of snapshot.members) if (provesInstall(key, snapshot)) return false;
  const observationKinds = mainObjectsOf(snapshot)
    .filter(({ id }) => !isProtectedKind(id))
    .map(({ id }) => snapshot.observations.get(objectKey(id))?.kind ?? "unreadable");
  return (
    observationKinds.includes("absent") &&
    !observationKinds.includes("unreadable") &&
    !isReleaseInstalled(snapshot)
  );
}

/** Whether each main object is live with the rendered digest or values, ignoring generated ones and edits. */
export function isReleaseLive(snapshot: Snapshot): boolean {
  return mainObjectsOf(snapshot).every((manifest) => {
    const live = findLive(objectKey(manifest.id), snapshot);
    const isLive =
      live !== undefined &&
      (appliedDigestOf(live) === manifest.digest || hasFixedFields(live, manifest));
    return (
      isLive || (snapshot.rules.tools !== undefined && wasAppliedBeforeEdit(manifest, snapshot))
    );
  });
}

/** Whether a live object has the manifest's values, ignoring generated fields. */
function hasFixedFields(live: JsonObject, { body, rendering }: Manifest): boolean {
  const fields = rendering?.generated ?? [];
  const fixedFields = fields.reduce((rest, { path }) => setField(rest, path, null), body);
  return isStoredAs(fixedFields, live);
}

/**
 * Copies live edits, such as a rotated password, into an earlier response to a Helm `lookup` of the
 * release's own Secret or ConfigMap. Only values that the chart copied unchanged from the response
 * are updated, so the stack's own writes never count as edits.
 */
export function withLiveEdits(lookup: Lookup, snapshot: Snapshot): Lookup {
  const [lookedUp] = lookup.objects;
  if (lookedUp === undefined || !isForCoreObject(lookup)) return lookup;
  const key = objectKey(idOf(lookedUp));
  const manifest = snapshot.desired.manifests[indexOfKey(snapshot.desired.manifests, key)];
  const live = findLive(key, snapshot);
  if (live === undefined) return lookup;
  const edits = dataEntriesOf(live).filter(([name, value]) => {
    const lookedUpValue = textAt(lookedUp, "data", name);
    return (
      lookedUpValue !== undefined &&
      lookedUpValue !== value &&
      lookedUpValue === textAt(manifest?.body, "data", name)
    );
  });
  return edits.length === 0 ? lookup : { ...lookup, objects: [withData(lookedUp, edits)] };
}

/**
 * Copies the edits that `withLiveEdits` found into the manifests, for a chart that cannot be rendered.
 * Whatever the chart derives from such a value, such as a checksum, follows with the next render.
 */
export function withEditedValues(
  manifests: readonly Manifest[],
  before: readonly Lookup[],
  after: readonly Lookup[],
): readonly Manifest[] {
  const edited = [...manifests];
  for (const [position, { objects }] of after.entries()) {
    const [object, original] = [objects[0], before[position]?.objects[0]];
    if (object === undefined || object === original) continue;
    const index = indexOfKey(manifests, objectKey(idOf(object)));
    const manifest = manifests[index];
    if (manifest === undefined) continue;
    const edits = dataEntriesOf(object).filter(
      ([name, value]) => value !== textAt(original, "data", name),
    );
    edited[index] = { ...manifest, body: withData(manifest.body, edits) };
  }
  return edited;
}

/**
 * Copies into the last applied manifests the values that the chart preserves with Helm's `lookup`.
 * Otherwise a rotated password would be reverted as drift while its Secret's change is held.
 */
export function withLookupValues(snapshot: Snapshot, lookups: readonly Lookup[]): Snapshot {
  const lookedUp = new Map(
    lookups
      .filter(isForCoreObject)
      .flatMap(({ objects }) => objects.map((each) => [objectKey(idOf(each)), each] as const)),
  );
  if (lookedUp.size === 0) return snapshot;
  const { desired, earlierManifests, memos } = snapshot;
  function get(earlierManifestKey: string): EarlierManifest | undefined {
    const earlier = earlierManifests.get(earlierManifestKey);
    if (typeof earlier !== "object") return earlier;
    const key = objectKey(earlier.id);
    const object = lookedUp.get(key);
    const current = desired.manifests[indexOfKey(desired.manifests, key)];
    return object && current ? memos.call(withPreservedData, earlier, current, object) : earlier;
  }
  return { ...snapshot, earlierManifests: { get, keys: () => earlierManifests.keys() } };
}

function withPreservedData(earlier: Manifest, current: Manifest, lookedUp: JsonObject): Manifest {
  const preservedEntries = dataEntriesOf(lookedUp).filter(
    ([name, value]) =>
      value === textAt(current.body, "data", name) &&
      (textAt(earlier.body, "data", name) ?? value) !== value,
  );
  if (preservedEntries.length === 0) return earlier;
  return { ...earlier, body: withData(earlier.body, preservedEntries) };
}

function withData(object: JsonObject, entries: readonly (readonly [string, string])[]): JsonObject {
  return { ...object, data: { ...objectAt(object, "data"), ...Object.fromEntries(entries) } };
}

function isForCoreObject({ apiVersion, name }: Lookup): boolean {
  return name !== "" && groupOf(apiVersion) === "";
}

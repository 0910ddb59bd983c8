import { type Operation } from "fast-json-patch";
import { CONTROL_KEYS, CONTROL_PREFIXES } from "../../model/base/control-keys.ts";
import { type Json, type JsonObject, listAt, objectAt, textAt } from "../../model/object/json.ts";
import { resourceVersionOf } from "../../model/object/live-object.ts";
import { pointerOf } from "../../model/object/pointer.ts";
import { hasPath } from "./fields/field-set.ts";
import { type ManagerEntry, readManagerEntries } from "./fields/manager-entry.ts";
import { fieldPath } from "./fields/path.ts";

interface ReleaseInput {
  readonly live: JsonObject;
  /** Lockstep's field manager, and its earlier names. */
  readonly managers: readonly string[];
  /** The time of the release, as RFC 3339 in whole seconds. */
  readonly time: string;
}

/**
 * Plans the release of an object, which removes Lockstep's Apply entry, labels and annotations. All
 * other values and entries are kept. Lockstep's fields become unowned, so the next tool can apply
 * them without conflicts.
 * @returns A JSON patch guarded by the resourceVersion. It is empty if there is nothing to
 * remove.
 */
export function planObjectRelease(input: ReleaseInput): readonly Operation[] {
  const { live } = input;
  const operations = [...removeControlKeys(live), ...replaceOwnEntries(input)];
  if (operations.length === 0) return [];
  const resourceVersion = resourceVersionOf(live);
  return [
    ...operations,
    { op: "replace", path: "/metadata/resourceVersion", value: resourceVersion },
  ];
}

/**
 * Removes Lockstep's labels and annotations, except `filled-by`, `shared` and `hash-inputs`. Those
 * on the pod template are kept too, because removing them would restart the pods.
 */
function removeControlKeys(live: JsonObject): readonly Operation[] {
  return [
    ...keysOf(live, "labels").filter(isLockstepLabel).map(metadataPointer("labels")),
    ...keysOf(live, "annotations").filter(isLockstepAnnotation).map(metadataPointer("annotations")),
  ].map((path) => ({ op: "remove", path }));
}

function keysOf(live: JsonObject, field: "labels" | "annotations"): readonly string[] {
  return Object.keys(objectAt(live, "metadata", field) ?? {});
}

function isLockstepLabel(key: string): boolean {
  const isStackLabel = key === CONTROL_KEYS.stack || key === CONTROL_KEYS.partOf;
  return isStackLabel || key.startsWith(CONTROL_PREFIXES.source);
}

function isLockstepAnnotation(key: string): boolean {
  return (
    key === CONTROL_KEYS.revision ||
    key === CONTROL_KEYS.rendered ||
    key === CONTROL_KEYS.sourcePath ||
    key.startsWith(CONTROL_PREFIXES.seen)
  );
}

function metadataPointer(field: "labels" | "annotations"): (key: string) => string {
  return (key) => pointerOf(["metadata", field, key]);
}

/**
 * Replaces Lockstep's entries with the release marker (see `renderReleaseMarker`). It works on the
 * raw entries, so that one with unparsable fields is removed too.
 */
function replaceOwnEntries({ live, managers, time }: ReleaseInput): readonly Operation[] {
  const rawEntries = listAt(live, "metadata", "managedFields");
  const ownEntries = rawEntries.filter((raw) => isLockstepEntry(raw, managers));
  if (ownEntries.length === 0) return [];
  const markers = readManagerEntries(live).entries.filter(isReleaseMarker);
  const others = rawEntries.filter(
    (raw) => !ownEntries.includes(raw) && !markers.some((marker) => marker.raw === raw),
  );
  const releaseMarker = renderReleaseMarker(textAt(ownEntries[0], "apiVersion") ?? "", time);
  return [{ op: "replace", path: "/metadata/managedFields", value: [...others, releaseMarker] }];
}

function isLockstepEntry(raw: Json, managers: readonly string[]): boolean {
  return (
    managers.includes(textAt(raw, "manager") ?? "") &&
    textAt(raw, "operation") === "Apply" &&
    (textAt(raw, "subresource") ?? "") === ""
  );
}

/** The field manager of the release marker, a `managedFields` entry on released objects. */
export const RELEASE_MARKER_MANAGER = "lockstep-released";

/** The marker owns this annotation, but it is never set on the object. */
const MARKER_ANNOTATION = "lockstep.dev/released";

const MARKER_PATH = fieldPath(["metadata", "annotations", MARKER_ANNOTATION]);

/**
 * An entry that replaces Lockstep's on a released object, and owns no existing field.
 *
 * An empty `managedFields` would be a reset: the server would stop tracking updates, and the next
 * apply would conflict with `before-first-apply`. If Lockstep manages the object again, the marker
 * also shows that the unowned fields were its own.
 * @param time RFC 3339 in whole seconds.
 */
function renderReleaseMarker(apiVersion: string, time: string): JsonObject {
  return {
    manager: RELEASE_MARKER_MANAGER,
    operation: "Update",
    apiVersion,
    time,
    fieldsType: "FieldsV1",
    fieldsV1: { "f:metadata": { "f:annotations": { [`f:${MARKER_ANNOTATION}`]: {} } } },
  };
}

export function isReleaseMarker({
  manager,
  operation,
  subresource,
  fields,
}: ManagerEntry): boolean {
  const isMarkerEntry =
    manager === RELEASE_MARKER_MANAGER && operation === "Update" && subresource === "";
  return isMarkerEntry && hasPath(fields, MARKER_PATH);
}

/** Whether Lockstep managed the object and released it. */
export function wasReleased(live: JsonObject): boolean {
  return readManagerEntries(live).entries.some(isReleaseMarker);
}

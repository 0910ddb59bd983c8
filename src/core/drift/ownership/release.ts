import { type Operation } from "fast-json-patch";
import { CONTROL_KEYS, CONTROL_PREFIXES } from "../../model/base/control-keys.ts";
import { type Json, type JsonObject, listAt, objectAt, textAt } from "../../model/object/json.ts";
import { resourceVersionOf } from "../../model/object/live-object.ts";
import { pointerOf } from "../../model/object/pointer.ts";
import { EMPTY_SET, type FieldSet, hasPath, nodeAt } from "./fields/field-set.ts";
import { parseFieldSet } from "./fields/fields-v1.ts";
import { type ManagerEntry, readManagerEntries } from "./fields/manager-entry.ts";
import { fieldPath } from "./fields/path.ts";
import {
  findHandover,
  type Handover,
  planMarks,
  planUntracking,
  type Successor,
  withSuccessorEntry,
} from "./handover.ts";

interface ReleaseInput {
  readonly live: JsonObject;
  /** Lockstep's field manager, and its earlier names. */
  readonly managers: readonly string[];
  /** The time of the release, as RFC 3339 in whole seconds. */
  readonly time: string;
  /** The object of Flux or Argo CD that applies the object next. `none` if it has left Git. */
  readonly successor?: Successor | "none" | undefined;
}

/**
 * Plans the next patch of an object's release, which removes Lockstep's Apply entry, labels and
 * annotations. A successor gets Lockstep's fields. Without one they become unowned, so the next
 * tool can apply them without conflicts.
 *
 * The server records a patch's author as the owner of the values that it sets. So a successor's
 * marks are set by a patch of their own, and the next one passes them on.
 * @returns A JSON patch guarded by the resourceVersion. It is empty if the release is complete.
 */
export function planObjectRelease(input: ReleaseInput): readonly Operation[] {
  const { live } = input;
  const handover = findHandover(input);
  const markChanges = handover === undefined ? [] : planMarks(handover);
  const operations =
    markChanges.length > 0
      ? markChanges
      : [...removeControlKeys(live), ...replaceOwnEntries(input, handover)];
  if (operations.length === 0) return [];
  const resourceVersion = resourceVersionOf(live);
  return [
    ...(input.successor === "none" ? planUntracking(input) : []),
    ...operations,
    { op: "replace", path: "/metadata/resourceVersion", value: resourceVersion },
  ];
}

/**
 * Removes Lockstep's labels and annotations. Those on the pod template stay, because removing them
 * would restart the pods. So does `filled-by`: without it, managing the object again would delete
 * the data that a controller wrote.
 */
function removeControlKeys(live: JsonObject): readonly Operation[] {
  const { stack, partOf, revision, rendered, sourcePath, shared, hashInputs } = CONTROL_KEYS;
  function remove(field: string, keys: readonly string[], prefix: string): readonly Operation[] {
    return Object.keys(objectAt(live, "metadata", field) ?? {})
      .filter((key) => keys.includes(key) || key.startsWith(prefix))
      .map((key) => ({ op: "remove", path: pointerOf(["metadata", field, key]) }));
  }
  const annotations = [revision, rendered, sourcePath, shared, hashInputs];
  return [
    ...remove("labels", [stack, partOf], CONTROL_PREFIXES.source),
    ...remove("annotations", annotations, CONTROL_PREFIXES.seen),
  ];
}

/**
 * Replaces Lockstep's entries with the successor's, or else with the release marker. It works on
 * the raw entries, so that one with unparsable fields is removed too.
 */
function replaceOwnEntries(
  { live, managers, time }: ReleaseInput,
  handover: Handover | undefined,
): readonly Operation[] {
  const rawEntries = listAt(live, "metadata", "managedFields");
  const ownEntries = rawEntries.filter((raw) => isLockstepEntry(raw, managers));
  if (ownEntries.length === 0) return [];
  const markers = readManagerEntries(live).entries.filter(isReleaseMarker);
  const others = rawEntries.filter(
    (raw) => !ownEntries.includes(raw) && !markers.some((marker) => marker.raw === raw),
  );
  const apiVersion = textAt(ownEntries[0], "apiVersion") ?? "";
  const value =
    handover === undefined
      ? [...others, renderReleaseMarker(ownEntries[0], { apiVersion, time })]
      : withSuccessorEntry(others, handover, { apiVersion, time });
  return [{ op: "replace", path: "/metadata/managedFields", value }];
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
 * apply would conflict with `before-first-apply`. Below its own path, where they conflict with
 * nothing, the marker lists the fields that were Lockstep's.
 */
function renderReleaseMarker(
  ownEntry: Json | undefined,
  written: { readonly apiVersion: string; readonly time: string },
): JsonObject {
  const fieldsV1 = objectAt(ownEntry, "fieldsV1") ?? {};
  const isListed = Object.keys(fieldsV1).length > 0 && parseFieldSet(fieldsV1).ok;
  const released = isListed ? { ".": {}, ...fieldsV1 } : {};
  return {
    manager: RELEASE_MARKER_MANAGER,
    operation: "Update",
    ...written,
    fieldsType: "FieldsV1",
    fieldsV1: { "f:metadata": { "f:annotations": { [`f:${MARKER_ANNOTATION}`]: released } } },
  };
}

/** The fields that Lockstep owned when it released the object. Empty if they were not recorded. */
export function releasedFieldsOf(entries: readonly ManagerEntry[]): FieldSet {
  const marker = entries.find(isReleaseMarker);
  return (marker && nodeAt(marker.fields, MARKER_PATH)?.children) ?? EMPTY_SET;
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

import { type Operation } from "fast-json-patch";
import { CONTROL_KEYS, CONTROL_PREFIXES } from "../base/control-keys.ts";
import { type Json, type JsonObject, listAt, objectAt, textAt } from "../object/json.ts";
import { resourceVersionOf } from "../object/live-object.ts";
import { pointerOf } from "../object/pointer.ts";
import { hasPath } from "./fields/field-set.ts";
import { type ManagerEntry, readManagerEntries } from "./fields/manager-entry.ts";
import { fieldPath } from "./fields/path.ts";

interface LetGoInput {
  /** The object as read. */
  readonly live: JsonObject;
  /** Our field manager, and its earlier names. */
  readonly managers: readonly string[];
  /** RFC 3339 with whole seconds: when it is let go. */
  readonly time: string;
}

/**
 * Plans how an object is let go: our Apply entry and our marks leave it, all values and all other entries stay as they are. What
 * we owned is nobody's then, so whoever applies it next is refused nothing.
 *
 * @returns one JSON patch, guarded by the resourceVersion read (a race answers 409); empty when nothing of it is ours.
 */
export function planLetGo(input: LetGoInput): readonly Operation[] {
  const { live } = input;
  const operations = [...removeMarks(live), ...leaveEntries(input)];
  if (operations.length === 0) return [];
  const value = resourceVersionOf(live);
  return [...operations, { op: "replace", path: "/metadata/resourceVersion", value }];
}

/** What the pod template was given stays: taking it away would roll the pods. */
function removeMarks(live: JsonObject): readonly Operation[] {
  return [
    ...keysOf(live, "labels").filter(isOurLabel).map(markAt("labels")),
    ...keysOf(live, "annotations").filter(isOurAnnotation).map(markAt("annotations")),
  ].map((path) => ({ op: "remove", path }));
}

function keysOf(live: JsonObject, field: "labels" | "annotations"): readonly string[] {
  return Object.keys(objectAt(live, "metadata", field) ?? {});
}

function isOurLabel(key: string): boolean {
  const isName = key === CONTROL_KEYS.stack || key === CONTROL_KEYS.partOf;
  return isName || key.startsWith(CONTROL_PREFIXES.source);
}

function isOurAnnotation(key: string): boolean {
  return (
    key === CONTROL_KEYS.revision ||
    key === CONTROL_KEYS.rendered ||
    key.startsWith(CONTROL_PREFIXES.seen)
  );
}

function markAt(field: "labels" | "annotations"): (key: string) => string {
  return (key) => pointerOf(["metadata", field, key]);
}

/** By the raw text: an entry of ours goes also when its fields cannot be read. */
function leaveEntries({ live, managers, time }: LetGoInput): readonly Operation[] {
  const list = listAt(live, "metadata", "managedFields");
  const own = list.filter((raw) => isOwn(raw, managers));
  if (own.length === 0) return [];
  const marks = readManagerEntries(live).entries.filter(isLetGoMark);
  const others = list.filter(
    (raw) => !own.includes(raw) && !marks.some((mark) => mark.raw === raw),
  );
  const mark = renderLetGoMark(textAt(own[0], "apiVersion") ?? "", time);
  return [{ op: "replace", path: "/metadata/managedFields", value: [...others, mark] }];
}

function isOwn(raw: Json, managers: readonly string[]): boolean {
  return (
    managers.includes(textAt(raw, "manager") ?? "") &&
    textAt(raw, "operation") === "Apply" &&
    (textAt(raw, "subresource") ?? "") === ""
  );
}

/** The field manager of the mark. */
const MANAGER = "lockstep-released";

/** No object has it: it only stands in the mark. */
const KEY = "lockstep.dev/released";

const PATH = fieldPath(["metadata", "annotations", KEY]);

/**
 * What is left of our entry on an object that was let go: an entry that owns nothing that is there. A list without any entry
 * would be a reset: the server then records nobody's changes any more, and the next apply of anybody is refused over fields of
 * `before-first-apply`. It also says that what nobody owns was ours, should the object become ours again.
 *
 * @param time RFC 3339 with whole seconds.
 */
function renderLetGoMark(apiVersion: string, time: string): JsonObject {
  return {
    manager: MANAGER,
    operation: "Update",
    apiVersion,
    time,
    fieldsType: "FieldsV1",
    fieldsV1: { "f:metadata": { "f:annotations": { [`f:${KEY}`]: {} } } },
  };
}

export function isLetGoMark({ manager, operation, subresource, fields }: ManagerEntry): boolean {
  const isMarks = manager === MANAGER && operation === "Update" && subresource === "";
  return isMarks && hasPath(fields, PATH);
}

/** Whether it was ours and was let go. */
export function isLetGo(live: JsonObject): boolean {
  return readManagerEntries(live).entries.some(isLetGoMark);
}

import jsonPatch, { type Operation } from "fast-json-patch";
import {
  isEmptyValue,
  type Json,
  type JsonObject,
  objectAt,
  parseJson,
  valueAt,
} from "../model/object/json.ts";
import { annotationOf, resourceVersionOf } from "../model/object/live-object.ts";
import { pointerOf, pointerSegments } from "../model/object/pointer.ts";

/** The annotation with the values that the switch has replaced, as JSON. */
export const BEFORE_SWITCH = "lockstep.dev/before-switch";

/** Values by JSON pointer. `null` stands for an absent field. */
export type Fields = JsonObject;

/** One request that changes an object of the tool. */
export interface Edit {
  readonly live: JsonObject;
  readonly patch: readonly Operation[];
  /** What it does, for the user. It is followed by the object's name. */
  readonly verb: string;
  /** Names the request to a controller that it makes. See `Situation.requests`. */
  readonly request?: string;
}

interface Change {
  /** Fields to set, and to record for the way back. */
  readonly replace?: Fields;
  /** The pointers of the recorded fields to put back. */
  readonly restore?: readonly string[];
  /** Fields to set without a record. */
  readonly set?: Fields;
}

export function annotationPointer(key: string): string {
  return pointerOf(["metadata", "annotations", key]);
}

/** The earlier values of the fields that the switch has replaced. */
export function recordedFields(live: JsonObject): Fields {
  return objectAt(parseJson(annotationOf(live, BEFORE_SWITCH) ?? "{}")) ?? {};
}

/** The patch fails with a conflict if the object has changed, because the decision was about this version. */
export function editOf(
  live: JsonObject,
  verb: string,
  { replace = {}, restore = [], set = {} }: Change,
): Edit {
  const earlier = Object.keys(replace).map((pointer): [string, Json] => [
    pointer,
    valueAt(live, ...pointerSegments(pointer)) ?? null,
  ]);
  const recorded = Object.entries({ ...Object.fromEntries(earlier), ...recordedFields(live) });
  const kept = recorded.filter(([pointer]) => !restore.includes(pointer));
  const record = kept.length === 0 ? null : JSON.stringify(Object.fromEntries(kept));
  const fields = [
    ...recorded.filter(([pointer]) => restore.includes(pointer)),
    ...Object.entries({ ...replace, ...set, [annotationPointer(BEFORE_SWITCH)]: record }),
  ];
  const edited = fields.reduce(
    (body, [pointer, value]) => withField(body, pointerSegments(pointer), value),
    live,
  );
  const precondition: Operation = {
    op: "replace",
    path: "/metadata/resourceVersion",
    value: resourceVersionOf(live),
  };
  return { live, verb, patch: [precondition, ...jsonPatch.compare(live, edited)] };
}

/** A removal also drops the maps that it leaves empty. */
function withField(
  body: JsonObject,
  [key = "", ...rest]: readonly string[],
  value: Json,
): JsonObject {
  const next = rest.length === 0 ? value : withField(objectAt(body, key) ?? {}, rest, value);
  const { [key]: _, ...others } = body;
  return value === null && (next === null || isEmptyValue(next))
    ? others
    : { ...body, [key]: next };
}

import {
  isJsonEqual,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
} from "../../../core/object/json.ts";
import { definedOnly } from "../../base/fields.ts";

/** What an Event says. */
export interface EventText {
  readonly type: "Normal" | "Warning";
  /** One word, such as `ScalingReplicaSet`. */
  readonly reason: string;
  readonly message: string;
}

/** One thing a controller wants done. `object` and `of` are whole objects, whose kind and name say where. */
export type Write =
  | { readonly kind: "create"; readonly object: JsonObject }
  /** A whole new object with the resourceVersion that was read: refused when somebody was faster. */
  | {
      readonly kind: "update";
      readonly object: JsonObject;
      readonly subresource: "" | "status" | "finalize";
    }
  /** A JSON merge patch. */
  | {
      readonly kind: "patch";
      readonly of: JsonObject;
      readonly patch: JsonObject;
      readonly subresource: "" | "status" | "scale";
    }
  /** `options` as in the body of a DELETE; the uid is added. */
  | { readonly kind: "delete"; readonly of: JsonObject; readonly options: JsonObject }
  | { readonly kind: "bind"; readonly pod: JsonObject; readonly node: string }
  | { readonly kind: "event"; readonly about: JsonObject; readonly event: EventText };

export function create(object: JsonObject): Write {
  return { kind: "create", object };
}

export function replace(object: JsonObject): Write {
  return { kind: "update", object, subresource: "" };
}

/** Writes a status, when it says anything new. Fields that are `undefined` are left out. */
export function writeStatus(
  object: JsonObject,
  status: Readonly<Record<string, JsonObject[string] | undefined>>,
): readonly Write[] {
  const next = definedOnly(status);
  if (isJsonEqual(objectAt(object, "status") ?? {}, next)) return [];
  return [{ kind: "update", object: { ...object, status: next }, subresource: "status" }];
}

export function mergePatch(of: JsonObject, patch: JsonObject): Write {
  return { kind: "patch", of, patch, subresource: "" };
}

export function remove(of: JsonObject, options: JsonObject = {}): Write {
  return { kind: "delete", of, options };
}

export function tell(about: JsonObject, reason: string, message: string): Write {
  return eventWrite(about, { type: "Normal", reason, message });
}

export function warn(about: JsonObject, reason: string, message: string): Write {
  return eventWrite(about, { type: "Warning", reason, message });
}

/** A count as Go leaves it out of JSON when it is zero. */
export function orNone(count: number): number | undefined {
  return count === 0 ? undefined : count;
}

function eventWrite(about: JsonObject, event: EventText): Write {
  return { kind: "event", about, event };
}

/** The finalizers of an object but one, for a merge patch: `null` removes the empty list. */
export function finalizersWithout(object: JsonObject, finalizer: string): Json {
  const kept = listAt(object, "metadata", "finalizers").filter((each) => each !== finalizer);
  return kept.length === 0 ? null : kept;
}

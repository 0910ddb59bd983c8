import {
  isJsonEqual,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
} from "../../../../src/core/model/object/json.ts";
import { omitUndefined } from "../../base/fields.ts";

export interface EventFields {
  readonly type: "Normal" | "Warning";
  /** One word, such as `ScalingReplicaSet`. */
  readonly reason: string;
  readonly message: string;
}

/**
 * One write that a controller requests. `object` and `target` are whole objects, whose kind and
 * name identify what is written.
 */
export type Write =
  | { readonly kind: "create"; readonly object: JsonObject }
  /** Replaces the object. The write fails if the object's resourceVersion is stale. */
  | {
      readonly kind: "update";
      readonly object: JsonObject;
      readonly subresource: "" | "status" | "finalize";
    }
  /** A JSON merge patch. */
  | {
      readonly kind: "patch";
      readonly target: JsonObject;
      readonly patch: JsonObject;
      readonly subresource: "" | "status" | "scale";
    }
  /** `options` is the DeleteOptions body, to which a uid precondition is added. */
  | { readonly kind: "delete"; readonly target: JsonObject; readonly options: JsonObject }
  | { readonly kind: "bind"; readonly pod: JsonObject; readonly node: string }
  | { readonly kind: "event"; readonly involvedObject: JsonObject; readonly event: EventFields };

export function create(object: JsonObject): Write {
  return { kind: "create", object };
}

export function replace(object: JsonObject): Write {
  return { kind: "update", object, subresource: "" };
}

/** Updates the status if it has changed. Fields that are `undefined` are omitted. */
export function writeStatus(
  object: JsonObject,
  status: Readonly<Record<string, JsonObject[string] | undefined>>,
): readonly Write[] {
  const newStatus = omitUndefined(status);
  if (isJsonEqual(objectAt(object, "status") ?? {}, newStatus)) return [];
  return [{ kind: "update", object: { ...object, status: newStatus }, subresource: "status" }];
}

export function mergePatch(target: JsonObject, patch: JsonObject): Write {
  return { kind: "patch", target, patch, subresource: "" };
}

export function remove(target: JsonObject, options: JsonObject = {}): Write {
  return { kind: "delete", target, options };
}

export function normalEvent(involvedObject: JsonObject, reason: string, message: string): Write {
  return eventWrite(involvedObject, { type: "Normal", reason, message });
}

export function warningEvent(involvedObject: JsonObject, reason: string, message: string): Write {
  return eventWrite(involvedObject, { type: "Warning", reason, message });
}

/** Returns `undefined` for 0, so that the field is omitted as with Go's `omitempty`. */
export function omitZero(count: number): number | undefined {
  return count === 0 ? undefined : count;
}

function eventWrite(involvedObject: JsonObject, event: EventFields): Write {
  return { kind: "event", involvedObject, event };
}

/**
 * The object's finalizers except `finalizer`, for a merge patch. An empty list becomes `null`,
 * which removes the field.
 */
export function finalizersWithout(object: JsonObject, finalizer: string): Json {
  const remaining = listAt(object, "metadata", "finalizers").filter((each) => each !== finalizer);
  return remaining.length === 0 ? null : remaining;
}

import { type JsonObject } from "../../../../src/core/model/object/json.ts";

export interface DecodedObject {
  /**
   * The object without its unknown fields. For built-in kinds, zero values are added or dropped as Go's
   * structs do.
   */
  readonly object: JsonObject;
  /**
   * The paths of the dropped fields, such as `spec.containers[0].imagee`, in the order in which the real
   * server reports them. A built-in kind reports at most 100.
   */
  readonly unknownFields: readonly string[];
  /** The first type error, in the real server's words. If it is set, `object` is unusable. */
  readonly decodeError: string | undefined;
  /**
   * The first type error, as the real server words it after a strategic merge patch. Only for built-in
   * kinds.
   */
  readonly patchDecodeError: string | undefined;
}

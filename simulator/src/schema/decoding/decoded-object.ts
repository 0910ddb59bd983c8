import { type JsonObject } from "../../../../src/core/model/object/json.ts";

export interface DecodedObject {
  /**
   * Without unknown fields. For built-in kinds, zero values are added or dropped as Go's structs
   * do.
   */
  readonly object: JsonObject;
  /** Paths such as `spec.containers[0].imagee`, in the order in which the server reports them, 100 at most. */
  readonly unknownFields: readonly string[];
  /** The first type error, in the real server's words. If it is set, `object` is unusable. */
  readonly decodeError: string | undefined;
  /** The same error as reported after a strategic merge patch. Only for built-in kinds. */
  readonly patchDecodeError: string | undefined;
}

import type { JsonObject } from "../../model/object/json.ts";
import type { WriteError } from "./snapshot.ts";

/** The result of an object's step. */
export type StepResult =
  /** `object` is the server's response to a write. */
  | { readonly kind: "written" | "deleted" | "skipped"; readonly object?: JsonObject | undefined }
  | { readonly kind: "conflict"; readonly isOwnershipTransferred?: boolean }
  | {
      readonly kind: "refused";
      readonly error: WriteError;
      readonly isOwnershipTransferred?: boolean;
    };

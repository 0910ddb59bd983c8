import { z } from "zod";
import type { ReadonlyOutput } from "../../model/values/schema-types.ts";

const releasedObject = z.object({
  id: z.string(),
  /**
   * `released`: no longer managed. `gone`: not in the cluster. `not-ours`: not managed by Lockstep.
   * `refused`: the request failed.
   */
  outcome: z.enum(["released", "gone", "not-ours", "refused"]),
  /** One sentence; empty for a released object. */
  message: z.string(),
});
export type ReleasedObject = ReadonlyOutput<typeof releasedObject>;

/** What `lockstep release --output json` prints. */
export const releaseDocumentSchema = z.object({
  /** The stack that managed the objects; empty if unknown. */
  stack: z.string(),
  /** True if nothing was written. */
  dryRun: z.boolean(),
  objects: z.array(releasedObject),
});
export type ReleaseDocument = ReadonlyOutput<typeof releaseDocumentSchema>;

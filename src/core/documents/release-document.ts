import { z } from "zod";
import type { Published } from "./published-schemas.ts";

const releasedObject = z.object({
  id: z.string(),
  /**
   * `released`: let go; `gone`: it is not there; `not-ours`: nothing of it is Lockstep's; `refused`: the cluster
   * said no.
   */
  outcome: z.enum(["released", "gone", "not-ours", "refused"]),
  /** One sentence, empty for what was let go. */
  message: z.string(),
});
export type ReleasedObject = Published<typeof releasedObject>;

/** What `lockstep release --output json` prints. */
export const releaseDocumentSchema = z.object({
  /** The stack that had them; empty where nobody can tell. */
  stack: z.string(),
  /** Nothing was written: it is what would be done. */
  dryRun: z.boolean(),
  objects: z.array(releasedObject),
});
export type ReleaseDocument = Published<typeof releaseDocumentSchema>;

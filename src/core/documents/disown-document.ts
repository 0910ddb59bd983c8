import { z } from "zod";
import type { Published } from "./published-schemas.ts";

/** What became of the ownerReferences that Wave put on a Secret or ConfigMap for workloads of one stack. */
const stackDisown = z.object({
  name: z.string(),
  /** Its id. */
  id: z.string(),
  source: z.enum(["present", "absent"]),
  /** Nothing was written. */
  dryRun: z.boolean(),
  /** Workloads of the stack that own it no more; of a dry run those that would not. */
  disowned: z.array(z.string()),
  /** Those of them that still carry Wave's finalizer. */
  finalizers: z.array(z.string()),
  /** Owners that stay: in Wave's form, and no workloads of this stack. */
  kept: z.array(z.string()),
});
export type StackDisown = Published<typeof stackDisown>;

/** What `lockstep disown --output json` holds. */
export const disownDocumentSchema = z.object({
  stacks: z.array(stackDisown),
});
export type DisownDocument = Published<typeof disownDocumentSchema>;

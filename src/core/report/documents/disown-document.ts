import { z } from "zod";
import type { ReadonlyOutput } from "../../model/values/schema-types.ts";

/**
 * The result of removing Wave's ownerReferences to one stack's workloads from a Secret or
 * ConfigMap. Wave is a controller that restarts pods on configuration changes.
 */
const stackDisown = z.object({
  name: z.string(),
  /** The id of the Secret or ConfigMap. */
  id: z.string(),
  /** Whether the Secret or ConfigMap exists. */
  source: z.enum(["present", "absent"]),
  /** True if nothing was written. */
  dryRun: z.boolean(),
  /** The workloads whose ownerReferences were removed, or would be in a dry run. */
  disowned: z.array(z.string()),
  /** The workloads in `disowned` that still carry Wave's finalizer. */
  finalizers: z.array(z.string()),
  /** Owners that Wave added and that stay, because they are not workloads of this stack. */
  kept: z.array(z.string()),
});
export type StackDisown = ReadonlyOutput<typeof stackDisown>;

/** What `lockstep disown --output json` prints. */
export const disownDocumentSchema = z.object({
  stacks: z.array(stackDisown),
});
export type DisownDocument = ReadonlyOutput<typeof disownDocumentSchema>;

import { z } from "zod";
import type { ReadonlyOutput } from "../../model/values/schema-types.ts";

/** What `lockstep promote --output json` prints. */
export const promotionDocumentSchema = z.object({
  name: z.string(),
  to: z.string(),
  /** `planned`: with `--dry-run`. `current`: the target has the versions already. */
  outcome: z.enum(["planned", "proposed", "current", "refused"]),
  /** With `refused`. */
  reason: z.string().exactOptional(),
  /** The branch that the pull request targets. */
  base: z.string().exactOptional(),
  /** The pull request, with `proposed`. */
  url: z.string().exactOptional(),
  /** A line for each version that changes in the target. */
  changes: z.array(z.string()),
  /** The stack's versions that are left out, and why. */
  omitted: z.array(z.string()),
  files: z.array(z.object({ path: z.string(), diff: z.string() })),
});
export type PromotionDocument = ReadonlyOutput<typeof promotionDocumentSchema>;

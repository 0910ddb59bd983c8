import { z } from "zod";
import { periodSchema, type ReadonlyOutput } from "../../model/values/schema-types.ts";

const tip = z.object({
  commit: z.string(),
  /** Counts the tips, also those that are no longer listed. */
  number: z.int(),
  /** RFC 3339. */
  fetchedAt: z.string(),
  skipped: z.enum(["rolled-back", "reverted"]).exactOptional(),
  /** Its own change was reverted, and not only an earlier one that it includes. */
  undone: z.literal(true).exactOptional(),
  /** When its stacks were first seen healthy on what it has for them. RFC 3339. */
  healthyAt: z.string().exactOptional(),
  /**
   * With `healthyAt`: each stack and the end of its rollout's `content`, as far as they differ from
   * the next older tip with this field. An empty content means that the stack does not count.
   */
  contents: z.array(z.tuple([z.string(), z.string()])).exactOptional(),
  /** The shortest healthy period of its stacks that have been removed since. */
  removed: periodSchema.exactOptional(),
});
export type StoredTip = ReadonlyOutput<typeof tip>;

/** What a new leader needs to go on with a promotion and with the status file. */
export const promotionLogSchema = z.object({
  /** Up to 64, newest first. */
  tips: z.array(tip),
  /** The last commit that was promoted or proposed. Neither it nor an older one is a candidate. */
  passed: z.object({ branch: z.string(), commit: z.string(), number: z.int() }).exactOptional(),
  /** The last commit that reached the branch. It includes the rollouts that began up to `healthyAt`. */
  promoted: z.object({ commit: z.string(), healthyAt: z.string() }).exactOptional(),
});
export type PromotionLog = ReadonlyOutput<typeof promotionLogSchema>;

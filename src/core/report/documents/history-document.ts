import { z } from "zod";
import type { ReadonlyOutput } from "../../model/values/schema-types.ts";
import { actionsSchema } from "../../state/status/actions.ts";
import { rolloutRecordSchema } from "../../state/status/rollout-record.ts";

const rollout = rolloutRecordSchema.extend({
  /** The commit's page. Absent if the forge is unknown. */
  url: z.string().exactOptional(),
  /** The page of the commits that it added, or that a rollback undid. */
  compareUrl: z.string().exactOptional(),
});
export type ListedRollout = ReadonlyOutput<typeof rollout>;

const stackHistory = z.object({
  name: z.string(),
  /** The newest rollout that succeeded and was not rolled back. It may be older than those in `rollouts`. */
  lastGood: rollout.exactOptional(),
  /** Newest first. */
  rollouts: z.array(rollout),
  actions: actionsSchema.exactOptional(),
  /** Why older rollouts that were asked for are missing. */
  incomplete: z.object({ code: z.string(), message: z.string() }).exactOptional(),
});
export type StackHistory = ReadonlyOutput<typeof stackHistory>;

/** What `lockstep history --output json` prints. */
export const historyDocumentSchema = z.object({
  stacks: z.array(stackHistory),
});
export type HistoryDocument = ReadonlyOutput<typeof historyDocumentSchema>;

import { z } from "zod";
import type { ReadonlyOutput } from "../../model/values/schema-types.ts";

/** How many `earlier` commits a change lists. */
export const EARLIER_COMMITS_MAX = 10;

export const commitSummarySchema = z.object({
  commit: z.string(),
  subject: z.string(),
  author: z.string(),
});
export type CommitSummary = ReadonlyOutput<typeof commitSummarySchema>;

/** The newest commit that changed a stack. Later commits of the branch may concern only other stacks. */
export const stackChangeSchema = commitSummarySchema.extend({
  /** The other commits that changed it since the rollout before, newest first. Bounded. */
  earlier: z.array(commitSummarySchema).exactOptional(),
  /** There may be more of them, or Git's history did not show which commit made the change. */
  incomplete: z.literal(true).exactOptional(),
  /** Set if the history could not be searched: the change is one of the commits after this one, up to `commit`. */
  after: z.string().exactOptional(),
});
export type StackChange = ReadonlyOutput<typeof stackChangeSchema>;

const trackedChangeSchema = stackChangeSchema.extend({
  /** The commit of the branch up to which nothing else has changed the stack. */
  through: z.string(),
  /** A digest of the result, which reveals no secret. Empty if the commit is invalid. */
  digest: z.string(),
});
export type TrackedChange = ReadonlyOutput<typeof trackedChangeSchema>;

/** The fields of a stack's status with the commits that its texts name. */
export const changeFields = {
  /** What last changed the stack or its children, up to `revision`. */
  change: trackedChangeSchema.exactOptional(),
  /** For a parent: the same without its children. */
  ownChange: trackedChangeSchema.exactOptional(),
  /** The same as `change`, up to a `tip` that is held or rejected. */
  tipChange: trackedChangeSchema.exactOptional(),
  /** The commits that changed what is stalled or fails its check, the likeliest cause first. Bounded. */
  suspects: z.array(commitSummarySchema).exactOptional(),
  /** During a rollback: the change that it took back, if the history has it. */
  undone: commitSummarySchema
    .extend({
      /** The versions that it brought. Bounded. */
      versions: z.array(z.object({ id: z.string(), version: z.string() })),
      /** Why it failed. */
      cause: z.string().exactOptional(),
      /** Set if it went back only for the rollback of another stack. */
      follows: z.object({ stack: z.string() }).exactOptional(),
    })
    .exactOptional(),
};

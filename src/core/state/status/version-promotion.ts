import { z } from "zod";
import type { ReadonlyOutput } from "../../model/values/schema-types.ts";

/** What has become of the newest versions that a stack with `promote.to` has proved. */
export const versionPromotionSchema = z.object({
  to: z.string(),
  /** `promoted`: they were merged, or the target had them. `skipped`: there is no such target, it uses none of them, or they have not run. */
  state: z.enum(["waiting", "proposed", "promoted", "declined", "skipped", "failed"]),
  /** With `skipped` and `failed`. */
  reason: z.string().exactOptional(),
  /** Why what the stack runs now cannot be offered. */
  waits: z.string().exactOptional(),
  /** RFC 3339: when it can, if it stays healthy. */
  dueAt: z.string().exactOptional(),
  /** The open pull request. `key` is a digest of its versions. */
  offer: z
    .object({ key: z.string(), number: z.int(), url: z.string(), changes: z.array(z.string()) })
    .exactOptional(),
  /** The key of the last versions that were promoted or declined. They are not offered again. */
  settled: z.string().exactOptional(),
  /** The newest changes of the pull requests that users have merged or closed. Bounded. */
  ended: z
    .array(z.object({ change: z.string(), url: z.string(), isMerged: z.boolean() }))
    .exactOptional(),
  /** The number of a rollout that is known to have those versions. */
  settledRollout: z.int().exactOptional(),
});
export type VersionPromotionStatus = ReadonlyOutput<typeof versionPromotionSchema>;

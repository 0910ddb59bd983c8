import { z } from "zod";
import type { ReadonlyOutput } from "./schema-types.ts";

/** Time that counts, without the pauses: each moves `from` forward by its length. RFC 3339. */
export const periodSchema = z.object({
  from: z.string(),
  /** Set while the period is paused, and once it has ended. */
  to: z.string().exactOptional(),
});
export type Period = ReadonlyOutput<typeof periodSchema>;

/** The container of a workload's current pods that has crashed most often in a row after being Ready. */
export const crashesSchema = z.object({
  pod: z.string(),
  container: z.string(),
  count: z.int(),
  /** When the first and the last of these crashes happened, by the node's clock. RFC 3339. */
  firstAt: z.string(),
  lastAt: z.string(),
  /** The longest of the runs that these crashes ended. */
  longestRunMs: z.int(),
  /** The container does not count as ready, even between its crashes. */
  isLoop: z.literal(true).exactOptional(),
  /** With `exits`, the number of the container's ended runs, it lets a new leader count on. */
  podUid: z.string().exactOptional(),
  exits: z.int().exactOptional(),
});
export type CrashStatus = ReadonlyOutput<typeof crashesSchema>;

/** A remark on a Ready workload whose pods were restarted or evicted within the last hour. */
export const disruptionsSchema = z.object({
  /** All restarts of the containers that have restarted in that time. */
  restarts: z.int(),
  evictions: z.int(),
  /** When the last of them happened, by the node's clock. RFC 3339. */
  lastAt: z.string(),
  /** What happened then. */
  message: z.string(),
});
export type DisruptionStatus = ReadonlyOutput<typeof disruptionsSchema>;

/** An entry of `gates.analysis`, as far as one rollout has asked it. */
export const checkSchema = z.object({
  name: z.string(),
  /** The id of the object that it judges. Absent for a check of the whole stack. */
  object: z.string().exactOptional(),
  /**
   * - `waiting`: it has no result that counts, for example because old pods remain.
   * - `failing`: its last result was a failure, which has not failed the rollout.
   * - `failed`: it has failed the rollout.
   */
  state: z.enum(["waiting", "passing", "unknown", "failing", "failed"]),
  /** The value and the bound, or why there is no value. */
  message: z.string(),
  /** It keeps the stack from counting as rolled out. */
  holds: z.literal(true).exactOptional(),
});
export type CheckStatus = ReadonlyOutput<typeof checkSchema>;

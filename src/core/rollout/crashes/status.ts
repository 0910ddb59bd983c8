import { z } from "zod";
import { periodSchema, type ReadonlyOutput } from "../../model/values/schema-types.ts";

/**
 * The container of a workload's current pods that has crashed most often in a row after being Ready,
 * or its pods that have ended one after another. `container` is empty if they were evicted.
 */
export const crashesSchema = z.object({
  pod: z.string(),
  container: z.string(),
  count: z.int(),
  /** When the first and the last of these crashes happened, by the node's clock. RFC 3339. */
  firstAt: z.string(),
  lastAt: z.string(),
  /** The longest of the runs between these crashes, or the run before a single one. */
  longestRunMs: z.int(),
  /** The container does not count as ready, even between its crashes. */
  isLoop: z.literal(true).exactOptional(),
  /** With `exits`, the number of the container's ended runs, it lets a new leader count on. */
  podUid: z.string().exactOptional(),
  exits: z.int().exactOptional(),
});

export type CrashStatus = ReadonlyOutput<typeof crashesSchema>;

/** The trouble that a workload's current pods have, or had in the last five minutes. Times are RFC 3339. */
export const outageSchema = z.object({
  /**
   * The latest one.
   * - `unready`: a container that was ready fails its readiness probe.
   * - `evicted`: for the pod's own limits.
   * - `cannot-start`: a pod that has never been ready crashes, or cannot be started.
   */
  symptom: z.enum(["crashes", "unready", "evicted", "cannot-start"]),
  pod: z.string(),
  /** Those that are down, or have crashed in the last minute. */
  containers: z.array(z.string()),
  /** When it began, and when a container last exited or became unready. */
  since: z.string(),
  lastAt: z.string(),
  /** For how long a pod has been down in all. It has no end while one is down. */
  down: periodSchema,
  /** It is more than a passing fault, so the workload does not count as ready. */
  isFailing: z.literal(true).exactOptional(),
  /** Identifies the pods' template. A new template ends the outage. */
  template: z.string(),
});

export type OutageStatus = ReadonlyOutput<typeof outageSchema>;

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

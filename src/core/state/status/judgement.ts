import { z } from "zod";
import { periodSchema, type ReadonlyOutput } from "../../model/values/schema-types.ts";

/** Whose fault it is that a workload or check is failing. */
export const faultSchema = z.object({
  /** The id of the workload, or `check <name>`. */
  id: z.string(),
  /** `other`: something else than a commit. */
  blame: z.enum(["commit", "other", "unknown"]),
  /** The commit that is to blame, or that is a suspect. */
  commit: z.string().exactOptional(),
  /** The other commits of the same rollout that may be to blame instead. */
  others: z.array(z.string()).exactOptional(),
  /** The id of the other object that has failed or changed. The status leaves out one that has recovered. */
  object: z.string().exactOptional(),
  /** When that object was first seen up again. RFC 3339. */
  recoveredAt: z.string().exactOptional(),
  evidence: z.string(),
  /** The ids of the workloads or Services whose addresses are in its settings. Bounded. */
  calls: z.array(z.string()).exactOptional(),
  /** It fails after a rollback as it did before. */
  failsInBoth: z.literal(true).exactOptional(),
  /** The doubt about `commit` has outlasted the progress deadline. */
  needsPerson: z.literal(true).exactOptional(),
});
export type FaultStatus = ReadonlyOutput<typeof faultSchema>;

const watchedFaultSchema = faultSchema.extend({
  /** The number of the rollout of `commit`. */
  rollout: z.int().exactOptional(),
  /** The part of its down time that was not the commit's fault. */
  excusedMs: z.int().exactOptional(),
  /** The progress deadline of a doubt. */
  dueAt: z.string().exactOptional(),
  /** The first exit that was seen in this trouble. `container` is empty if several exited at once. */
  firstExit: z.object({ container: z.string(), at: z.string() }).exactOptional(),
});
export type WatchedFault = ReadonlyOutput<typeof watchedFaultSchema>;

/** A rollout that makes no progress. `gates.progressDeadline` counts from `since`. */
export const standstillSchema = z.object({
  /** RFC 3339. */
  since: z.string(),
  /** Of what the object reported then. It tells a new leader whether there has been progress since. */
  digest: z.string(),
});
export type StandstillStatus = ReadonlyOutput<typeof standstillSchema>;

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

/** A workload that this rollout changed, or one shortly before it. All times are RFC 3339. */
const watchedWorkloadSchema = z.object({
  id: z.string(),
  /** The number of the rollout that last changed it. */
  rollout: z.int(),
  /** The change replaces its pods. */
  hasNewPods: z.literal(true).exactOptional(),
  /** When the change was about to be written. */
  changedAt: z.string().exactOptional(),
  /** The containers that it changes, if it leaves others as they are. */
  containers: z.array(z.string()).exactOptional(),
  /** How many pods it had before the change, or is meant to have if that is fewer. */
  replicas: z.int().exactOptional(),
  /** Its new pods ask no more of a node than the old ones. */
  keepsPlacement: z.literal(true).exactOptional(),
  /** A ConfigMap or Secret that it reads, and that a rollout changed without replacing its pods. */
  source: z
    .object({
      id: z.string(),
      rollout: z.int(),
      at: z.string(),
      /** A container reads it only when it starts. */
      isReadAtStart: z.literal(true).exactOptional(),
    })
    .exactOptional(),
  /** Since when it has had no pods. That time does not count towards `onFailure.within`. */
  idleSince: z.string().exactOptional(),
  /** It was failing before the change, and no rollout was to blame for that. */
  wasCrashing: z.literal(true).exactOptional(),
  /** It had no ready pod before the change, as during a drain. */
  wasDown: z.literal(true).exactOptional(),
  /** When its pods from before the change were created, if that was recently, and all were ready without a restart. */
  earlierPodsSince: z.string().exactOptional(),
  /** The earlier rollouts whose pods were soon replaced, newest first. Bounded. */
  shortRuns: z.array(z.object({ rollout: z.int(), ranMs: z.int() })).exactOptional(),
  /** It has not rolled out until it has been `up` for this long. Absent if it has no such wait and no check. */
  stableForMs: z.int().exactOptional(),
  /** A crash loop that ended with its pod sets `stableForMs`, and not the configuration. */
  followsLoop: z.literal(true).exactOptional(),
  up: periodSchema.exactOptional(),
  /** The last crash that started `up` again. */
  crashedAt: z.string().exactOptional(),
  /** While its crash loop counts against the rollout: the last crash, and how long a run ends the loop. */
  loop: z.object({ lastAt: z.string(), recoveryMs: z.int() }).exactOptional(),
  isStable: z.literal(true).exactOptional(),
  /** When its rollout succeeded, which starts `onFailure.within`. Absent again while it has failed late. */
  endedAt: z.string().exactOptional(),
});
export type WatchedWorkload = ReadonlyOutput<typeof watchedWorkloadSchema>;

const watchedCheckSchema = checkSchema.omit({ holds: true }).extend({
  /** How many results in a row have spoken against `state`. */
  streak: z.int(),
  /** When the change that it judges was about to be written. */
  changedAt: z.string(),
  /** When the old pods were gone. Only later results count. */
  upAt: z.string().exactOptional(),
  /** It failed before the change, and has not passed since. */
  failedBefore: z.literal(true).exactOptional(),
  /** When pods were missing, as in a drain, if it had passed until then and has not since. */
  downAt: z.string().exactOptional(),
  /** Until it has passed for five minutes: its first and last failure, and how often one has followed a pass. */
  failures: z.object({ since: z.string(), lastAt: z.string(), relapses: z.int() }).exactOptional(),
  /** It judges a first installation. */
  isFirst: z.literal(true).exactOptional(),
});
export type WatchedCheck = ReadonlyOutput<typeof watchedCheckSchema>;

/** What is needed to go on judging a rollout. */
export const rolloutWatchSchema = z.object({
  workloads: z.array(watchedWorkloadSchema),
  /** It changed more workloads than are listed. */
  isTruncated: z.literal(true).exactOptional(),
  checks: z.array(watchedCheckSchema).exactOptional(),
  /** The checks that an earlier commit made fail just before, each with the first rollout that contains it. */
  blamedChecks: z.array(z.object({ name: z.string(), rollout: z.int() })).exactOptional(),
  /** Bounded. */
  faults: z.array(watchedFaultSchema).exactOptional(),
  /** The checks are known to have run until this time. It is updated at growing intervals. */
  checkedAt: z.string().exactOptional(),
});
export type RolloutWatch = ReadonlyOutput<typeof rolloutWatchSchema>;

/** An object or check that keeps a rollout failed. */
export const stallSchema = z.object({
  id: z.string(),
  reason: z.string(),
  message: z.string(),
  /** The number of the rollout that is to blame. */
  rollout: z.int().exactOptional(),
  /** For how long it has been down in all. It has no end while it is down. */
  stalled: periodSchema,
  /** Something else has kept it from starting, so a missed progress deadline does not end its wait. */
  wasExcused: z.literal(true).exactOptional(),
});
export type Stall = ReadonlyOutput<typeof stallSchema>;

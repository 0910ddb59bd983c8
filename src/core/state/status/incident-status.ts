import { z } from "zod";
import type { ReadonlyOutput } from "../../model/values/schema-types.ts";
import { actionsSchema } from "./actions.ts";
import { faultSchema } from "./judgement.ts";

const pullRequestLink = z.object({ number: z.int(), url: z.string() });

/** What Git must change to end a rollback. Other commits wait. */
const awaitedFixSchema = z.object({
  /** Their ids. Bounded. If it is empty, any change of the stack ends the rollback. */
  objects: z.array(z.string()),
  /** Set if only scale or metadata went back. Otherwise, those of a workload do not count. */
  anyField: z.literal(true).exactOptional(),
});
export type AwaitedFix = ReadonlyOutput<typeof awaitedFixSchema>;

/** Whether one of these active hot-fixes has edited what a rollback waits for, or what that may read. */
export function isCauseHotfixed(
  fix: AwaitedFix | undefined,
  hotfixes: readonly { readonly id: string; readonly edits?: number }[] = [],
): boolean {
  if (fix === undefined || fix.objects.length === 0 || fix.anyField) return false;
  return hotfixes.some(
    ({ edits = 0, id }) =>
      edits > 0 && (fix.objects.includes(id) || /^(?:ConfigMap|Secret)\//.test(id)),
  );
}

/** A return to an earlier commit. It lasts until Git changes its cause, or until `lockstep resume`. */
export const rollbackSchema = z.object({
  /** The commit that the stack stays at. */
  to: z.string(),
  /** The commit that was rolled back. */
  from: z.string(),
  /** The commits that last changed the stack up to `to` and `from`, if those did not. */
  toChange: z.string().exactOptional(),
  fromChange: z.string().exactOptional(),
  /** RFC 3339. */
  since: z.string(),
  reason: z.string(),
  /** The Kubernetes user who asked for it, as the command reported it. */
  requestedBy: z.string().exactOptional(),
  /** Set if `onFailure.rollback` started it. */
  automatic: z.literal(true).exactOptional(),
  /** Set by `--allow-downgrade`. Otherwise a workload that would be downgraded on its data stays. */
  allowsDowngrade: z.literal(true).exactOptional(),
  /** Absent until the leader has compared the two commits. */
  awaitedFix: awaitedFixSchema.exactOptional(),
  /** The ids of the Secrets that get earlier values again. Bounded. */
  secrets: z.array(z.string()).exactOptional(),
  /** Set for a parent that goes back without `--to`. Each child then undoes only its newest rollout. */
  oneStep: z.literal(true).exactOptional(),
  /** For a child that follows the rollback of an ancestor, the ancestor's name. */
  inheritedFrom: z.string().exactOptional(),
});
export type RollbackStatus = ReadonlyOutput<typeof rollbackSchema>;

/** A change that waits for a deployment window. */
const windowHoldSchema = z.object({
  /** RFC 3339: when the change may begin. Empty if no window opens within a year. */
  opensAt: z.string(),
  /** Whether a commit trailer would let it begin now. */
  mayOverride: z.boolean(),
  /** The stack name in an override trailer of the held commit, if that trailer has no effect. */
  ignoredOverride: z.string().exactOptional(),
  /** Set for a child that was suspended, and so takes no part in its parent's unfinished rollout. */
  wasSuspended: z.literal(true).exactOptional(),
  /** For a child whose change is held together with that of an ancestor, the ancestor's name. */
  inheritedFrom: z.string().exactOptional(),
});
export type WindowHoldStatus = ReadonlyOutput<typeof windowHoldSchema>;

/** An object whose manual edits stay live for a limited time. */
const hotfixSchema = z.object({
  id: z.string(),
  reason: z.string(),
  /** RFC 3339. */
  since: z.string(),
  until: z.string(),
  /** `merged`: its pull request was merged, and it lasts until that commit is applied. */
  state: z.enum(["active", "merged"]),
  pullRequest: pullRequestLink.exactOptional(),
  /** The number of fields that differ from Git. */
  edits: z.int().exactOptional(),
  /** Set once Git has all its edits. It then keeps no automatic rollback from starting. */
  inGit: z.literal(true).exactOptional(),
  /** Why the hot-fix has no pull request, or which edits its pull request leaves out. */
  note: z.string().exactOptional(),
});
export type HotfixStatus = ReadonlyOutput<typeof hotfixSchema>;

/** A hot-fix that ended in the last hour. */
export const endedHotfixSchema = hotfixSchema
  .pick({ id: true, reason: true, since: true, pullRequest: true })
  .extend({
    /** RFC 3339. */
    at: z.string(),
    /** `merged`: its commit was applied. `closed`: its pull request was closed. `ended`: a user ended it. */
    why: z.enum(["merged", "closed", "expired", "ended"]),
  });

/** The fields of a stack's status for rollbacks, windows, hot-fixes and `onFailure`. */
export const incidentFields = {
  actions: actionsSchema.exactOptional(),
  /** Set while a stack with `apply.manual` has changes that only wait for a sync. */
  approval: z
    .object({
      /** The number of its own objects to write or prune, and of its declarations to update. */
      changes: z.int(),
      /** The stack to sync: this one or, if it was removed, its parent. */
      stack: z.string(),
      /** A digest of the stack's own content. A commit that does not change the stack keeps it. */
      content: z.string(),
      /** Set if some of the changes are deletions, which only `sync --prune` makes. */
      prune: z.literal(true).exactOptional(),
    })
    .exactOptional(),
  rollback: rollbackSchema.exactOptional(),
  /** With an automatic `rollback`: the earlier version failed too, and nothing that it undid counts as failed. */
  needlessRollback: z.literal(true).exactOptional(),
  /** Set during a stall if the history has no good commit that a rollback could return to. */
  noGoodCommit: z.literal(true).exactOptional(),
  /** Set during a stall if going back to the last good commit may not be safe: why. */
  rollbackObstacle: z.string().exactOptional(),
  /** Whose fault it is that workloads are stalled, or checks fail. Bounded. */
  faults: z.array(faultSchema).exactOptional(),
  /** Set while a window holds a change. */
  window: windowHoldSchema.exactOptional(),
  /** The commits that were rolled out from another `source.path`, and that a rollback can still reach. */
  movedCommits: z.array(z.string()).exactOptional(),
  /** Only from `status` and `plan`: set while no rollout may begin, even if no change waits. */
  closedWindow: windowHoldSchema.pick({ opensAt: true }).exactOptional(),
  /** Only from `plan`: the commit at which a rollback holds the stack. The plan ignores the rollback. */
  rolledBackTo: z.string().exactOptional(),
  hotfixes: z.array(hotfixSchema).exactOptional(),
  endedHotfixes: z.array(endedHotfixSchema).exactOptional(),
  /** Set while `onFailure` waits before it acts, or if its configured rollback or pull request is missing. */
  onFailure: z
    .object({
      /** RFC 3339: when the stall counts as a failure, if it lasts. */
      actsAt: z.string().exactOptional(),
      /** Why the cluster was not rolled back. */
      noRollback: z.string().exactOptional(),
      /** Why no pull request is open. */
      noPullRequest: z.string().exactOptional(),
    })
    .exactOptional(),
  /** The open pull request that restores the files of the last good commit. */
  revertPullRequest: pullRequestLink.exactOptional(),
};

import { z } from "zod";
import { periodSchema, type ReadonlyOutput } from "../../model/values/schema-types.ts";
import { rolloutWatchSchema, stallSchema } from "./judgement.ts";
import { commitSummarySchema, stackChangeSchema } from "./stack-change.ts";

/** Among the ids of objects, the prefix of a stack's name. In a change, it stands for that stack's declaration. */
export const STACK_PREFIX = "Stack/";

/** How many commits a failure names. */
export const BLAMED_MAX = 10;

/** One rollout that changed a stack. All times are RFC 3339. */
export const rolloutRecordSchema = z.object({
  /** Counts the stack's rollouts from 1. */
  number: z.int(),
  /**
   * What started it. `inputs`: a setting, variable or chart version changed without a commit.
   * `found`: the stack was already in sync when the history began.
   */
  trigger: z.enum(["commit", "inputs", "rollback", "found"]),
  commit: z.string(),
  /** Identifies the entry of the inputs Secret that the commit was rendered with. */
  inputs: z.string().exactOptional(),
  /** The stack's `namespace` and `source.path`, which a rollback does not restore. */
  location: z.object({ namespace: z.string(), path: z.string() }).exactOptional(),
  /** A digest of what the commit renders to. It reveals no secret. */
  content: z.string().exactOptional(),
  /** A digest of the declarations of child stacks, if there are any. It reveals no secret. */
  declarations: z.string().exactOptional(),
  subject: z.string(),
  author: z.string(),
  /** Set unless `commit` alone changed the stack. Texts name it instead. */
  change: stackChangeSchema.exactOptional(),
  /** For a rollback: the Kubernetes user who asked for it, or `onFailure`. Absent if unknown. */
  requestedBy: z.string().exactOptional(),
  /** For a rollback: why it was asked for. */
  reason: z.string().exactOptional(),
  /** The rolled-back commit that it applies again, and the ids of the objects that still lack a fix. Bounded. */
  resumed: z.object({ commit: z.string(), objects: z.array(z.string()) }).exactOptional(),
  /** For a rollback that follows an ancestor's: that ancestor's name. */
  inheritedFrom: z.string().exactOptional(),
  start: z.string(),
  /** Absent while it is in progress. */
  end: z.string().exactOptional(),
  /** `superseded`: another rollout began before it ended. A failed rollout may still succeed. */
  outcome: z.enum(["in-progress", "succeeded", "failed", "superseded"]),
  /** It succeeded for what it changes, but a skipped object, the parent or another child is not rolled out. */
  partial: z.literal(true).exactOptional(),
  /**
   * Only children ran it, because their parent was invalid, rolled back, unapproved or held by a window. It is
   * computed from their records, and has the `number` of the rollout that their parent ran meanwhile.
   */
  childrenOnly: z.literal(true).exactOptional(),
  /** Another tool released it, while the stack only observed. */
  observed: z
    .object({
      /** The tool's field manager. Absent if no write was seen. */
      manager: z.string().exactOptional(),
      /** When `onFailure.rollback` would have undone it, and to which commit. */
      rollback: z.object({ at: z.string(), to: z.string() }).exactOptional(),
      /** Why it would not have, although the release failed. */
      noRollback: z.string().exactOptional(),
      /** What the failure is blamed on. */
      evidence: z.string().exactOptional(),
    })
    .exactOptional(),
  /** The children that Git had added, removed or moved since the revision that their parent ran. */
  movedChildren: z.array(z.string()).exactOptional(),
  /** Those, and the children whose declaration had changed in any other way. */
  changedChildren: z.array(z.string()).exactOptional(),
  /** Why it failed. */
  cause: z.string().exactOptional(),
  /** The commits that changed what failed, the likeliest first. They may be of an earlier rollout. Absent if unknown. */
  blamed: z.array(commitSummarySchema).exactOptional(),
  /** It had succeeded before it failed. */
  failedLate: z.literal(true).exactOptional(),
  /** The workloads that failed it late. It succeeds again if they recover. Absent once a later change may be their fix. */
  failedBy: z.array(z.string()).exactOptional(),
  /** It no longer counts as failed, because the rollback that undid it failed in the same way. */
  failsInBoth: z.literal(true).exactOptional(),
  /**
   * The rollout of a descendant that makes it `failedLate` or `partial`, until that one recovers.
   * `wasPartial`: it is `partial` without that too.
   */
  ruledOutBy: z
    .object({ stack: z.string(), start: z.string(), wasPartial: z.literal(true).exactOptional() })
    .exactOptional(),
  /** Why it is not known to have run well, so that it is not the last good rollout. `id` is a workload or check. */
  doubt: z.object({ id: z.string(), reason: z.string() }).exactOptional(),
  /** For how long the stack's own objects have run it healthy. Absent until they do, and while they fail. */
  healthy: periodSchema.exactOptional(),
  /** What last started `healthy` again. */
  interruption: z.string().exactOptional(),
  /** What keeps it failed. Bounded, and only in the two newest rollouts. */
  stalls: z.array(stallSchema).exactOptional(),
  /** Only in the newest rollout. */
  watch: rolloutWatchSchema.exactOptional(),
  /** The ids of the objects and child stacks whose changes the failure held back. Bounded. */
  held: z.array(z.string()).exactOptional(),
  /** The objects whose version changes. `null`: it has none, or does not exist. Bounded. */
  versions: z.array(
    z.object({
      id: z.string(),
      before: z.string().nullable(),
      after: z.string().nullable(),
      /** Its pods have a volume claim. */
      hasClaim: z.literal(true).exactOptional(),
    }),
  ),
  /** The workloads with a volume claim that ran well until it changed them, and what they ran. Bounded. */
  wellRuns: z
    .array(z.object({ id: z.string(), commit: z.string(), digest: z.string().exactOptional() }))
    .exactOptional(),
  /** The ids of the Secrets whose values it replaces or removes. Bounded. */
  secrets: z.array(z.string()).exactOptional(),
  /** For a child that only prunes: the commit of the parent's rollout that removed the objects. */
  removedBy: z.string().exactOptional(),
  /** For a child that caught up with an ancestor's rollout, as after a suspension: when it got the change. */
  waitedSince: z.string().exactOptional(),
  /** A hook of this rollout has started. */
  startedHooks: z.literal(true).exactOptional(),
  /** The id of the first Job that it created or replaced, other than a hook or a harmless one. */
  startedJob: z.string().exactOptional(),
  /** The ids of the started hooks and Jobs that may have changed data. Bounded. Absent if none has started. */
  migrations: z.array(z.string()).exactOptional(),
  /** They stop even the rollback that a HelmRelease's remediation asks for. */
  stopsRemediation: z.literal(true).exactOptional(),
  /** Once it has succeeded: digests of what its hooks and Jobs do. They reveal no secret. Bounded. */
  tasks: z.array(z.string()).exactOptional(),
  /** A commit trailer let it begin outside a window. */
  overrodeWindow: z.literal(true).exactOptional(),
});
export type RolloutRecord = ReadonlyOutput<typeof rolloutRecordSchema>;

/** Whether it has succeeded. For a parent, that needs every child. */
export function isGoodRollout(record: RolloutRecord | undefined): boolean {
  return record?.outcome === "succeeded" && record.partial !== true;
}

/** Whether the stack is rolled back from a rollout that no longer counts as failed. */
export function isUndoneCleared(records: readonly RolloutRecord[]): boolean {
  return records.find(({ trigger }) => trigger !== "rollback")?.failsInBoth === true;
}

/** Names a hook or Job that a rollout has started, and whose work may not be reversible. */
export function findMigration({
  migrations,
}: Pick<RolloutRecord, "migrations">): string | undefined {
  return migrations?.[0];
}

const SECRETS_MAX = 20;

/** Merges the `secrets` of several rollouts, up to a limit. The field is absent if empty. */
export function changedSecretsField(rollouts: readonly Pick<RolloutRecord, "secrets">[]): {
  readonly secrets?: string[];
} {
  const ids = new Set(rollouts.flatMap(({ secrets = [] }) => secrets));
  return ids.size === 0 ? {} : { secrets: [...ids].slice(0, SECRETS_MAX) };
}

/** A commit, and the id of the inputs (settings and variables) that it is rendered with. */
export interface CommitWithInputs {
  readonly commit: string;
  readonly inputs?: string | undefined;
}

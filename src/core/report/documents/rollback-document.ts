import { z } from "zod";
import type { ReadonlyOutput } from "../../model/values/schema-types.ts";
import { rollbackSchema } from "../../state/status/incident-status.ts";
import { rolloutRecordSchema } from "../../state/status/rollout-record.ts";
import { stackSchema } from "../../state/status/status-document.ts";

const { versions } = rolloutRecordSchema.shape;

/** The ids of a stack's hook Jobs and Pods that have not finished. A rollback does not stop them. */
const activeHooks = z.array(z.string()).exactOptional();

/** What `lockstep rollback --output json` prints. */
export const rollbackDocumentSchema = z.object({
  name: z.string(),
  rollback: rollbackSchema,
  /**
   * - `planned`: a dry run.
   * - `ended`: a commit, `resume` or another rollback replaced it.
   * - `no-agent`, `suspended`: it is stored, and begins later.
   * - `failed`: the stack makes no more progress by itself.
   */
  outcome: z.enum([
    "planned",
    "rolled-back",
    "failed",
    "ended",
    "no-agent",
    "suspended",
    "in-progress",
  ]),
  /** The rollout to return to. Absent if the same rollback was already active. */
  target: rolloutRecordSchema.exactOptional(),
  /** The rollouts since the target, newest first. */
  undone: z.array(rolloutRecordSchema),
  /** The newest commit, if it is invalid and was never applied. It is therefore not among `undone`. */
  unappliedCommit: z.string().exactOptional(),
  /** The versions that change, according to the rollout history. */
  versions,
  /** Set if no version goes back, because the rollback keeps all these objects. It has then `failed`. */
  keptVersions: z.array(z.string()).exactOptional(),
  /** The objects that stay, because a downgrade may damage their data. With any, it has `failed` too. */
  keptForData: z.array(z.string()).exactOptional(),
  /** The descendants that are rolled back too, according to their rollout histories. `plan` does not cover them. */
  children: z
    .array(
      z.object({
        name: z.string(),
        versions,
        /** Set if the child was added by one of the rollouts that are undone. */
        isNew: z.literal(true).exactOptional(),
        activeHooks,
        /** Only a dry run plans the children. */
        plan: stackSchema.exactOptional(),
        planError: z.string().exactOptional(),
      }),
    )
    .exactOptional(),
  /** The removed children that come back, which the agent must render from Git. Known only with a `plan`. */
  restoredChildren: z.array(z.string()).exactOptional(),
  activeHooks,
  plan: stackSchema.exactOptional(),
  /** Why there is no plan, although the configuration names the repository. */
  planError: z.string().exactOptional(),
  /** The refusals and lasting holds in the plans. With any, a dry run exits with 1. `id` is empty for a whole stack. */
  obstacles: z
    .array(z.object({ stack: z.string(), id: z.string(), code: z.string(), message: z.string() }))
    .exactOptional(),
  /** The stack's last status, and that of up to five descendants that have failed to finish, or have kept an object. */
  stacks: z.array(stackSchema),
});
export type RollbackDocument = ReadonlyOutput<typeof rollbackDocumentSchema>;

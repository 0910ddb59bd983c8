import { z } from "zod";
import { parseJson } from "../../model/object/json.ts";
import type { ReadonlyOutput } from "../../model/values/schema-types.ts";
import { type RolloutRecord, rolloutRecordSchema } from "../status/rollout-record.ts";

const failureSchema = rolloutRecordSchema
  .pick({ number: true, commit: true, subject: true, author: true, held: true, versions: true })
  .extend({
    /** Identifies what was rolled out, so that an unrelated commit is not a new failure. */
    content: z.string(),
    /** The last good commit. Absent if the history has none. */
    good: z.string().exactOptional(),
    /** Set if only settings, variables or chart versions changed since the last good commit. */
    isInputsOnly: z.literal(true).exactOptional(),
    /** Set if another tool released what fails. */
    isTakenOver: z.literal(true).exactOptional(),
    stalled: z.array(z.object({ id: z.string(), reason: z.string(), message: z.string() })),
    /** Set if a hook has started since the last good rollout. */
    startedHooks: z.literal(true).exactOptional(),
    /** A Job that has started since then. */
    startedJob: z.string().exactOptional(),
    /** The Secrets whose values have changed since the last good rollout. */
    secrets: z.array(z.string()).exactOptional(),
    /** The objects that hold data and were created since the last good rollout. */
    newData: z.array(z.object({ id: z.string(), loss: z.string() })),
    /** The databases that a return to the last good commit in Git would downgrade. */
    downgrades: rolloutRecordSchema.shape.versions.exactOptional(),
    /** Why the stack was not rolled back. */
    noRollback: z.string().exactOptional(),
  });

/** A failed rollout that the stack has not recovered from. */
export type UnresolvedFailure = ReadonlyOutput<typeof failureSchema>;

const revertSchema = z.object({
  branch: z.string(),
  /** The failed commits that the pull request reverts. `stacks` names their stacks. */
  commits: z.array(z.string()),
  stacks: z.array(z.string()),
  /** The failed commits that earlier pull requests covered. Those pull requests were merged or closed. */
  settled: z.array(z.string()),
  /** Set while the pull request is open. */
  pullRequest: z.object({ number: z.int(), url: z.string() }).exactOptional(),
  /** Why no pull request is open. */
  noPullRequest: z.string().exactOptional(),
});

/**
 * The revert pull request of a configured stack. It covers the failures of that stack and of its descendants.
 */
export type Revert = ReadonlyOutput<typeof revertSchema>;

const storedFailureSchema = z.object({
  failure: failureSchema.optional(),
  /** The `content` of the rollouts that were rolled back since the last recovery. */
  rolledBack: z.array(z.string()).optional(),
  revert: revertSchema.optional(),
});

/** What `onFailure` has seen and done. */
export type StoredFailure = ReadonlyOutput<typeof storedFailureSchema>;

const NO_STORED_FAILURE: StoredFailure = {};

/** Parses the stored failure. Users can edit the ConfigMap, so invalid text counts as empty. */
export function parseFailure(text = ""): StoredFailure {
  return text === ""
    ? NO_STORED_FAILURE
    : (storedFailureSchema.safeParse(parseJson(text)).data ?? NO_STORED_FAILURE);
}

/** The ids of the objects that failed in a rollout. Only the two newest records keep their stalls. */
export function listFailed(record: RolloutRecord | undefined, text: string | undefined): string[] {
  const { failure } = parseFailure(text);
  const stalls = record?.stalls ?? (failure?.number === record?.number ? failure?.stalled : []);
  return stalls?.map(({ id }) => id) ?? [];
}

/** Merges `change` into the stored text. Equal content gives equal text. */
export function updateFailure(text: string | undefined, change: StoredFailure): string {
  const updated = JSON.stringify(storedFailureSchema.parse({ ...parseFailure(text), ...change }));
  return updated === "{}" ? "" : updated;
}

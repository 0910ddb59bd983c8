import type { Manifest } from "../../manifests/manifest.ts";
import type { Digest } from "../../model/base/digest.ts";
import type { JobResult } from "../../model/object/job-result.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { uidOf } from "../../model/object/live-object.ts";
import { kindKey } from "../../model/object/object-id.ts";
import { conditionStatus } from "../../rollout/status-fields.ts";
import type { JobResults, ObjectHistory, StackRules } from "../model/snapshot.ts";
import { type DesiredObject, hashBody } from "./desired-object.ts";

/** The length of the stored hash prefix. It is enough to distinguish the versions of one Job. */
const HASH_LENGTH = 16;

const JOB = "Job.batch";

const NO_RESULTS: JobResults = { ended: undefined, undone: undefined };

/** The part of an `ObjectState` that the outcome of a live Job depends on. */
interface JobState {
  readonly manifest: Manifest;
  readonly live: JsonObject | undefined;
  readonly isPending: boolean;
  readonly jobOutcome: JobResult["outcome"] | undefined;
  readonly wanted: DesiredObject;
  readonly history: ObjectHistory;
}

/**
 * How a deleted Job ended, if it ran the manifest that Git has now. Such a Job is not run again,
 * whether its TTL or a user deleted it.
 */
export function findDeletedJobOutcome(
  createdHash: string,
  job: { readonly isGone: boolean; readonly history: ObjectHistory },
): JobResult["outcome"] | undefined {
  const { ended } = job.history;
  const ranCurrentManifest = ended?.desiredHash === createdHash.slice(0, HASH_LENGTH);
  return job.isGone && ranCurrentManifest ? ended.outcome : undefined;
}

/**
 * Records the outcome of a Job that finished and was deleted between two passes. The Job must have
 * the uid in the history, and its manifest must be unchanged. A run that a rollback undid counts again once its
 * manifest is back.
 * @param job `isManifestUnchanged`: the last applied manifest is the current one. `finalState`: the
 * Job as its delete event showed it.
 */
export function withDeletedJobResult(
  history: ObjectHistory,
  job: {
    readonly isGone: boolean;
    readonly isManifestUnchanged: boolean;
    readonly finalState: JsonObject | undefined;
  },
  createdHash: string,
): ObjectHistory {
  const { isGone, isManifestUnchanged, finalState } = job;
  const desiredHash = createdHash.slice(0, HASH_LENGTH);
  if (isGone && history.undone?.desiredHash === desiredHash) {
    return { ...history, ended: history.undone, undone: undefined };
  }
  if (!isGone || !isManifestUnchanged || finalState === undefined) return history;
  const outcome = uidOf(finalState) === history.uid ? outcomeOf(finalState) : undefined;
  return outcome === undefined
    ? history
    : { ...history, ended: { desiredHash, outcome }, undone: undefined };
}

/**
 * The outcome of a live Job that has finished and matches Git, or else the one already recorded.
 *
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/job/#terminal-job-conditions
 */
export function findJobResultsToStore(item: JobState): JobResults {
  const { manifest, live, isPending, jobOutcome, wanted, history } = item;
  if (kindKey(manifest.id) !== JOB) return NO_RESULTS;
  const matchesGit = live !== undefined && !isPending && jobOutcome === undefined;
  const outcome = matchesGit ? outcomeOf(live) : undefined;
  if (outcome === undefined) return { ended: history.ended, undone: history.undone };
  return { ended: asJobResult(wanted, outcome), undone: undefined };
}

export function asJobResult(
  { createdHash }: Pick<DesiredObject, "createdHash">,
  outcome: JobResult["outcome"],
): JobResult {
  return { desiredHash: createdHash.slice(0, HASH_LENGTH), outcome };
}

/** Whether the manifest is a Job that is not a hook. Only such a Job has a `JobResult`. */
export function isPlainJob({ id, hook }: Manifest): boolean {
  return kindKey(id) === JOB && hook === undefined;
}

/**
 * Converts another stack's record of a finished Job into a record of this stack; `undefined` if the
 * record is for another manifest. The hashes may differ, because of the stacks' labels.
 */
export function translateJobResult(
  result: JobResult,
  manifest: Manifest,
  { from, to, digest }: Readonly<Record<"from" | "to", StackRules> & { digest: Digest }>,
): JobResult | undefined {
  function hashFor(rules: StackRules): string {
    const { createdHash } = hashBody(manifest.body, manifest.digest, rules, digest);
    return createdHash.slice(0, HASH_LENGTH);
  }
  return result.desiredHash === hashFor(from) ? { ...result, desiredHash: hashFor(to) } : undefined;
}

export function outcomeOf(job: JsonObject): JobResult["outcome"] | undefined {
  if (conditionStatus(job, "Complete") === "True") return "complete";
  return conditionStatus(job, "Failed") === "True" ? "failed" : undefined;
}

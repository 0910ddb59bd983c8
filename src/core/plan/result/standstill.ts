import { formatTime, parseTime } from "../../model/base/time.ts";
import type { StandstillStatus } from "../../state/status/judgement.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { ObjectPlan } from "../model/plan.ts";
import type { ObjectHistory, Snapshot } from "../model/snapshot.ts";

/** A shorter wait is not stored, so that a rollout which progresses causes no further writes of the status. */
const STORED_AFTER_MS = 30_000;
const DIGEST_LENGTH = 12;

type Progress = ObjectHistory["progress"];

interface StandstillReport {
  readonly fields: Pick<ObjectPlan, "standstill">;
  readonly requeueAtMs: number | undefined;
}

/** Puts the time of a rollout's last progress into the status, so that its deadline survives a restart. */
export function reportStandstill(
  item: ObjectState,
  { phase, progress }: Pick<ObjectPlan, "phase"> & { readonly progress: Progress },
  snapshot: Snapshot,
): StandstillReport {
  const none = { fields: {}, requeueAtMs: undefined };
  if (progress === undefined || phase === "Ready") return none;
  const storedAtMs = progress.sinceMs + STORED_AFTER_MS;
  if (snapshot.nowMs < storedAtMs) return { ...none, requeueAtMs: storedAtMs };
  // The digest of a health rule's fields would let readers test guesses of a Secret's values.
  if (item.ref.id.kind === "Secret") return none;
  const digest = digestOf(progress.fingerprint, snapshot);
  return { ...none, fields: { standstill: { since: formatTime(progress.sinceMs), digest } } };
}

export function restoreProgress(standstill: StandstillStatus | undefined): Progress {
  const sinceMs = standstill && parseTime(standstill.since);
  if (standstill === undefined || sinceMs === undefined) return undefined;
  return { fingerprint: standstill.digest, sinceMs, isRestored: true };
}

/** When the rollout last progressed, given its present fingerprint. */
export function findProgressTime(
  previous: Progress,
  fingerprint: string,
  snapshot: Snapshot,
): number {
  const { isSinglePass = false, nowMs } = snapshot;
  if (previous === undefined) return nowMs;
  if (!previous.isRestored) return previous.fingerprint === fingerprint ? previous.sinceMs : nowMs;
  // People run `sync` again after they have repaired the cause, so it waits for the whole deadline.
  const isSame = !isSinglePass && previous.fingerprint === digestOf(fingerprint, snapshot);
  return isSame ? Math.min(previous.sinceMs, nowMs) : nowMs;
}

function digestOf(fingerprint: string, { digest }: Snapshot): string {
  return digest(fingerprint).slice(0, DIGEST_LENGTH);
}

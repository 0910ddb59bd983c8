import type { StatusFile } from "./status-file.ts";

export type ReportSequence = NonNullable<StatusFile["sequence"]>;

/** How far an epoch may fall behind the clock. So a writer that has lost its place catches up by itself. */
const EPOCH_MS = 3_600_000;

/** A file of version 0.3.0 has no sequence. Its time stands in, which is why epochs follow the clock. */
export function sequenceOf({ sequence, writtenAt }: StatusFile): ReportSequence {
  return sequence ?? { epoch: Date.parse(writtenAt), count: 0 };
}

/** Negative if `a` was written before `b`. */
export function compareSequences(a: ReportSequence, b: ReportSequence): number {
  return a.epoch - b.epoch || a.count - b.count;
}

/**
 * The sequence of the next file. It depends on no stored state, which a restore would take back. A new leader
 * begins an epoch, and so passes all files of the last one, whichever of them the branch has.
 *
 * @param own That of this leader's last file.
 * @param onBranch That of the cluster's file on the report branch.
 */
export function nextSequence(
  own: ReportSequence | undefined,
  onBranch: ReportSequence | undefined,
  nowMs: number,
): ReportSequence {
  if (own && compareSequences(own, onBranch ?? own) >= 0 && nowMs - own.epoch < EPOCH_MS) {
    return { epoch: own.epoch, count: own.count + 1 };
  }
  return { epoch: Math.max(Math.floor(nowMs), (onBranch?.epoch ?? 0) + 1), count: 0 };
}

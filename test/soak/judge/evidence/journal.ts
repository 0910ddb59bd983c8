import type {
  FaultEntry,
  FaultKind,
  HandoverEntry,
  JournalEntry,
  ReplicaProcess,
  RollbackEntry,
  RunEntry,
} from "../../recording.ts";

export interface Journal {
  readonly run: RunEntry;
  readonly endMs: number;
  readonly faults: readonly FaultEntry[];
  readonly rollbacks: readonly RollbackEntry[];
  readonly handover: HandoverEntry | undefined;
  readonly pushes: readonly Extract<JournalEntry, { type: "push" }>[];
  readonly starts: readonly Extract<JournalEntry, { type: "start" }>[];
  readonly secrets: readonly Extract<JournalEntry, { type: "secret" }>[];
}

export function parseJournal(entries: readonly JournalEntry[]): Journal {
  const run = entries.find((each) => each.type === "run");
  const end = entries.find((each) => each.type === "end");
  if (run === undefined || end === undefined) {
    throw new Error("The journal lacks its first or last entry, so the run did not finish.");
  }
  return {
    run,
    endMs: end.atMs,
    faults: entries.filter((each) => each.type === "fault"),
    rollbacks: entries.filter((each) => each.type === "rollback"),
    handover: entries.find((each) => each.type === "handover"),
    pushes: entries.filter((each) => each.type === "push"),
    starts: entries.filter((each) => each.type === "start"),
    secrets: entries.filter((each) => each.type === "secret"),
  };
}

/** The replica's name and the number of its start, such as `a-2`. */
export function nameOfProcess({ replica, life }: ReplicaProcess): string {
  return `${replica}-${life}`;
}

/** The faults of these kinds that hit the replica. */
export function faultsOf(
  { faults }: Journal,
  { replica }: ReplicaProcess,
  kinds: readonly FaultKind[],
): readonly FaultEntry[] {
  return faults.filter(
    (each) => kinds.includes(each.kind) && (each.replica ?? replica) === replica,
  );
}

/** The time `durationMs` before `atMs`, not counting the time during the faults. */
export function timeBefore(
  atMs: number,
  durationMs: number,
  faults: readonly FaultEntry[],
): number {
  let [cursorMs, remainingMs] = [atMs, durationMs];
  for (const { startMs, endMs } of faults.toSorted((a, b) => b.endMs - a.endMs)) {
    if (startMs >= cursorMs) continue;
    if (cursorMs - endMs >= remainingMs) break;
    remainingMs -= Math.max(0, cursorMs - endMs);
    cursorMs = startMs;
  }
  return cursorMs - remainingMs;
}

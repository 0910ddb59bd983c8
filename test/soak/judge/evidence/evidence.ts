import { join } from "node:path";
import { type JournalEntry, RECORDING_FILES, type RunEntry } from "../../recording.ts";
import { type AuditEvent, parseWrite, type Write } from "./audit.ts";
import { Cluster } from "./cluster.ts";
import { type Journal, parseJournal } from "./journal.ts";
import { collect, readJsonLines } from "./lines.ts";
import { type Repository, readRepository } from "./repository.ts";

/** What happened in a soak run, according to its `journal.jsonl`, the audit log and Git. */
export interface Evidence {
  readonly journal: Journal;
  readonly cluster: Cluster;
  readonly repository: Repository;
}

export async function readEvidence(folder: string): Promise<Evidence> {
  const { ageKey, audit, journal: journalFile, repository } = RECORDING_FILES;
  const journal = parseJournal(
    await collect(readJsonLines<JournalEntry>(join(folder, journalFile))),
  );
  const writes: Write[] = [];
  for await (const event of readJsonLines<AuditEvent>(join(folder, audit))) {
    const write = parseWrite(event, journal.run);
    if (write !== undefined) writes.push(shrink(write, journal.run));
  }
  return {
    journal,
    cluster: new Cluster(writes),
    repository: readRepository(join(folder, repository), join(folder, ageKey), journal),
  };
}

/** If a write is to a stack's state ConfigMap, inputs, withheld edits or revisions, returns the stack's name. */
export function stackOfState(write: Write, run: RunEntry): string | undefined {
  if (write.namespace !== run.agentNamespace) return undefined;
  const match =
    /^(?:configmaps\/lockstep-(.+)|secrets\/lockstep-(.+)(?:-inputs|\.edits|\.revisions.*))$/.exec(
      write.key,
    );
  return match?.[1] ?? match?.[2];
}

/**
 * Drops the content of Events and state ConfigMaps, which make up most of the log and would not fit
 * in memory. Of a state ConfigMap's data, only `revision` is kept. If its status says that the
 * stack is in sync, the key `inSyncAt` is added for the checks. It holds that revision, not a time.
 */
export function shrink(write: Write, run: RunEntry): Write {
  const { object } = write;
  if (object?.kind === "Event") return { ...write, object: undefined };
  if (object?.kind !== "ConfigMap" || stackOfState(write, run) === undefined) return write;
  const revision = object.data?.["revision"] ?? "";
  const status = JSON.parse(object.data?.["status.json"] || "{}").stacks?.[0];
  // `revision` is the last good commit. `lockstep status` shows "in sync" only if the status is for
  // that commit.
  const isInSync = status?.inSync === true && status.revision === revision;
  const data = { revision, ...(isInSync && { inSyncAt: revision }) };
  return { ...write, object: { ...object, data } };
}

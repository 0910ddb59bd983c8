import { shortCommit } from "../../model/base/text.ts";
import { formatTime, timeText } from "../../model/base/time.ts";
import type { WatchedFault } from "../../report/documents/judgement.ts";
import type { Bystander } from "./bystanders.ts";

/** Two things that begin to fail within this time do so together. */
const TOGETHER_MS = 90_000;
/** Covers the kubelet's delay in updating a mounted file, and the program's in reading it. */
export const JUST_BEFORE_MS = 300_000;
/** The API server and the kubelet round their times to seconds, on different clocks. */
const SKEW_MS = 2_000;

/** A commit that changed a workload, or something that it reads. */
export interface Suspect {
  readonly commit: string;
  /** Set if the commits before it could not be searched. */
  readonly isInexact?: boolean;
  readonly rollout: number;
  /** What it changed: `its pods`. */
  readonly change: string;
  readonly changedAtMs: number;
  /** The workloads that it changed. They are no evidence for each other. */
  readonly changed: ReadonlySet<string>;
  /** The containers that it changed. Absent if it may have changed any. */
  readonly containers?: readonly string[] | undefined;
  readonly wasFailing?: boolean;
  /** When the pods that it replaced were created, if they had all run without a restart. */
  readonly earlierPodsSinceMs?: number | undefined;
  readonly isRollback?: boolean;
}

/** A write to a workload, or to a ConfigMap or Secret that it reads, that is not from a commit of the stack. */
export interface SourceChange {
  readonly id: string;
  readonly manager: string;
  readonly atMs: number;
}

/** A workload or check that is failing, and what else has happened. */
export interface Incident {
  readonly onsetsMs: readonly number[];
  readonly isDown: boolean;
  /** No other program can cause it, as with a wrong image name. */
  readonly isStartError: boolean;
  readonly containers: readonly string[];
  /** Those of `containers` that have exited. */
  readonly exited: readonly string[];
  /** Whether it has failed again in an attempt that it began well after a time. */
  readonly hasFailedSince: (atMs: number) => boolean;
  readonly suspect: Suspect | undefined;
  readonly bystanders: readonly Bystander[];
  readonly sourceChanges: readonly SourceChange[];
  /** The answer of the last pass. */
  readonly previous: WatchedFault | undefined;
  readonly nowMs: number;
}

type Answer = Pick<WatchedFault, "blame" | "evidence" | "object" | "recoveredAt">;

/** The first row with an answer wins. */
const ROWS: readonly ((incident: Incident) => Answer | undefined)[] = [
  dependencyFailed,
  sourceChanged,
  neighbourFailed,
  awaitsRecovery,
  failedBefore,
  sidecarFailed,
  isUpAgain,
];

/** Whose fault is it? */
export function findBlame(incident: Incident): Answer {
  for (const row of ROWS) {
    const answer = row(incident);
    if (answer !== undefined) return answer;
  }
  const { suspect } = incident;
  return suspect === undefined
    ? { blame: "unknown", evidence: "no commit changed it or what it reads shortly before" }
    : {
        blame: "commit",
        evidence: `${shortCommit(suspect.commit)}${suspect.isInexact ? " or an earlier commit" : ""} changed ${suspect.change}, and no other change or outage was found`,
      };
}

function dependencyFailed(incident: Incident): Answer | undefined {
  const beganMs = Math.min(...incident.onsetsMs);
  // The earlier version has lived with trouble that is older.
  const recentMs = Math.min(incident.suspect?.changedAtMs ?? beganMs, beganMs) - JUST_BEFORE_MS;
  const found = incident.bystanders.find(
    (each) =>
      each.relation === "dependency" &&
      !incident.isStartError &&
      (each.isOut === true || each.onsetsMs.some((atMs) => atMs >= recentMs)) &&
      stillMatters(each, incident),
  );
  if (found === undefined) return undefined;
  if (incident.previous?.object === found.id) return withRecovery(incident.previous, found);
  const isFirst = Math.min(...found.onsetsMs, Infinity) <= beganMs + SKEW_MS;
  const answer: Answer =
    isFirst || found.onsetsMs.length === 0
      ? { blame: "other", evidence: `its dependency ${found.id} went down first` }
      : { blame: "unknown", evidence: `its dependency ${found.id} went down too` };
  return withRecovery(answer, found);
}

function sourceChanged({ onsetsMs, sourceChanges, suspect }: Incident): Answer | undefined {
  const found = sourceChanges.find(({ atMs }) =>
    onsetsMs.some(
      (beganMs) =>
        atMs <= beganMs + SKEW_MS &&
        atMs >= beganMs - JUST_BEFORE_MS &&
        !hasRunWell(atMs, beganMs, suspect),
    ),
  );
  return (
    found && {
      // The pods of the release are the first that may have read it, so either may be wrong.
      blame: suspect && found.atMs < suspect.changedAtMs ? "unknown" : "other",
      object: found.id,
      evidence: `${describeEdit(found)} just before, at ${timeText(formatTime(found.atMs))}`,
    }
  );
}

/** Whether the earlier pods started with an edit, and ran for longer with it than the new ones did until they failed. */
function hasRunWell(editedAtMs: number, beganMs: number, suspect: Suspect | undefined): boolean {
  if (suspect?.earlierPodsSinceMs === undefined) return false;
  const { changedAtMs, earlierPodsSinceMs } = suspect;
  return (
    earlierPodsSinceMs > editedAtMs && changedAtMs - earlierPodsSinceMs > beganMs - changedAtMs
  );
}

function describeEdit({ id, manager }: SourceChange): string {
  return isConfigSource(id)
    ? `it reads ${id}, which ${manager} changed`
    : `${manager} changed its pods`;
}

function neighbourFailed(incident: Incident): Answer | undefined {
  const { bystanders, isStartError, onsetsMs, suspect } = incident;
  const found = bystanders.find(
    (each) =>
      each.relation === "neighbour" &&
      !isStartError &&
      suspect?.changed.has(each.id) === false &&
      each.onsetsMs.some((a) => onsetsMs.some((b) => Math.abs(a - b) <= TOGETHER_MS)) &&
      stillMatters(each, incident),
  );
  if (found === undefined) return undefined;
  const evidence = `${found.id} began to fail with it, though the commit did not change that`;
  return withRecovery({ blame: "unknown", evidence }, found);
}

/** An answer holds until its object has recovered and the workload has failed again without it. */
function awaitsRecovery(incident: Incident): Answer | undefined {
  const { bystanders, hasFailedSince, isStartError, nowMs, previous } = incident;
  if (previous?.object === undefined) return undefined;
  const { blame, evidence, object, recoveredAt = formatTime(nowMs) } = previous;
  // Only the workload itself shows whether a Secret is right again.
  if (isConfigSource(object)) return { blame, evidence, object };
  if (isStartError) return undefined;
  if (isStillDown(object, bystanders)) return { blame, evidence, object };
  return hasFailedSince(Date.parse(recoveredAt))
    ? undefined
    : { blame, evidence, object, recoveredAt };
}

function failedBefore({ isStartError, suspect }: Incident): Answer | undefined {
  if (suspect?.wasFailing !== true || isStartError) return undefined;
  const change = suspect.isRollback === true ? "the rollback" : shortCommit(suspect.commit);
  return { blame: "other", evidence: `it was failing before ${change}` };
}

/** A sidecar that is only unready may just be passing on the state of the changed container. */
function sidecarFailed(incident: Incident): Answer | undefined {
  const { containers, exited, isStartError, suspect } = incident;
  const changed = suspect?.containers;
  if (changed === undefined || isStartError) return undefined;
  const hasChangedFailed = containers.some((name) => changed.includes(name));
  const name = (hasChangedFailed ? exited : containers).find((each) => !changed.includes(each));
  return name === undefined
    ? undefined
    : {
        blame: "unknown",
        evidence: `container ${name} fails, though the commit did not change it`,
      };
}

/** The evidence may run out before a workload counts as recovered. Only a new failure changes the answer. */
function isUpAgain({ isDown, previous }: Incident): Answer | undefined {
  if (isDown || previous?.commit === undefined || previous.blame === "commit") return undefined;
  return { blame: previous.blame, evidence: previous.evidence };
}

function stillMatters({ upAtMs }: Bystander, { hasFailedSince, onsetsMs }: Incident): boolean {
  if (upAtMs === undefined) return true;
  return upAtMs >= Math.min(...onsetsMs) - SKEW_MS && !hasFailedSince(upAtMs);
}

function withRecovery({ blame, evidence }: Answer, { id, upAtMs }: Bystander): Answer {
  return { blame, evidence, object: id, ...(upAtMs && { recoveredAt: formatTime(upAtMs) }) };
}

export function isStillDown(id: string, bystanders: readonly Bystander[]): boolean {
  return bystanders.some((each) => each.id === id && each.upAtMs === undefined);
}

export function isConfigSource(id: string): boolean {
  return id.startsWith("Secret/") || id.startsWith("ConfigMap/");
}

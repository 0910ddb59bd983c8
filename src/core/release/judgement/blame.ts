import { shortCommit } from "../../model/base/text.ts";
import { formatTime, timeText } from "../../model/base/time.ts";
import type { WatchedFault } from "../../state/status/judgement.ts";
import type { Bystander, NearbyRelease } from "./bystanders.ts";

/** Two things that begin to fail within this time do so together. */
const TOGETHER_MS = 90_000;
/** Covers the kubelet's delay in updating a mounted file, and the program's in reading it. */
export const JUST_BEFORE_MS = 300_000;
/** The API server and the kubelet round their times to seconds, on different clocks. */
export const SKEW_MS = 2_000;
/** Covers a rollout of a dependency, the failure of its callers, and their rollback. */
const RELEASED_BEFORE_MS = 900_000;

/** A commit that changed a workload, or something that it reads. */
export interface Suspect {
  readonly commit: string;
  /** The other commits of its rollout that changed the workload, or what it reads. */
  readonly others?: readonly string[];
  /** Those of `others` that changed the same. */
  readonly peers?: readonly string[];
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
  /** Set for a rollback, if the version that it took back failed in the same way. */
  readonly failsLikeUndone?: boolean;
}

/** A write to a workload, or to a ConfigMap or Secret that it reads, that is not from a commit of the stack. */
export interface SourceChange {
  readonly id: string;
  readonly manager: string;
  readonly atMs: number;
  /** A container that is running does not see it. */
  readonly isReadAtStart?: boolean;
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
  readonly firstExit?: WatchedFault["firstExit"] | undefined;
  /** Otherwise its onset is only the creation of its pods, and no failure. */
  readonly wasReady: boolean;
  /** It has stayed down, as it would in an outage of something else. */
  readonly looksCutOff: boolean;
  /** The progress deadline has passed since it began to fail, and since the suspect. */
  readonly isOverdue: boolean;
  /** Since when a pod of the version before the suspect has been ready. */
  readonly earlierReadySinceMs?: number | undefined;
  /** Whether it has failed again in an attempt that it began well after a time. */
  readonly hasFailedSince: (atMs: number) => boolean;
  readonly suspect: Suspect | undefined;
  readonly bystanders: readonly Bystander[];
  /** The recent rollouts of its dependencies. */
  readonly releases: readonly NearbyRelease[];
  readonly sourceChanges: readonly SourceChange[];
  /** The other namespaces in which it calls a Service, and the agent may not list those. */
  readonly unreadNamespaces?: readonly string[];
  /** The answer of the last pass. */
  readonly previous: WatchedFault | undefined;
  readonly nowMs: number;
}

type Answer = Pick<WatchedFault, "blame" | "evidence" | "failsInBoth" | "object" | "recoveredAt">;

/** The first row with an answer wins. */
const ROWS: readonly ((incident: Incident) => Answer | undefined)[] = [
  earlierVersionIsWell,
  dependencyFailed,
  sourceChanged,
  neighbourFailed,
  awaitsRecovery,
  bothVersionsFail,
  failedBefore,
  sidecarFailed,
  isUpAgain,
  mayBeCutOff,
];

/** Whose fault is it? */
export function findBlame(facts: Incident): Answer {
  // A row names the first bystander that fits, which should be one that still fails.
  const bystanders = facts.bystanders.toSorted(
    (a, b) => Number(a.upAtMs !== undefined) - Number(b.upAtMs !== undefined),
  );
  const incident = withoutVictims(withoutFailedStarts({ ...facts, bystanders }));
  const { suspect } = incident;
  for (const row of ROWS) {
    const answer = row(incident);
    if (answer !== undefined) return answer;
  }
  if (suspect === undefined) {
    const evidence = "no recent commit has changed it or its configuration";
    return { blame: "unknown", evidence: withRelease(evidence, incident) };
  }
  const rest = describeRelease(incident) ?? "no other change or outage was found";
  return { blame: "commit", evidence: `${describeSuspect(suspect)}, and ${rest}` };
}

function describeSuspect({ change, commit, isInexact, peers = [] }: Suspect): string {
  const names = [commit, ...peers].map((each) => shortCommit(each));
  return `${[...names, ...(isInexact ? ["an earlier commit"] : [])].join(" or ")} changed ${change}`;
}

/** A dependency may answer with errors and stay ready, so its rollout is named. It excuses nothing. */
function describeRelease({ onsetsMs, releases, suspect }: Incident): string | undefined {
  const beganMs = Math.min(...onsetsMs);
  const found = releases.find(
    ({ atMs, id }) =>
      suspect?.changed.has(id) !== true &&
      atMs <= beganMs + SKEW_MS &&
      atMs >= beganMs - RELEASED_BEFORE_MS,
  );
  return found && `its dependency ${found.id} was changed just before, by ${found.by}`;
}

function withRelease(evidence: string, incident: Incident): string {
  return [evidence, describeRelease(incident)].filter(Boolean).join("; ");
}

/**
 * A dependency is evidence only if it was serving, and stopped. One that is starting has until it stalls,
 * because its callers may crash until it is there.
 */
function withoutFailedStarts(incident: Incident): Incident {
  return without(
    incident,
    ({ failedStart, id, relation }) =>
      relation === "dependency" &&
      (failedStart === "first" ||
        (failedStart === "later" && incident.suspect?.changed.has(id) === true)),
  );
}

/**
 * A neighbour that fails after a changed workload is its victim, and no evidence. In an outage, any of
 * them may notice first, so one that looks cut off has until the deadline to recover.
 */
function withoutVictims(incident: Incident): Incident {
  const { firstExit, isOverdue, looksCutOff, onsetsMs, wasReady } = incident;
  if (looksCutOff && !isOverdue) return incident;
  const failedAtMs = wasReady ? Math.min(...onsetsMs) : Date.parse(firstExit?.at ?? "");
  const afterMs = failedAtMs + (looksCutOff ? SKEW_MS : 0);
  return without(
    incident,
    (each) =>
      each.relation === "neighbour" &&
      each.onsetsMs.length > 0 &&
      Math.min(...each.onsetsMs) > afterMs,
  );
}

/** Drops some bystanders, and an earlier answer that named one of them. */
function without(incident: Incident, isNoEvidence: (bystander: Bystander) => boolean): Incident {
  const { bystanders, previous } = incident;
  const dropped = bystanders.filter(isNoEvidence);
  return {
    ...incident,
    bystanders: bystanders.filter((each) => !dropped.includes(each)),
    previous: dropped.some(({ id }) => id === previous?.object) ? undefined : previous,
  };
}

/**
 * The earlier pods are the control group. But they need not start again, so a dependency that is down or
 * a variable that they have not read has until the deadline to be put right.
 */
function earlierVersionIsWell(incident: Incident): Answer | undefined {
  const { bystanders, earlierReadySinceMs, hasFailedSince, isOverdue, suspect } = incident;
  if (suspect === undefined || earlierReadySinceMs === undefined) return undefined;
  const isAnyDown = bystanders.some(({ relation }) => relation === "earlier");
  const sourceChanges = incident.sourceChanges.filter(({ isReadAtStart }) => isReadAtStart);
  // A further edit of the source in doubt hides the time of the first, and may be the repair.
  const edits = sourceChanges.filter(({ id }) => id === incident.previous?.object);
  const sinceMs = Math.max(earlierReadySinceMs, ...edits.map(({ atMs }) => atMs));
  if (isAnyDown || !hasFailedSince(sinceMs)) return undefined;
  const excuse =
    dependencyFailed(incident) ??
    (edits.length > 0 ? awaitsRecovery : awaitsOutageEnd)(incident) ??
    sourceChanged({ ...incident, sourceChanges });
  if (excuse !== undefined && (!isOverdue || excuse.recoveredAt !== undefined)) return undefined;
  const caveat = excuse === undefined ? "" : `, although ${excuse.evidence}`;
  const evidence = `${describeSuspect(suspect)}, and the earlier version is ready${caveat}`;
  return { blame: "commit", evidence: withRelease(evidence, incident) };
}

function awaitsOutageEnd(incident: Incident): Answer | undefined {
  return isConfigSource(incident.previous?.object ?? "") ? undefined : awaitsRecovery(incident);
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
      // A Secret may be renewed at any time, so beside a release either may be wrong.
      blame: suspect && isConfigSource(found.id) ? "unknown" : "other",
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
      each.relation !== "dependency" &&
      !isStartError &&
      suspect?.changed.has(each.id) === false &&
      each.onsetsMs.some((a) => onsetsMs.some((b) => Math.abs(a - b) <= TOGETHER_MS)) &&
      stillMatters(each, incident),
  );
  if (found === undefined) return undefined;
  const evidence = `${found.id}, which the commit did not change, began to fail at about the same time`;
  return withRecovery({ blame: "unknown", evidence: withRelease(evidence, incident) }, found);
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

function bothVersionsFail(incident: Incident): Answer | undefined {
  const { hasFailedSince, suspect } = incident;
  if (suspect?.failsLikeUndone !== true) return undefined;
  // Pods that the rollback has not replaced must first read what it restored.
  if (suspect.wasFailing && !hasFailedSince(suspect.changedAtMs + JUST_BEFORE_MS)) return undefined;
  const evidence = "both versions fail, so look elsewhere";
  return { blame: "other", evidence: withRelease(evidence, incident), failsInBoth: true };
}

/** The new version may have a fault of its own, which shows only when that trouble has ended. */
function failedBefore({ isStartError, suspect }: Incident): Answer | undefined {
  if (suspect?.wasFailing !== true || isStartError) return undefined;
  return suspect.isRollback === true
    ? { blame: "other", evidence: "it was failing before the rollback" }
    : { blame: "unknown", evidence: `it was failing before ${shortCommit(suspect.commit)}` };
}

/** A sidecar that is only unready may just be passing on the state of the changed container. */
function sidecarFailed(incident: Incident): Answer | undefined {
  const { containers, exited, firstExit, isStartError, suspect } = incident;
  const changed = suspect?.containers;
  if (changed === undefined || isStartError) return undefined;
  if (firstExit !== undefined && changed.includes(firstExit.container)) return undefined;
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

/** An outage that the agent cannot see has until the deadline to pass. */
function mayBeCutOff(incident: Incident): Answer | undefined {
  const { isOverdue, looksCutOff, suspect, unreadNamespaces = [], wasReady } = incident;
  const [namespace] = unreadNamespaces;
  if (!namespace || !suspect || !wasReady || !looksCutOff || isOverdue) return undefined;
  const evidence = `it calls a Service in the namespace ${namespace}, where the agent may not list Services and EndpointSlices`;
  return { blame: "unknown", evidence };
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

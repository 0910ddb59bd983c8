import type { TreeChanges } from "../../manifests/files/footprint.ts";
import { durationText, shortCommit, truncate } from "../../model/base/text.ts";
import { compareSequences, sequenceOf } from "../fleet/sequence.ts";
import {
  isStale,
  type ParsedStatusFile,
  type ReportedCommit,
  type StatusFile,
} from "../fleet/status-file.ts";
import { lengthMsOf, type PromotionCandidate } from "./health-log.ts";

/** A reason quotes other clusters' files. */
const REASON_LENGTH_MAX = 500;

/** By commit: the reported commits just after and before it, and how their files differ from its own. */
export type NeighborCommits = ReadonlyMap<string, ReadonlyMap<string, TreeChanges>>;

/** A report that a wave waits for. */
export interface WaveReport {
  readonly cluster: string;
  /** The branch, or the pattern of the branches if the cluster has no report at all. */
  readonly branch: string;
  readonly content: ParsedStatusFile | { readonly kind: "missing"; readonly message: string };
  /** When it was written, by the reader's clock. */
  readonly writtenAtMs?: number | undefined;
  /** For the candidates that the cluster has not fetched. */
  readonly neighbors?: NeighborCommits | undefined;
}

/** The stacks at one moment. */
export interface FamilyHealth {
  /** The active commit, and why not all stacks are healthy on it. */
  readonly commit: string;
  readonly obstacle: string | undefined;
  /** Why no commit may be promoted. */
  readonly hold: string | undefined;
}

export interface PromotionFacts extends FamilyHealth {
  /** Newest first, and all newer than the last promoted commit. */
  readonly candidates: readonly PromotionCandidate[];
  readonly afterMs: number;
  readonly nowMs: number;
  /** The reports of `promote.clusters`. */
  readonly reports: readonly WaveReport[];
}

export type PromotionDecision =
  // `ready`: all candidates that qualify in this cluster, newest first.
  | { readonly state: "due"; readonly commit: string; readonly ready: readonly string[] }
  | { readonly state: "waiting"; readonly commit: string; readonly dueAtMs: number }
  | { readonly state: "held"; readonly commit: string; readonly reason: string };

/**
 * Chooses the newest candidate that has run healthy for `afterMs` here and in the other clusters.
 * Otherwise it describes the one that is closest to that.
 * @returns `undefined` if there is nothing to promote, or nothing is known yet.
 */
export function decidePromotion(facts: PromotionFacts): PromotionDecision | undefined {
  const { afterMs, candidates, commit, hold, nowMs, obstacle } = facts;
  const active = candidates.find((each) => each.commit === commit);
  if (hold !== undefined) {
    const held = active ?? candidates[0];
    return held && { state: "held", commit: held.commit, reason: hold };
  }
  const usable = candidates.flatMap((each) => findProgress(each, afterMs, nowMs) ?? []);
  const checked = usable
    .filter(({ isReady }) => isReady)
    .map((each) => ({ commit: each.commit, reason: findWaveHold(each.commit, facts) }));
  const chosen = checked.find(({ reason }) => reason === undefined) ?? checked[0];
  if (chosen !== undefined) {
    return chosen.reason === undefined
      ? { state: "due", commit: chosen.commit, ready: checked.map((each) => each.commit) }
      : { state: "held", commit: chosen.commit, reason: chosen.reason };
  }
  const [next] = usable.toSorted((a, b) => a.dueAtMs - b.dueAtMs);
  if (next !== undefined) return { state: "waiting", commit: next.commit, dueAtMs: next.dueAtMs };
  const reason = active?.skipped === undefined ? obstacle : `it was ${SKIP_TEXTS[active.skipped]}`;
  return active && reason !== undefined ? { state: "held", commit, reason } : undefined;
}

const SKIP_TEXTS = {
  "rolled-back": "rolled back, so only a later commit can be promoted",
  reverted: "reverted by a later commit",
};

/** `undefined` for a candidate that waiting does not help. */
function findProgress(
  { commit, fetchedAtMs, periods, skipped }: PromotionCandidate,
  afterMs: number,
  nowMs: number,
): { readonly commit: string; readonly isReady: boolean; readonly dueAtMs: number } | undefined {
  if (periods === undefined || skipped !== undefined) return undefined;
  const { ended, running } = periods;
  if (ended !== undefined && lengthMsOf(ended) < afterMs) return undefined;
  const hasRun = running === undefined || lengthMsOf(running) >= afterMs;
  return {
    commit,
    isReady: hasRun && nowMs - fetchedAtMs >= afterMs,
    dueAtMs: Math.max(fetchedAtMs, running?.fromMs ?? -Infinity) + afterMs,
  };
}

function findWaveHold(commit: string, facts: PromotionFacts): string | undefined {
  const { afterMs, nowMs, reports } = facts;
  // A fault needs a person, so it is named before a cluster that is only slow.
  const [reason] = [
    ...reports.flatMap((each) => findReportFault(each, nowMs) ?? []),
    ...reports.flatMap(({ cluster, content, neighbors }) => {
      if (content.kind !== "valid") return [];
      if (hasRunFiles(content.file, neighbors?.get(commit), afterMs)) return [];
      const entry = content.file.commits.find((each) => each.commit === commit);
      const wait = findWait(entry, content.file, afterMs);
      return wait === undefined ? [] : `cluster ${cluster} ${wait}`;
    }),
  ];
  return reason && truncate(reason, REASON_LENGTH_MAX);
}

function findReportFault(report: WaveReport, nowMs: number): string | undefined {
  const { branch, cluster, content, writtenAtMs } = report;
  const subject = `the report of cluster ${cluster} on ${branch}`;
  if (content.kind !== "valid") return `${subject} ${content.message}`;
  const { file } = content;
  if (isStale(file, nowMs, writtenAtMs)) {
    return `${subject} is stale: it was written at ${file.writtenAt}`;
  }
  if (file.hold !== undefined) return `in cluster ${cluster}, ${file.hold}`;
  const failing = file.stacks.findLast(
    ({ unhealthy, verdict }) => unhealthy && verdict === "failing",
  );
  const causeSuffix = failing?.cause === undefined ? "" : `: ${failing.cause}`;
  return failing && `in cluster ${cluster}, stack ${failing.name} is failing${causeSuffix}`;
}

/**
 * Clusters that poll a busy branch may never fetch the same tip. A qualified neighbor stands in for
 * each stack for which it has the same files, also in the ancestors that declare the stack.
 */
function hasRunFiles(
  file: StatusFile,
  neighbors: ReadonlyMap<string, TreeChanges> | undefined,
  afterMs: number,
): boolean {
  const qualified = file.commits.flatMap((each) =>
    findWait(each, file, afterMs) === undefined ? (neighbors?.get(each.commit) ?? []) : [],
  );
  const standIns = new Map<string | undefined, readonly TreeChanges[]>();
  return file.stacks.every(({ name, parent, paths = ["."] }) => {
    const same = (standIns.get(parent) ?? qualified).filter((each) => !each.touches(paths));
    standIns.set(name, same);
    return same.length > 0;
  });
}

/** All times are the writer's, and none counts beyond the file's own. */
function findWait(
  entry: ReportedCommit | undefined,
  file: StatusFile,
  afterMs: number,
): string | undefined {
  const inStack = `in stack ${file.stack}`;
  if (entry === undefined) {
    return `has not reported this commit ${inStack}, which is at ${shortCommit(file.stacks[0]?.commit ?? "")}`;
  }
  const { fetchedAt, healthy, skipped } = entry;
  if (skipped !== undefined) return `reports that it was ${SKIP_TEXTS[skipped]}`;
  if (healthy === undefined) return `has not reported it healthy ${inStack}`;
  const writtenAtMs = Date.parse(file.writtenAt);
  const healthyMs = Math.min(Date.parse(healthy.to), writtenAtMs) - Date.parse(healthy.from);
  return Math.min(healthyMs, writtenAtMs - Date.parse(fetchedAt)) >= afterMs
    ? undefined
    : `has not yet reported it healthy for ${durationText(afterMs)} ${inStack}`;
}

/**
 * When a report was written, by the reader's clock, which may differ from the writer's. It is not
 * later than the first read. It is not earlier than the last read that found an older report.
 */
export function estimateWriteTime(
  file: StatusFile,
  nowMs: number,
  previous?: { readonly file: StatusFile; readonly writtenAtMs: number; readonly readAtMs: number },
): number {
  const claimedMs = Date.parse(file.writtenAt);
  if (previous === undefined) return Math.min(claimedMs, nowMs);
  const { readAtMs, writtenAtMs } = previous;
  const order = compareSequences(sequenceOf(file), sequenceOf(previous.file));
  if (order === 0 && file.writtenAt === previous.file.writtenAt) return writtenAtMs;
  return Math.min(order > 0 ? Math.max(claimedMs, readAtMs) : claimedMs, nowMs);
}

import type { TreeChanges } from "../../manifests/files/footprint.ts";
import { durationText, shortCommit, truncate } from "../../model/base/text.ts";
import { timeText } from "../../model/base/time.ts";
import { compareSequences, sequenceOf } from "../../report/fleet/sequence.ts";
import {
  isStale,
  type ParsedStatusFile,
  type ReportedCommit,
  type StatusFile,
} from "../../report/fleet/status-file.ts";
import { type Explained, type Message, wordsOf } from "../../rollout/messages/message.ts";
import type { PromotionCandidate } from "./candidate-log.ts";
import { lengthMsOf, type Soak } from "./soak.ts";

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
  readonly obstacle: Message | undefined;
  /** Why no commit may be promoted. */
  readonly hold: Message | undefined;
  /** A stall or a failed check, which holds every commit too. */
  readonly failure: Message | undefined;
  /** Newest first. */
  readonly candidates: readonly PromotionCandidate[];
  /** Whether a stack may be about to show a revert or a failure. */
  readonly isDeciding: boolean;
}

export interface PromotionFacts extends FamilyHealth {
  /** `promote.after`, or else the time in which a rollout of this cluster can still fail. */
  readonly afterMs: number;
  /** Otherwise another cluster's rollouts must also have outlasted the time in which they can fail. */
  readonly isAfterSet: boolean;
  readonly nowMs: number;
  /** The reports of `promote.clusters`. */
  readonly reports: readonly WaveReport[];
}

export type PromotionDecision =
  // `ready`: all candidates that qualify in this cluster, newest first.
  | { readonly state: "due"; readonly commit: string; readonly ready: readonly string[] }
  | {
      readonly state: "waiting";
      readonly commit: string;
      readonly dueAtMs: number;
      readonly interruption: Message | undefined;
    }
  | ({ readonly state: "held"; readonly commit: string } & Explained);

/** What a proposed commit's pull request shows. `withdrawn` is final. */
export type ProposalVerdict =
  | { readonly state: "success" }
  | ({ readonly state: "pending" | "failure" | "withdrawn" } & Explained);

function explain(why: Message): Explained {
  return { why, reason: truncate(wordsOf(why), REASON_LENGTH_MAX) };
}

/**
 * Chooses the newest candidate that has run healthy for `afterMs` here and in the other clusters.
 * Otherwise it describes the one that is closest to that.
 * @param facts Its candidates are all newer than the last promoted commit.
 * @returns `undefined` if there is nothing to promote, or nothing is known yet.
 */
export function decidePromotion(facts: PromotionFacts): PromotionDecision | undefined {
  const { afterMs, candidates, commit, nowMs, obstacle } = facts;
  const hold = facts.hold ?? facts.failure;
  const active = candidates.find((each) => each.commit === commit);
  if (hold !== undefined) {
    const held = active ?? candidates[0];
    return held && { state: "held", commit: held.commit, ...explain(hold) };
  }
  const usable = candidates.flatMap((each) => findProgress(each, afterMs, nowMs) ?? []);
  const checked = usable
    .filter(({ isReady }) => isReady)
    .map((each) => ({ commit: each.commit, reason: findWaveHold(each.commit, facts) }));
  const chosen = checked.find(({ reason }) => reason === undefined) ?? checked[0];
  if (chosen !== undefined) {
    return chosen.reason === undefined
      ? { state: "due", commit: chosen.commit, ready: checked.map((each) => each.commit) }
      : { state: "held", commit: chosen.commit, ...explain(chosen.reason) };
  }
  const [next] = usable.toSorted((a, b) => a.dueAtMs - b.dueAtMs);
  if (next !== undefined) return describeProgress(next);
  const reason = active?.skipped
    ? { code: SKIP_CODES[active.skipped] }
    : (obstacle ?? explainFailure(active));
  return active && reason !== undefined ? { state: "held", commit, ...explain(reason) } : undefined;
}

/**
 * Judges a commit that was proposed, by the rules by which it was chosen.
 * @returns `undefined` while a stack is about to show its state.
 */
export function judgeProposal(commit: string, facts: PromotionFacts): ProposalVerdict | undefined {
  const { afterMs, candidates, hold, nowMs, obstacle, reports } = facts;
  const candidate = candidates.find((each) => each.commit === commit);
  const [withdrawal] = [
    ...(candidate?.skipped ? [`it was ${WITHDRAWAL_TEXTS[candidate.skipped]}`] : []),
    ...reports.flatMap((each) => findWithdrawal(commit, each) ?? []),
  ];
  if (withdrawal !== undefined) {
    return { state: "withdrawn", ...explain({ code: "Held", detail: withdrawal }) };
  }
  const [failure] = [
    facts.failure ?? explainFailure(candidate) ?? [],
    ...reports.map((each) => findFailingStack(each) ?? []),
  ].flat();
  if (failure) return { state: "failure", ...explain(failure) };
  if (hold !== undefined) return { state: "pending", ...explain(hold) };
  if (facts.isDeciding) return undefined;
  const progress = candidate && findProgress(candidate, afterMs, nowMs);
  const reason: Message | undefined = progress?.isReady
    ? findWaveHold(commit, facts)
    : (obstacle ?? { code: "Unproven", time: durationText(afterMs) });
  return reason === undefined ? { state: "success" } : { state: "pending", ...explain(reason) };
}

function explainFailure(candidate: PromotionCandidate | undefined): Message | undefined {
  return candidate?.failedIn ? { code: "RolloutFailed", stack: candidate.failedIn } : undefined;
}

const WITHDRAWAL_TEXTS = { "rolled-back": "rolled back", reverted: "reverted by a later commit" };

/** Even a stale report counts, because a rollback or revert is final. */
function findWithdrawal(
  commit: string,
  { cluster, content, neighbors }: WaveReport,
): string | undefined {
  if (content.kind !== "valid") return undefined;
  const { commits, stacks } = content.file;
  const paths = stacks.flatMap((each) => each.paths ?? ".");
  const { skipped } =
    commits.find((each) => each.commit === commit) ??
    commits.find(
      (each) => each.skipped && neighbors?.get(commit)?.get(each.commit)?.touches(paths) === false,
    ) ??
    {};
  return skipped && `it was ${WITHDRAWAL_TEXTS[skipped]} in cluster ${cluster}`;
}

const SKIP_CODES = { "rolled-back": "CommitRolledBack", reverted: "CommitReverted" } as const;

interface Progress {
  readonly commit: string;
  readonly isReady: boolean;
  readonly dueAtMs: number;
  /** The shortest period, if it is still too short. */
  readonly awaited: Soak | undefined;
}

function describeProgress({ awaited, commit, dueAtMs }: Progress): PromotionDecision {
  const { interruption: detail, stack = "", state } = awaited ?? {};
  // The due time would move with every second of the pause.
  if (state === "paused") {
    return { state: "held", commit, ...explain({ code: "HealthyTimePaused", stack }) };
  }
  const interruption = detail ? ({ code: "Interrupted", stack, detail } as const) : undefined;
  return { state: "waiting", commit, dueAtMs, interruption };
}

/** `undefined` for a candidate that waiting does not help. */
function findProgress(
  { commit, fetchedAtMs, periods, skipped }: PromotionCandidate,
  afterMs: number,
  nowMs: number,
): Progress | undefined {
  if (periods === undefined || skipped !== undefined) return undefined;
  const { ended, running } = periods;
  if (ended !== undefined && lengthMsOf(ended) < afterMs) return undefined;
  const hasRun = running === undefined || lengthMsOf(running) >= afterMs;
  return {
    commit,
    isReady: hasRun && nowMs - fetchedAtMs >= afterMs,
    dueAtMs: Math.max(fetchedAtMs, running?.fromMs ?? -Infinity) + afterMs,
    awaited: hasRun ? undefined : running,
  };
}

function findWaveHold(commit: string, facts: PromotionFacts): Message | undefined {
  const { isAfterSet, nowMs, reports } = facts;
  // A fault needs a person, so it is named before a cluster that is only slow.
  return [
    ...reports.flatMap((each) => findReportFault(each, nowMs) ?? []),
    ...reports.flatMap(({ cluster, content, neighbors }) => {
      if (content.kind !== "valid") return [];
      const { withinSeconds = 0 } = isAfterSet ? {} : content.file;
      const afterMs = Math.max(facts.afterMs, withinSeconds * 1_000);
      if (hasRunFiles(content.file, neighbors?.get(commit), afterMs)) return [];
      const entry = content.file.commits.find((each) => each.commit === commit);
      return findWait(entry, content.file, afterMs, cluster) ?? [];
    }),
  ][0];
}

function findReportFault(report: WaveReport, nowMs: number): Message | undefined {
  const { branch, cluster, content, writtenAtMs } = report;
  const fault = { code: "ReportFault", cluster } as const;
  if (content.kind !== "valid") return { ...fault, quote: `${branch} ${content.message}` };
  const { file } = content;
  if (isStale(file, nowMs, writtenAtMs)) {
    return { ...fault, quote: `${branch} is stale: it was written at ${timeText(file.writtenAt)}` };
  }
  if (file.hold === undefined) return findFailingStack(report);
  const quote = truncate(file.hold, REASON_LENGTH_MAX);
  return { code: "ClusterHeld", cluster, stack: file.heldStack ?? "", quote };
}

function findFailingStack({ cluster, content }: WaveReport): Message | undefined {
  if (content.kind !== "valid") return undefined;
  const failing = content.file.stacks.findLast(
    ({ unhealthy, verdict }) => unhealthy && verdict === "failing",
  );
  const quote = truncate(failing?.cause ?? "", REASON_LENGTH_MAX);
  return failing && { code: "ClusterFailing", cluster, stack: failing.name, quote };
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
  cluster = "",
): Message | undefined {
  const where = { cluster, stack: file.stack };
  if (entry === undefined) {
    return { code: "ClusterBehind", ...where, commit: shortCommit(file.stacks[0]?.commit ?? "") };
  }
  const { fetchedAt, healthy, skipped } = entry;
  if (skipped !== undefined) {
    return { code: "ClusterSkipped", cluster, parts: [{ code: SKIP_CODES[skipped] }] };
  }
  if (healthy === undefined) return { code: "ClusterUnhealthy", ...where };
  const writtenAtMs = Date.parse(file.writtenAt);
  const healthyMs = Math.min(Date.parse(healthy.to), writtenAtMs) - Date.parse(healthy.from);
  return Math.min(healthyMs, writtenAtMs - Date.parse(fetchedAt)) >= afterMs
    ? undefined
    : { code: "ClusterUnproven", ...where, time: durationText(afterMs) };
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

import type { Footprint } from "../../manifests/files/footprint.ts";
import type { ReportedCommit } from "../fleet/status-file.ts";
import type { PromotionHealth } from "./obstacles.ts";

/** If a stack's health is unknown for longer, its healthy period starts again. */
const UNKNOWN_MS_MAX = 30_000;
const CANDIDATES_MAX = 64;
/** How many earlier values of a stack are remembered, to recognize a revert. */
const VALUES_MAX = 50;
const CONTENT = "content";

/** One stack at one moment. */
export interface StackSample {
  readonly name: string;
  /** Identifies what the stack's own objects are rendered to. It is the same for all commits that do not change them. */
  readonly content: string;
  readonly state: PromotionHealth["state"];
  /** During a rollback, the commit that it undoes. */
  readonly rolledBackFrom: string | undefined;
  readonly footprint: Footprint;
  /** Whether it may not have seen what the newest commit changes. */
  readonly isDeciding: boolean;
  /** The content at the newest commit, even if a window or a rollback holds that. */
  readonly wantedContent: string | undefined;
  /** More values from Git whose return to an earlier one is a revert, such as the version of each object. */
  readonly wantedValues: ReadonlyMap<string, string>;
  /** The contents of its earlier rollouts, newest first. They are read once. */
  readonly listEarlierContents: () => readonly string[];
}

export interface FamilySample {
  /** The newest commit that was fetched and verified, and the one that is active. Either may be empty. */
  readonly tip: string;
  readonly commit: string;
  /** Whether all stacks run the active commit and are healthy. */
  readonly isHealthy: boolean;
  readonly stacks: readonly StackSample[];
}

export interface HealthyPeriod {
  readonly fromMs: number;
  readonly toMs: number;
}

/** A tip that was fetched. */
export interface PromotionCandidate {
  readonly commit: string;
  readonly fetchedAtMs: number;
  readonly skipped: ReportedCommit["skipped"];
  readonly undone?: ReportedCommit["undone"];
  /**
   * The shortest healthy period among the stacks that still run this commit's content, and among
   * those that have moved on. `undefined` if the commit was never healthy, or its content fails.
   */
  readonly periods: Readonly<Record<"running" | "ended", HealthyPeriod | undefined>> | undefined;
}

/** The latest unbroken period in which a stack ran one content healthy. */
interface ContentRun {
  period: HealthyPeriod | undefined;
  isRunning: boolean;
}

interface StackLog {
  readonly runs: Map<string, ContentRun>;
  current: ContentRun | undefined;
  /** By key: the values in order, each with the number of the first tip that had it. */
  readonly values: Map<string, { readonly value: string; readonly tipNumber: number }[]>;
  wantedValues: StackSample["wantedValues"] | undefined;
  decidedAtMs: number;
  /** The number of the last tip whose content it has applied. */
  appliedTipNumber: number;
  /** The paths that it has read for any of the tips. */
  readonly paths: Set<string>;
}

interface TipEntry extends Pick<PromotionCandidate, "commit" | "fetchedAtMs"> {
  readonly number: number;
  skipped?: "reverted";
  undone?: true;
  /** Set once all stacks were healthy together on the commit. */
  runs?: readonly ContentRun[];
}

/**
 * Remembers the recent tips, and how long each stack has run their content healthy. Only observed
 * time counts: a period ends at its last healthy sample.
 */
export class HealthLog {
  /** Newest first. */
  #entries: TipEntry[] = [];
  #tipNumber = 0;
  #tip = "";
  /** Whether a stack may be about to show a revert or a failure. It lasts a limited time. */
  isDeciding = false;
  readonly #stacks = new Map<string, StackLog>();
  readonly #rolledBack: Set<string>;

  /** @param rolledBack The commits that were rolled back, which outlive the log. It adds to them. */
  constructor(rolledBack: Set<string>) {
    this.#rolledBack = rolledBack;
  }

  /** Newest first. */
  get candidates(): readonly PromotionCandidate[] {
    return this.#entries.map(({ commit, fetchedAtMs, runs, skipped, undone }) => ({
      commit,
      fetchedAtMs,
      undone,
      skipped: this.#rolledBack.has(commit) ? "rolled-back" : skipped,
      periods: runs && findShortestPeriods(runs),
    }));
  }

  pathsOf(stack: string): Footprint {
    return [...(this.#stacks.get(stack)?.paths ?? ["."])];
  }

  record({ commit, isHealthy, stacks, tip }: FamilySample, nowMs: number): void {
    this.#recordTip({ commit, tip: tip || this.#tip || commit }, nowMs);
    const names = new Set(stacks.map(({ name }) => name));
    for (const [name, { current }] of this.#stacks) {
      if (names.has(name)) continue;
      if (current !== undefined) current.isRunning = false;
      this.#stacks.delete(name);
    }
    const logs = stacks.map((each) => this.recordStack(each, nowMs));
    this.isDeciding = logs.some(
      ({ decidedAtMs }) => decidedAtMs < nowMs && nowMs - decidedAtMs <= UNKNOWN_MS_MAX,
    );
    const entry = this.#entries.find((each) => each.commit === commit);
    if (entry === undefined || !isHealthy || this.isDeciding) return;
    entry.runs = logs.flatMap(({ current }) => current ?? []);
  }

  /** Records one stack between two samples of all, so that a short failure is not missed. */
  recordStack(sample: StackSample, nowMs: number): Readonly<StackLog> {
    const log = this.#stacks.get(sample.name) ?? this.#addStack(sample, nowMs);
    if (!sample.isDeciding && sample.state !== "unknown") log.decidedAtMs = nowMs;
    this.#recordHealth(log, sample, nowMs);
    for (const path of sample.footprint) log.paths.add(path);
    if (sample.wantedContent !== undefined) this.#recordValue(log, CONTENT, sample.wantedContent);
    if (sample.rolledBackFrom !== undefined) {
      this.#recordRollback(log, sample.content, sample.rolledBackFrom);
      return log;
    }
    if (sample.wantedContent === sample.content) log.appliedTipNumber = this.#tipNumber;
    if (sample.wantedValues !== log.wantedValues) {
      for (const [key, value] of sample.wantedValues) this.#recordValue(log, key, value);
      log.wantedValues = sample.wantedValues;
    }
    return log;
  }

  /** Forgets the tips before this one, because a promotion has passed them. */
  forgetBefore(commit: string): void {
    const index = this.#entries.findIndex((each) => each.commit === commit);
    if (index !== -1) this.#entries.length = index + 1;
  }

  /** A rollback undoes the tips that the stack had applied. A later one may be the fix. */
  #recordRollback({ appliedTipNumber, values }: StackLog, content: string, from: string): void {
    const contents = values.get(CONTENT) ?? [];
    const next = contents[contents.findLastIndex(({ value }) => value === content) + 1];
    const fromNumber = this.#entries.find(({ commit }) => commit === from)?.number;
    const first = Math.min(next?.tipNumber ?? Infinity, fromNumber ?? Infinity);
    for (const { commit, number } of this.#entries.toReversed()) {
      const isUndone = commit === from || (number >= first && number <= appliedTipNumber);
      if (isUndone) this.#rolledBack.add(commit);
    }
  }

  #recordTip({ commit, tip }: Pick<FamilySample, "commit" | "tip">, nowMs: number): void {
    const isActiveNew = commit !== "" && this.#entries.length === 0;
    if (tip === this.#tip) return;
    this.#tip = tip;
    for (const each of new Set(isActiveNew ? [commit, tip] : [tip])) {
      this.#tipNumber += 1;
      const entry = { commit: each, fetchedAtMs: nowMs, number: this.#tipNumber };
      this.#entries = [entry, ...this.#entries.filter((other) => other.commit !== each)];
    }
    if (this.#entries.length <= CANDIDATES_MAX) return;
    // Dropping the oldest would starve a long `after` in a busy repository, so old tips are thinned
    // out. The commit's id decides, so that all clusters tend to keep the same ones.
    const scores = this.#entries.map((each) =>
      each.commit === commit ? 0 : weightOf(each) * (this.#tipNumber - each.number),
    );
    this.#entries.splice(scores.indexOf(Math.max(...scores)), 1);
  }

  #addStack({ listEarlierContents, name }: StackSample, nowMs: number): StackLog {
    const contents = listEarlierContents().map((value) => ({ value, tipNumber: 0 }));
    const log: StackLog = {
      runs: new Map(),
      current: undefined,
      values: new Map([[CONTENT, contents.toReversed()]]),
      wantedValues: undefined,
      decidedAtMs: nowMs - 1,
      appliedTipNumber: 0,
      paths: new Set(),
    };
    this.#stacks.set(name, log);
    return log;
  }

  #recordHealth(log: StackLog, { content, state }: StackSample, nowMs: number): void {
    const { current, runs } = log;
    if (current?.period !== undefined && nowMs - current.period.toMs > UNKNOWN_MS_MAX) {
      current.period = undefined;
    }
    if (state === "unknown") return;
    const run = runs.get(content) ?? { period: undefined, isRunning: true };
    if (run !== current) {
      if (current !== undefined) current.isRunning = false;
      [log.current, run.isRunning, run.period] = [run, true, undefined];
      runs.set(content, run);
      const [oldest = ""] = runs.keys();
      if (runs.size > VALUES_MAX) runs.delete(oldest);
    }
    const fromMs = run.period?.fromMs ?? nowMs;
    run.period = state === "healthy" ? { fromMs, toMs: nowMs } : undefined;
  }

  /** A return to an earlier value reverts the tips that had any of the values in between. */
  #recordValue({ values }: StackLog, key: string, value: string): void {
    const earlier = values.get(key) ?? [];
    if (earlier.at(-1)?.value === value) return;
    const index = earlier.findLastIndex((each) => each.value === value);
    const undone = index === -1 ? [] : earlier.slice(index + 1).map(({ tipNumber }) => tipNumber);
    for (const entry of this.#entries) {
      if (entry.number < (undone[0] ?? Infinity) || entry.number === this.#tipNumber) continue;
      entry.skipped = "reverted";
      if (undone.includes(entry.number)) entry.undone = true;
    }
    values.set(key, [...earlier.slice(-VALUES_MAX), { value, tipNumber: this.#tipNumber }]);
  }
}

function findShortestPeriods(runs: readonly ContentRun[]): PromotionCandidate["periods"] {
  let running: HealthyPeriod | undefined;
  let ended: HealthyPeriod | undefined;
  for (const { isRunning, period } of runs) {
    if (period === undefined) return undefined;
    if (isRunning) running = shorterPeriod(running, period);
    else ended = shorterPeriod(ended, period);
  }
  return { running, ended };
}

export function shorterPeriod(
  a: HealthyPeriod | undefined,
  b: HealthyPeriod | undefined,
): HealthyPeriod | undefined {
  return a === undefined || (b !== undefined && lengthMsOf(b) < lengthMsOf(a)) ? b : a;
}

export function lengthMsOf({ fromMs, toMs }: HealthyPeriod): number {
  return toMs - fromMs;
}

/** How soon a tip is thinned out. For a usable one, it is spread evenly from 0 to 1 by its id. */
function weightOf({ commit, runs, skipped, undone }: TipEntry): number {
  // `fleet --wait` may still ask for it.
  if (undone) return 0.01;
  if (skipped !== undefined || runs === undefined) return 2;
  return ((Number.parseInt(commit.slice(-4), 16) || 0) + 1) / 0x10000;
}

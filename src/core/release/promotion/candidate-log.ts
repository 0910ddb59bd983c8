import { dequal } from "dequal";
import { listChangesIn } from "../../changes/authors.ts";
import type { ChangeLog, LoggedChange } from "../../changes/log.ts";
import { listReverts, type RevertedChange } from "../../changes/reverts.ts";
import type { Footprint } from "../../manifests/files/footprint.ts";
import { memoizeLast } from "../../model/base/memoize.ts";
import { boundsOf, preciseTime } from "../../model/base/period.ts";
import type { PromotionLog } from "../../state/status/promotion-log.ts";
import type { StackStatus } from "../../state/status/status-document.ts";
import type { PromotionHealth } from "./obstacles.ts";
import { contentKeyOf, findSoak, type KnownStack, type Soak, shorterPeriod } from "./soak.ts";
import { type FetchedTip, fromStoredTips, thinOut, toStoredTips } from "./tips.ts";

/** What was known about a stack counts for this long while its state is unknown. */
const UNKNOWN_MS_MAX = 30_000;
const ROLLBACKS_MAX = 5;

/** One stack at one moment. */
export interface StackSample extends Pick<KnownStack, "content" | "name" | "records"> {
  readonly state: PromotionHealth["state"];
  /** During a rollback, the commit that it undoes. */
  readonly rolledBackFrom: string | undefined;
  readonly footprint: Footprint;
  /** Whether it may not have seen what the newest commit changes. */
  readonly isDeciding: boolean;
  /** It has the newest commit, even if a window or a rollback holds that. */
  readonly changeLog: ChangeLog | undefined;
}

export interface FamilySample {
  /** The newest commit that was fetched and verified, and the one that is active. Either may be empty. */
  readonly tip: string;
  readonly commit: string;
  readonly stacks: readonly StackSample[];
}

/** Stacks that are judged together. */
export interface Scope {
  readonly names: readonly string[];
  /** Those whose parent is not among them. The others come and go with commits. */
  readonly roots: readonly string[];
}

export interface PromotionCandidate extends Pick<FetchedTip, "commit" | "number"> {
  readonly skipped: FetchedTip["skipped"] | undefined;
  readonly undone: FetchedTip["undone"] | undefined;
  readonly fetchedAtMs: number;
  /**
   * The shortest healthy period among the stacks that still run this commit's content, and among
   * those that have moved on. `undefined` if the commit was never healthy, or its content fails.
   */
  readonly periods: Readonly<Record<"running" | "ended", Soak | undefined>> | undefined;
  /** A stack in which the rollout of its content has failed. */
  readonly failedIn?: string | undefined;
}

export type StoredCandidates = Pick<StackStatus, "promotionLog" | "rolledBackCommits">;

interface StackLog {
  known: KnownStack | undefined;
  readonly listReverts: typeof listReverts;
  decidingSinceMs: number | undefined;
  /** The number of the last tip that it has seen while it was not rolled back. */
  seenTipNumber: number;
  /** The paths that it has read for any of the tips. */
  readonly paths: Set<string>;
}

/**
 * Remembers the recent tips, what each stack ran for them, and which were taken back. It measures no
 * healthy time: that is in the stacks' rollout records.
 */
export class CandidateLog {
  /** Newest first. It is replaced with each change. */
  #tips: readonly FetchedTip[];
  #passed: PromotionLog["passed"];
  #promoted: PromotionLog["promoted"];
  /** Oldest first. They outlast their tips, and a reset of the source to one of them. */
  #rolledBack: readonly string[];
  #sampledAtMs = 0;
  readonly #stacks = new Map<string, StackLog>();
  readonly #toStoredTips = memoizeLast(toStoredTips);

  constructor({ promotionLog, rolledBackCommits = [] }: StoredCandidates = {}) {
    this.#tips = fromStoredTips(promotionLog?.tips ?? []);
    this.#passed = promotionLog?.passed;
    this.#promoted = promotionLog?.promoted;
    this.#rolledBack = rolledBackCommits;
  }

  /** It changes only with commits and their rollouts. */
  get stored(): StoredCandidates {
    const [passed, promoted] = [this.#passed, this.#promoted];
    const tips = this.#toStoredTips(this.#tips);
    return {
      ...(tips.length > 0 && {
        promotionLog: { tips, ...(passed && { passed }), ...(promoted && { promoted }) },
      }),
      ...(this.#rolledBack.length > 0 && { rolledBackCommits: [...this.#rolledBack] }),
    };
  }

  get passed(): PromotionLog["passed"] {
    return this.#passed;
  }

  /** Newest first. */
  listCandidates(scope: Scope): readonly PromotionCandidate[] {
    return this.#tips.map((tip) => {
      const { commit, fetchedAt, number, skipped, undone } = tip;
      const fetchedAtMs = Date.parse(fetchedAt);
      return { commit, number, fetchedAtMs, skipped, undone, ...this.#findPeriods(tip, scope) };
    });
  }

  /** Whether a stack may be about to show a revert or a failure. It lasts a limited time. */
  isDeciding({ names }: Scope): boolean {
    return names.some((name) => {
      const { decidingSinceMs = -Infinity } = this.#stacks.get(name) ?? {};
      return this.#sampledAtMs - decidingSinceMs <= UNKNOWN_MS_MAX;
    });
  }

  pathsOf(stack: string): Footprint {
    return [...(this.#stacks.get(stack)?.paths ?? ["."])];
  }

  record({ commit, stacks, tip }: FamilySample, nowMs: number): void {
    this.#sampledAtMs = nowMs;
    this.#recordTip(tip || this.#tips[0]?.commit || commit, commit);
    const names = new Set(stacks.map(({ name }) => name));
    for (const name of this.#stacks.keys()) if (!names.has(name)) this.#removeStack(name);
    for (const each of stacks) this.recordStack(each, nowMs);
  }

  /** Records one stack between two samples of all, so that a change is ascribed to the right tip. */
  recordStack(sample: StackSample, nowMs: number): void {
    const { changeLog, content, name, records, rolledBackFrom, state } = sample;
    const log = this.#stacks.get(name) ?? this.#addStack(name);
    const isDeciding = sample.isDeciding || state === "unknown";
    log.decidingSinceMs = isDeciding ? (log.decidingSinceMs ?? nowMs) : undefined;
    for (const path of sample.footprint) log.paths.add(path);
    // Until then, its status and records may be those from before a restart.
    if (state === "unknown" && log.known === undefined) return;
    if (state !== "unknown") {
      log.known = { name, atMs: nowMs, content, isHealthy: state === "healthy", records };
    }
    for (const each of changeLog ? log.listReverts(changeLog) : []) this.#recordRevert(each);
    if (rolledBackFrom !== undefined) this.#recordRollback(log, sample, rolledBackFrom);
    else if (!sample.isDeciding) log.seenTipNumber = this.#tipNumber;
  }

  /** Notes that in the last sample, all stacks of the scope had rolled out the commit. */
  recordRolledOut(commit: string, scope: Scope): void {
    const tip = this.#tips.find((each) => each.commit === commit);
    if (tip === undefined) return;
    const contents = new Map([...(tip.contents ?? [])].filter(([name]) => this.#stacks.has(name)));
    for (const name of scope.names) {
      const { known } = this.#stacks.get(name) ?? {};
      if (known === undefined) return;
      contents.set(name, contentKeyOf(known));
    }
    if (dequal(contents, tip.contents) && tip.removed === undefined) return;
    const { removed: _, ...rest } = tip;
    const healthyAt = preciseTime(this.#sampledAtMs);
    this.#update((each) => (each === tip ? { ...rest, contents, healthyAt } : each));
    if (this.#promoted?.commit === commit) this.#promoted = { commit, healthyAt };
  }

  /** Notes that the commit was promoted or proposed. */
  recordPassed(branch: string, commit: string): void {
    const { number = 0 } = this.#tips.find((each) => each.commit === commit) ?? {};
    this.#passed = { branch, commit, number };
  }

  recordPromoted(commit: string): void {
    const tip = this.#tips.find((each) => each.commit === commit);
    const healthyAt = tip?.healthyAt ?? this.#promoted?.healthyAt ?? preciseTime(0);
    this.#promoted = { commit, healthyAt };
  }

  forgetPassedTips(): void {
    this.#tips = this.#tips.filter(({ number }) => number >= (this.#passed?.number ?? 0));
  }

  get #tipNumber(): number {
    return this.#tips[0]?.number ?? 0;
  }

  #update(change: (tip: FetchedTip) => FetchedTip): void {
    const next = this.#tips.map(change);
    if (next.some((each, index) => each !== this.#tips[index])) this.#tips = next;
  }

  #findPeriods(
    { contents, fetchedAt, removed }: FetchedTip,
    { names, roots }: Scope,
  ): Pick<PromotionCandidate, "failedIn" | "periods"> {
    if (contents === undefined || !roots.every((each) => contents.has(each))) {
      return { periods: undefined };
    }
    const fetchedAtMs = Date.parse(fetchedAt);
    // A stack that is not listed yet, as after a restart, may be one of the scope.
    let isComplete = [...contents.keys()].every((name) => this.#stacks.has(name));
    let running: Soak | undefined;
    let ended: Soak | undefined = removed && { state: "ended", ...boundsOf(removed, 0) };
    for (const name of names) {
      const key = contents.get(name);
      if (key === undefined) continue;
      const known = this.#findKnown(name);
      const soak = known && findSoak(known, key, fetchedAtMs);
      if (soak === "failed") return { periods: undefined, failedIn: name };
      if (soak === undefined) isComplete = false;
      else if (soak.state === "ended") ended = shorterPeriod(ended, soak);
      else running = shorterPeriod(running, soak);
    }
    return { periods: isComplete ? { running, ended } : undefined };
  }

  #findKnown(name: string): KnownStack | undefined {
    const { known } = this.#stacks.get(name) ?? {};
    return known && this.#sampledAtMs - known.atMs <= UNKNOWN_MS_MAX ? known : undefined;
  }

  #recordTip(tip: string, active: string): void {
    if (tip === (this.#tips[0]?.commit ?? "")) return;
    const isActiveNew = active !== "" && this.#tips.length === 0;
    for (const commit of new Set(isActiveNew ? [active, tip] : [tip])) {
      const entry: FetchedTip = {
        commit,
        number: this.#tipNumber + 1,
        fetchedAt: preciseTime(this.#sampledAtMs),
        ...(this.#rolledBack.includes(commit) && { skipped: "rolled-back" }),
      };
      const others = this.#tips.filter((each) => each.commit !== commit);
      this.#tips = thinOut([entry, ...others], [active, this.#passed?.commit]);
    }
  }

  #addStack(name: string): StackLog {
    const log: StackLog = {
      known: undefined,
      listReverts: memoizeLast(listReverts),
      decidingSinceMs: undefined,
      seenTipNumber: this.#tips.find(({ contents }) => contents?.has(name))?.number ?? 0,
      paths: new Set(),
    };
    this.#stacks.set(name, log);
    return log;
  }

  /** Its records go with it, so each tip keeps the time that it had reached. */
  #removeStack(name: string): void {
    const { known } = this.#stacks.get(name) ?? {};
    this.#stacks.delete(name);
    this.#update((tip) => {
      const { contents, healthyAt: _, removed, ...rest } = tip;
      const key = contents?.get(name);
      if (key === undefined) return tip;
      const soak = known && findSoak(known, key, Date.parse(tip.fetchedAt));
      if (typeof soak !== "object") return rest;
      const { fromMs, toMs } = shorterPeriod(removed && boundsOf(removed, 0), soak) ?? soak;
      return {
        ...tip,
        contents: new Map([...(contents ?? [])].filter(([each]) => each !== name)),
        removed: { from: preciseTime(fromMs), to: preciseTime(toMs) },
      };
    });
  }

  /**
   * The number of the tip that brought a change. For an input, or a commit that was never among the tips,
   * it is the tip of that moment. 0 if the change is older than all tips.
   */
  #findTipNumber({ arrival, isInput, seenAt }: LoggedChange): number {
    // `seenAt` is rounded down to a second.
    const endMs = Date.parse(seenAt) + 1_000;
    const tip =
      this.#tips.find(({ commit }) => commit === arrival && isInput !== true) ??
      this.#tips.find(({ fetchedAt }) => Date.parse(fetchedAt) < endMs);
    return tip?.number ?? 0;
  }

  /** A rollback undoes the tips with a change that the stack no longer runs, up to one that may be the fix. */
  #recordRollback({ seenTipNumber }: StackLog, sample: StackSample, from: string): void {
    const { changeLog, records, state } = sample;
    // A restored status may still show a rollback that a fix has ended.
    if (state === "unknown") return;
    const running = changeLog && records[0] && listChangesIn(changeLog, records[0]);
    const absent = (changeLog?.changes ?? [])
      .filter((each) => each.only === undefined && running?.includes(each) === false)
      .map((each) => this.#findTipNumber(each));
    const fromNumber = this.#tips.find(({ commit }) => commit === from)?.number ?? Infinity;
    const first = Math.min(fromNumber, ...absent);
    const end = Math.min(seenTipNumber + 1, ...absent.filter((number) => number > fromNumber));
    const undone = this.#tips.filter(
      ({ commit, number, skipped }) =>
        skipped !== "rolled-back" && (commit === from || (number >= first && number < end)),
    );
    if (undone.length === 0) return;
    const commits = undone.map(({ commit }) => commit).toReversed();
    this.#rolledBack = [...new Set([...this.#rolledBack, ...commits])].slice(-ROLLBACKS_MAX);
    this.#update((tip) => (undone.includes(tip) ? { ...tip, skipped: "rolled-back" } : tip));
  }

  #recordRevert({ change, revert, undone }: RevertedChange): void {
    const [first, end] = [this.#findTipNumber(change), this.#findTipNumber(revert)];
    this.#update((tip) => {
      const { commit, number, skipped = "reverted" } = tip;
      if (number < first || number >= end) return tip;
      const isUndone = undone.some(({ arrival }) => arrival === commit);
      const marked = { ...tip, skipped, ...(isUndone && { undone: true as const }) };
      return dequal(marked, tip) ? tip : marked;
    });
  }
}

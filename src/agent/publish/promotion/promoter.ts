import { dequal } from "dequal";
import type { PromoteConfig, StackConfig } from "../../../core/config/agent-config.ts";
import { AgentError, SourceError } from "../../../core/model/base/errors.ts";
import { memoize } from "../../../core/model/base/memoize.ts";
import { shortCommit } from "../../../core/model/base/text.ts";
import { formatTime } from "../../../core/model/base/time.ts";
import { withinMsOf } from "../../../core/release/judgement/observation.ts";
import type { StoredCandidates } from "../../../core/release/promotion/candidate-log.ts";
import {
  decidePromotion,
  judgeProposal,
  type PromotionDecision,
  type PromotionFacts,
  type ProposalVerdict,
  type WaveReport,
} from "../../../core/release/promotion/decision.ts";
import {
  describeConflict,
  describePromotionEvent,
  describePromotionFailure,
  explainPromotion,
  listEffects,
} from "../../../core/report/messages/promotion.ts";
import { because, wordsOf } from "../../../core/rollout/messages/message.ts";
import type { PromotionStatus, StackStatus } from "../../../core/state/status/status-document.ts";
import type { PromotionPort } from "../../../ports/promotion-port.ts";
import { type Backoff, isLasting, nextAttemptAtMs } from "../../runtime/backoff.ts";
import { pause } from "../../runtime/timers.ts";
import type { PublisherContext } from "../context.ts";
import type { Notifier } from "../notifier.ts";
import { findEffects } from "./effects.ts";
import { HealthMonitor, type MonitorDeps, SAMPLE_INTERVAL_MS } from "./health-monitor.ts";
import { PromotionProposal } from "./proposal.ts";
import { findRequiredStacks } from "./required-stacks.ts";
import { StatusPublisher } from "./status-publisher.ts";
import { type WaveDeps, WaveReports } from "./wave-reports.ts";

const BACKOFF: Backoff = { firstMs: 60_000 };
const LOST: ProposalVerdict = {
  state: "withdrawn",
  ...because({ code: "Held", detail: "a force-push has removed it" }),
};

interface Deps extends MonitorDeps, WaveDeps, Pick<PublisherContext, "errors"> {
  readonly notifier: Pick<Notifier, "announce">;
}

type Outcome = Omit<PromotionStatus, "branch" | "commit">;

interface Target extends PromoteConfig {
  readonly git: PromotionPort;
}

/** Moves `promote.branch` to the commit that `decidePromotion` chooses. */
export class Promoter {
  readonly #deps: Deps;
  readonly #target: Target | undefined;
  readonly #findRequired = memoize(findRequiredStacks);
  readonly #monitor: HealthMonitor;
  readonly #statusFile: StatusPublisher | undefined;
  #status: PromotionStatus | undefined;
  /** What became of the last commit that was promoted or proposed. */
  #done: PromotionStatus | undefined;
  /** The candidates that a force-push has removed from the source. */
  readonly #lostCommits = new Set<string>();
  /** The last tip that was asked for the proposed commit. */
  #comparedTip = "";
  #wave: WaveReports | undefined;
  #retryAtMs = 0;
  #failureCount = 0;
  #isFailureNotified = false;
  #proposal: PromotionProposal | undefined;

  constructor(deps: Deps) {
    const { config, ports } = deps.setup;
    this.#deps = deps;
    this.#target = ports.promotion && config.promote && { ...config.promote, git: ports.promotion };
    this.#monitor = new HealthMonitor(deps, () =>
      [this.#statusFile?.family ?? [], this.#requiredStacks].filter((each) => each.length > 0),
    );
    const writesStatus = config.reports.status === true && config.parent === undefined;
    this.#statusFile = writesStatus ? new StatusPublisher(deps, this.#monitor) : undefined;
  }

  get statusFields(): Pick<StackStatus, "promotion"> & StoredCandidates {
    const reportBranches = this.#wave?.knownBranches ?? [];
    const proposal = this.#proposal?.current;
    const promotion = this.#status && {
      ...this.#status,
      ...(reportBranches.length > 0 && { reportBranches }),
      ...(proposal && { proposal }),
      ...(this.#isFailureNotified && { failureNotified: true as const }),
    };
    return { ...(promotion && { promotion }), ...this.#monitor.log.stored };
  }

  /**
   * A finished promotion is kept, so that a restart does not promote the commit again after a user has
   * reset the target branch.
   */
  restore(status: Partial<StackStatus> = {}): void {
    this.#monitor.restore(status);
    const target = this.#target;
    if (target === undefined) return;
    const { branch: base, clusters, git, head } = target;
    const promotion = status.promotion?.branch === base ? status.promotion : undefined;
    const forge = this.#deps.setup.ports.proposals?.forge;
    this.#wave = new WaveReports(clusters, this.#deps);
    this.#proposal =
      forge && head
        ? new PromotionProposal(this.#deps, { base, forge, git, head }, promotion?.proposal)
        : undefined;
    this.#wave.knownBranches = promotion?.reportBranches ?? [];
    if (promotion !== undefined) this.#restoreStatus(promotion);
  }

  #restoreStatus({ failureNotified, proposal, reportBranches, ...stored }: PromotionStatus): void {
    this.#isFailureNotified = failureNotified === true;
    this.#done = stored.commit === this.#monitor.log.passed?.commit ? stored : undefined;
    this.#status = (reportBranches ?? proposal ?? failureNotified) ? stored : this.#done;
  }

  /** Also keeps the status file, in which the promoters of other clusters read this one's health. */
  async run(signal: AbortSignal): Promise<void> {
    const target = this.#target;
    if ((target ?? this.#statusFile) === undefined) return;
    await Promise.all([
      this.#monitor.run(signal),
      this.#statusFile?.run(signal),
      target && this.#promoteUntil(signal, target),
    ]);
  }

  stop(): void {
    this.#proposal?.stop();
  }

  get #requiredStacks(): readonly StackConfig[] {
    const { config, stacks } = this.#deps.setup;
    return this.#target ? this.#findRequired(stacks.current, config) : [];
  }

  get #afterMs(): number {
    return this.#target?.afterMs ?? withinMsOf(this.#requiredStacks);
  }

  async #promoteUntil(signal: AbortSignal, target: Target): Promise<void> {
    while (!signal.aborted) {
      if (this.#requiredStacks.length === 0) this.#setStatus(undefined);
      else if (this.#monitor.isCurrent) await this.#step(target);
      await pause(this.#deps.setup.ports.clock, SAMPLE_INTERVAL_MS, signal);
    }
  }

  async #step(target: Target): Promise<void> {
    const reports = await this.#readReports(target);
    const facts = this.#observe(target, reports ?? []);
    if (facts === undefined) return;
    const decision = this.#decide(facts);
    // It has become due only just now, so the other clusters have not been asked.
    if (decision?.state === "due" && reports === undefined) return;
    // A merge is announced before a later commit replaces the proposal.
    await this.#followProposal(target, facts, decision?.state === "due");
    if (decision === undefined) {
      // The source may have been reset to the promoted commit, while a later one was waiting.
      if (this.#done && facts.commit === this.#done.commit) this.#setStatus(this.#done);
      return;
    }
    const { commit } = decision;
    const mayPush = (): boolean => {
      const fresh = reports && this.#observe(target, reports);
      return fresh !== undefined && this.#decide(fresh, commit)?.state === "due";
    };
    const outcome =
      decision.state === "due"
        ? await this.#tryToPromote(target, commit, mayPush)
        : describeWait(decision);
    if (outcome === undefined) return;
    const status = { branch: target.branch, commit, ...outcome };
    if (isDone(status)) this.#finish(status);
    this.#setStatus(status);
  }

  /** The other clusters are read only for a commit that this one would promote, or has proposed. */
  async #readReports(target: Target): Promise<readonly WaveReport[] | undefined> {
    if (target.clusters.length === 0) return [];
    const facts = this.#observe(target, []);
    const local = facts && this.#decide(facts);
    const proposed = this.#proposal?.current?.commit ?? [];
    const commits = [local?.state === "due" ? local.ready : [], proposed].flat();
    return commits.length === 0 ? undefined : this.#wave?.read(commits);
  }

  #observe(target: Target, reports: readonly WaveReport[]): PromotionFacts | undefined {
    const health = this.#monitor.isCurrent
      ? this.#monitor.observe(this.#requiredStacks)
      : undefined;
    const wait = { afterMs: this.#afterMs, isAfterSet: target.afterMs !== undefined };
    return health && { ...health, ...wait, reports, nowMs: this.#deps.setup.ports.clock.now() };
  }

  /** With `only`, no other candidate is considered. */
  #decide(facts: PromotionFacts, only?: string): PromotionDecision | undefined {
    const { passed } = this.#monitor.log;
    const last = passed?.branch === this.#target?.branch ? passed : undefined;
    const candidates = facts.candidates.filter(
      ({ commit, number }) =>
        commit === (only ?? commit) &&
        commit !== last?.commit &&
        number > (last?.number ?? 0) &&
        (commit === facts.commit || !this.#lostCommits.has(commit)),
    );
    const decision = decidePromotion({ ...facts, candidates });
    return decision?.state === "due" && facts.isDeciding ? undefined : decision;
  }

  #finish(status: PromotionStatus): void {
    const { log } = this.#monitor;
    this.#done = status;
    this.#lostCommits.clear();
    this.#failureCount = 0;
    this.#isFailureNotified = false;
    log.recordPassed(status.branch, status.commit);
    if (status.state === "promoted") log.recordPromoted(status.commit);
    if (this.#statusFile === undefined) log.forgetPassedTips();
  }

  async #followProposal(
    { branch }: Target,
    facts: PromotionFacts,
    isUrgent: boolean,
  ): Promise<void> {
    const commit = this.#proposal?.current?.commit;
    if (commit === undefined) return;
    const verdict = await this.#judge(branch, commit, facts);
    const isRetryDue = this.#deps.setup.ports.clock.now() >= this.#retryAtMs;
    const end = await this.#proposal?.follow(verdict, isUrgent && isRetryDue);
    if (end !== undefined) this.#finish({ branch, ...end });
    else if (verdict !== undefined) this.#done &&= withVerdict(this.#done, verdict);
    if (this.#status?.commit === this.#done?.commit) this.#setStatus(this.#done);
  }

  async #judge(
    branch: string,
    commit: string,
    facts: PromotionFacts,
  ): Promise<ProposalVerdict | undefined> {
    const verdict = (await this.#isLost(commit)) ? LOST : judgeProposal(commit, facts);
    const quote = this.#proposal?.conflict;
    if (quote === undefined || verdict?.state === "withdrawn") return verdict;
    this.#notifyFailure(branch, commit, quote);
    return { state: "failure", ...because({ code: "PushFailed", quote }) };
  }

  /** Whether a force-push has removed the proposed commit. Git is asked once for each tip. */
  async #isLost(commit: string): Promise<boolean> {
    const { registry, setup } = this.#deps;
    const tip = registry.get(setup.config.name)?.source.tip ?? "";
    if (["", commit, this.#comparedTip].includes(tip)) return false;
    this.#comparedTip = tip;
    try {
      return ["descendant", "diverged"].includes(await setup.ports.source.relate(commit, tip));
    } catch (error) {
      if (!(error instanceof AgentError)) throw error;
      setup.ports.log.debug(error.message, { stack: setup.config.name });
      return false;
    }
  }

  /** @returns `undefined` if there is nothing new to report. */
  async #tryToPromote(
    target: Target,
    commit: string,
    mayPush: () => boolean,
  ): Promise<Outcome | undefined> {
    const { registry, setup } = this.#deps;
    const { clock, source } = setup.ports;
    if (clock.now() < this.#retryAtMs && this.#status?.commit === commit) return undefined;
    try {
      const { revision = commit } = registry.get(setup.config.name)?.status ?? {};
      if (commit === revision || (await source.relate(commit, revision)) === "ancestor") {
        return await this.#promote(target, commit, mayPush);
      }
      this.#lostCommits.add(commit);
      return undefined;
    } catch (error) {
      if (!(error instanceof AgentError)) throw error;
      this.#retryAtMs = nextAttemptAtMs(BACKOFF, { atMs: clock.now(), error });
      this.#failureCount += 1;
      if (isLasting({ count: this.#failureCount, error })) {
        this.#notifyFailure(target.branch, commit, error.message);
      }
      return { state: "failed", ...because({ code: "PushFailed", quote: error.message }) };
    }
  }

  async #promote(
    target: Target,
    commit: string,
    mayPush: () => boolean,
  ): Promise<Outcome | undefined> {
    const { branch, clusters, git, head } = target;
    const { notifier, setup } = this.#deps;
    const isMerged = await git.contains(branch, commit);
    if (isMerged === true) return { state: "promoted" };
    if (isMerged === undefined && head !== undefined) {
      throw new SourceError("not-found", `the branch ${branch} does not exist; create it`);
    }
    const merge = await git.previewMerge(branch, commit);
    if (merge.conflict !== undefined) {
      throw new SourceError("push-refused", describeConflict(branch, merge.conflict));
    }
    const stacks = this.#requiredStacks;
    const effects = await findEffects(this.#deps, { branch, commit, merge, stacks });
    // A pull request has its own `head` branch: one from the source branch would also get later,
    // untested commits.
    if (!(await git.fastForward(head ?? branch, commit, mayPush))) return undefined;
    if (head === undefined) {
      notifier.announce(
        describePromotionEvent({ branch, commit, changes: listEffects(branch, effects) }),
      );
      return { state: "promoted" };
    }
    const url = await this.#proposal?.open({
      commit,
      effects,
      otherClusters: clusters.map(({ name }) => name).filter((name) => name !== setup.clusterName),
      stacks: stacks.flatMap(({ name, parent }) => (parent ? [] : name)),
      afterMs: this.#afterMs,
    });
    return url === undefined ? undefined : { state: "proposed", url };
  }

  /** Once, however many commits fail until one passes. */
  #notifyFailure(branch: string, commit: string, reason: string): void {
    if (this.#isFailureNotified) return;
    this.#isFailureNotified = true;
    const subject = `commit ${shortCommit(commit)} to branch ${branch}`;
    this.#deps.notifier.announce({ ...describePromotionFailure(subject, reason), commit });
  }

  #setStatus(status: PromotionStatus | undefined): void {
    if (dequal(status, this.#status)) return;
    const { queue, setup } = this.#deps;
    this.#status = status;
    if (status !== undefined && status.state !== "held") {
      const level = status.state === "failed" ? "warn" : "info";
      setup.ports.log[level](explainPromotion(status), {
        stack: setup.config.name,
        commit: status.commit,
      });
    }
    queue.requestPass();
  }
}

function describeWait(decision: Exclude<PromotionDecision, { state: "due" }>): Outcome {
  if (decision.state === "held") {
    return { state: "held", reason: decision.reason, why: decision.why };
  }
  const { dueAtMs, interruption: why } = decision;
  return {
    state: "waiting",
    dueAt: formatTime(dueAtMs),
    ...(why && { interruption: wordsOf(why), why }),
  };
}

function withVerdict(status: PromotionStatus, verdict: ProposalVerdict): PromotionStatus {
  if (status.state !== "proposed") return status;
  const { reason: _, why: __, ...rest } = status;
  return verdict.state === "success" ? rest : { ...rest, reason: verdict.reason, why: verdict.why };
}

function isDone(status: PromotionStatus | undefined): boolean {
  return status?.state === "promoted" || status?.state === "proposed";
}

import { dequal } from "dequal";
import type { PromoteConfig, StackConfig } from "../../../core/config/agent-config.ts";
import { declaresChildren } from "../../../core/config/children/tree.ts";
import { hideInRollout } from "../../../core/drift/proposals/private-values.ts";
import { AgentError, SourceError } from "../../../core/model/base/errors.ts";
import { memoize } from "../../../core/model/base/memoize.ts";
import { formatTime } from "../../../core/model/base/time.ts";
import type {
  PromotionStatus,
  StackStatus,
} from "../../../core/report/documents/status-document.ts";
import {
  describePromotionEvent,
  describePromotionRequest,
  explainPromotion,
  listChanges,
  type PromotedStack,
} from "../../../core/report/messages/promotion.ts";
import { listPromotedStacks } from "../../../core/report/promotion/changes.ts";
import {
  decidePromotion,
  type PromotionDecision,
  type WaveReport,
} from "../../../core/report/promotion/decision.ts";
import type { ForgePort } from "../../../ports/forge-port.ts";
import type { PromotionPort } from "../../../ports/promotion-port.ts";
import { type Backoff, nextAttemptAtMs } from "../../runtime/backoff.ts";
import { pause } from "../../runtime/timers.ts";
import type { PublisherContext } from "../context.ts";
import type { Notifier } from "../notifier.ts";
import { pageLink } from "../pull-request-content.ts";
import { HealthMonitor, type MonitorDeps, SAMPLE_INTERVAL_MS } from "./health-monitor.ts";
import { findRequiredStacks } from "./required-stacks.ts";
import { createHider, StatusPublisher } from "./status-publisher.ts";
import { type WaveDeps, WaveReports } from "./wave-reports.ts";

const BACKOFF: Backoff = { firstMs: 60_000 };
const MERGE_CHECK_INTERVAL_MS = 30_000;
/** A new leader has only the tip and the active commit as candidates, so a few are enough. */
const STORED_ROLLBACKS_MAX = 5;

interface Deps extends MonitorDeps, WaveDeps, Pick<PublisherContext, "errors" | "queue"> {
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
  #status: PromotionStatus | undefined;
  /** The last commit that was promoted or proposed. */
  #done: PromotionStatus | undefined;
  /** The candidates that a force-push has removed from the source. */
  readonly #lostCommits = new Set<string>();
  #wave: WaveReports | undefined;
  #retryAtMs = 0;
  #proposal: PromotionStatus["proposal"];
  #mergeCheckAtMs = 0;

  constructor(deps: Omit<Deps, "rolledBack">) {
    const { config, ports } = deps.setup;
    this.#deps = { ...deps, rolledBack: new Set() };
    this.#target = ports.promotion && config.promote && { ...config.promote, git: ports.promotion };
  }

  get statusFields(): Pick<StackStatus, "promotion" | "rolledBackCommits"> {
    const rolledBackCommits = [...this.#deps.rolledBack].slice(-STORED_ROLLBACKS_MAX);
    const reportBranches = this.#wave?.knownBranches ?? [];
    const promotion = this.#status && {
      ...this.#status,
      ...(reportBranches.length > 0 && { reportBranches }),
      ...(this.#proposal && { proposal: this.#proposal }),
    };
    return {
      ...(promotion && { promotion }),
      ...(rolledBackCommits.length > 0 && { rolledBackCommits }),
    };
  }

  /**
   * Restores all but the healthy periods. A finished promotion is kept, so that a restart does not
   * promote the commit again after a user has reset the target branch.
   */
  restore({ promotion, rolledBackCommits = [] }: Partial<StackStatus> = {}): void {
    for (const commit of rolledBackCommits) this.#deps.rolledBack.add(commit);
    const target = this.#target;
    if (target === undefined) return;
    this.#wave = new WaveReports(target.clusters, this.#deps);
    if (promotion?.branch !== target.branch) return;
    const { proposal, reportBranches, ...stored } = promotion;
    this.#done = isDone(stored) ? stored : undefined;
    this.#proposal = proposal;
    this.#wave.knownBranches = reportBranches ?? [];
    this.#status = (reportBranches ?? proposal) ? stored : this.#done;
  }

  /** Also keeps the status file, in which the promoters of other clusters read this one's health. */
  async run(signal: AbortSignal): Promise<void> {
    const { parent, reports } = this.#deps.setup.config;
    const writesStatus = reports.status === true && parent === undefined;
    const target = this.#target;
    const monitor = new HealthMonitor(this.#deps, () => this.#requiredStacks);
    await Promise.all([
      writesStatus && new StatusPublisher(this.#deps).run(signal),
      target && Promise.all([monitor.run(signal), this.#promoteUntil(signal, target, monitor)]),
    ]);
  }

  get #requiredStacks(): readonly StackConfig[] {
    const { config, stacks } = this.#deps.setup;
    return this.#findRequired(stacks.current, config);
  }

  async #promoteUntil(signal: AbortSignal, target: Target, monitor: HealthMonitor): Promise<void> {
    const { elector, setup } = this.#deps;
    while (!signal.aborted) {
      if (this.#requiredStacks.length === 0) this.#setStatus(undefined);
      else if (elector.isLeader && this.#wave !== undefined) {
        if (setup.ports.clock.now() >= this.#mergeCheckAtMs) await this.#checkMerge(target);
        await this.#promoteIfDue(target, monitor, this.#wave);
      }
      await pause(setup.ports.clock, SAMPLE_INTERVAL_MS, signal);
    }
  }

  async #promoteIfDue(target: Target, monitor: HealthMonitor, wave: WaveReports): Promise<void> {
    let reports: readonly WaveReport[] = [];
    let decision = this.#decide(target, monitor, { reports });
    // The other clusters are read only for a commit that this one would promote.
    if (decision?.state === "due" && target.clusters.length > 0) {
      reports = await wave.read(decision.ready);
      decision = this.#decide(target, monitor, { reports });
    }
    if (decision === undefined) {
      // The source may have been reset to the promoted commit, while a later one was waiting.
      if (this.#done && monitor.sample()?.commit === this.#done.commit) this.#setStatus(this.#done);
      return;
    }
    const { commit } = decision;
    const mayPush = (): boolean =>
      this.#decide(target, monitor, { reports, only: commit })?.state === "due";
    const outcome =
      decision.state === "due"
        ? await this.#tryToPromote(target, commit, mayPush)
        : describeWait(decision);
    if (outcome === undefined) return;
    const status = { branch: target.branch, commit, ...outcome };
    if (isDone(status)) {
      this.#done = status;
      this.#lostCommits.clear();
      monitor.log.forgetBefore(commit);
    }
    this.#setStatus(status);
  }

  /** Decides on a fresh sample. With `only`, no other candidate is considered. */
  #decide(
    { afterMs }: Target,
    monitor: HealthMonitor,
    { only, reports }: { readonly only?: string; readonly reports: readonly WaveReport[] },
  ): PromotionDecision | undefined {
    const health = monitor.sample();
    const candidates = monitor.log.candidates.filter(
      ({ commit }) =>
        commit === (only ?? commit) &&
        commit !== this.#done?.commit &&
        (commit === health?.commit || !this.#lostCommits.has(commit)),
    );
    const nowMs = this.#deps.setup.ports.clock.now();
    const decision = health && decidePromotion({ ...health, candidates, reports, afterMs, nowMs });
    return decision?.state === "due" && monitor.log.isDeciding ? undefined : decision;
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
      return { state: "failed", reason: error.message };
    }
  }

  async #promote(
    target: Target,
    commit: string,
    mayPush: () => boolean,
  ): Promise<Outcome | undefined> {
    const { branch, git, head } = target;
    const { notifier, setup } = this.#deps;
    await this.#checkMerge(target);
    const isMerged = await git.contains(branch, commit);
    if (isMerged === true) return { state: "promoted" };
    if (isMerged === undefined && head !== undefined) {
      throw new SourceError("not-found", `the branch ${branch} does not exist; create it`);
    }
    const changes = this.#listChanges(await git.listNewCommits(branch, commit));
    // A pull request has its own `head` branch: one from the source branch would also get later,
    // untested commits.
    if (!(await git.fastForward(head ?? branch, commit, mayPush))) return undefined;
    if (head === undefined) {
      notifier.announce(describePromotionEvent({ branch, commit, changes: listChanges(changes) }));
      return { state: "promoted" };
    }
    const forge = setup.ports.proposals?.forge;
    const url = forge && (await this.#propose(forge, { ...target, head }, { commit, changes }));
    return url === undefined ? undefined : { state: "proposed", url };
  }

  /** Announces the merge of the promotion's pull request. */
  async #checkMerge({ branch, git, head }: Target): Promise<void> {
    const { notifier, queue, setup } = this.#deps;
    const proposal = this.#proposal;
    if (proposal === undefined || head === undefined) return;
    const { commit } = proposal;
    this.#mergeCheckAtMs = setup.ports.clock.now() + MERGE_CHECK_INTERVAL_MS;
    try {
      // After a squash, only the forge knows. After a push by hand, only Git does.
      const pull = await setup.ports.proposals?.forge.findPullRequest({ head, base: branch });
      const isMerged = pull?.state === "merged" || (await git.contains(branch, commit)) === true;
      if (!isMerged && pull?.state === "open") return;
      this.#proposal = undefined;
      if (!isMerged) return;
      notifier.announce(describePromotionEvent({ branch, ...proposal }));
      this.#done = { branch, commit, state: "promoted" };
      if (this.#status?.commit === commit) this.#setStatus(this.#done);
      queue.requestPass();
    } catch (error) {
      if (!(error instanceof AgentError)) throw error;
      setup.ports.log.debug(error.message, { stack: setup.config.name });
    }
  }

  #listChanges(commits: ReadonlySet<string>): readonly PromotedStack[] {
    const stacks = this.#requiredStacks.flatMap((config) => {
      const stack = this.#deps.registry.get(config.name);
      if (stack === undefined) return [];
      const hide = createHider(stack);
      const rollouts = stack.rollouts.records.map((each) => hideInRollout(each, hide));
      return { name: config.name, isParent: declaresChildren(config), rollouts };
    });
    return listPromotedStacks(stacks, commits);
  }

  /** Opens or updates the promotion's pull request. @returns its URL. */
  async #propose(
    forge: ForgePort,
    { head, branch: base, afterMs, clusters }: Target & { readonly head: string },
    { commit, changes }: { readonly commit: string; readonly changes: readonly PromotedStack[] },
  ): Promise<string> {
    const { notifier, setup } = this.#deps;
    const { clusterName: cluster, config, linkTo, mask } = setup;
    const { title, body } = describePromotionRequest({
      ...mask.apply({ commit, changes }),
      cluster,
      otherClusters: clusters.map(({ name }) => name).filter((name) => name !== cluster),
      stacks: this.#requiredStacks.flatMap(({ name, parent }) => (parent ? [] : name)),
      afterMs,
    });
    const link = pageLink(linkTo(config.name));
    const content = { title: mask.apply(title), body: mask.apply(body + link) };
    const existing = await forge.findPullRequest({ head, base });
    const proposal = { commit, changes: mask.apply(listChanges(changes)) };
    const isOpen = existing?.state === "open";
    // Do not propose a commit twice, even if its pull request was closed.
    if (existing?.body.includes(commit) === true) {
      if (isOpen) this.#proposal = proposal;
      return existing.url;
    }
    if (isOpen) await forge.updatePullRequest(existing.number, content);
    const { url } = isOpen ? existing : await forge.createPullRequest({ head, base, ...content });
    this.#proposal = proposal;
    notifier.announce(describePromotionEvent({ ...proposal, branch: base, url }));
    return url;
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
  return decision.state === "held"
    ? { state: "held", reason: decision.reason }
    : { state: "waiting", dueAt: formatTime(decision.dueAtMs) };
}

function isDone(status: PromotionStatus | undefined): boolean {
  return status?.state === "promoted" || status?.state === "proposed";
}

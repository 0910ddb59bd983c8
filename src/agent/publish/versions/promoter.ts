import { dequal } from "dequal";
import type { VersionPromotion } from "../../../core/config/agent-config.ts";
import { formatTime } from "../../../core/model/base/time.ts";
import { withinMsOf } from "../../../core/release/judgement/observation.ts";
import { judgeRollouts, type Proof } from "../../../core/release/versions/proof.ts";
import {
  describeVersionRequest,
  describeVersionsProposed,
  describeVersionWithdrawal,
} from "../../../core/release/versions/texts.ts";
import { describeVersions, type Origin } from "../../../core/release/versions/versions.ts";
import { describePromotionFailure } from "../../../core/report/messages/promotion.ts";
import { changeOf } from "../../../core/state/status/named-commit.ts";
import type { RolloutRecord } from "../../../core/state/status/rollout-record.ts";
import type { StackStatus } from "../../../core/state/status/status-document.ts";
import type { VersionPromotionStatus } from "../../../core/state/status/version-promotion.ts";
import type { PullRequest } from "../../../ports/forge-port.ts";
import { nextAttemptAtMs } from "../../runtime/backoff.ts";
import type { StackRegistry } from "../../stacks/registry.ts";
import {
  BranchPullRequest,
  POLL_MS_MAX,
  type PullRequestDeps,
  type Wish,
} from "../branch-pull-request.ts";
import type { Notifier } from "../notifier.ts";
import { pageLink } from "../pull-request-writer.ts";
import { type PromotingStack, readOrigin } from "./origin.ts";
import {
  findTargetBranch,
  planVersions,
  type VersionPlan,
  type VersionRequest,
  versionBranchOf,
} from "./plan.ts";

interface Deps extends PullRequestDeps, PromotingStack {
  readonly registry: Pick<StackRegistry, "children">;
  readonly rollouts: { readonly records: readonly RolloutRecord[] };
  readonly notifier: Pick<Notifier, "announce">;
}

type Outcome = Omit<VersionPromotionStatus, "to" | "waits" | "dueAt" | "ended">;

const ENDED_MAX = 20;

/** The versions of a proved rollout, and the last plan for them. */
interface Candidate {
  readonly record: RolloutRecord;
  readonly origin: Origin;
  readonly key: string;
  plan?: VersionPlan;
}

/** Keeps one pull request that gives `promote.to` the newest versions that the stack has proved. */
export class VersionPromoter {
  readonly #deps: Deps;
  readonly #request: VersionRequest;
  readonly #afterMs: number;
  readonly #pullRequest: BranchPullRequest | undefined;
  #outcome: Outcome = { state: "waiting" };
  #ended: NonNullable<VersionPromotionStatus["ended"]> = [];
  #proof: Proof | undefined;
  #candidate: Candidate | undefined;
  /** How many attempts in a row have found nothing that they could offer. */
  #misses = 0;

  constructor(deps: Deps, { afterMs, inheritedFrom, to }: VersionPromotion) {
    const { registry, setup } = deps;
    const ports = setup.ports.pullRequests;
    this.#deps = deps;
    this.#afterMs = afterMs ?? withinMsOf([setup.config]);
    const request = {
      setup,
      to,
      inheritedFrom,
      get family() {
        return registry.children.family;
      },
    };
    this.#request = request;
    if (ports === undefined) return;
    const { forge, labels } = ports;
    const route = {
      forge,
      labels,
      head: versionBranchOf(request),
      findBase: async () => findTargetBranch(request),
    };
    this.#pullRequest = new BranchPullRequest(deps, route, {
      name: `the pull request that promotes to ${to}`,
      knownNumber: () => this.#outcome.offer?.number ?? 0,
      decide: async (latest, base) => this.#decide(latest, base),
      onLastingError: ({ message }) => this.#fail(message),
      nextReadAtMs: () => this.#findNextReadAtMs(),
    });
  }

  get requeueAtMs(): number | undefined {
    return this.#proof?.dueAtMs;
  }

  get statusFields(): { readonly versionPromotion: VersionPromotionStatus } {
    const { dueAtMs, hold: ownHold, lack } = this.#proof ?? {};
    const hold = this.#pullRequest ? ownHold : "reports.pullRequest is not set";
    const waits = hold ?? lack;
    const versionPromotion = {
      to: this.#request.to,
      ...this.#outcome,
      ...(this.#ended.length > 0 && { ended: this.#ended }),
      ...(waits !== undefined && { waits }),
      ...(hold === undefined && dueAtMs !== undefined && { dueAt: formatTime(dueAtMs) }),
    };
    return { versionPromotion };
  }

  restore(status: StackStatus | undefined): void {
    const { to, ended = [], waits: _, dueAt: __, ...outcome } = status?.versionPromotion ?? {};
    if (to !== this.#request.to) return;
    this.#outcome = { state: "waiting", ...outcome };
    this.#ended = ended;
  }

  onPass({ status }: { readonly status: StackStatus }): void {
    const { queue, rollouts, setup } = this.#deps;
    const [shown, before] = [this.statusFields, this.#proof];
    const { records } = rollouts;
    const atMs = setup.ports.clock.now();
    const proof = judgeRollouts({ status, records, atMs, afterMs: this.#afterMs });
    this.#proof = proof;
    if (!dequal(shown, this.statusFields)) queue.requestPass();
    const isSame =
      before !== undefined &&
      before.proved?.number === proof.proved?.number &&
      (before.hold === undefined) === (proof.hold === undefined);
    const { offer, settledRollout } = this.#outcome;
    if (!isSame && (offer !== undefined || proof.proved?.number !== settledRollout)) {
      this.#pullRequest?.refresh();
    }
  }

  async settle(): Promise<void> {
    await this.#pullRequest?.settle();
  }

  stop(): void {
    this.#pullRequest?.stop();
  }

  /** @throws {AgentError} */
  async #decide(latest: PullRequest | undefined, branch: string): Promise<Wish> {
    const open = latest?.state === "open" ? latest : undefined;
    if (open === undefined) this.#recordEnd(latest);
    if (this.#proof === undefined) return undefined;
    const { hold, lack, proved } = this.#proof;
    const candidate = proved && (await this.#readCandidate(proved));
    const { offer, settled } = this.#outcome;
    const reason = hold ?? lack;
    if (candidate === undefined) return this.#withdraw(open, reason);
    // An offer outlasts a hold, unless its own versions have lost their proof.
    if (hold !== undefined) {
      return candidate.key === offer?.key ? undefined : this.#withdraw(open, hold);
    }
    if (candidate.key === settled || candidate.origin.proved.length === 0) {
      this.#set({ ...this.#outcome, ...this.#settledRollout });
      return this.#withdraw(open, reason ?? "the stack has gone back to earlier versions");
    }
    return this.#propose(candidate, open, branch);
  }

  async #propose(
    candidate: Candidate,
    open: PullRequest | undefined,
    branch: string,
  ): Promise<Wish> {
    const { key, origin, plan: previous } = candidate;
    const plan = await planVersions({ ...this.#request, branch, origin }, previous);
    candidate.plan = plan;
    this.#misses = plan.kind === "edits" ? 0 : this.#misses + 1;
    if (plan.kind !== "edits") {
      const wish = this.#withdraw(open, plan.reason);
      if (plan.kind === "refused") this.#fail(plan.reason);
      else this.#set({ ...this.#outcome, state: "skipped", reason: plan.reason });
      return wish;
    }
    if (plan.files.size === 0) {
      this.#set({ state: "promoted", settled: key, ...this.#settledRollout });
      return this.#withdraw(open, this.#proof?.lack);
    }
    const isOffered = open !== undefined && plan === previous && this.#outcome.offer?.key === key;
    return isOffered ? undefined : this.#offer(candidate, plan);
  }

  #offer({ key, record }: Candidate, plan: Extract<VersionPlan, { kind: "edits" }>): Wish {
    const { notifier, setup } = this.#deps;
    const { clusterName: cluster, config, linkTo, ports } = setup;
    const branch = ports.pullRequests?.branchOf(versionBranchOf(this.#request));
    const changes = [...plan.changes];
    const facts = { to: this.#request.to, commit: changeOf(record).commit, changes };
    const { body, message, title } = describeVersionRequest({
      ...facts,
      omitted: plan.omitted,
      ended: this.#ended,
      cluster,
      stack: config.name,
      afterMs: this.#afterMs,
      isFollowed: true,
    });
    const { commit: base, files } = plan;
    return (
      branch && {
        kind: "offer",
        content: { branch, base, files, message, mayStayBehind: true, yieldsToUser: true },
        describe: () => ({ title, body: body + pageLink(linkTo(config.name)) }),
        onDone: ({ number, url }) => {
          const { offer, settled } = this.#outcome;
          if (offer?.key !== key) notifier.announce(describeVersionsProposed(facts, url));
          const kept = settled === undefined ? {} : { settled };
          this.#set({ state: "proposed", offer: { key, number, url, changes }, ...kept });
        },
      }
    );
  }

  /** The offer is forgotten first, so that this close does not count as a user's. */
  #withdraw(open: PullRequest | undefined, reason: string | undefined): Wish {
    const { offer: _, ...rest } = this.#outcome;
    this.#set(rest.state === "proposed" ? { ...rest, state: "waiting" } : rest);
    if (open === undefined) return undefined;
    const text = describeVersionWithdrawal(reason ?? "the target has the newest proved versions");
    return { kind: "close", comment: text, body: text, onDone: () => undefined };
  }

  /** Records a merged or closed pull request, so that the next one needs a different set of versions. */
  #recordEnd(latest: PullRequest | undefined): void {
    const { offer } = this.#outcome;
    if (offer === undefined || latest?.number !== offer.number) return;
    const isMerged = latest.state === "merged";
    const ended = offer.changes.map((change) => ({ change, url: offer.url, isMerged }));
    this.#ended = [...this.#ended, ...ended].slice(-ENDED_MAX);
    this.#set({ state: isMerged ? "promoted" : "declined", settled: offer.key });
    if (!isMerged) return;
    const summary = `promoted its versions to ${this.#request.to}`;
    this.#deps.notifier.announce({
      event: "promoted",
      summary,
      details: offer.changes,
      url: offer.url,
    });
  }

  async #readCandidate(record: RolloutRecord): Promise<Candidate> {
    const origin = await readOrigin(this.#deps, record);
    const tested = origin.proved.filter(({ isUntested }) => isUntested !== true);
    const suffix =
      tested.length < origin.proved.length ? `\n\n${describeVersions(origin.proved)}` : "";
    const key = this.#deps.setup.ports.digest(describeVersions(tested) + suffix).slice(-12);
    const plan = this.#candidate?.key === key ? this.#candidate.plan : undefined;
    this.#candidate = { record, origin, key, ...(plan && { plan }) };
    return this.#candidate;
  }

  /** Empty while a CronJob may yet prove another of the candidate's versions. */
  get #settledRollout(): Pick<Outcome, "settledRollout"> {
    const { origin, record } = this.#candidate ?? {};
    const isFinal = record && origin?.proved.every(({ isUntested }) => isUntested !== true);
    return isFinal ? { settledRollout: record.number } : {};
  }

  #fail(reason: string): void {
    const { notifier, setup, source } = this.#deps;
    const masked = source.inputs.secrets.mask(setup.mask.apply(reason));
    if (this.#outcome.state !== "failed") {
      notifier.announce(describePromotionFailure(`its versions to ${this.#request.to}`, masked));
    }
    this.#set({ ...this.#outcome, state: "failed", reason: masked });
  }

  #set(outcome: Outcome): void {
    if (dequal(outcome, this.#outcome)) return;
    this.#outcome = outcome;
    this.#deps.queue.requestPass();
  }

  /** A target may be missing only because the agent has just started. */
  #findNextReadAtMs(): number {
    const { config, ports } = this.#deps.setup;
    const { offer, state } = this.#outcome;
    const [atMs, { everyMs }] = [ports.clock.now(), config.reports];
    if (offer !== undefined) return atMs + Math.min(everyMs, POLL_MS_MAX);
    if (state !== "failed" && state !== "skipped") {
      return this.#candidate && !this.#settledRollout.settledRollout ? atMs + everyMs : Infinity;
    }
    const backoff = { firstMs: Math.min(everyMs, 5_000), maxMs: everyMs };
    return nextAttemptAtMs(backoff, { atMs, count: Math.max(this.#misses, 1) });
  }
}

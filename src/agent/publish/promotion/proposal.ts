import { AgentError, tolerate } from "../../../core/model/base/errors.ts";
import { truncate } from "../../../core/model/base/text.ts";
import type { ProposalVerdict } from "../../../core/release/promotion/decision.ts";
import {
  describeConflict,
  describePromotionEvent,
  describePromotionRequest,
  describeWithdrawal,
  listEffects,
} from "../../../core/report/messages/promotion.ts";
import { because } from "../../../core/rollout/messages/message.ts";
import type { PromotionStatus } from "../../../core/state/status/status-document.ts";
import type { ForgePort, PostedStatus, PullRequest } from "../../../ports/forge-port.ts";
import type { PromotionPort } from "../../../ports/promotion-port.ts";
import { type Backoff, nextAttemptAtMs } from "../../runtime/backoff.ts";
import { BranchPullRequest, type PullRequestDeps, type Wish } from "../branch-pull-request.ts";
import type { Notifier } from "../notifier.ts";
import { pageLink } from "../pull-request-writer.ts";

const BACKOFF: Backoff = { firstMs: 10_000, maxMs: 60_000 };
/** The least time between two statuses with the same state, because forges limit a commit's statuses. */
const REWORD_INTERVAL_MS = 300_000;

interface Deps extends PullRequestDeps {
  readonly notifier: Pick<Notifier, "announce">;
}

interface Route {
  readonly forge: ForgePort;
  readonly git: PromotionPort;
  readonly head: string;
  readonly base: string;
}

type Facts = Omit<Parameters<typeof describePromotionRequest>[0], "branch" | "cluster">;
type StoredProposal = NonNullable<PromotionStatus["proposal"]>;

/** How a proposal has ended, unless a user closed it. */
export type ProposalEnd = Pick<PromotionStatus, "commit" | "reason" | "state" | "why">;

/** The pull request of a promotion, from when it is opened until it is merged or closed. */
export class PromotionProposal {
  /** The stack's status stores it. */
  current: StoredProposal | undefined;
  /** Why the open pull request cannot be merged. */
  conflict: string | undefined;
  readonly #deps: Deps;
  readonly #route: Route;
  #posted: (PostedStatus & { readonly commit: string; readonly atMs: number }) | undefined;
  readonly #pullRequest: BranchPullRequest;
  /** Set only during `open`. A later retry must not offer the commit, which may no longer qualify. */
  #offered: Facts | undefined;
  #url: string | undefined;
  /** What the last read has shown of `current`. */
  #seen: "open" | "merged" | "closed" | undefined;
  #failures = { count: 0, retryAtMs: 0 };

  constructor(deps: Deps, route: Route, stored: StoredProposal | undefined) {
    this.#deps = deps;
    this.#route = route;
    this.current = stored;
    this.#pullRequest = new BranchPullRequest(
      deps,
      { ...route, findBase: async () => route.base },
      {
        name: "the promotion's pull request",
        decide: async (latest) =>
          this.#offered ? this.#offer(this.#offered, latest) : this.#watch(latest),
      },
    );
  }

  /** Opens or updates the pull request. @returns its URL. @throws {ForgeError} */
  async open(facts: Facts): Promise<string | undefined> {
    [this.#offered, this.#url] = [facts, undefined];
    await this.#pullRequest.attemptNow().finally(() => (this.#offered = undefined));
    return this.#url;
  }

  /**
   * Shows the verdict on the forge, and closes the pull request of a commit that was taken back.
   * @param verdict `undefined` while it is not known.
   * @param isUrgent Whether to look for a merge now.
   */
  async follow(
    verdict: ProposalVerdict | undefined,
    isUrgent = false,
  ): Promise<ProposalEnd | undefined> {
    if (this.current === undefined) return undefined;
    // Another cluster's next report may no longer have the commit, so the reason is stored.
    if (verdict?.state === "withdrawn" && this.current.withdrawn === undefined) {
      this.current = { ...this.current, withdrawn: verdict.reason };
      this.#deps.queue.requestPass();
    }
    const { commit, withdrawn } = this.current;
    const status = withdrawn
      ? { state: "withdrawn" as const, ...because({ code: "Held", detail: withdrawn }) }
      : verdict;
    // A token that may not post statuses must still close the pull request.
    if (status !== undefined) await this.#post(commit, toCommitStatus(status));
    if (isUrgent) await this.#pullRequest.attemptNow().catch(tolerate(AgentError));
    else if (withdrawn !== undefined || this.#seen === undefined) this.#pullRequest.refresh();
    await this.#pullRequest.settle();
    return (this.#seen ?? "open") === "open" ? undefined : this.#end(this.current);
  }

  stop(): void {
    this.#pullRequest.stop();
  }

  #offer(facts: Facts, latest: PullRequest | undefined): Wish {
    const { notifier, setup } = this.#deps;
    const { clusterName: cluster, config, linkTo, mask } = setup;
    const { commit, effects } = facts;
    const branch = this.#route.base;
    const proposal = { commit, changes: mask.apply(listEffects(branch, effects)) };
    const accept = ({ state, url }: PullRequest): void => {
      this.#url = url;
      if (state !== "open") return;
      this.current = proposal;
      this.#seen = state;
      this.conflict = undefined;
    };
    // Do not propose a commit twice, even if its pull request was closed.
    if (latest?.body.includes(commit) === true) return void accept(latest);
    const masked = mask.apply({ commit, effects });
    const { title, body } = describePromotionRequest({ ...facts, ...masked, branch, cluster });
    return {
      kind: "offer",
      describe: () => ({ title, body: body + pageLink(linkTo(config.name)) }),
      onDone: (open) => {
        accept(open);
        notifier.announce(describePromotionEvent({ ...proposal, branch, url: open.url }));
      },
    };
  }

  async #watch(latest: PullRequest | undefined): Promise<Wish> {
    if (this.current === undefined) return undefined;
    const { commit, withdrawn } = this.current;
    const { base, git } = this.#route;
    if (latest?.state === "open" && withdrawn !== undefined) {
      const text = describeWithdrawal(commit, withdrawn);
      // The next read shows whether a merge came first.
      const onDone = (): void => this.#pullRequest.refresh();
      return { kind: "close", comment: text, body: text, onDone };
    }
    // After a squash, only the forge knows. After a push by hand, only Git does.
    const isMerged = latest?.state === "merged" || (await git.contains(base, commit)) === true;
    this.#seen = isMerged ? "merged" : (latest?.state ?? "closed");
    const { conflict } = this.#seen === "open" ? await git.previewMerge(base, commit) : {};
    this.conflict = conflict && describeConflict(base, conflict);
    return undefined;
  }

  async #end({ changes, commit, withdrawn }: StoredProposal): Promise<ProposalEnd | undefined> {
    const { notifier, queue } = this.#deps;
    this.current = undefined;
    queue.requestPass();
    if (this.#seen === "merged") {
      notifier.announce(describePromotionEvent({ branch: this.#route.base, commit, changes }));
      return { commit, state: "promoted" };
    }
    if (withdrawn !== undefined) {
      const detail = `its pull request was closed: ${withdrawn}`;
      return { commit, state: "held", ...because({ code: "Held", detail }) };
    }
    // Nothing judges it from now on, so it must not look green if it is opened again.
    await this.#post(commit, { state: "superseded", description: "its pull request was closed" });
    return undefined;
  }

  async #post(commit: string, { state, description: fullText }: PostedStatus): Promise<void> {
    const { clusterName, config, linkTo, mask, ports } = this.#deps.setup;
    const { forge, head } = this.#route;
    const atMs = ports.clock.now();
    const context = `lockstep/${clusterName}/${config.name}/promotion`;
    const description = mask.apply(truncate(mask.apply(fullText), forge.limits.description));
    if (atMs < this.#failures.retryAtMs) return;
    try {
      if (this.#posted?.commit !== commit) {
        const found = await forge.findCommitStatus(commit, context);
        this.#posted = found && { ...found, commit, atMs: -Infinity };
      }
      const posted = this.#posted;
      const isSame = posted?.description === description;
      if (posted?.state === state && (isSame || atMs - posted.atMs < REWORD_INTERVAL_MS)) return;
      // A failed request may still have taken effect.
      this.#posted = undefined;
      const url = linkTo(config.name);
      const status = { context, state, description, branch: head, ...(url && { url }) };
      await forge.setCommitStatus(commit, status);
      this.#posted = { commit, state, description, atMs };
      this.#failures = { count: 0, retryAtMs: 0 };
    } catch (error) {
      if (!(error instanceof AgentError)) throw error;
      const count = this.#failures.count + 1;
      this.#failures = { count, retryAtMs: nextAttemptAtMs(BACKOFF, { atMs, count, error }) };
      if (count > 1) return;
      const message = `cannot update the promotion's commit status: ${error.message}`;
      ports.log.warn(message, { stack: config.name, code: error.code });
    }
  }
}

function toCommitStatus(verdict: ProposalVerdict): PostedStatus {
  if (verdict.state === "success") return { state: "success", description: "it is still healthy" };
  const state = verdict.state === "pending" ? "pending" : "failure";
  return { state, description: verdict.reason };
}

import { AgentError } from "../../../core/model/base/errors.ts";
import { truncate } from "../../../core/model/base/text.ts";
import type { ProposalVerdict } from "../../../core/release/promotion/decision.ts";
import {
  describePromotionEvent,
  describePromotionRequest,
  describeWithdrawal,
  listChanges,
} from "../../../core/report/messages/promotion.ts";
import { because } from "../../../core/rollout/messages/message.ts";
import type { PromotionStatus } from "../../../core/state/status/status-document.ts";
import type { ForgePort, PostedStatus, PullRequest } from "../../../ports/forge-port.ts";
import type { PromotionPort } from "../../../ports/promotion-port.ts";
import { type Backoff, nextAttemptAtMs } from "../../runtime/backoff.ts";
import type { PublisherContext } from "../context.ts";
import type { Notifier } from "../notifier.ts";
import { pageLink } from "../pull-request-content.ts";

const BACKOFF: Backoff = { firstMs: 10_000, maxMs: 60_000 };
const MERGE_CHECK_INTERVAL_MS = 30_000;
/** The least time between two statuses with the same state, because forges limit a commit's statuses. */
const REWORD_INTERVAL_MS = 300_000;

interface Deps extends Pick<PublisherContext, "queue" | "setup"> {
  readonly notifier: Pick<Notifier, "announce">;
}

interface Route {
  readonly forge: ForgePort;
  readonly git: PromotionPort;
  readonly head: string;
  readonly base: string;
}

type StoredProposal = NonNullable<PromotionStatus["proposal"]>;

/** How a proposal has ended, unless a user closed it. */
export type ProposalEnd = Pick<PromotionStatus, "commit" | "reason" | "state" | "why">;

/** The pull request of a promotion, from when it is opened until it is merged or closed. */
export class PromotionProposal {
  /** The stack's status stores it. */
  current: StoredProposal | undefined;
  readonly #deps: Deps;
  readonly #route: Route;
  #posted: (PostedStatus & { readonly commit: string; readonly atMs: number }) | undefined;
  #mergeCheckAtMs = 0;
  #failures = { count: 0, retryAtMs: 0 };

  constructor(deps: Deps, route: Route, stored: StoredProposal | undefined) {
    this.#deps = deps;
    this.#route = route;
    this.current = stored;
  }

  /** Opens or updates the pull request. @returns its URL. @throws {ForgeError} */
  async open(
    facts: Omit<Parameters<typeof describePromotionRequest>[0], "cluster">,
  ): Promise<string> {
    const { notifier, setup } = this.#deps;
    const { base, forge, head } = this.#route;
    const { clusterName: cluster, config, linkTo, mask } = setup;
    const { changes, commit } = facts;
    const masked = mask.apply({ commit, changes });
    const { title, body } = describePromotionRequest({ ...facts, ...masked, cluster });
    const link = pageLink(linkTo(config.name));
    const content = { title: mask.apply(title), body: mask.apply(body + link) };
    const existing = await forge.findPullRequest({ head, base });
    const proposal = { commit, changes: mask.apply(listChanges(changes)) };
    const isOpen = existing?.state === "open";
    // Do not propose a commit twice, even if its pull request was closed.
    if (existing?.body.includes(commit) === true) {
      if (isOpen) this.current = proposal;
      return existing.url;
    }
    if (isOpen) await forge.updatePullRequest(existing.number, content);
    const { url } = isOpen ? existing : await forge.createPullRequest({ head, base, ...content });
    this.current = proposal;
    notifier.announce(describePromotionEvent({ ...proposal, branch: base, url }));
    return url;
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
    const { queue, setup } = this.#deps;
    const { clock, log } = setup.ports;
    if (this.current === undefined) return undefined;
    // Another cluster's next report may no longer have the commit, so the reason is stored.
    if (verdict?.state === "withdrawn" && this.current.withdrawn === undefined) {
      this.current = { ...this.current, withdrawn: verdict.reason };
      this.#mergeCheckAtMs = 0;
      queue.requestPass();
    }
    const { commit, withdrawn } = this.current;
    const status = withdrawn
      ? { state: "withdrawn" as const, ...because({ code: "Held", detail: withdrawn }) }
      : verdict;
    // A token that may not post statuses must still close the pull request.
    if (status !== undefined) await this.#post(commit, toCommitStatus(status));
    if (clock.now() < this.#mergeCheckAtMs && !isUrgent) return undefined;
    this.#mergeCheckAtMs = clock.now() + MERGE_CHECK_INTERVAL_MS;
    try {
      return await this.#checkEnd(this.current);
    } catch (error) {
      if (!(error instanceof AgentError)) throw error;
      const backoff = { firstMs: MERGE_CHECK_INTERVAL_MS };
      this.#mergeCheckAtMs = nextAttemptAtMs(backoff, { atMs: clock.now(), error });
      const fields = { stack: setup.config.name };
      if (withdrawn === undefined) log.debug(error.message, fields);
      else log.warn(`cannot close the promotion's pull request: ${error.message}`, fields);
      return undefined;
    }
  }

  async #checkEnd({
    changes,
    commit,
    withdrawn,
  }: StoredProposal): Promise<ProposalEnd | undefined> {
    const { notifier, queue } = this.#deps;
    const { base, forge, git, head } = this.#route;
    // After a squash, only the forge knows. After a push by hand, only Git does.
    const pull = await forge.findPullRequest({ head, base });
    const isClosing = pull?.state === "open" && withdrawn !== undefined;
    if (isClosing) await this.#close(pull, commit, withdrawn);
    const isMerged = pull?.state === "merged" || (await git.contains(base, commit)) === true;
    if (!isMerged && !isClosing && pull?.state === "open") return undefined;
    this.current = undefined;
    queue.requestPass();
    if (isMerged) {
      notifier.announce(describePromotionEvent({ branch: base, commit, changes }));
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

  async #close(
    { body, number, title }: PullRequest,
    commit: string,
    reason: string,
  ): Promise<void> {
    const { forge } = this.#route;
    const { mask } = this.#deps.setup;
    const text = mask.apply(describeWithdrawal(commit, reason));
    // The body shows that an earlier attempt has commented.
    if (body.trim() !== text) {
      await forge.comment(number, text);
      await forge.updatePullRequest(number, { title: mask.apply(title), body: text });
    }
    await forge.closePullRequest(number);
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

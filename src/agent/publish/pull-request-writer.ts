import {
  EMPTY_PULL_REQUEST_RECORD,
  type StoredProposals,
} from "../../core/edits/proposals/proposal.ts";
import { ForgeError, SourceError } from "../../core/model/base/errors.ts";
import { truncate } from "../../core/model/base/text.ts";
import type { ForgePort, PullRequest } from "../../ports/forge-port.ts";
import type {
  ProposalBranchPort,
  ProposalChange,
  RebuildResult,
} from "../../ports/proposal-branch-port.ts";
import { reuseIfEqual } from "../runtime/reuse.ts";
import type { StackSetup } from "../runtime/setup.ts";

/**
 * The title prefixes that mark a draft. Gitea's defaults are `WIP:` and `[WIP]`.
 *
 * @see https://docs.gitlab.com/user/project/merge_requests/drafts/
 */
const DRAFT = /^\s*(?:\[(?:draft|wip)\]|\(draft\)|(?:draft|wip):)\s*/i;

/** The room that a title leaves for that prefix. */
export const DRAFT_PREFIX_MAX = 10;

export interface PullRequestRoute {
  readonly forge: ForgePort;
  readonly head: string;
  /** The branch that a new pull request targets. @throws {AgentError} */
  readonly findBase: () => Promise<string>;
  /** A pull request that targets this branch instead stays valid. */
  readonly otherBase?: string;
  readonly labels?: readonly string[];
  readonly reviewers?: readonly string[] | undefined;
  /** Holds the record of what was pushed and opened, if that must outlast a restart. */
  readonly store?: { notes: StoredProposals["notes"] };
}

/** The one commit that the branch should have. */
interface BranchContent
  extends Omit<ProposalChange, "earlierBase" | "expected" | "message" | "onto"> {
  readonly branch: Omit<ProposalBranchPort, "close">;
  readonly message: string;
  /** A push may dismiss reviews. With this, an open pull request may stay on an ancestor of `base`. */
  readonly mayStayBehind?: boolean;
  /** Whether an open pull request that a user has pushed to is left alone without an error. */
  readonly yieldsToUser?: boolean;
}

/** A pull request should be open. If the last one was merged or closed, that is a new one. */
export interface Offer {
  readonly kind: "offer";
  /** Absent if the author moves the branch itself. */
  readonly content?: BranchContent;
  /** @param body The description as it is just before the write. Empty for a new pull request. */
  readonly describe: (body: string) => Pick<PullRequest, "body" | "title">;
  /** Stores what is needed to recognize a new pull request if the response is lost. */
  readonly beforeCreate?: () => Promise<void>;
  readonly onDone: (open: PullRequest, isChanged: boolean) => void;
}

/** The open pull request should be closed. */
export interface Closing {
  readonly kind: "close";
  /** It is posted at most once, and may be lost in a crash. */
  readonly comment: string;
  /** The last description, for a reason that must not be lost. */
  readonly body?: string;
  readonly onDone: (closed: PullRequest) => void;
}

/**
 * `lost-race`: the pull request or a branch changed meanwhile. `behind`: the base branch has a commit that
 * the stack has not fetched.
 */
export type WriteOutcome = "done" | "lost-race" | "behind";

/** Ends an attempt after the writer was stopped. */
export class AbandonedAttempt extends Error {}

/** The last paragraph of a pull request, with a link to the stack's page. Empty without one. */
export function pageLink(url: string | undefined): string {
  return url === undefined ? "" : `\n\n[Open the stack in Lockstep](${url})\n`;
}

/** The requests of a `BranchPullRequest`. They throw `ForgeError` or `SourceError`. */
export class PullRequestWriter {
  isStopped = false;
  /** The right target for the open pull request, or else for a new one, as of the last `find`. */
  base = "";
  readonly #setup: StackSetup;
  readonly #route: PullRequestRoute;
  readonly #store: NonNullable<PullRequestRoute["store"]>;
  #latest: PullRequest | undefined;

  constructor(setup: StackSetup, route: PullRequestRoute) {
    this.#setup = setup;
    this.#route = route;
    this.#store = route.store ?? { notes: EMPTY_PULL_REQUEST_RECORD };
  }

  /** The open pull request, as last read or written. */
  get open(): PullRequest | undefined {
    return this.#latest?.state === "open" ? this.#latest : undefined;
  }

  async find(knownNumber = this.open?.number ?? 0): Promise<PullRequest | undefined> {
    const { findBase, forge, head, otherBase } = this.#route;
    const base = await findBase();
    this.#latest = await forge.findPullRequest({ head, base, knownNumber });
    this.base = otherBase !== undefined && this.open?.base === otherBase ? otherBase : base;
    return this.#latest;
  }

  async offer(offer: Offer): Promise<WriteOutcome> {
    const seenNumber = this.open?.number;
    const pushed = offer.content && (await this.#push(offer.content));
    if (pushed?.kind === "lost-race") return pushed.isBehind ? "behind" : "lost-race";
    if (pushed?.kind === "empty") return "done";
    // Forges cannot update a description conditionally, so it is read again just before the write.
    if (pushed !== undefined && seenNumber !== undefined) await this.find(seenNumber);
    // A user who has merged or closed it meanwhile has not seen this offer.
    if (this.open?.number !== seenNumber) return "lost-race";
    await this.#describe(offer, pushed?.kind === "pushed");
    return "done";
  }

  async close({ body, comment, onDone }: Closing): Promise<WriteOutcome> {
    const { forge } = this.#route;
    const { mask } = this.#setup;
    const { open } = this;
    if (open === undefined) return "done";
    this.#assertMayWrite();
    const lastBody = mask.apply(truncate(body ?? "", forge.limits.body));
    if (body !== undefined && lastBody.trim() !== open.body.trim()) {
      await forge.updatePullRequest(open.number, { title: mask.apply(open.title), body: lastBody });
    }
    await forge.closePullRequest(open.number);
    this.#latest = { ...open, state: "closed" };
    onDone(this.#latest);
    await forge.comment(open.number, mask.apply(comment));
    return "done";
  }

  /** Gives a new pull request its reviewers and labels, once. Those that a user removes are not restored. */
  async label(): Promise<void> {
    const { forge, labels = [], reviewers = [] } = this.#route;
    const { config, ports } = this.#setup;
    const { isUnlabelled, needsReviewers, newest } = this.#store.notes;
    const { number = 0 } = this.open ?? {};
    if (!isUnlabelled || number <= newest) return;
    // One request for each, because a forge rejects a whole list for one unknown name.
    for (const reviewer of needsReviewers === true ? reviewers : []) {
      await forge.requestReview(number, reviewer).catch((error: unknown) => {
        if (!(error instanceof ForgeError) || error.retry === "after-wait") throw error;
        const fields = { stack: config.name, reviewer, why: error.message };
        ports.log.warn("the forge refused a name in reports.pullRequest.reviewers", fields);
      });
    }
    this.#note({ needsReviewers: false });
    if (labels.length > 0) await forge.addLabels(number, labels);
    this.#note({ isUnlabelled: false });
  }

  async #push(content: BranchContent): Promise<RebuildResult> {
    const { branch, mayStayBehind, message, yieldsToUser, ...change } = content;
    const tip = await branch.findTip();
    const merged = this.#latest?.state === "merged" ? this.#latest.headCommit : "";
    if (tip?.isOurs === false && ![this.#store.notes.pushed, merged].includes(tip.commit)) {
      if (yieldsToUser === true && this.open !== undefined) return { kind: "empty" };
      throw new SourceError(
        "push-refused",
        `branch ${this.#route.head} has commits that Lockstep did not push and will not overwrite; merge or close its pull request and delete the branch to get a new one`,
      );
    }
    const current = mayStayBehind === true && this.open ? tip?.base : undefined;
    const earlierBase = await this.#ifAncestor(current, change.base);
    this.#assertMayWrite();
    const result = await branch.rebuild({
      ...change,
      message: this.#setup.mask.apply(message),
      expected: tip?.commit,
      earlierBase,
      onto: this.base,
    });
    if ("commit" in result) this.#note({ pushed: result.commit });
    return result;
  }

  async #ifAncestor(commit: string | undefined, base: string): Promise<string | undefined> {
    if (commit === undefined || commit === base) return undefined;
    const relation = await this.#setup.ports.source.relate(commit, base);
    return relation === "ancestor" ? commit : undefined;
  }

  /** Gives the open pull request its title and body, or creates one with them. */
  async #describe({ beforeCreate, describe, onDone }: Offer, isPushed: boolean): Promise<void> {
    const { forge, head } = this.#route;
    const { mask } = this.#setup;
    const { base, open } = this;
    const wanted = describe(open?.body ?? "");
    // Gitea and GitLab store the draft state in the title, so a prefix that a user added is kept.
    const prefix = DRAFT.exec(open?.title ?? "")?.[0] ?? "";
    const title = prefix + truncate(wanted.title, forge.limits.title - DRAFT_PREFIX_MAX);
    const text = { title: mask.apply(title), body: mask.apply(wanted.body) };
    this.#assertMayWrite();
    if (open !== undefined) {
      const isSame = open.title === text.title && open.body.trim() === text.body.trim();
      if (!isSame) await forge.updatePullRequest(open.number, text);
      return onDone(open, isPushed || !isSame);
    }
    this.#note({ newest: this.#latest?.number ?? 0, isUnlabelled: true, needsReviewers: true });
    await beforeCreate?.();
    this.#latest = await forge.createPullRequest({ head, base, ...text });
    onDone(this.#latest, true);
  }

  #note(change: Partial<StoredProposals["notes"]>): void {
    const { notes } = this.#store;
    this.#store.notes = reuseIfEqual(notes, { ...notes, ...change });
  }

  #assertMayWrite(): void {
    if (this.isStopped) throw new AbandonedAttempt();
  }
}

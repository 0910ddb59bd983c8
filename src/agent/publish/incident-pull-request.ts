import { dequal } from "dequal";
import { followsBranch } from "../../core/config/git/ref.ts";
import { repositoryOrFolderKey } from "../../core/config/values/git.ts";
import { truncate } from "../../core/model/base/text.ts";
import type { PullRequest } from "../../ports/forge-port.ts";
import type { ProposalChange } from "../../ports/proposal-branch-port.ts";
import type { PullRequestPorts } from "../../ports/pull-request-ports.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { findBaseBranch } from "./base-branch.ts";
import { BranchPullRequest, type PullRequestDeps, type Wish } from "./branch-pull-request.ts";
import { pageLink } from "./pull-request-writer.ts";

/** The room that a body leaves for the link and the closing note. */
const BODY_MARGIN = 1_400;

export interface Proposal extends Pick<ProposalChange, "base" | "files"> {
  readonly message: string;
  readonly title: string;
  readonly body: string;
}

/** The state of a branch's pull request, as last read from the forge. */
export type KnownPullRequest =
  { readonly state: "none" } | Pick<PullRequest, "state" | "number" | "url">;

type Goal =
  | { readonly kind: "watch"; readonly key: "" }
  | { readonly kind: "close"; readonly key: ""; readonly comment: string }
  | {
      readonly kind: "propose";
      readonly key: string;
      readonly build: () => Promise<Proposal | undefined>;
    };

/** Whether the stack has a forge, and its files are on the top-level stack's branch. */
export function mayOpenPullRequests(setup: Pick<StackSetup, "config" | "ports">): boolean {
  const { source } = setup.config;
  const { pullRequests } = setup.ports;
  return (
    pullRequests !== undefined &&
    followsBranch(source) &&
    source.branch === pullRequests.base.branch &&
    repositoryOrFolderKey(source.url) === repositoryOrFolderKey(pullRequests.base.url)
  );
}

/**
 * The branch for a hot-fix or revert pull request. No other cluster or stack uses it. `subject` must be valid
 * in a branch name.
 */
export function incidentBranchOf({ clusterName, config }: StackSetup, subject: string): string {
  return `lockstep/${clusterName}/${config.name}.${subject}`;
}

/**
 * The pull request of a hot-fix or revert. The branch's name identifies it, so nothing is stored. Once merged
 * or closed, it is never replaced. Repeating a call sends no request, so every pass may call `propose`, `close`
 * or `watch`.
 */
export class IncidentPullRequest {
  readonly branch: string;
  /** `undefined` until the forge has been read. A change requests a pass. */
  current: KnownPullRequest | undefined;
  readonly #deps: PullRequestDeps;
  readonly #pullRequest: BranchPullRequest | undefined;
  #goal: Goal | undefined;
  #attemptedGoal: Goal | undefined;
  #reachedGoal: Goal | undefined;

  constructor(deps: PullRequestDeps, branch: string) {
    this.branch = branch;
    this.#deps = deps;
    const ports = deps.setup.ports.pullRequests;
    if (ports === undefined) return;
    const route = {
      forge: ports.forge,
      labels: ports.labels,
      head: branch,
      findBase: async () => findBaseBranch(deps.setup),
      otherBase: ports.base.branch,
    };
    this.#pullRequest = new BranchPullRequest(deps, route, {
      name: `the pull request of branch ${branch}`,
      errorOrigin: "branchPullRequest",
      decide: async (latest) => this.#decide(ports, latest),
      onSettled: () => {
        if (!isSameGoal(this.#attemptedGoal, this.#reachedGoal)) deps.queue.requestPass();
        this.#reachedGoal = this.#attemptedGoal;
      },
    });
  }

  /** Whether the last call of `propose`, `close` or `watch` has been carried out. */
  get isDone(): boolean {
    return this.#goal !== undefined && isSameGoal(this.#goal, this.#reachedGoal);
  }

  /**
   * Opens the pull request, or updates it if `key` differs from the last call's.
   *
   * @param build Returns `undefined` if there is nothing to propose. May throw an `AgentError`.
   */
  propose(key: string, build: () => Promise<Proposal | undefined>): void {
    this.#setGoal({ kind: "propose", key, build });
  }

  /** Closes the pull request if it is open. */
  close(comment: string): void {
    this.#setGoal({ kind: "close", key: "", comment });
  }

  /** Follows the pull request's state without changing it. */
  watch(): void {
    this.#setGoal({ kind: "watch", key: "" });
  }

  refresh(): void {
    if (this.#goal !== undefined) this.#pullRequest?.refresh();
  }

  async settle(): Promise<void> {
    await this.#pullRequest?.settle();
  }

  stop(): void {
    this.#pullRequest?.stop();
  }

  #setGoal(goal: Goal): void {
    const isNew = !isSameGoal(goal, this.#goal);
    this.#goal = goal;
    if (isNew) this.refresh();
  }

  async #decide(ports: PullRequestPorts, latest: PullRequest | undefined): Promise<Wish> {
    const { config, linkTo } = this.#deps.setup;
    const goal = this.#goal;
    const onDone = (pull: PullRequest): void => this.#record(pull);
    this.#attemptedGoal = goal;
    this.#record(latest);
    if (latest !== undefined && latest.state !== "open") return undefined;
    if (goal?.kind === "close" && latest !== undefined) {
      const note = `> ${goal.comment}`;
      const body = latest.body.startsWith(note) ? latest.body : `${note}\n\n${latest.body}`;
      return { kind: "close", comment: goal.comment, body, onDone };
    }
    const proposal = goal?.kind === "propose" && !this.isDone ? await goal.build() : undefined;
    if (proposal === undefined) return undefined;
    const { body, title, ...change } = proposal;
    const shortened = truncate(body, ports.forge.limits.body - BODY_MARGIN);
    return {
      kind: "offer",
      content: { ...change, branch: ports.branchOf(this.branch), yieldsToUser: true },
      describe: () => ({ title, body: shortened + pageLink(linkTo(config.name)) }),
      onDone,
    };
  }

  #record(pull: PullRequest | undefined): void {
    const latest: KnownPullRequest = pull
      ? { state: pull.state, number: pull.number, url: pull.url }
      : { state: "none" };
    if (dequal(latest, this.current)) return;
    this.current = latest;
    this.#deps.queue.requestPass();
  }
}

function isSameGoal(goal: Goal | undefined, other: Goal | undefined): boolean {
  return goal?.kind === other?.kind && goal?.key === other?.key;
}

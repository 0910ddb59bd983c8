import { dequal } from "dequal";
import { declaresChildren } from "../../core/config/children/tree.ts";
import { describeRef, followsBranch } from "../../core/config/git/ref.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import {
  type Failure,
  parseFailure,
  type Revert,
  updateFailure,
} from "../../core/plan/inventory/stored-failure.ts";
import { parseRollback } from "../../core/plan/inventory/stored-rollback.ts";
import {
  describeRevert,
  RECOVERY_COMMENT,
  type RevertedStack,
} from "../../core/report/messages/revert.ts";
import {
  BranchPullRequest,
  incidentBranchOf,
  mayOpenPullRequests,
  type Proposal,
} from "../publish/branch-pull-request.ts";
import type { PublisherContext } from "../publish/context.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { LocalStacks } from "../stacks/tip-state.ts";
import type { StateStore } from "../state/store.ts";
import { RevertDraft } from "./revert-draft.ts";

/** The maximum number of stacks whose files one pull request restores. Each takes several renders. */
const STACKS_MAX = 20;
/** The maximum number of commits, and of stacks, in the stored record of a revert. */
const STORED_MAX = 100;

export interface RevertParts
  extends Pick<PublisherContext, "setup" | "elector" | "errors" | "queue" | "source"> {
  readonly state: Pick<StateStore, "current" | "write">;
  readonly registry: LocalStacks;
}

interface FailedStack extends Omit<RevertedStack, "good">, Pick<Failure, "good"> {
  readonly obstacle: string | undefined;
}

/** Why no pull request can revert a stack's failure. */
export function findRevertObstacle(setup: StackSetup, failure: Failure): string | undefined {
  const { source } = setup.config;
  if (!followsBranch(source)) return `its source is ${describeRef(source)}, not a branch`;
  if (!mayOpenPullRequests(setup)) return "its files are in another repository or branch";
  if (failure.good === undefined) return "no earlier rollout succeeded";
  return failure.isInputsOnly && "only inputs have changed, and no commit";
}

/**
 * Keeps one pull request for the failures of a configured stack and all stacks below it. It reads
 * them from the stacks' states, so it does not matter which replica leads which stack.
 */
export class RevertPublisher {
  readonly #parts: RevertParts;
  #pullRequest: BranchPullRequest | undefined;
  /** Why the last attempt found no file to restore. */
  #noFilesReason: string | undefined;

  constructor(parts: RevertParts) {
    this.#parts = parts;
  }

  /** @throws {ClusterError} */
  async update(isLeader: () => boolean): Promise<void> {
    const { setup, source, state } = this.#parts;
    const { revert: stored } = parseFailure(state.current?.content.failure);
    const isEnabled = setup.config.onFailure?.pullRequest === true;
    if (!isEnabled && stored === undefined) return;
    const failed = isEnabled ? this.#listFailed() : [];
    const next = isEnabled ? this.#nextRecord(stored, failed) : undefined;
    if (!dequal(next, stored)) {
      // The branch is stored before it is pushed, so that a later leader closes its pull request.
      await state.write(({ failure }) =>
        isLeader() ? { failure: updateFailure(failure, { revert: next }) } : {},
      );
    }
    const request = this.#pullRequestOf(next);
    if (next === undefined || request === undefined || !isLeader()) return;
    const unsettledFailures = failed.filter(({ commit }) => !next.settled.includes(commit));
    if (!next.stacks.every((name) => this.#isReadOrRemoved(name))) request.watch();
    else if (this.#hasRecovered(next, failed)) request.close(RECOVERY_COMMENT);
    else {
      const { tip } = source;
      request.propose(JSON.stringify([tip, unsettledFailures]), async () =>
        this.#build(tip, unsettledFailures),
      );
    }
  }

  async settle(): Promise<void> {
    await this.#pullRequest?.settle();
  }

  stop(): void {
    this.#pullRequest?.stop();
  }

  /** The record of the revert pull request that should be stored after this pass. */
  #nextRecord(stored: Revert | undefined, failed: readonly FailedStack[]): Revert | undefined {
    const known = [...(stored?.commits ?? []), ...(stored?.settled ?? [])];
    const eligible = failed.filter(({ obstacle }) => obstacle === undefined);
    const added = eligible.filter(({ commit }) => !known.includes(commit));
    const [first] = added;
    const commits = added.map(({ commit }) => commit);
    if (first !== undefined && (stored === undefined || this.#isFinished(stored))) {
      return {
        branch: incidentBranchOf(this.#parts.setup, `revert-${shortCommit(first.commit)}`),
        commits: limitForStorage(commits),
        stacks: limitForStorage(added.map(({ stack }) => stack)),
        settled: limitForStorage(known),
      };
    }
    return stored && this.#updateRecord(stored, failed, commits);
  }

  #isFinished(stored: Revert): boolean {
    return ["merged", "closed"].includes(this.#pullRequestOf(stored)?.current?.state ?? "");
  }

  /**
   * Adds the newly failed `commits` and the pull request's state to the record. Returns `undefined` once
   * the stacks have recovered and the pull request is no longer open.
   */
  #updateRecord(
    stored: Revert,
    failed: readonly FailedStack[],
    commits: readonly string[],
  ): Revert | undefined {
    const { current, isDone = false } = this.#pullRequestOf(stored) ?? {};
    if (this.#hasRecovered(stored, failed) && isDone && current?.state !== "open") return undefined;
    // Wait until the forge has been read, so that a new commit is not added to a closed pull request.
    if (current === undefined) return stored;
    const stacks = failed.flatMap(({ commit, obstacle, stack }) =>
      obstacle !== undefined || stored.settled.includes(commit) ? [] : stack,
    );
    return {
      branch: stored.branch,
      commits: limitForStorage([...stored.commits, ...commits]),
      stacks: limitForStorage([...stored.stacks, ...stacks]),
      settled: stored.settled,
      ...this.#describe(current),
    };
  }

  #describe(
    current: NonNullable<BranchPullRequest["current"]>,
  ): Pick<Revert, "pullRequest" | "noPullRequest"> {
    if (current.state === "none") {
      return this.#noFilesReason ? { noPullRequest: this.#noFilesReason } : {};
    }
    const { number, url, state } = current;
    if (state === "open") return { pullRequest: { number, url } };
    return { noPullRequest: `number ${number} was ${state}` };
  }

  #hasRecovered({ stacks }: Revert, failed: readonly FailedStack[]): boolean {
    return (
      stacks.every((name) => this.#isReadOrRemoved(name)) &&
      !failed.some(({ stack, obstacle }) => obstacle === undefined || stacks.includes(stack))
    );
  }

  /** Whether a stack's state has been read, or the stack is gone. */
  #isReadOrRemoved(name: string): boolean {
    const { registry, setup } = this.#parts;
    if (registry.get(name)?.state.current !== undefined) return true;
    if (setup.stacks.current.get(name) !== undefined) return false;
    const { states } = registry.children;
    return (
      !declaresChildren(setup.config) ||
      (states?.has(setup.config.name) === true && !states.has(name))
    );
  }

  #listFailed(): readonly FailedStack[] {
    const { registry, setup } = this.#parts;
    const { config } = setup;
    const family = declaresChildren(config)
      ? setup.stacks.current.all.filter(
          ({ name, parent }) => (parent?.lineage[0] ?? name) === config.name,
        )
      : [config];
    return family.flatMap(({ name }) => {
      const member = registry.get(name);
      const content = member?.state.current?.content;
      const { failure } = parseFailure(content?.failure);
      if (member === undefined || failure === undefined) return [];
      const rolledBackTo = (parseRollback(content?.rollback) ?? member.status.rollback)?.to;
      const obstacle = findRevertObstacle(member.setup, failure);
      return [{ ...failure, stack: name, rolledBackTo, obstacle }];
    });
  }

  #pullRequestOf(revert: Revert | undefined): BranchPullRequest | undefined {
    if (this.#pullRequest?.branch !== revert?.branch) {
      this.stop();
      this.#noFilesReason = undefined;
      this.#pullRequest = revert && new BranchPullRequest(this.#parts, revert.branch);
    }
    return this.#pullRequest;
  }

  async #build(tip: string, failed: readonly FailedStack[]): Promise<Proposal | undefined> {
    const { registry, setup } = this.#parts;
    const draft = await RevertDraft.open(setup, registry, tip);
    const restored: RevertedStack[] = [];
    const omitted: { stack: string; reason: string }[] = [];
    for (const [index, { good = "", obstacle, ...each }] of failed.entries()) {
      const excess = index < STACKS_MAX ? undefined : `more than ${STACKS_MAX} stacks have failed`;
      const reason = obstacle ?? excess ?? (await draft.restore(each.stack, good));
      if (reason === undefined) restored.push({ ...each, good });
      else omitted.push({ stack: each.stack, reason });
    }
    const [first, ...others] = restored;
    this.#noFilesReason = first === undefined ? omitted[0]?.reason : undefined;
    if (first === undefined) return undefined;
    const sharing = draft
      .findReaders()
      .filter((name) => !failed.some(({ stack }) => stack === name));
    const cluster = setup.clusterName;
    const texts = describeRevert({ cluster, stacks: [first, ...others], omitted, sharing });
    return { base: tip, files: draft.files, ...texts };
  }
}

function limitForStorage(names: readonly string[]): string[] {
  return [...new Set(names)].slice(0, STORED_MAX);
}

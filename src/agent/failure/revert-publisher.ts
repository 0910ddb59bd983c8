import { dequal } from "dequal";
import { declaresChildren } from "../../core/children/settings/names.ts";
import { rootNameOf } from "../../core/config/agent-config.ts";
import { describeRef, followsBranch } from "../../core/config/git/ref.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import { TAKEN_OVER } from "../../core/release/response/obstacles.ts";
import { findRevertScope, narrowFailure } from "../../core/release/response/revert-scope.ts";
import {
  BOTH_FAIL_COMMENT,
  describeRevertPullRequest,
  RECOVERY_COMMENT,
  type RevertedStack,
} from "../../core/report/messages/revert.ts";
import {
  parseFailure,
  type Revert,
  type UnresolvedFailure,
  updateFailure,
} from "../../core/state/records/stored-failure.ts";
import { recordedCommit } from "../../core/state/status/named-commit.ts";
import { isUndoneCleared } from "../../core/state/status/rollout-record.ts";
import type { PublisherContext } from "../publish/context.ts";
import {
  IncidentPullRequest,
  incidentBranchOf,
  mayOpenPullRequests,
  type Proposal,
} from "../publish/incident-pull-request.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { LocalStacks } from "../stacks/tip-state.ts";
import type { StateStore } from "../state/store.ts";
import { RevertDraft } from "./revert-draft.ts";

/** The maximum number of stacks that one pull request restores. A stack takes several renders. */
const STACKS_MAX = 20;
/** The maximum number of commits, and of stacks, in the stored record of a revert. */
const STORED_MAX = 100;

export interface RevertDeps
  extends Pick<PublisherContext, "setup" | "errors" | "queue" | "source"> {
  readonly state: Pick<StateStore, "current" | "refusal" | "write">;
  readonly registry: LocalStacks;
}

interface FailedStack extends UnresolvedFailure, Pick<RevertedStack, "rolledBackTo" | "stack"> {
  /** Why no pull request can revert the failure. */
  readonly obstacle: string | undefined;
}

/** Why no pull request can revert a stack's failure, or `undefined` if one can. */
export function findRevertObstacle(
  setup: StackSetup,
  failure: UnresolvedFailure,
): string | undefined {
  const { source } = setup.config;
  if (!followsBranch(source)) return `its source is ${describeRef(source)}, not a branch`;
  if (!mayOpenPullRequests(setup)) return "its files are in another repository or branch";
  if (failure.good === undefined) return "no earlier rollout succeeded";
  if (failure.isTakenOver) return TAKEN_OVER;
  return failure.isInputsOnly && "only inputs have changed, and no commit";
}

/** Maintains one revert pull request for a configured stack and its descendants, from their stored failures. */
export class RevertPublisher {
  readonly #deps: RevertDeps;
  #pullRequest: IncidentPullRequest | undefined;
  /** Why the last attempt found no file to restore. */
  #noFilesReason: string | undefined;

  constructor(deps: RevertDeps) {
    this.#deps = deps;
  }

  /** @throws {ClusterError} */
  async update(): Promise<void> {
    const { registry, setup, source, state } = this.#deps;
    const { revert: stored } = parseFailure(state.current?.content.failure);
    const isEnabled = setup.config.onFailure?.pullRequest === true;
    if (!isEnabled && stored === undefined) return;
    const failedStacks = isEnabled ? this.#listFailed() : [];
    const nextRecord = isEnabled ? this.#nextRecord(stored, failedStacks) : undefined;
    if (!dequal(nextRecord, stored)) {
      // Store the branch name before the push, so that a later leader can close the pull request.
      await state.write(({ failure }) => ({
        failure: updateFailure(failure, { revert: nextRecord }),
      }));
      if (state.refusal !== undefined) return;
    }
    const pullRequest = this.#switchToPullRequest(nextRecord);
    if (nextRecord === undefined || pullRequest === undefined) return;
    // `settled` holds the failed commits of earlier pull requests, which were merged or closed.
    const failuresToRevert = failedStacks.filter(
      ({ commit }) => !nextRecord.settled.includes(commit),
    );
    if (!nextRecord.stacks.every((name) => this.#isStateReadOrStackRemoved(name))) {
      pullRequest.watch();
    } else if (this.#hasRecovered(nextRecord, failedStacks)) {
      const histories = nextRecord.stacks.map((name) => registry.get(name)?.rollouts.records ?? []);
      pullRequest.close(histories.some(isUndoneCleared) ? BOTH_FAIL_COMMENT : RECOVERY_COMMENT);
    } else {
      const { tip } = source;
      pullRequest.propose(JSON.stringify([tip, failuresToRevert]), async () =>
        this.#buildProposal(tip, failuresToRevert),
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
  #nextRecord(
    stored: Revert | undefined,
    failedStacks: readonly FailedStack[],
  ): Revert | undefined {
    const recordedCommits = [...(stored?.commits ?? []), ...(stored?.settled ?? [])];
    const revertibleFailures = failedStacks.filter(({ obstacle }) => obstacle === undefined);
    const newFailures = revertibleFailures.filter(
      ({ commit }) => !recordedCommits.includes(commit),
    );
    const [first] = newFailures;
    const commits = newFailures.map(({ commit }) => commit);
    if (first !== undefined && (stored === undefined || this.#isMergedOrClosed(stored))) {
      return {
        branch: incidentBranchOf(this.#deps.setup, `revert-${shortCommit(first.commit)}`),
        commits: limitForStorage(commits),
        stacks: limitForStorage(newFailures.map(({ stack }) => stack)),
        settled: limitForStorage(recordedCommits),
      };
    }
    return stored && this.#updateRecord(stored, failedStacks, commits);
  }

  #isMergedOrClosed(stored: Revert): boolean {
    return ["merged", "closed"].includes(this.#switchToPullRequest(stored)?.current?.state ?? "");
  }

  /**
   * Adds the new failures and the pull request's state to the record. Returns `undefined` once the
   * stacks have recovered and the pull request is no longer open.
   */
  #updateRecord(
    stored: Revert,
    failedStacks: readonly FailedStack[],
    newCommits: readonly string[],
  ): Revert | undefined {
    const { current, isDone = false } = this.#switchToPullRequest(stored) ?? {};
    if (this.#hasRecovered(stored, failedStacks) && isDone && current?.state !== "open") {
      return undefined;
    }
    // Wait until the forge has been read, so that a new commit is not added to a closed pull request.
    if (current === undefined) return stored;
    const stacks = failedStacks.flatMap(({ commit, obstacle, stack }) =>
      obstacle !== undefined || stored.settled.includes(commit) ? [] : stack,
    );
    return {
      branch: stored.branch,
      commits: limitForStorage([...stored.commits, ...newCommits]),
      stacks: limitForStorage([...stored.stacks, ...stacks]),
      settled: stored.settled,
      ...this.#describePullRequest(current),
    };
  }

  #describePullRequest(
    current: NonNullable<IncidentPullRequest["current"]>,
  ): Pick<Revert, "pullRequest" | "noPullRequest"> {
    if (current.state === "none") {
      return this.#noFilesReason ? { noPullRequest: this.#noFilesReason } : {};
    }
    const { number, url, state } = current;
    if (state === "open") return { pullRequest: { number, url } };
    return { noPullRequest: `number ${number} was ${state}` };
  }

  #hasRecovered({ stacks }: Revert, failedStacks: readonly FailedStack[]): boolean {
    return (
      stacks.every((name) => this.#isStateReadOrStackRemoved(name)) &&
      !failedStacks.some(({ stack, obstacle }) => obstacle === undefined || stacks.includes(stack))
    );
  }

  #isStateReadOrStackRemoved(name: string): boolean {
    const { registry, setup } = this.#deps;
    if (registry.get(name)?.state.current !== undefined) return true;
    if (setup.stacks.current.get(name) !== undefined) return false;
    // `nameOwners` has an entry for each stack with a state ConfigMap. If the configured stack is
    // in it, the ConfigMaps have been listed, so a child without an entry is gone.
    const { nameOwners } = registry.children;
    return (
      !declaresChildren(setup.config) ||
      (nameOwners?.has(setup.config.name) === true && !nameOwners.has(name))
    );
  }

  #listFailed(): readonly FailedStack[] {
    const { registry, setup } = this.#deps;
    const { config } = setup;
    const family = declaresChildren(config)
      ? setup.stacks.current.all.filter((each) => rootNameOf(each) === config.name)
      : [config];
    return family.flatMap(({ name }) => {
      const stack = registry.get(name);
      const content = stack?.state.current?.content;
      const { failure } = parseFailure(content?.failure);
      if (stack === undefined || failure === undefined) return [];
      const rolledBackTo = (content?.rollback ?? stack.status.rollback)?.to;
      const obstacle = findRevertObstacle(stack.setup, failure);
      return [{ ...failure, stack: name, rolledBackTo, obstacle }];
    });
  }

  /** Returns the record's pull request. If its branch has changed, stops tracking the old one. */
  #switchToPullRequest(revert: Revert | undefined): IncidentPullRequest | undefined {
    if (this.#pullRequest?.branch !== revert?.branch) {
      this.stop();
      this.#noFilesReason = undefined;
      this.#pullRequest = revert && new IncidentPullRequest(this.#deps, revert.branch);
    }
    return this.#pullRequest;
  }

  /**
   * Restores only what the commits to blame have changed if that is possible, and otherwise the whole stack.
   * @returns the reason if nothing was restored.
   */
  async #restore(draft: RevertDraft, failure: FailedStack): Promise<RevertedStack | string> {
    const { good = "", rolledBackTo, stack } = failure;
    const { rollouts, source } = this.#deps.registry.get(stack) ?? {};
    const records = rollouts?.records ?? [];
    const { failed, objects } = findRevertScope(failure, { log: source?.changes.log, records });
    const isPartial = objects !== undefined && !(await draft.restore(stack, good, objects));
    const reason = isPartial ? undefined : await draft.restore(stack, good);
    if (reason !== undefined) return reason;
    return {
      ...(isPartial ? narrowFailure(failure, objects) : failure),
      failed,
      isPartial,
      good: recordedCommit(records, good),
      rolledBackTo: rolledBackTo && recordedCommit(records, rolledBackTo),
    };
  }

  async #buildProposal(
    tip: string,
    failedStacks: readonly FailedStack[],
  ): Promise<Proposal | undefined> {
    const { registry, setup } = this.#deps;
    const draft = await RevertDraft.open(setup, registry, tip);
    const restoredStacks: RevertedStack[] = [];
    const omitted: { stack: string; reason: string }[] = [];
    for (const [index, each] of failedStacks.entries()) {
      const limitReason =
        index < STACKS_MAX ? undefined : `more than ${STACKS_MAX} stacks have failed`;
      const result = each.obstacle ?? limitReason ?? (await this.#restore(draft, each));
      if (typeof result === "string") omitted.push({ stack: each.stack, reason: result });
      else restoredStacks.push(result);
    }
    const [first, ...others] = restoredStacks;
    this.#noFilesReason = first === undefined ? omitted[0]?.reason : undefined;
    if (first === undefined) return undefined;
    const otherStacksReadingRestoredFiles = draft
      .findAffectedStacks()
      .filter((name) => !failedStacks.some(({ stack }) => stack === name));
    const cluster = setup.clusterName;
    const texts = describeRevertPullRequest({
      cluster,
      stacks: [first, ...others],
      omitted,
      otherStacksReadingRestoredFiles,
    });
    return { base: tip, files: draft.files, ...texts };
  }
}

function limitForStorage(values: readonly string[]): string[] {
  return [...new Set(values)].slice(0, STORED_MAX);
}

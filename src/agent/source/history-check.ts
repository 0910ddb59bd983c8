import type { SourceConfig, StackConfig } from "../../core/config/agent-config.ts";
import { followsBranch, rangeOf } from "../../core/config/git/ref.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import { readStoredState, stateConfigMapId } from "../../core/state/objects/state-config-map.ts";
import { hasRolledBack } from "../../core/state/records/rollout-history.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { readStateObject, type StateStore } from "../state/store.ts";
import { ArtifactTags } from "./artifact-tags.ts";

type Setup = Pick<StackSetup, "config" | "ports" | "stateId">;

/** Detects a commit that does not descend from the one that the cluster records. */
export class HistoryCheck {
  readonly #setup: Setup;
  readonly #state: Pick<StateStore, "rollouts">;
  readonly #artifactTags: ArtifactTags;
  #lastAcceptedCommit = "";
  /**
   * Whether a tip has passed this check since this replica became the leader. Until then, the repository
   * may be behind the commit that the cluster records.
   */
  #hasCaughtUpWithCluster = false;
  #failure:
    | { readonly recordedRevision: string; readonly commit: string; readonly error: SourceError }
    | undefined;

  constructor(setup: Setup, state: Pick<StateStore, "current" | "rollouts" | "write">) {
    this.#setup = setup;
    this.#artifactTags = new ArtifactTags(setup, state);
    this.#state = state;
  }

  /** The commit that last failed this check. */
  get failedCommit(): string | undefined {
    return this.#failure?.commit;
  }

  clearFailure(): void {
    this.#failure = undefined;
  }

  /** Warns if history was rewritten. @returns an error if the commit must not be applied. */
  async check(
    recordedRevision: string,
    commit: string,
    isTip: boolean,
  ): Promise<SourceError | undefined> {
    if (commit !== this.#lastAcceptedCommit) {
      const error = await this.#compareWithRecorded(recordedRevision, commit, isTip);
      if (error !== undefined) {
        this.#failure = { recordedRevision, commit, error };
        return error;
      }
      this.#lastAcceptedCommit = commit;
    }
    if (isTip) this.#hasCaughtUpWithCluster = true;
    await this.#artifactTags.record(recordedRevision, commit);
    return undefined;
  }

  async #compareWithRecorded(
    recordedRevision: string,
    commit: string,
    isTip: boolean,
  ): Promise<SourceError | undefined> {
    if (recordedRevision === "" || recordedRevision === commit) return undefined;
    const deletedTag = this.#artifactTags.findDeleted(recordedRevision, commit);
    if (deletedTag === undefined && leavesHistoryToParent(this.#setup.config)) return undefined;
    // A return to what a rollback has undone needs no proof from Git, which may be down.
    const isResumed = hasRolledBack(this.#state.rollouts, { from: commit, to: recordedRevision });
    if (isResumed) return undefined;
    if (await this.#isRecordedByParent(commit)) return undefined;
    if (deletedTag !== undefined) {
      const advice = `Its tag ${deletedTag} is gone, so push that again, or a higher one. To go back`;
      return behindCluster(this.#setup.config, { recordedRevision, commit }, advice);
    }
    const lastFailure = this.#failure;
    // Searching for a missing commit is too costly to repeat in each pass.
    if (
      lastFailure?.error.code === "behind-cluster" &&
      lastFailure.recordedRevision === recordedRevision &&
      lastFailure.commit === commit
    ) {
      return lastFailure.error;
    }
    try {
      return await this.#checkRewrite(recordedRevision, commit, isTip);
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      if (!this.#mayWaitingHelp(error, isTip)) return undefined;
      return new SourceError(
        error.code,
        `nothing is applied until commit ${shortCommit(recordedRevision)}, which the cluster records, can be read: ${error.message}`,
      );
    }
  }

  /**
   * Waiting may help if the error is temporary, or a mirror may be lagging. A signature error is not lag: the
   * commit is there, but its key may no longer be trusted.
   */
  #mayWaitingHelp(error: SourceError, isTip: boolean): boolean {
    const { source } = this.#setup.config;
    const mayLag = source.mirror === true && error.code !== "unverified-commit";
    const mayBeOlder = !this.#hasCaughtUpWithCluster || (isTip && mayStepBack(source));
    return mayBeOlder && (error.retry === "after-wait" || mayLag);
  }

  /** A narrower range, or a higher tag on an older commit, goes back on purpose, and leaves the running tag in place. */
  async #isTagGone(recordedRevision: string): Promise<boolean> {
    const { config, ports } = this.#setup;
    if (rangeOf(config.source) === undefined) return false;
    return (await ports.source.isTagged?.(recordedRevision)) === false;
  }

  /** A parent records a commit once it has passed this check, or a user has confirmed it for the whole family. */
  async #isRecordedByParent(commit: string): Promise<boolean> {
    const { config, ports, stateId } = this.#setup;
    if (config.parent?.sharesCommit !== true) return false;
    const id = stateConfigMapId(config.parent.name, stateId.namespace);
    const state = await readStateObject(ports.agentCluster, id);
    return state !== undefined && readStoredState(state).revision === commit;
  }

  /**
   * Warns if history was rewritten, or returns an error if a mirror may be lagging or a tag was deleted.
   * @throws {SourceError} if the recorded revision cannot be read.
   */
  async #checkRewrite(
    recordedRevision: string,
    commit: string,
    isTip: boolean,
  ): Promise<SourceError | undefined> {
    const { config, ports } = this.#setup;
    // Tags and pinned commits need not descend from one another.
    const isBranch = followsBranch(config.source);
    const isTagGone = isTip && (await this.#isTagGone(recordedRevision));
    if (!isBranch && !isTagGone && this.#hasCaughtUpWithCluster) return undefined;
    const rewrite = await findRewrite(ports.source, { recordedRevision, commit }, config.source);
    if (rewrite === undefined) return undefined;
    if ((isTip || !this.#hasCaughtUpWithCluster) && mayBeMirrorLag(rewrite, config.source)) {
      const advice = "Waiting for the mirror to catch up. After a force-push or a change of source";
      return behindCluster(config, { recordedRevision, commit }, advice);
    }
    if (isTagGone && rewrite !== "replaced") {
      const advice = "That commit has no tag, so restore its tag, or push a higher one. To go back";
      return behindCluster(config, { recordedRevision, commit }, advice);
    }
    // A revision that stands in for an unusable tip may be older than the recorded one.
    if (isBranch && isTip) this.#warn(rewrite, recordedRevision, commit);
    return undefined;
  }

  #warn(rewrite: Rewrite, recordedRevision: string, commit: string): void {
    if (rewrite === "unproven") return;
    const { config, ports } = this.#setup;
    ports.log.warn(
      `commit ${shortCommit(commit)} is not a descendant of the previous commit ${shortCommit(recordedRevision)}: ${REWRITE_DESCRIPTIONS[rewrite]}`,
      { stack: config.name, commit, before: recordedRevision },
    );
  }
}

/** @param advice It ends with the case in which to confirm the commit. */
function behindCluster(
  { name, parent }: StackConfig,
  { recordedRevision, commit }: { readonly recordedRevision: string; readonly commit: string },
  advice: string,
): SourceError {
  const stack = parent?.sharesCommit === true ? parent.name : name;
  return new SourceError(
    "behind-cluster",
    `nothing is applied: commit ${shortCommit(commit)} may be older than ${shortCommit(recordedRevision)}, which the cluster records. ${advice}, run: lockstep sync --stack ${stack} --confirm-reset ${shortCommit(commit)}`,
  );
}

/**
 * Whether the parent checks for rewritten history on the child's behalf. Otherwise each child would have to
 * fetch its own old commit.
 */
function leavesHistoryToParent({ parent, source }: StackConfig): boolean {
  return parent?.sharesCommit === true && !mayStepBack(source);
}

/** Whether the tip can become an older commit without anyone asking for that. */
function mayStepBack(source: SourceConfig): boolean {
  return source.mirror === true || rangeOf(source) !== undefined;
}

/** Why a commit does not descend from the revision before it. */
const REWRITE_DESCRIPTIONS = {
  reset: "the branch was reset to an earlier commit",
  replaced: "the branch's history was rewritten",
  older: "it is not newer, so the branch was reset or its history was rewritten",
  lost: "the previous commit is not in the repository; the history was rewritten or this is a different repository",
};

/** `unproven` may be a rewrite, but is no reason for a warning. */
type Rewrite = keyof typeof REWRITE_DESCRIPTIONS | "unproven";

/**
 * Classifies how history was rewritten. Returns `undefined` if nothing suggests a rewrite.
 * @throws {SourceError}
 */
async function findRewrite(
  source: SourcePort,
  { recordedRevision, commit }: { readonly recordedRevision: string; readonly commit: string },
  { mirror }: SourceConfig,
): Promise<Rewrite | undefined> {
  const relation = await source.relate(recordedRevision, commit).catch((error: unknown) => {
    if (error instanceof SourceError) return error;
    throw error;
  });
  if (relation === "ancestor") return undefined;
  if (relation === "descendant") return "reset";
  try {
    // Fall back to commit dates, because the history has diverged or the clone is too shallow.
    const { committedAtMs: recordedMs = -Infinity } = await source.readCommit(recordedRevision);
    const { committedAtMs: commitMs = Infinity } = await source.readCommit(commit);
    if (commitMs > recordedMs) return relation === "diverged" ? "replaced" : undefined;
    if (relation instanceof SourceError) {
      // A mirror is then held only until its history can be read.
      if (mirror === true) throw relation;
      return "unproven";
    }
    // Dates are in seconds, so a commit may have that of its parent.
    return relation === "unknown" && commitMs === recordedMs ? "unproven" : "older";
  } catch (error) {
    if (!(error instanceof SourceError) || error.code !== "lost-commit") throw error;
    return "lost";
  }
}

/**
 * Whether the rewrite could be a lagging mirror. A configured tag or commit may be older than the
 * recorded revision on purpose.
 */
function mayBeMirrorLag(rewrite: Rewrite, { mirror, tag, commit }: SourceConfig): boolean {
  if (mirror !== true || commit !== undefined) return false;
  return tag === undefined ? rewrite !== "replaced" : rewrite === "lost";
}

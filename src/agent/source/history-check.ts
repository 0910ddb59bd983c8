import type { SourceConfig, StackConfig } from "../../core/config/agent-config.ts";
import { followsBranch } from "../../core/config/git/ref.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { StackSetup } from "../runtime/setup.ts";

/** Detects a commit that does not descend from the one that the cluster records. */
export class HistoryCheck {
  readonly #setup: Pick<StackSetup, "config" | "ports">;
  #lastAcceptedCommit = "";
  /**
   * Whether a tip has passed this check since this replica became the leader. Until then, the repository
   * may be behind the commit that the cluster records.
   */
  #hasCaughtUpWithCluster = false;
  #failure:
    | { readonly recordedRevision: string; readonly commit: string; readonly error: SourceError }
    | undefined;

  constructor(setup: Pick<StackSetup, "config" | "ports">) {
    this.#setup = setup;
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
    return undefined;
  }

  async #compareWithRecorded(
    recordedRevision: string,
    commit: string,
    isTip: boolean,
  ): Promise<SourceError | undefined> {
    if (recordedRevision === "" || recordedRevision === commit) return undefined;
    if (leavesHistoryToParent(this.#setup.config)) return undefined;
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
      // Block only if waiting may help: the error is temporary, or a mirror may be lagging. A
      // signature error is not lag: the commit is there, but its key may no longer be trusted.
      const mayLag =
        this.#setup.config.source.mirror === true && error.code !== "unverified-commit";
      if (this.#hasCaughtUpWithCluster || (error.retry !== "after-wait" && !mayLag)) {
        return undefined;
      }
      return new SourceError(
        error.code,
        `nothing is applied until commit ${shortCommit(recordedRevision)}, which the cluster records, can be read: ${error.message}`,
      );
    }
  }

  /**
   * Warns if history was rewritten, or returns an error if a mirror may be lagging.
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
    if (!isBranch && this.#hasCaughtUpWithCluster) return undefined;
    const rewrite = await findRewrite(ports.source, { recordedRevision, commit }, config.source);
    if (rewrite === undefined) return undefined;
    if (!this.#hasCaughtUpWithCluster && mayBeMirrorLag(rewrite, config.source)) {
      return new SourceError(
        "behind-cluster",
        `nothing is applied: commit ${shortCommit(commit)} may be older than ${shortCommit(recordedRevision)}, which the cluster records. Waiting for the mirror to catch up. After a force-push or a change of source, run: lockstep sync --stack ${config.name} --confirm-reset ${shortCommit(commit)}`,
      );
    }
    // A revision that stands in for an unusable tip may be older than the recorded one.
    if (!isBranch || !isTip || rewrite === "unproven") return undefined;
    ports.log.warn(
      `commit ${shortCommit(commit)} is not a descendant of the previous revision ${shortCommit(recordedRevision)}: ${REWRITE_DESCRIPTIONS[rewrite]}`,
      { stack: config.name, commit, before: recordedRevision },
    );
    return undefined;
  }
}

/**
 * Whether the parent checks for rewritten history on the child's behalf. Otherwise each child would have to
 * fetch its own old commit.
 */
function leavesHistoryToParent({ parent, source }: StackConfig): boolean {
  return parent?.sharesCommit === true && source.mirror !== true;
}

/** Why a commit does not descend from the revision before it. */
const REWRITE_DESCRIPTIONS = {
  reset: "the branch was reset to an earlier commit",
  replaced: "the branch's history was rewritten",
  older: "it is not newer, so the branch was reset or its history was rewritten",
  lost: "the previous revision is not in the repository; the history was rewritten or this is a different repository",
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

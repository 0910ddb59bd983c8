import { repositoryKey, repositoryOrFolderKey } from "../../core/config/values/git.ts";
import { ClusterError, SourceError, tolerate } from "../../core/model/base/errors.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { StateStore } from "../state/store.ts";

/** How many commits of the stack's rollouts are looked for. Each may cost a fetch. */
const SEARCHED_COMMITS_MAX = 5;

/** An artifact's digest is none. */
const GIT_ID = /^[0-9a-f]+$/;

type Setup = Pick<StackSetup, "config" | "ports" | "term">;

/**
 * Keeps the leader of a top-level stack from taking a commit of another repository than its state records.
 * The children get only the commits that it takes.
 */
export class RepositoryCheck {
  /** The configured repository, once it is known to have the stack's history. */
  verified: string | undefined;
  readonly #setup: Setup;
  readonly #state: Pick<StateStore, "read" | "rollouts">;
  /** The last pair of commits without a common history, because the search is too costly to repeat in each pass. */
  #unrelated = "";

  constructor(setup: Setup, state: Pick<StateStore, "read" | "rollouts">) {
    this.#setup = setup;
    this.#state = state;
  }

  /** @throws {SourceError} if the tip must not be used. */
  async check(tip: string): Promise<void> {
    const { config, term } = this.#setup;
    if (this.verified !== undefined || term === undefined || config.parent !== undefined) return;
    // Without its state, a pass applies nothing.
    const stored = await this.#state.read().catch(tolerate(ClusterError));
    if (stored === undefined) return;
    const { repository, revision } = stored.content;
    const { artifact, url } = config.source;
    // At the same server and path, other history is a force-push. The same relative folder may be any repository.
    const isSame = repository === undefined || repository === repositoryKey(url);
    if (!isSame && artifact === undefined && GIT_ID.test(revision)) {
      const pair = `${revision} ${tip}`;
      if (pair === this.#unrelated || !(await this.#continuesHistory(revision, tip))) {
        this.#unrelated = pair;
        throw new SourceError(
          "behind-cluster",
          `nothing is applied: the stack runs commit ${shortCommit(revision)} of ${repository}, and this repository does not continue that history. Check source.url. To replace what runs, run: lockstep sync --stack ${config.name} --confirm-reset ${shortCommit(tip)}`,
        );
      }
    }
    this.verified = repositoryOrFolderKey(url);
  }

  async #continuesHistory(revision: string, tip: string): Promise<boolean> {
    if (await this.#has(revision)) return true;
    // A folder has no commits, and follows any.
    if ((await this.#setup.ports.source.relate(revision, tip)) === "ancestor") return true;
    const earlier = new Set(this.#state.rollouts.map(({ commit }) => commit));
    earlier.delete(revision);
    // A clone that is behind would take the stack back.
    if (earlier.has(tip)) return false;
    for (const commit of [...earlier].slice(-SEARCHED_COMMITS_MAX)) {
      if (GIT_ID.test(commit) && (await this.#has(commit))) return true;
    }
    return false;
  }

  async #has(commit: string): Promise<boolean> {
    try {
      await this.#setup.ports.source.readCommit(commit);
      return true;
    } catch (error) {
      if (error instanceof SourceError && error.code === "lost-commit") return false;
      if (error instanceof SourceError && error.code === "unverified-commit") return true;
      throw error;
    }
  }
}

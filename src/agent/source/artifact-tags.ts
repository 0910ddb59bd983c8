import { tagRulesOf } from "../../core/config/git/ref.ts";
import { ClusterError, tolerate } from "../../core/model/base/errors.ts";
import { haveSameItems } from "../../core/model/base/memoize.ts";
import { findHighestTags } from "../../core/model/versions/tags.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { StateStore } from "../state/store.ts";

type Setup = Pick<StackSetup, "config" | "ports">;
type State = Pick<StateStore, "current" | "write">;

/**
 * Remembers which tag of a range a stack runs, as `<commit>=<url>:<tag>`. An artifact has no history, and a
 * registry forgets a deleted tag, so nothing else shows that the highest tag is a step back.
 */
export class ArtifactTags {
  readonly #setup: Setup;
  readonly #state: State;

  constructor(setup: Setup, state: State) {
    this.#setup = setup;
    this.#state = state;
  }

  /** The running tag, if the range would prefer it to that of `commit`, and so it must have been deleted. */
  findDeleted(runningCommit: string, commit: string): string | undefined {
    const { config, ports } = this.#setup;
    const [running, offered] = [this.#readTag(runningCommit), ports.source.findTag?.(commit)];
    const range = config.source.artifact?.semver;
    if (running === undefined || offered === undefined || range === undefined) return undefined;
    const highest = findHighestTags([running, offered], range, tagRulesOf(config.source));
    return highest.includes(offered) ? undefined : running;
  }

  /** Call it before `commit` is applied. If the write fails, the next call repeats it. */
  async record(runningCommit: string, commit: string): Promise<void> {
    const offered = this.#setup.ports.source.findTag?.(commit);
    if (offered === undefined) return;
    const tags = new Map([
      [runningCommit, this.#readTag(runningCommit)],
      [commit, offered],
    ]);
    const artifactTags = [...tags].flatMap(([each, tag]) =>
      tag ? this.#prefixOf(each) + tag : [],
    );
    // An entry of the revision before does no harm, so it is not worth a write.
    if (haveSameItems(artifactTags, this.#stored.slice(-artifactTags.length))) return;
    await this.#state.write(() => ({ artifactTags })).catch(tolerate(ClusterError));
  }

  get #stored(): readonly string[] {
    return this.#state.current?.content.artifactTags ?? [];
  }

  #readTag(commit: string): string | undefined {
    const prefix = this.#prefixOf(commit);
    return this.#stored.find((each) => each.startsWith(prefix))?.slice(prefix.length);
  }

  #prefixOf(commit: string): string {
    return `${commit}=${this.#setup.config.source.artifact?.url}:`;
  }
}

import { findRenderedField } from "../../core/drift/adopt/built/render-comparison.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import type { PlannedDrift } from "../../core/plan/model/plan.ts";
import type { SourceTracker } from "../target/tracker.ts";

export type HeldSource = Pick<
  SourceTracker,
  "desired" | "earlierManifests" | "target" | "tipRevision"
>;

/** Compares the edits of hot-fixes with the commit that a window or a rollback holds. */
export class HeldCommit {
  readonly #source: HeldSource;
  /** The manifests that were read from a commit that an ancestor holds, by object id. */
  #read = { commit: "", manifests: new Map<string, readonly Manifest[]>() };

  constructor(source: HeldSource) {
    this.#source = source;
  }

  /**
   * The paths of an object's edits whose live values are in the held commit.
   * @param known Those of the last pass. After the hold, only those remain that the released commit still has.
   * @returns `undefined` if that commit cannot be read.
   * @throws {ClusterError}
   */
  async findCommittedPaths(
    edits: readonly PlannedDrift[],
    known: readonly string[],
  ): Promise<readonly string[] | undefined> {
    const held = edits[0] && (await this.#readManifests(edits[0]));
    const active = this.#source.desired?.manifests ?? [];
    if (held === undefined) {
      if (this.#source.target.freshness !== "newest") return undefined;
      const inGit = edits.filter(
        ({ drift }) => known.includes(drift.path) && findRenderedField(active, drift) === "already",
      );
      return inGit.map(({ drift }) => drift.path);
    }
    return (
      edits
        .filter(({ drift }) => findRenderedField(held, drift) === "already")
        // A path that no manifest spells out, such as a Secret's `data`, seems removed from both.
        .filter(({ drift }) => findRenderedField(active, drift) !== "already")
        .map(({ drift }) => drift.path)
    );
  }

  async #readManifests({ drift }: PlannedDrift): Promise<readonly Manifest[] | undefined> {
    const { earlierManifests, target, tipRevision } = this.#source;
    const commit = target.pin.window?.commit;
    if ((target.status?.window ?? target.status?.rollback) === undefined) return undefined;
    if (commit === undefined) return tipRevision?.desired.manifests;
    if (commit !== this.#read.commit) this.#read = { commit, manifests: new Map() };
    const { manifests } = this.#read;
    const key = objectKey(drift.id);
    if (!manifests.has(key)) {
      const found = (await earlierManifests.read(commit, new Map([[key, undefined]]))).get(key);
      if (found !== "unreachable") manifests.set(key, typeof found === "object" ? [found] : []);
    }
    return manifests.get(key);
  }
}

import type { SourceConfig } from "../../../core/config/agent-config.ts";
import { TreeChanges } from "../../../core/manifests/files/footprint.ts";
import type { TreeEntry } from "../../../core/manifests/files/source-tree.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { shortCommit } from "../../../core/model/base/text.ts";
import type { PromotionPort } from "../../../ports/promotion-port.ts";
import type { CommitRelation } from "../../../ports/source-port.ts";
import { openSeparateConnection, type RepositoryOptions } from "../remote/clone-settings.ts";
import { RemoteRepository } from "../remote/repository.ts";
import { CONFLICT, mergeFilesAt } from "./merge.ts";

/** Opens a remote repository for promoting commits to its branches. */
export function openPromotion(config: SourceConfig, options: RepositoryOptions): PromotionPort {
  const use = { purpose: "promotion needs", ref: config };
  const clone = openSeparateConnection(config, use, options);
  const repository = new RemoteRepository(clone);

  /** The branch's tip, and how it relates to `commit`. Both are unset if the branch is missing. */
  async function compare(
    branch: string,
    commit: string,
  ): Promise<{ readonly tip?: string; readonly relation?: CommitRelation }> {
    // Fetch the source's ref first, because the comparison needs its history in the clone.
    await repository.findTip();
    const tip = await clone.findTipOfBranch(branch);
    return tip === undefined ? {} : { tip, relation: await repository.relate(tip, commit) };
  }

  async function readTree(commit: string): Promise<readonly TreeEntry[]> {
    return repository.read(commit, async (reader) => reader.readTree(commit, "."));
  }

  async function findConflict(
    commits: readonly [string, string, string],
  ): Promise<string | undefined> {
    const [ours, common, theirs] = commits;
    const base = await readTree(common);
    const { files } = new TreeChanges(base, await readTree(ours));
    const paths = [...files.intersection(new TreeChanges(base, await readTree(theirs)).files)];
    const merged = await clone.withRepair(async () => mergeFilesAt(clone.store, commits, paths));
    return paths.find((path) => merged.get(path) === CONFLICT);
  }

  return {
    async findNeighbors(commits, tips) {
      await repository.findTip();
      const neighbors = new Map<string, Map<string, TreeChanges>>();
      // Both lists are newest first, so each search goes on where the last one ended.
      let count = 0;
      for (const commit of commits) {
        for (const tip of tips.slice(count)) {
          if ((await repository.relate(commit, tip)) !== "ancestor") break;
          count += 1;
        }
        const changes = new Map<string, TreeChanges>();
        for (const tip of count === 0 ? [] : tips.slice(count - 1, count + 1)) {
          changes.set(tip, new TreeChanges(await readTree(commit), await readTree(tip)));
        }
        neighbors.set(commit, changes);
      }
      return neighbors;
    },
    async contains(branch, commit) {
      const { relation } = await compare(branch, commit);
      return relation && (relation === "same" || relation === "descendant");
    },
    async previewMerge(branch, commit) {
      const { tip, relation } = await compare(branch, commit);
      if (relation !== "ancestor") await clone.deepen();
      const [own, others] = await repository.read(commit, async (reader) => [
        await reader.listAncestors(commit),
        await reader.listAncestors(tip),
      ]);
      const commits = own.difference(others);
      const base = relation === "ancestor" ? tip : own.values().find((each) => others.has(each));
      const isForward = tip === undefined || base === undefined || base === tip;
      return {
        commits,
        base,
        conflict: isForward ? undefined : await findConflict([tip, base, commit]),
      };
    },
    async fastForward(branch, commit, mayPush) {
      const { tip, relation } = await compare(branch, commit);
      if (relation === "same" || relation === "descendant") return true;
      if (tip !== undefined && relation !== "ancestor") {
        throw new SourceError(
          "push-refused",
          `cannot fast-forward ${branch}: its commit ${shortCommit(tip)} was not found in the history of ${shortCommit(commit)}; merge ${branch} into the source branch`,
        );
      }
      if (!mayPush()) return false;
      // No objects are sent, because the server already has the commit. The server moves the branch
      // only if it is still at `tip`.
      return clone.push({ branch, expected: tip, commit: { commit, newObjectIds: new Set() } });
    },
    close: async () => repository.close(),
  };
}

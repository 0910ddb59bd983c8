import type { CommitRelation } from "../../../ports/source-port.ts";

/** The most commits that one search visits before it gives up as `incomplete`. */
const COMMITS_MAX = 10_000;

/** The parents of a commit, or `undefined` if the commit is not in the local history. */
type ReadParents = (commit: string) => Promise<readonly string[] | undefined>;

/**
 * Relates two commits using the local history. `ancestor` means that `commit` comes before `other`.
 */
export async function relateCommits(
  commit: string,
  other: string,
  readParents: ReadParents,
): Promise<CommitRelation> {
  if (commit === other) return "same";
  const ancestorSearch = await searchAncestors({ from: other, wanted: commit }, readParents);
  if (ancestorSearch === "found") return "ancestor";
  const descendantSearch = await searchAncestors({ from: commit, wanted: other }, readParents);
  if (descendantSearch === "found") return "descendant";
  return ancestorSearch === "not-found" && descendantSearch === "not-found"
    ? "diverged"
    : "unknown";
}

async function searchAncestors(
  walk: { readonly from: string; readonly wanted: string },
  readParents: ReadParents,
): Promise<"found" | "not-found" | "incomplete"> {
  const visitedCommits = new Set([walk.from]);
  let isHistoryIncomplete = false;
  // Iterating a Set also visits the items that are added meanwhile, so it serves as the queue.
  for (const commit of visitedCommits) {
    if (commit === walk.wanted) return "found";
    if (visitedCommits.size > COMMITS_MAX) return "incomplete";
    const parents = await readParents(commit);
    if (parents === undefined) isHistoryIncomplete = true;
    for (const parent of parents ?? []) visitedCommits.add(parent);
  }
  return isHistoryIncomplete ? "incomplete" : "not-found";
}

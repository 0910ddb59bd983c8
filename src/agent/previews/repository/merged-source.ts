import {
  isWithin,
  normalizeFolder,
  type TreeEntry,
} from "../../../core/manifests/files/source-tree.ts";
import { setOrDelete } from "../../../core/model/base/collections.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { mergeLines } from "../../../core/model/base/line-merge.ts";
import type { SourcePort } from "../../../ports/source-port.ts";
import { differingPaths, indexByPath, isSameEntry } from "../../adopt/draft-source.ts";
import { decodeEditableText } from "../../source/editable-text.ts";

/**
 * A file that both the tip (ours) and the pull request (theirs) changed gets the synthetic blob id
 * `merged:<ours>:<base>:<theirs>`, and is merged when it is read. A part is empty if that version
 * is missing or not a regular file.
 */
const MERGED_ID_PREFIX = "merged:";

export interface MergeCommits {
  readonly tip: string;
  readonly mergeBase: string;
  readonly head: string;
}

type Versions = readonly [before: TreeEntry | undefined, after: TreeEntry | undefined];

/** The files that a pull request changes, by path. */
export type PullRequestChanges = ReadonlyMap<string, Versions>;

export async function readChanges(
  source: SourcePort,
  { mergeBase, head }: Omit<MergeCommits, "tip">,
): Promise<PullRequestChanges> {
  const before = indexByPath(await source.readRepositoryTree(mergeBase));
  const after = indexByPath(await source.readRepositoryTree(head));
  const paths = differingPaths(before, after);
  return new Map(paths.map((path) => [path, [before.get(path), after.get(path)]]));
}

/**
 * Creates a view of the repository in which `head` has the content of its merge into `tip`. Without
 * the merge, a branch that is behind would seem to undo newer commits. A conflict throws only when
 * that file is read.
 * @returns a function that gives the source for a stack's path.
 */
export async function openMergedSources(
  source: SourcePort,
  commits: MergeCommits,
  changes: PullRequestChanges,
): Promise<(path: string) => SourcePort> {
  const { tip, mergeBase, head } = commits;
  const entries = applyChanges(await source.readRepositoryTree(tip), changes);
  const changedBlobs = new Set([...changes.values()].map(([, after]) => after?.oid));
  async function readRepositoryTree(commit: string): Promise<readonly TreeEntry[]> {
    return commit === head ? entries : source.readRepositoryTree(commit);
  }
  const mergedBlobs = new Map<string, Uint8Array>();
  async function readBytes(blobId: string): Promise<Uint8Array> {
    // Fetch the blob's commits, in case the clone was replaced after `changes` was read.
    const isMerged = blobId.startsWith(MERGED_ID_PREFIX);
    if (isMerged) await source.readCommit(mergeBase);
    if (isMerged || changedBlobs.has(blobId)) await source.readCommit(head);
    if (!isMerged) return source.readBytes(blobId);
    const bytes = mergedBlobs.get(blobId) ?? (await mergeBlobs(source, blobId.split(":").slice(1)));
    mergedBlobs.set(blobId, bytes);
    return bytes;
  }
  return (path) => ({
    findTip: async () => head,
    findDefaultBranch: async () => source.findDefaultBranch?.(),
    readRepositoryTree,
    async readTree(commit) {
      const folder = normalizeFolder(path);
      const stackEntries = (await readRepositoryTree(commit)).filter(
        (each) =>
          isWithin(each.path, folder) || (each.kind === "submodule" && isWithin(folder, each.path)),
      );
      if (stackEntries.length > 0) return stackEntries;
      throw new SourceError("not-found", `the stack's path ${path} would not exist`);
    },
    findFile: async (commit, file) =>
      commit === head
        ? entries.find((each) => each.path === file && each.kind === "file")
        : source.findFile(commit, file),
    readBytes,
    readCommit: async (commit) => source.readCommit(commit),
    relate: async (commit, other) => source.relate(commit, other),
    close: async () => undefined,
  });
}

function applyChanges(
  tipEntries: readonly TreeEntry[],
  changes: PullRequestChanges,
): readonly TreeEntry[] {
  const entries = indexByPath(tipEntries);
  for (const [path, [base, theirs]] of changes) {
    const ours = entries.get(path);
    if (isSameEntry(theirs, ours)) continue;
    const blobIds = [ours, base, theirs].map((each) => (each?.kind === "file" ? each.oid : ""));
    const merged: TreeEntry | undefined = isSameEntry(ours, base)
      ? theirs
      : { path, kind: "file", oid: MERGED_ID_PREFIX + blobIds.join(":") };
    setOrDelete(entries, path, merged);
  }
  return [...entries.values()];
}

async function mergeBlobs(source: SourcePort, blobIds: readonly string[]): Promise<Uint8Array> {
  async function readLines(blobId: string): Promise<readonly string[]> {
    return decodeEditableText(await source.readBytes(blobId)).split("\n");
  }
  const lines = blobIds.includes("")
    ? undefined
    : mergeLines(await Promise.all(blobIds.map(readLines)));
  if (lines !== undefined) return Buffer.from(lines.join("\n"));
  throw new SourceError(
    "unsupported",
    "both branches changed this file, and the preview cannot merge it; update the branch",
  );
}

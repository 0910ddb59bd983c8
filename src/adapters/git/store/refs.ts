import { rangeOf, type SourceRef, tagRulesOf } from "../../../core/config/git/ref.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { findHighestTags } from "../../../core/model/versions/tags.ts";
import { parseGitCommit } from "./commit-format.ts";
import type { ObjectStore } from "./object-store.ts";

export const HEADS = "refs/heads/";
export const TAGS = "refs/tags/";
const NAMES_SHOWN_MAX = 10;
const NESTED_TAGS_MAX = 10;
/** The commit of each such tag is fetched once, to read its time. */
const TIED_TAGS_MAX = 200;

export interface GitRef {
  /** The full name, such as `refs/tags/v1.0.0`. */
  readonly ref: string;
  readonly oid: string;
  /** The commit that an annotated tag points to, if the server listed it. */
  readonly peeled?: string | undefined;
}

/**
 * Given a prefix such as `refs/tags/`, lists the refs under it. Given a full name, lists that ref,
 * and possibly others that start with the name.
 */
type ListRefs = (prefix: string) => Promise<readonly GitRef[]>;

/** The time of the commit that a tag points to, in milliseconds. */
type ReadCommitTime = (tag: GitRef) => Promise<number>;

/**
 * The branch or tag that a source selects, if it exists. The caller must handle commit ids, which are
 * not refs.
 *
 * @param readCommitTime Needed only for a range.
 */
export async function findRef(
  sourceRef: SourceRef,
  listRefs: ListRefs,
  readCommitTime: ReadCommitTime = async () => 0,
): Promise<GitRef | undefined> {
  async function findByName(name: string): Promise<GitRef | undefined> {
    return (await listRefs(name)).find(({ ref }) => ref === name);
  }
  const { revision, semver } = sourceRef;
  const highest = await findHighestTag(sourceRef, listRefs, readCommitTime);
  if (highest !== undefined || semver !== undefined) return highest;
  // Like Argo CD's `targetRevision`, `revision` may be `HEAD`, a branch, a tag or a semver range.
  if (revision !== undefined) {
    if (revision === "HEAD" || revision.startsWith("refs/")) return await findByName(revision);
    return await findRef({ branch: revision, mayBeTag: true }, listRefs);
  }
  if (sourceRef.tag !== undefined) return await findByName(TAGS + sourceRef.tag);
  const branch = await findByName(HEADS + sourceRef.branch);
  return (
    branch ?? (sourceRef.mayBeTag === true ? await findByName(TAGS + sourceRef.branch) : undefined)
  );
}

async function findHighestTag(
  sourceRef: SourceRef,
  listRefs: ListRefs,
  readCommitTime: ReadCommitTime,
): Promise<GitRef | undefined> {
  const [range, rules] = [rangeOf(sourceRef), tagRulesOf(sourceRef)];
  if (range === undefined) return undefined;
  const refs = (await listRefs(TAGS)).filter(({ ref }) => ref.startsWith(TAGS));
  const tags = new Map(refs.map((each) => [each.ref.slice(TAGS.length), each]));
  const names = findHighestTags([...tags.keys()], range, rules);
  const tied = names.flatMap((name) => tags.get(name) ?? []);
  const commits = new Set(tied.map(({ oid, peeled = oid }) => peeled));
  if (rules.ties !== "newest" || commits.size <= 1) return tied[0];
  if (tied.length > TIED_TAGS_MAX) {
    const message = `more than ${TIED_TAGS_MAX} tags have the same version as ${names[0]}; delete the older ones, or follow one tag`;
    throw new SourceError("too-large", message);
  }
  const times: number[] = [];
  for (const tag of tied) times.push(await readCommitTime(tag));
  return tied[times.indexOf(Math.max(...times))];
}

/** The committer's time in milliseconds, or 0 if the commit has none. */
export async function readCommitTimeIn(store: ObjectStore, commit: string): Promise<number> {
  return parseGitCommit(await store.read(commit, "commit"))?.committedAtMs || 0;
}

/** The error for a ref that `findRef` did not find. Its message lists some existing refs. */
export async function missingRefError(
  repository: string,
  sourceRef: SourceRef,
  listRefs: ListRefs,
): Promise<SourceError> {
  const { branch, tag, semver, revision } = sourceRef;
  if (revision !== undefined) {
    const message = `${repository}: revision ${revision} matches no branch, tag or commit`;
    return new SourceError("not-found", message);
  }
  const refPrefix = (tag ?? semver) === undefined ? HEADS : TAGS;
  const names = (await listRefs(refPrefix))
    .map(({ ref }) => ref.slice(refPrefix.length))
    .toSorted();
  const moreSuffix =
    names.length > NAMES_SHOWN_MAX ? `, and ${names.length - NAMES_SHOWN_MAX} more` : "";
  const nameList = names.slice(0, NAMES_SHOWN_MAX).join(", ") + moreSuffix;
  if (refPrefix === TAGS) {
    const cause = tag === undefined ? `no tag matches ${semver}` : `tag ${tag} not found`;
    return new SourceError(
      "no-such-tag",
      `${repository}: ${cause}; existing tags: ${nameList || "none"}`,
    );
  }
  return new SourceError(
    "no-such-branch",
    names.length === 0
      ? `${repository}: the repository is empty; push a commit to branch ${branch}`
      : `${repository}: branch ${branch} not found; existing branches: ${nameList}`,
  );
}

/** Follows annotated tags to their commit. If an object is not in the store, its id is returned. */
export async function peelRef(store: ObjectStore, { ref, oid }: GitRef): Promise<string> {
  if (!ref.startsWith(TAGS)) return oid;
  let target: string | undefined = oid;
  for (let depth = 0; depth <= NESTED_TAGS_MAX && target !== undefined; depth += 1) {
    const found = await store.find(target);
    if (found === undefined || found.type === "commit") return target;
    if (found.type !== "tag") break;
    target = /^object ([0-9a-f]{40})\n/.exec(new TextDecoder().decode(found.bytes))?.[1];
  }
  throw new SourceError("unsupported", `tag ${ref.slice(TAGS.length)} does not point to a commit`);
}

import { highestTag, type SourceRef } from "../../../core/config/git/ref.ts";
import { parseVersionRange } from "../../../core/manifests/render/published-chart.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { ObjectStore } from "./object-store.ts";

export const HEADS = "refs/heads/";
export const TAGS = "refs/tags/";
const NAMES_SHOWN_MAX = 10;
const NESTED_TAGS_MAX = 10;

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

/**
 * The branch or tag that a source selects, if it exists. The caller must handle `sourceRef.commit`,
 * which is not a ref.
 */
export async function findRef(
  sourceRef: SourceRef,
  listRefs: ListRefs,
): Promise<GitRef | undefined> {
  async function findByName(name: string): Promise<GitRef | undefined> {
    return (await listRefs(name)).find(({ ref }) => ref === name);
  }
  // Like Argo CD's `targetRevision`, `revision` may be `HEAD`, a branch, a tag or a semver range.
  const { revision } = sourceRef;
  if (revision !== undefined) {
    const highest = isRange(revision)
      ? await findRef({ branch: "", semver: revision }, listRefs)
      : undefined;
    if (highest !== undefined) return highest;
    if (revision === "HEAD" || revision.startsWith("refs/")) return await findByName(revision);
    return await findRef({ branch: revision, mayBeTag: true }, listRefs);
  }
  if (sourceRef.tag !== undefined) return await findByName(TAGS + sourceRef.tag);
  if (sourceRef.semver !== undefined) {
    const tags = (await listRefs(TAGS)).filter(({ ref }) => ref.startsWith(TAGS));
    const highest = highestTag(
      tags.map(({ ref }) => ref.slice(TAGS.length)),
      sourceRef.semver,
    );
    return tags.find(({ ref }) => ref.slice(TAGS.length) === highest);
  }
  const branch = await findByName(HEADS + sourceRef.branch);
  return (
    branch ?? (sourceRef.mayBeTag === true ? await findByName(TAGS + sourceRef.branch) : undefined)
  );
}

/**
 * Whether a revision is a semver range. As in Argo CD, a plain version, even a partial one such as
 * `1.2`, is a branch or tag name instead. Source: `MaxVersion` in Argo CD's util/versions.
 */
function isRange(revision: string): boolean {
  return (
    !/^v?\d+(?:\.\d+){0,2}(?:[-+]\S+)?$/.test(revision) && parseVersionRange(revision) !== undefined
  );
}

/** The error for a ref that `findRef` did not find. Its message lists some existing refs. */
export async function missingRefError(
  repository: string,
  sourceRef: SourceRef,
  listRefs: ListRefs,
): Promise<SourceError> {
  const { branch, tag, semver, revision } = sourceRef;
  if (revision !== undefined) {
    const message = `${repository}: revision ${revision} matches no branch or tag; a commit needs all 40 digits`;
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

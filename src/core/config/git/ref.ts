import semver from "semver";

/** Selects the commit to sync. At most one of `tag`, `semver` and `commit` is set, and it overrides `branch`. */
export interface SourceRef {
  readonly branch: string;
  /** For `plan --ref`: without such a branch, the tag of that name is used. */
  readonly mayBeTag?: boolean;
  readonly tag?: string | undefined;
  /** A version range; the highest tag in it is synced. */
  readonly semver?: string | undefined;
  /** 40 lowercase hex digits. */
  readonly commit?: string | undefined;
}

export function followsBranch(ref: SourceRef): boolean {
  return (ref.commit ?? ref.tag ?? ref.semver) === undefined;
}

/** For messages: `branch main`, `tag v1.2.0`. */
export function describeRef(ref: SourceRef): string {
  if (ref.commit !== undefined) return `commit ${ref.commit}`;
  if (ref.tag !== undefined) return `tag ${ref.tag}`;
  if (ref.semver !== undefined) return `the highest tag matching ${ref.semver}`;
  return `branch ${ref.branch}`;
}

/** Equal versions are ordered by build metadata and then by name, so the order of `tags` never matters. */
export function highestTag(tags: readonly string[], range: string): string | undefined {
  return tags
    .filter((tag) => semver.satisfies(tag, range))
    .toSorted()
    .toSorted((a, b) => semver.compareBuild(a, b))
    .at(-1);
}

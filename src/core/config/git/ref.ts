import semver from "semver";

/** Selects the commit to sync. At most one of `tag`, `semver` and `commit` is set, and it overrides `branch`. */
export interface SourceRef {
  readonly branch: string;
  /** Set by `plan --ref`: if `branch` does not exist, the tag of that name is used. */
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

/** Describes the ref for messages: `branch main`, `tag v1.2.0`. */
export function describeRef(ref: SourceRef): string {
  if (ref.commit !== undefined) return `commit ${ref.commit}`;
  if (ref.tag !== undefined) return `tag ${ref.tag}`;
  if (ref.semver !== undefined) return `the highest tag matching ${ref.semver}`;
  return `branch ${ref.branch}`;
}

/**
 * The highest tag in a semver range. Ties are broken by build metadata and then by name, so the
 * order of `tags` never matters.
 */
export function highestTag(tags: readonly string[], range: string): string | undefined {
  return tags
    .filter((tag) => semver.satisfies(tag, range))
    .toSorted()
    .toSorted((a, b) => semver.compareBuild(a, b))
    .at(-1);
}

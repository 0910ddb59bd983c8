import semver from "semver";
import { parseVersionRange } from "../../manifests/render/published-chart.ts";
import type { SecretRefs } from "../../manifests/render/settings.ts";

/** An OCI artifact of manifests. Without `tag`, `semver` or `digest`, the tag is `latest`. */
export interface Artifact extends SecretRefs {
  readonly url: string;
  readonly tag?: string | undefined;
  readonly semver?: string | undefined;
  readonly digest?: string | undefined;
  /** The media type of the layer to read. The default is the first layer. */
  readonly mediaType?: string | undefined;
  readonly insecure?: boolean | undefined;
}

/**
 * Selects the commit to sync. At most one of `tag`, `semver`, `commit`, `revision` and `artifact`
 * is set, and it overrides `branch`.
 */
export interface SourceRef {
  readonly branch: string;
  /** Whether to use the tag of the same name if `branch` does not exist. */
  readonly mayBeTag?: boolean;
  readonly tag?: string | undefined;
  /** A version range; the highest tag in it is synced. */
  readonly semver?: string | undefined;
  /** 40 lowercase hex digits. */
  readonly commit?: string | undefined;
  /** `HEAD`, a branch, a tag, a commit or a range, as in Argo CD's `targetRevision`. */
  readonly revision?: string | undefined;
  /** An OCI artifact to read instead of the Git repository. */
  readonly artifact?: Artifact | undefined;
}

export function followsBranch(ref: SourceRef): boolean {
  return (ref.commit ?? ref.tag ?? ref.semver ?? ref.revision ?? ref.artifact) === undefined;
}

/** Describes the ref for messages: `branch main`, `tag v1.2.0`. */
export function describeRef(ref: SourceRef): string {
  if (ref.artifact !== undefined) return describeArtifact(ref.artifact);
  if (ref.revision !== undefined) return `revision ${ref.revision}`;
  if (ref.commit !== undefined) return `commit ${ref.commit}`;
  if (ref.tag !== undefined) return `tag ${ref.tag}`;
  if (ref.semver !== undefined) return `the highest tag matching ${ref.semver}`;
  return `branch ${ref.branch}`;
}

function describeArtifact({ url, tag, semver: range, digest, mediaType }: Artifact): string {
  const reference = digest === undefined ? `:${range ?? tag ?? "latest"}` : `@${digest}`;
  return `artifact ${url}${reference}${mediaType === undefined ? "" : ` (${mediaType})`}`;
}

/**
 * The highest tag in a semver range. Ties are broken by build metadata and then by name, so the
 * order of `tags` never matters.
 */
export function highestTag(tags: readonly string[], range: string): string | undefined {
  return tags
    .filter((tag) => semver.satisfies(tag, parseVersionRange(range) ?? range))
    .toSorted()
    .toSorted((a, b) => semver.compareBuild(a, b))
    .at(-1);
}

import type { ToolName } from "../../catalogue/delivery/tool-names.ts";
import { PROFILE_BY_TOOL, PROFILES } from "../../catalogue/profiles/profiles.ts";
import type { SecretRefs, TrustedSigners } from "../../manifests/render/settings.ts";
import { parseVersionRange } from "../../model/versions/range.ts";
import type { TagRules } from "../../model/versions/tags.ts";
import { parseLooseVersion } from "../../model/versions/version.ts";

/** An OCI artifact of manifests. Without `tag`, `semver` or `digest`, the tag is `latest`. */
export interface Artifact extends SecretRefs {
  readonly url: string;
  readonly tag?: string | undefined;
  readonly semver?: string | undefined;
  readonly digest?: string | undefined;
  /** The media type of the layer to read. The default is the first layer. */
  readonly mediaType?: string | undefined;
  readonly insecure?: boolean | undefined;
  readonly verify?: TrustedSigners | undefined;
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
  /** The branch that the server's `HEAD` names, if a parent has asked. It selects no commit. */
  readonly defaultBranch?: string | undefined;
  /** Set if a range follows the rules of Flux or Argo CD. */
  readonly tagRules?: TagRules | undefined;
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
 * The range among whose Git tags the source chooses. As in Argo CD, a `revision` that is a plain
 * version, even a partial one such as `1.2`, is a branch or tag name instead. Source: `MaxVersion` in
 * Argo CD's util/versions.
 */
export function rangeOf({ semver, revision }: SourceRef): string | undefined {
  if (revision === undefined) return semver;
  const isRange = parseLooseVersion(revision) === undefined && parseVersionRange(revision);
  return isRange ? revision : undefined;
}

export function tagRulesOf({ tagRules }: Pick<SourceRef, "tagRules">): TagRules {
  return tagRules ?? PROFILES.Lockstep.tags;
}

/** Whether a Git or OCI source follows a range of versions. */
function hasVersionRange(source: SourceRef): boolean {
  return (rangeOf(source) ?? source.artifact?.semver) !== undefined;
}

/**
 * Makes a source's range follow the rules of a tool. A source without a range gets no rules, because
 * only stacks with equal settings share a clone.
 */
export function withTagRules<Source extends SourceRef>(
  source: Source,
  tool: ToolName | undefined,
): Source {
  const tagRules = tool && hasVersionRange(source) ? PROFILE_BY_TOOL[tool].tags : undefined;
  return tagRules === source.tagRules ? source : { ...source, tagRules };
}

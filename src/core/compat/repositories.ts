import {
  type SourceConfig,
  type StackConfig,
  toolChildDefaultsOf,
} from "../config/agent-config.ts";
import { describeRef, followsBranch } from "../config/git/ref.ts";
import { repositoryKey, repositoryOrFolderKey, splitAddress } from "../config/values/git.ts";
import { globToRegexSource } from "../model/base/glob.ts";
import { type JsonObject, textAt } from "../model/object/json.ts";

export const REF_KEYS = ["branch", "tag", "semver", "commit", "revision"] as const;
const DEFAULT_BRANCHES: ReadonlySet<string> = new Set(["main", "master"]);

/**
 * Converts the repository and ref that a Flux or Argo CD object names to a child's `source` keys.
 * The result omits the URL only if both match the parent's. The top-level stack's repository is
 * always read at its configured URL, so that its credentials apply.
 */
export function sourceKeysOf(wanted: JsonObject, parent: StackConfig): JsonObject {
  if ("artifact" in wanted) return wanted;
  const { ignore } = wanted;
  return { ...locateRepository(wanted, parent), ...(ignore !== undefined && { ignore }) };
}

function locateRepository(wanted: JsonObject, parent: StackConfig): JsonObject {
  const { source: topLevelSource } = toolChildDefaultsOf(parent);
  const url = textAt(wanted, "url");
  const topLevelUrls = [topLevelSource.url, ...(parent.children?.aliases ?? [])];
  const isTopLevelRepository =
    url === undefined || topLevelUrls.some((each) => isSameRepository(each, url));
  if (!isTopLevelRepository) {
    return isSameRepository(parent.source.url, url) && isSameRef(wanted, parent.source)
      ? {}
      : { ...wanted, ...splitAddress(url) };
  }
  if (url !== undefined && !isSameRef(wanted, topLevelSource)) {
    const ref = REF_KEYS.flatMap((key) => (key in wanted ? [[key, wanted[key]] as const] : []));
    return { url: topLevelSource.url, ...Object.fromEntries(ref) };
  }
  return hasSameRepositoryAndRef(parent.source, topLevelSource)
    ? {}
    : { url: topLevelSource.url, ...refOf(topLevelSource) };
}

export function hasSameRepositoryAndRef(a: SourceConfig, b: SourceConfig): boolean {
  return isSameRepository(a.url, b.url) && describeRef(a) === describeRef(b);
}

export function isSameRepository(a: string, b: string): boolean {
  return repositoryOrFolderKey(a) === repositoryOrFolderKey(b);
}

function isSameRef(wanted: JsonObject, source: SourceConfig): boolean {
  if (source.artifact !== undefined) return false;
  const ref = refOf(source);
  const [key = ""] = Object.keys(ref);
  const revision = textAt(wanted, "revision");
  // A local checkout is taken to match whichever branch the object names.
  const isLocal = repositoryKey(source.url) === undefined;
  const matchesViaHead = revision === "HEAD" && isOnDefaultBranch(source, isLocal);
  // Argo CD's `revision` may be a tag. Treat it as a branch only if it is `main` or `master`, and
  // the source also follows one of those two.
  const wantsBranch =
    "branch" in wanted ||
    [revision?.replace(/^refs\/heads\//, "") ?? "", source.branch].every((each) =>
      DEFAULT_BRANCHES.has(each),
    );
  if (followsBranch(source) && (matchesViaHead || (isLocal && wantsBranch))) return true;
  const prefix = key === "tag" ? "refs/tags/" : "refs/heads/";
  const name = revision ?? textAt(wanted, key);
  return name === ref[key] || name === `${prefix}${textAt(ref, key)}`;
}

/** Without the server's answer, `main`, `master` and any local branch count as the default. */
function isOnDefaultBranch({ branch, defaultBranch }: SourceConfig, isLocal: boolean): boolean {
  if (defaultBranch !== undefined) return defaultBranch === branch;
  return isLocal || DEFAULT_BRANCHES.has(branch);
}

function refOf({ branch, tag, semver, commit, revision }: SourceConfig): JsonObject {
  if (revision !== undefined) return { revision };
  if (commit !== undefined) return { commit };
  if (tag !== undefined) return { tag };
  return semver === undefined ? { branch } : { semver };
}

export function isListedRepository(url: string, patterns: readonly string[]): boolean {
  const name = withoutGitSuffix(url);
  return (
    !name.split(/[/:]/).includes("..") &&
    patterns.some((each) => matchesUrl(splitAddress(each).url, name))
  );
}

/**
 * A `*` matches within the host or within one path segment. It never matches `/`, `:`, `@`, `?` or
 * `#`.
 */
function matchesUrl(pattern: string, url: string): boolean {
  return new RegExp(`^${globToRegexSource(withoutGitSuffix(pattern), String.raw`[\w.-]`)}$`).test(
    url,
  );
}

export function withoutGitSuffix(url: string): string {
  return url.replace(/\/$/, "").replace(/\.git$/, "");
}

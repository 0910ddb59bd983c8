import { type JsonObject, textAt } from "../../model/object/json.ts";
import { defaultsOf, type SourceConfig, type StackConfig } from "../agent-config.ts";
import { describeRef, followsBranch } from "../git/ref.ts";
import { repositoryKey, repositoryOrFolderKey } from "../values/git.ts";

const REF_KEYS = ["branch", "tag", "semver", "commit", "revision"] as const;

/**
 * Converts the keys of `source` that a tool's object names. The parent's repository and the
 * configured stack's are read at their configured URLs, with their own credentials.
 */
export function locateSource(wanted: JsonObject, parent: StackConfig): JsonObject {
  const { source: root } = defaultsOf(parent);
  const url = textAt(wanted, "url");
  const rootUrls = [root.url, ...(parent.children?.aliases ?? [])];
  const isRoot = url === undefined || rootUrls.some((each) => isSameRepository(each, url));
  if (!isRoot) {
    return isSameRepository(parent.source.url, url) && isSameRef(wanted, parent.source)
      ? {}
      : wanted;
  }
  if (url !== undefined && !isSameRef(wanted, root)) {
    const ref = REF_KEYS.flatMap((key) => (key in wanted ? [[key, wanted[key]] as const] : []));
    return { url: root.url, ...Object.fromEntries(ref) };
  }
  return hasSameCommits(parent.source, root) ? {} : { url: root.url, ...refOf(root) };
}

export function hasSameCommits(a: SourceConfig, b: SourceConfig): boolean {
  return isSameRepository(a.url, b.url) && describeRef(a) === describeRef(b);
}

function isSameRepository(a: string, b: string): boolean {
  return repositoryOrFolderKey(a) === repositoryOrFolderKey(b);
}

function isSameRef(wanted: JsonObject, source: SourceConfig): boolean {
  const [key, value] = Object.entries(refOf(source))[0] ?? [];
  const revision = textAt(wanted, "revision");
  // A local checkout stands for whichever branch the cluster follows.
  const isLocal = repositoryKey(source.url) === undefined;
  if (followsBranch(source) && (revision === "HEAD" || (isLocal && "branch" in wanted))) {
    return true;
  }
  return (revision ?? textAt(wanted, key ?? "")) === value;
}

function refOf({ branch, tag, semver, commit }: SourceConfig): JsonObject {
  if (commit !== undefined) return { commit };
  if (tag !== undefined) return { tag };
  return semver === undefined ? { branch } : { semver };
}

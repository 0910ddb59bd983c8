import { existsSync } from "node:fs";
import { realpath, stat } from "node:fs/promises";
import { dirname, join, relative, sep } from "node:path";
import { currentBranch, getConfig, type ServerRef } from "isomorphic-git";
import type { SourceConfig } from "../../core/config/agent-config.ts";
import { repositoryKey } from "../../core/config/values/git.ts";
import { normalizeFolder } from "../../core/manifests/files/source-tree.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import type { LocatedSource, SourceArgument } from "../../ports/source-locator.ts";
import { findGitRoot } from "../files/folder-source.ts";
import { findCommonDir, findGitdir, resolveDotGit } from "./local/gitdir.ts";
import { listLocalRefs } from "./local/ref-files.ts";
import { openRemote, type RepositoryOptions } from "./remote/clone-settings.ts";
import { parseRepositoryUrl } from "./remote/location.ts";
import { atomicFs } from "./store/atomic-fs.ts";
import { findRef, type GitRef, HEADS, missingRefError, TAGS } from "./store/refs.ts";

/**
 * Resolves a repository named on the command line to its URL, path and ref. A local location
 * and the SSH files are relative to `configFolder`.
 *
 * @param folderMode With `working-tree`, a local checkout named without a ref gets no ref, so that
 * its uncommitted files are read. With `committed`, it gets its current branch.
 */
export async function locateSource(
  argument: SourceArgument,
  folderMode: "working-tree" | "committed",
  options: RepositoryOptions,
): Promise<LocatedSource> {
  const location = parseRepositoryUrl(argument.location, options.configFolder);
  if (location.kind === "folder") {
    return locateLocal(location.path, argument, folderMode === "working-tree");
  }
  const { url } = location;
  const path = normalizeFolder(argument.path ?? "");
  const { tokenEnv, sshKeyFile, knownHostsFile, caFile } = argument;
  const source = { url, tokenEnv, sshKeyFile, knownHostsFile, caFile };
  const refs = await listAdvertisedRefs(source, options, "fetch");
  const defaultBranch = refs.find(({ ref }) => ref === "HEAD")?.target?.slice(HEADS.length);
  const ref = await toRefSetting(url, argument.ref ?? defaultBranch ?? "main", async (prefix) =>
    refs.filter((each) => each.ref.startsWith(prefix)),
  );
  return { url, path, ref };
}

/**
 * Checks push access by starting a push without sending anything. This does not detect branch
 * protection, and skips local repositories.
 * @throws {SourceError}
 */
export async function checkPushAccess(
  source: SourceConfig,
  options: RepositoryOptions,
): Promise<void> {
  const location = parseRepositoryUrl(source.url, options.configFolder);
  if (location.kind === "remote") {
    await listAdvertisedRefs({ ...source, url: location.url }, options, "push");
  }
}

async function locateLocal(
  location: string,
  argument: SourceArgument,
  allowsWorkingTree: boolean,
): Promise<LocatedSource> {
  const realPath = await realpath(location).catch((error: unknown) => {
    throw new SourceError("not-found", `${argument.location}: there is no such folder`, error);
  });
  const folder = (await stat(realPath)).isFile() ? dirname(realPath) : realPath;
  const isBare = ["HEAD", "objects", "refs"].every((name) => existsSync(join(folder, name)));
  const url = isBare ? folder : (findGitRoot(folder) ?? folder);
  const path = normalizeFolder(
    relative(url, join(realPath, argument.path ?? "")).replaceAll(sep, "/"),
  );
  const origin = await readOrigin(url);
  if (allowsWorkingTree && !isBare && argument.ref === undefined) return { url, path, origin };
  const gitdir = await findGitdir(url);
  const name =
    argument.ref ??
    (await currentBranch({ fs: atomicFs, gitdir: await resolveDotGit(url) })) ??
    "main";
  return {
    url,
    path,
    origin,
    ref: await toRefSetting(url, name, async (prefix) => listLocalRefs(gitdir, prefix)),
  };
}

/** Returns a key instead of the URL, because CI jobs put their token into that. */
async function readOrigin(folder: string): Promise<string | undefined> {
  const gitdir = await findCommonDir(await resolveDotGit(folder));
  const url: unknown = await getConfig({ fs: atomicFs, gitdir, path: "remote.origin.url" });
  return typeof url === "string" ? repositoryKey(url) : undefined;
}

/** Turns a ref or commit id into the `source` setting `{ commit }`, `{ tag }` or `{ branch }`. */
async function toRefSetting(
  url: string,
  name: string,
  listRefs: (prefix: string) => Promise<readonly GitRef[]>,
): Promise<Readonly<Record<string, string>>> {
  if (/^[0-9a-f]{40}$/.test(name)) return { commit: name };
  const found = await findRef({ branch: name, mayBeTag: true }, listRefs);
  if (found === undefined) throw await missingRefError(url, { branch: name }, listRefs);
  return found.ref.startsWith(TAGS) ? { tag: name } : { branch: name };
}

async function listAdvertisedRefs(
  source: Parameters<typeof openRemote>[0],
  options: RepositoryOptions,
  purpose: "fetch" | "push",
): Promise<readonly ServerRef[]> {
  await using remote = openRemote(source, options);
  return await remote.run(options.workDir, async () => remote.listAllRefs(purpose));
}

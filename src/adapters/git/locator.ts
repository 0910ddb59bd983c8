import { existsSync } from "node:fs";
import { realpath, stat } from "node:fs/promises";
import { dirname, join, relative, sep } from "node:path";
import { currentBranch, listServerRefs, type ServerRef } from "isomorphic-git";
import { SourceError } from "../../core/base/errors.ts";
import type { SourceConfig } from "../../core/config/agent-config.ts";
import { plainFolder } from "../../core/manifest/files/source-tree.ts";
import type { LocatedSource, TypedSource } from "../../ports/source-locator.ts";
import { findWorkTree } from "../files/folder-source.ts";
import { dotGit, findGitdir } from "./local/gitdir.ts";
import { listLocalRefs } from "./local/ref-files.ts";
import type { RepositorySurroundings } from "./remote/clone-settings.ts";
import { openTransport } from "./remote/clone-settings.ts";
import { translateGitError } from "./remote/errors.ts";
import { DEFAULT_GIT_LIMITS } from "./remote/limits.ts";
import { locateRepository } from "./remote/location.ts";
import { atomicFs } from "./store/atomic-fs.ts";
import { findRef, type GitRef, HEADS, missingRef, TAGS } from "./store/refs.ts";
import { libraryUrl } from "./transport/transport.ts";

/** Implements `SourceLocator`. Paths are relative to `configFolder`. */
export async function locateSource(
  typed: TypedSource,
  folders: "working-tree" | "committed",
  surroundings: RepositorySurroundings,
): Promise<LocatedSource> {
  const location = locateRepository(typed.location, surroundings.configFolder);
  if (location.kind === "folder") {
    return locateLocal(location.path, typed, folders === "working-tree");
  }
  const { url } = location;
  const path = plainFolder(typed.path ?? "");
  const source = {
    url,
    path,
    branch: "",
    tokenEnv: typed.tokenEnv,
    username: undefined,
    tokenFile: undefined,
    caFile: undefined,
  };
  const refs = await advertisedRefs(source, surroundings, "fetch");
  const head = refs.find(({ ref }) => ref === "HEAD")?.target?.slice(HEADS.length);
  const ref = await classifyRef(url, typed.ref ?? head ?? "main", async (prefix) =>
    refs.filter((each) => each.ref.startsWith(prefix)),
  );
  return { url, path, ref };
}

/** Opens a push and sends nothing. It cannot see branch protection. @throws {SourceError} */
export async function checkPushAccess(
  source: SourceConfig,
  surroundings: RepositorySurroundings,
): Promise<void> {
  const location = locateRepository(source.url, surroundings.configFolder);
  if (location.kind === "remote") {
    await advertisedRefs({ ...source, url: location.url }, surroundings, "push");
  }
}

async function locateLocal(
  location: string,
  typed: TypedSource,
  allowsWorkingTree: boolean,
): Promise<LocatedSource> {
  const named = await realpath(location).catch((error: unknown) => {
    throw new SourceError("not-found", `${typed.location}: there is no such folder`, error);
  });
  const folder = (await stat(named)).isFile() ? dirname(named) : named;
  const isBare = ["HEAD", "objects", "refs"].every((name) => existsSync(join(folder, name)));
  const url = isBare ? folder : (findWorkTree(folder) ?? folder);
  const path = plainFolder(relative(url, join(named, typed.path ?? "")).replaceAll(sep, "/"));
  if (allowsWorkingTree && !isBare && typed.ref === undefined) return { url, path };
  const gitdir = await findGitdir(url);
  const name =
    typed.ref ?? (await currentBranch({ fs: atomicFs, gitdir: await dotGit(url) })) ?? "main";
  return {
    url,
    path,
    ref: await classifyRef(url, name, async (prefix) => listLocalRefs(gitdir, prefix)),
  };
}

async function classifyRef(
  url: string,
  name: string,
  list: (prefix: string) => Promise<readonly GitRef[]>,
): Promise<Readonly<Record<string, string>>> {
  if (/^[0-9a-f]{40}$/.test(name)) return { commit: name };
  const found = await findRef({ branch: name, mayBeTag: true }, list);
  if (found === undefined) throw await missingRef(url, { branch: name }, list);
  return found.ref.startsWith(TAGS) ? { tag: name } : { branch: name };
}

async function advertisedRefs(
  source: SourceConfig,
  surroundings: RepositorySurroundings,
  purpose: "fetch" | "push",
): Promise<readonly ServerRef[]> {
  const { refsBytesMax, shortTimeoutMs } = DEFAULT_GIT_LIMITS;
  const transport = openTransport(source, surroundings, DEFAULT_GIT_LIMITS);
  try {
    return await listServerRefs({
      http: transport.client({ responseBytesMax: refsBytesMax, timeoutMs: shortTimeoutMs }),
      url: libraryUrl(source.url),
      forPush: purpose === "push",
      protocolVersion: 1,
      symrefs: true,
    });
  } catch (error) {
    throw translateGitError(error, { url: source.url, mask: (text) => transport.mask(text) });
  } finally {
    await transport.release?.();
    await transport.close();
  }
}

import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { SourceError } from "../../../core/model/base/errors.ts";
import { errorCode } from "../../files/errors.ts";
import type { GitRef } from "../store/refs.ts";

const SYMBOLIC_REF_DEPTH_MAX = 5;

/** The id of a ref whose file is empty or corrupt, as `git ls-remote` lists it. */
export const BROKEN_REF_ID = "0".repeat(40);

/**
 * The object id that a loose or packed ref points to, or `undefined` if the ref does not exist.
 * Symbolic refs are followed. isomorphic-git takes an empty or unreadable file for an absent one, and
 * would return the ref's older, packed commit.
 *
 * @see https://git-scm.com/docs/gitrepository-layout
 */
export async function readRef(gitdir: string, ref: string): Promise<string | undefined> {
  let name = ref;
  for (let step = 0; step < SYMBOLIC_REF_DEPTH_MAX; step += 1) {
    const text = await readTextIfPresent(join(gitdir, name));
    if (text === undefined) return (await readPackedRefs(gitdir)).get(name);
    const target = /^ref: (refs\/\S+)/.exec(text)?.[1];
    if (target === undefined || target.split("/").includes("..")) {
      return /^[0-9a-f]{40}(?!\S)/.exec(text)?.[0] ?? BROKEN_REF_ID;
    }
    name = target;
  }
  return undefined;
}

/** The refs in a namespace such as `refs/tags/`, or the one ref with a full name. */
export async function listLocalRefs(gitdir: string, prefix: string): Promise<readonly GitRef[]> {
  const isNamespace = prefix.endsWith("/");
  const refs = new Map<string, string>();
  for (const name of isNamespace ? await listLooseRefs(gitdir, prefix) : [prefix]) {
    const oid = await readRef(gitdir, name);
    if (oid !== undefined) refs.set(name, oid);
  }
  // Read `packed-refs` last, so that no ref is missed: `git pack-refs` writes that file before it
  // deletes the loose refs.
  for (const [name, oid] of isNamespace ? await readPackedRefs(gitdir) : []) {
    if (name.startsWith(prefix) && !refs.has(name)) refs.set(name, oid);
  }
  return [...refs].map(([ref, oid]) => ({ ref, oid }));
}

async function listLooseRefs(gitdir: string, namespace: string): Promise<readonly string[]> {
  const folder = join(gitdir, namespace);
  const entries = await readdir(folder, { withFileTypes: true }).catch((error: unknown) => {
    if (errorCode(error) === "ENOENT") return [];
    throw new SourceError("forbidden", `${folder} cannot be read`, error);
  });
  const names = entries.map(async (entry) =>
    entry.isDirectory()
      ? await listLooseRefs(gitdir, `${namespace}${entry.name}/`)
      : [namespace + entry.name],
  );
  return (await Promise.all(names)).flat().filter((name) => !name.endsWith(".lock"));
}

/** The object ids in the file `packed-refs`, by ref name. */
async function readPackedRefs(gitdir: string): Promise<ReadonlyMap<string, string>> {
  const text = await readTextOrEmpty(join(gitdir, "packed-refs"));
  const rows = text.matchAll(/^([0-9a-f]{40}) (refs\/\S+)$/gm);
  return new Map([...rows].map(([, id = "", name = ""]) => [name, id]));
}

/** Reads a text file. Returns an empty string if the path is missing or is a folder. */
export async function readTextOrEmpty(path: string): Promise<string> {
  return (await readTextIfPresent(path)) ?? "";
}

async function readTextIfPresent(path: string): Promise<string | undefined> {
  try {
    return await readFile(path, "utf8");
  } catch (error) {
    if (errorCode(error) !== "EISDIR") rethrowUnlessMissing(error, path);
    return undefined;
  }
}

export async function isFolder(path: string): Promise<boolean> {
  try {
    return (await stat(path)).isDirectory();
  } catch (error) {
    rethrowUnlessMissing(error, path);
    return false;
  }
}

function rethrowUnlessMissing(error: unknown, path: string): void {
  const code = errorCode(error);
  if (code === "ENOENT" || code === "ENOTDIR") return;
  if (code !== "EACCES" && code !== "EPERM") throw error;
  throw new SourceError("forbidden", `${path} cannot be read`, error);
}

import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { SourceError } from "../../../core/model/base/errors.ts";
import { errorCode } from "../../files/errors.ts";
import type { GitRef } from "../store/refs.ts";
import { RefLock } from "./ref-lock.ts";

const SYMBOLIC_REF_DEPTH_MAX = 5;

/** The id of a ref whose file is empty or corrupt, as `git ls-remote` lists it. */
export const BROKEN_REF_ID = "0".repeat(40);

/**
 * The object id that a loose or packed ref points to, or `undefined` if the ref does not exist.
 * Symbolic refs are followed.
 *
 * @param brokenId The result if the ref's file is empty or corrupt. Without it, that file is
 * ignored, so that a crash cannot block report commits for good.
 * @see https://git-scm.com/docs/gitrepository-layout
 */
export async function readRef(
  gitdir: string,
  ref: string,
  brokenId?: string,
): Promise<string | undefined> {
  let name = ref;
  for (let step = 0; step < SYMBOLIC_REF_DEPTH_MAX; step += 1) {
    const text = await readTextIfPresent(join(gitdir, name));
    if (text === undefined) return (await readPackedRefs(gitdir)).get(name);
    const target = /^ref: (refs\/\S+)/.exec(text)?.[1];
    if (target === undefined || target.split("/").includes("..")) {
      const id = /^[0-9a-f]{40}(?!\S)/.exec(text)?.[0];
      return id ?? brokenId ?? (await readPackedRefs(gitdir)).get(name);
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
    const oid = await readRef(gitdir, name, BROKEN_REF_ID);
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

/** A compare-and-swap of one ref. */
interface RefUpdate {
  readonly gitdir: string;
  readonly ref: string;
  /** The value that the ref must have, or `undefined` if it must not exist. */
  readonly expected: string | undefined;
  readonly value: string;
}

/**
 * Moves a ref under Git's lock. Returns false if it is locked or has an unexpected value.
 * @throws {SourceError} `push-refused` if the name conflicts with another branch, as `a` does with
 * `a/b`.
 */
export async function updateRef(update: RefUpdate): Promise<boolean> {
  const { gitdir, ref, expected, value } = update;
  await checkPackedConflict(update);
  const lock = new RefLock(gitdir, ref);
  try {
    if (!(await lock.acquire(value))) return false;
    return (await readRef(gitdir, ref)) === expected && (await lock.commit());
  } catch (error) {
    const isNameConflict = ["EISDIR", "ENOTDIR", "ENOTEMPTY", "EEXIST"].includes(
      errorCode(error) ?? "",
    );
    throw isNameConflict ? refConflictError(ref) : error;
  } finally {
    lock.release();
  }
}

/**
 * Throws if the ref's name conflicts with a packed ref. The file system detects conflicts only
 * between loose refs.
 */
async function checkPackedConflict(update: RefUpdate): Promise<void> {
  const packed = [...(await readPackedRefs(update.gitdir)).keys()];
  const hasConflict = packed.some(
    (name) => name.startsWith(`${update.ref}/`) || update.ref.startsWith(`${name}/`),
  );
  if (hasConflict) throw refConflictError(update.ref);
}

function refConflictError(ref: string): SourceError {
  return new SourceError(
    "push-refused",
    `${ref} conflicts with an existing branch (Git cannot have both a and a/b); rename one of them`,
  );
}

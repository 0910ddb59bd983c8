import fs, { existsSync } from "node:fs";
import { mkdir, mkdtemp, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { dirname, join, relative, sep } from "node:path";
import { add, commit, init, setConfig } from "isomorphic-git";
import type { CommittedEdit, EditToCommit } from "../../../ports/demo-stage.ts";
import { translateFileError } from "../../files/errors.ts";

/**
 * Whose name commits of an example repository bear. It stands in the repository's own config, so that `git commit` and
 * `git revert` work in it on a machine on which nobody has told Git who they are.
 */
const AUTHOR = { name: "Example author", email: "author@example.invalid" };

interface Seed {
  readonly repository: string;
  readonly manifests: string;
  readonly branch: string;
}

/**
 * Makes a local repository from a folder of manifests, with a short history on `branch` that ends in the manifests as they
 * are, for trying Lockstep without a forge. It is made aside and moved into its place, so that a process that dies in
 * between leaves none that is half made, and of several that begin at once one is the first.
 *
 * @returns whether it was made: a folder that is there already is left alone.
 * @throws {SourceError} `no-work-folder` when the folder around it cannot be written.
 */
export async function seedRepository(seed: Seed): Promise<boolean> {
  const { repository, manifests } = seed;
  const files = isUnmade(seed) ? await readWorkTree(manifests) : undefined;
  const aside = `${repository}.new`;
  try {
    const isMade = files !== undefined && (await makeAside(seed, { aside, files }));
    // Also what others left that died after they had moved theirs.
    if (existsSync(repository)) await removeFolder(aside);
    return isMade;
  } catch (error) {
    throw translateFileError(error, dirname(repository));
  }
}

/** @returns whether ours is the one. */
async function makeAside(
  { repository, branch }: Seed,
  { aside, files }: { readonly aside: string; readonly files: ReadonlyMap<string, string> },
): Promise<boolean> {
  let own: string | undefined;
  try {
    await mkdir(aside, { recursive: true });
    // A folder of its own for each try is for its owner alone; the repository in it is not.
    own = await mkdtemp(join(aside, "try-"));
    const dir = join(own, "repository");
    await mkdir(dir);
    await makeRepository(dir, { branch, files });
    await rename(dir, repository);
    return true;
  } catch (error) {
    // Another process was faster. It took away what was aside, so that any error may have come of it.
    if (existsSync(repository)) return false;
    // What failed first is what is told, whatever becomes of its folder.
    if (own !== undefined) await removeFolder(own).catch(() => undefined);
    throw error;
  }
}

async function removeFolder(path: string): Promise<void> {
  await rm(path, { recursive: true, force: true, maxRetries: 10 });
}

/** Whether there is no repository yet, but what one can be made from. */
export function isUnmade({
  repository,
  manifests,
}: Pick<Seed, "repository" | "manifests">): boolean {
  return !existsSync(repository) && existsSync(manifests);
}

async function makeRepository(
  dir: string,
  { branch, files }: { readonly branch: string; readonly files: ReadonlyMap<string, string> },
): Promise<void> {
  await init({ fs, dir, defaultBranch: branch });
  await setConfig({ fs, dir, path: "user.name", value: AUTHOR.name });
  await setConfig({ fs, dir, path: "user.email", value: AUTHOR.email });
  for (const { message, edit } of EXAMPLE_HISTORY) {
    const edited = [...files].flatMap(([path, text]) => {
      const content = edit(path, text);
      return content === undefined ? [] : [[path, content] as const];
    });
    await commitFiles(dir, message, new Map(edited));
  }
}

/** One commit of the example repository. */
interface ExampleCommit {
  readonly message: string;
  /** What a file of the manifests holds in that commit; `undefined`: it is not there yet. */
  readonly edit: (path: string, text: string) => string | undefined;
}

/** A history as a team might have it, from the first version of the shop to the manifests as they are. */
const EXAMPLE_HISTORY: readonly ExampleCommit[] = [
  {
    message: "Add the shop",
    edit: (path, text) => (path.startsWith("elastic/") ? undefined : earlierShop(path, text)),
  },
  { message: "Add the Elastic stack", edit: earlierShop },
  { message: "Raise the shop to 1.4.0", edit: (_path, text) => text },
];

function earlierShop(path: string, text: string): string {
  return path.startsWith("shop/") ? text.replaceAll("1.4.0", "1.3.0") : text;
}

/** Edits the files of a work tree and commits them. */
export async function commitEdit({
  repository,
  message,
  edit,
}: EditToCommit): Promise<CommittedEdit> {
  const files = await readWorkTree(repository);
  const changes = [...files]
    .map(([path, before]) => ({ path, before, after: edit(path, before) }))
    .filter(({ before, after }) => before !== after)
    .toSorted((a, b) => (a.path < b.path ? -1 : 1));
  const texts = new Map(changes.map(({ path, after }) => [path, after]));
  return { commit: await commitFiles(repository, message, texts), changes };
}

/**
 * Writes files into a work tree and commits everything in it, in the name that the repository's own config holds.
 *
 * @param files Path in the work tree to text.
 * @returns the commit's id.
 */
async function commitFiles(
  repository: string,
  message: string,
  files: ReadonlyMap<string, string>,
): Promise<string> {
  await Promise.all(
    [...files].map(async ([path, text]) => {
      await mkdir(dirname(join(repository, path)), { recursive: true });
      await writeFile(join(repository, path), text);
    }),
  );
  await add({ fs, dir: repository, filepath: "." });
  return commit({ fs, dir: repository, message });
}

/** The texts of a small folder's files, by path relative to it and with slashes; a repository's own folder is left out. */
async function readWorkTree(folder: string): Promise<ReadonlyMap<string, string>> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true });
  const files = entries
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .map((file) => ({ file, path: relative(folder, file).replaceAll(sep, "/") }))
    .filter(({ path }) => !path.startsWith(".git/"));
  const texts = await Promise.all(files.map(async ({ file }) => readFile(file, "utf8")));
  return new Map(files.map(({ path }, index) => [path, texts[index] ?? ""]));
}

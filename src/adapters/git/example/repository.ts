import fs, { existsSync } from "node:fs";
import { mkdir, mkdtemp, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { dirname, join, relative, sep } from "node:path";
import { add, commit, init, setConfig } from "isomorphic-git";
import type { CommittedEdit, EditToCommit } from "../../../ports/demo-stage.ts";
import { translateFileError } from "../../files/errors.ts";

/**
 * Written to the example repository's own config, so that `git commit` and `git revert` work on a
 * machine without a Git identity.
 */
const AUTHOR = { name: "Example author", email: "author@example.invalid" };

interface Seed {
  readonly repository: string;
  readonly manifests: string;
  readonly branch: string;
}

/**
 * Creates the example repository, with a short history on `branch` that ends in the given
 * manifests. It is built in a staging folder and renamed into place, so a crash leaves no partial
 * repository and only one of several concurrent processes wins.
 *
 * @returns whether it was created. An existing folder is left alone.
 * @throws {SourceError} `no-work-folder` if the parent folder is not writable.
 */
export async function seedRepository(seed: Seed): Promise<boolean> {
  const { repository, manifests } = seed;
  const files = isUnmade(seed) ? await readWorkTree(manifests) : undefined;
  const aside = `${repository}.new`;
  try {
    const isMade = files !== undefined && (await makeAside(seed, { aside, files }));
    // This also removes what a crashed process left in the staging folder.
    if (existsSync(repository)) await removeFolder(aside);
    return isMade;
  } catch (error) {
    throw translateFileError(error, dirname(repository));
  }
}

/** @returns false if another process created the repository first. */
async function makeAside(
  { repository, branch }: Seed,
  { aside, files }: { readonly aside: string; readonly files: ReadonlyMap<string, string> },
): Promise<boolean> {
  let own: string | undefined;
  try {
    await mkdir(aside, { recursive: true });
    // `mkdtemp` uses mode 0700, so the repository goes into a subfolder with normal permissions.
    own = await mkdtemp(join(aside, "try-"));
    const dir = join(own, "repository");
    await mkdir(dir);
    await makeRepository(dir, { branch, files });
    await rename(dir, repository);
    return true;
  } catch (error) {
    // Another process won and removed the staging folder, which can cause any error here.
    if (existsSync(repository)) return false;
    // A failed cleanup must not hide the original error.
    if (own !== undefined) await removeFolder(own).catch(() => undefined);
    throw error;
  }
}

async function removeFolder(path: string): Promise<void> {
  await rm(path, { recursive: true, force: true, maxRetries: 10 });
}

/** Whether the repository is missing and its manifests exist. */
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

interface ExampleCommit {
  readonly message: string;
  /** A file's content in this commit, or `undefined` if it does not exist yet. */
  readonly edit: (path: string, text: string) => string | undefined;
}

/** A plausible history that ends in the current manifests. */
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
 * Writes files into a work tree and commits everything, as the author in the repository's config.
 *
 * @param files Text by path in the work tree.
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

/** The texts of a small folder's files by relative POSIX path, without `.git`. */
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

import fs, { existsSync } from "node:fs";
import {
  mkdir,
  mkdtempDisposable,
  readdir,
  readFile,
  rename,
  rm,
  writeFile,
} from "node:fs/promises";
import { dirname, join, relative, sep } from "node:path";
import { add, commit, init, setConfig } from "isomorphic-git";
import type { CommittedEdit, WorkTreeEdit } from "../../../ports/demo-environment.ts";
import { translateFileError } from "../../files/errors.ts";

/**
 * The author in the example repository's own config. It lets `git commit` and `git revert` work on
 * a machine without a Git identity.
 */
const AUTHOR = { name: "Example author", email: "author@example.invalid" };

interface SeedOptions {
  /** The folder to create. */
  readonly repository: string;
  /** The folder to copy the manifests from. */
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
export async function seedRepository(seed: SeedOptions): Promise<boolean> {
  const { repository, manifests } = seed;
  const files = needsSeeding(seed) ? await readAllTextFiles(manifests) : undefined;
  const staging = `${repository}.new`;
  try {
    const isCreated = files !== undefined && (await createAtomically(seed, { staging, files }));
    // This also removes what a crashed process left in the staging folder.
    if (existsSync(repository)) await rm(staging, { recursive: true, force: true, maxRetries: 10 });
    return isCreated;
  } catch (error) {
    throw translateFileError(error, dirname(repository));
  }
}

/** Builds the repository and renames it into place. Returns false if another process was first. */
async function createAtomically(
  { repository, branch }: SeedOptions,
  { staging, files }: { readonly staging: string; readonly files: ReadonlyMap<string, string> },
): Promise<boolean> {
  try {
    await mkdir(staging, { recursive: true });
    // `mkdtemp` uses mode 0700, so the repository goes into a subfolder with normal permissions.
    await using attempt = await mkdtempDisposable(join(staging, "try-"));
    const dir = join(attempt.path, "repository");
    await mkdir(dir);
    await initWithHistory(dir, { branch, files });
    await rename(dir, repository);
    return true;
  } catch (error) {
    // If the repository exists, another process created it first. That process also removes the
    // staging folder, so any kind of error is expected here.
    if (existsSync(repository)) return false;
    throw error;
  }
}

/** Whether the repository is missing and the manifests to copy exist. */
export function needsSeeding({
  repository,
  manifests,
}: Pick<SeedOptions, "repository" | "manifests">): boolean {
  return !existsSync(repository) && existsSync(manifests);
}

async function initWithHistory(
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
    edit: (path, text) =>
      path.startsWith("elastic/") ? undefined : withEarlierShopVersion(path, text),
  },
  { message: "Add the Elastic stack", edit: withEarlierShopVersion },
  { message: "Raise the shop to 1.4.0", edit: (_path, text) => text },
];

function withEarlierShopVersion(path: string, text: string): string {
  return path.startsWith("shop/") ? text.replaceAll("1.4.0", "1.3.0") : text;
}

/** Edits the files of a work tree and commits them. */
export async function commitEdit({
  repository,
  message,
  edit,
}: WorkTreeEdit): Promise<CommittedEdit> {
  const files = await readAllTextFiles(repository);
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
async function readAllTextFiles(folder: string): Promise<ReadonlyMap<string, string>> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true });
  const files = entries
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .map((file) => ({ file, path: relative(folder, file).replaceAll(sep, "/") }))
    .filter(({ path }) => !path.startsWith(".git/"));
  const texts = await Promise.all(files.map(async ({ file }) => readFile(file, "utf8")));
  return new Map(files.map(({ path }, index) => [path, texts[index] ?? ""]));
}

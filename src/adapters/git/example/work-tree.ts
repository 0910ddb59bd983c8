import fs from "node:fs";
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join, relative, sep } from "node:path";
import { add, commit } from "isomorphic-git";
import type { CommittedEdit, EditToCommit } from "../../../ports/demo-stage.ts";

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
  return { commit: await commitFiles(repository, { message, files: texts }), changes };
}

interface FilesToCommit {
  readonly message: string;
  /** Path in the work tree to text. */
  readonly files: ReadonlyMap<string, string>;
}

/**
 * Writes files into a work tree and commits everything in it, in the name that the repository's own config holds.
 *
 * @returns the commit's id.
 */
export async function commitFiles(
  repository: string,
  { message, files }: FilesToCommit,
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
export async function readWorkTree(folder: string): Promise<ReadonlyMap<string, string>> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true });
  const files = entries
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .map((file) => ({ file, path: relative(folder, file).replaceAll(sep, "/") }))
    .filter(({ path }) => !path.startsWith(".git/"));
  const texts = await Promise.all(files.map(async ({ file }) => readFile(file, "utf8")));
  return new Map(files.map(({ path }, index) => [path, texts[index] ?? ""]));
}

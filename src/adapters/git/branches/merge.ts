import { mergeLines } from "../../../core/model/base/line-merge.ts";
import { readFilesAt } from "../store/commit-writer.ts";
import type { ObjectStore } from "../store/object-store.ts";

/** A file's text. `undefined` if it does not exist. */
type Text = string | undefined;

export const CONFLICT = Symbol("conflict");

/** What Git would make of a file that two sides have, given what they had in common. */
export function mergeFile(ours: Text, common: Text, theirs: Text): Text | typeof CONFLICT {
  if (ours === common || ours === theirs) return theirs;
  if (theirs === common) return ours;
  const texts = [ours, common, theirs].filter((text) => text !== undefined);
  // These characters mean that a file is not text.
  if (texts.length < 3 || texts.some((text) => /[\0\uFFFD]/.test(text))) return CONFLICT;
  return mergeLines(texts.map((text) => text.split("\n")))?.join("\n") ?? CONFLICT;
}

/** For each path, `mergeFile` of its texts in these commits. */
export async function mergeFilesAt(
  store: ObjectStore,
  commits: readonly [ours: string, common: string, theirs: string],
  paths: readonly string[],
): Promise<ReadonlyMap<string, Text | typeof CONFLICT>> {
  const [ours, common, theirs] = await Promise.all(
    commits.map(async (commit) => readFilesAt(store, commit, paths)),
  );
  return new Map(
    paths.map((path) => [path, mergeFile(ours?.get(path), common?.get(path), theirs?.get(path))]),
  );
}

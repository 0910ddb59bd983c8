// Source: getResolvedValueFiles in reposerver/repository/repository.go of github.com/argoproj/argo-cd.

import { posix } from "node:path";
import { matchesGlob } from "../../../core/model/base/glob.ts";
import type { CommitFileSystem } from "../build/tree.ts";

/**
 * For each entry of an Application's `valueFiles`, the entries that it stands for. A glob leaves out
 * what is listed by name or has been matched before. One without a match stays, as a missing file.
 */
export async function expandGlobs(
  entries: readonly string[],
  { tree, folder }: { readonly tree: CommitFileSystem; readonly folder: string },
): Promise<readonly (readonly string[])[]> {
  const paths = entries.map((each) => posix.join(each.startsWith("/") ? "." : folder, each));
  const taken = new Set(paths);
  const expanded: (readonly string[])[] = [];
  for (const [index, entry] of entries.entries()) {
    const matches = /[*?[]/.test(entry) ? await findMatches(tree, paths[index] ?? "") : [];
    const fresh = matches.filter((each) => !taken.has(each));
    for (const each of fresh) taken.add(each);
    expanded.push(matches.length === 0 ? [entry] : fresh.map((each) => `/${each}`));
  }
  return expanded;
}

/** In lexical order, except that with `**` a folder's own files come before those of its subfolders. */
async function findMatches(tree: CommitFileSystem, pattern: string): Promise<readonly string[]> {
  let paths = new Set(["."]);
  for (const segment of pattern.replaceAll("[^", "[!").split("/")) {
    const next = new Set<string>();
    async function visit(folder: string): Promise<void> {
      if (segment === "**") next.add(folder);
      const names = /[*?[{]/.test(segment) ? tree.namesIn(folder).toSorted() : [segment];
      for (const name of names.filter((each) => matchesGlob(segment, each))) {
        const found = await tree.find(folder, name, "helm.valueFiles");
        if (found === undefined || next.has(found.path)) continue;
        if (segment !== "**") next.add(found.path);
        else if (found.file === undefined) await visit(found.path);
      }
    }
    for (const path of paths) await visit(path);
    paths = next;
  }
  return [...paths];
}

import type { TreeEntry } from "../../core/manifests/files/source-tree.ts";
import type { RenderSource } from "../source/render/selection-options.ts";

/** The entries of a repository by path. */
export type EntriesByPath = ReadonlyMap<string, TreeEntry>;

/**
 * A source in which every commit has this tree.
 * @param texts File contents that are not in Git, by the `oid` of their entries.
 */
export function draftSource(
  source: RenderSource,
  tree: EntriesByPath,
  texts?: ReadonlyMap<string, string>,
): RenderSource {
  const entries = [...tree.values()];
  return {
    readTree: async () => entries,
    readRepositoryTree: async () => entries,
    findFile: async (_, path) => (tree.get(path)?.kind === "file" ? tree.get(path) : undefined),
    async readBytes(oid) {
      const text = texts?.get(oid);
      return text === undefined ? source.readBytes(oid) : Buffer.from(text);
    },
  };
}

export function indexByPath(entries: readonly TreeEntry[]): Map<string, TreeEntry> {
  return new Map(entries.map((each) => [each.path, each]));
}

export function isSameEntry(a: TreeEntry | undefined, b: TreeEntry | undefined): boolean {
  return a?.oid === b?.oid && a?.kind === b?.kind;
}

export function differingPaths(a: EntriesByPath, b: EntriesByPath): readonly string[] {
  const paths = new Set([...a.keys(), ...b.keys()]);
  return [...paths].filter((path) => !isSameEntry(a.get(path), b.get(path)));
}

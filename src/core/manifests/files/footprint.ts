import { ancestorsOf, type TreeEntry } from "./source-tree.ts";

/**
 * The paths that a stack's render depends on, whether or not they exist. A commit that touches none
 * of them cannot change the render.
 */
export type Footprint = readonly string[];

/** Files that decide how others are read, such as `.sourceignore` and `.argocd-source.yaml`. */
const SETTINGS_FILE = /(?:^|\/)\.(?:\w+ignore|gitmodules|argocd-source[^/]*)$/;

/**
 * The differences between two commits. A changed symlink, submodule or `SETTINGS_FILE` may affect any
 * path, so it counts as touching every footprint.
 */
export class TreeChanges {
  /** The entries that are new or changed. */
  readonly entries: TreeEntry[] = [];
  /** The changed paths, and all folders above them. */
  readonly #paths = new Set<string>();
  readonly #files = new Set<string>();
  #touchesEveryFootprint = false;

  constructor(before: readonly TreeEntry[], after: readonly TreeEntry[]) {
    // Both lists have the same order, so only the part between their equal ends needs an index.
    const count = Math.min(before.length, after.length);
    let head = 0;
    while (head < count && isSameEntry(before[head], after[head])) head += 1;
    let tail = 0;
    while (head + tail < count && isSameEntry(before.at(-1 - tail), after.at(-1 - tail))) tail += 1;
    this.#compare(before.slice(head, before.length - tail), after.slice(head, after.length - tail));
  }

  /** The paths of the files that were added, changed or removed. */
  get files(): ReadonlySet<string> {
    return this.#files;
  }

  touches(footprint: Footprint): boolean {
    return this.#touchesEveryFootprint || footprint.some((path) => this.#paths.has(path));
  }

  /** Whether a file in the footprint has changed that `isExcepted` does not accept. */
  touchesExcept(footprint: Footprint, isExcepted: (file: string) => boolean): boolean {
    if (this.#touchesEveryFootprint || !this.touches(footprint)) return this.#touchesEveryFootprint;
    const paths = new Set(footprint);
    return this.#files.values().some((file) => isWithinAny(file, paths) && !isExcepted(file));
  }

  #compare(before: readonly TreeEntry[], after: readonly TreeEntry[]): void {
    const unmatchedEarlierEntries = new Map(before.map((entry) => [entry.path, entry]));
    for (const entry of after) {
      const earlier = unmatchedEarlierEntries.get(entry.path);
      unmatchedEarlierEntries.delete(entry.path);
      if (isSameEntry(earlier, entry)) continue;
      this.entries.push(entry);
      this.#add(entry);
      if (earlier !== undefined) this.#add(earlier);
    }
    for (const entry of unmatchedEarlierEntries.values()) this.#add(entry);
  }

  #add(entry: TreeEntry): void {
    this.#files.add(entry.path);
    for (const each of [entry.path, ...ancestorsOf(entry.path)]) this.#paths.add(each);
    if (mayAffectAnyPath(entry)) this.#touchesEveryFootprint = true;
  }
}

function isSameEntry(a: TreeEntry | undefined, b: TreeEntry | undefined): boolean {
  return a?.oid === b?.oid && a?.kind === b?.kind && a?.path === b?.path;
}

/** The entries of a commit that a render with this footprint depends on. */
export function entriesInFootprint(
  footprint: Footprint,
  tree: readonly TreeEntry[],
): readonly TreeEntry[] {
  if (footprint.length === 0) return [];
  // A parent passes the paths of all its descendants, so an entry must not be compared with each.
  const paths = new Set(footprint);
  return tree.filter((entry) => mayAffectAnyPath(entry) || isWithinAny(entry.path, paths));
}

function isWithinAny(path: string, folders: ReadonlySet<string>): boolean {
  for (let end = path.length; end > 0; end = path.lastIndexOf("/", end - 1)) {
    if (folders.has(path.slice(0, end))) return true;
  }
  return folders.has(".");
}

function mayAffectAnyPath({ path, kind }: TreeEntry): boolean {
  return kind !== "file" || SETTINGS_FILE.test(path);
}

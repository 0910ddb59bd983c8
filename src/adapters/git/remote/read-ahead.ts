import { LRUCache } from "lru-cache";
import { folderOf, isWithin, type TreeEntry } from "../../../core/manifests/files/source-tree.ts";

/** The most files that one fetch adds to those that were asked for. */
const FILES_MAX = 10_000;
const LISTED_ENTRIES_MAX = 600_000;
/** A render reads its files soon after it has listed them. */
const LISTING_TTL_MS = 60_000;
/** Manifests and Helm templates, which a stack that reads one of them nearly always reads too. */
const MANIFEST_NAME = /\.(?:ya?ml|tpl)$/i;

interface Listing {
  readonly entries: readonly TreeEntry[];
  /** Whether it is a stack's own path. Otherwise it is the whole repository. */
  readonly isStackPath: boolean;
}

/** Predicts which files of a partial clone are read next, so that they do not cost a request each. */
export class ReadAhead {
  readonly #listings = new LRUCache<string, Listing>({
    maxSize: LISTED_ENTRIES_MAX,
    sizeCalculation: ({ entries }) => entries.length + 1,
    ttl: LISTING_TTL_MS,
    ttlAutopurge: true,
  });

  record(key: string, listing: Listing): void {
    this.#listings.set(key, listing);
  }

  /**
   * The blobs to fetch with these. For a manifest, they are the others under the stack's path, or
   * else under its own folder. For another file, they are those of its type in its folder.
   */
  findCompanions(blobs: ReadonlySet<string>): readonly string[] {
    const companions = new Set<string>();
    const unplaced = new Set(blobs);
    const listings = [...this.#listings.values()].toSorted(
      (a, b) => Number(b.isStackPath) - Number(a.isStackPath),
    );
    for (const listing of listings) {
      const wanted = listing.entries.filter(({ oid }) => unplaced.has(oid));
      for (const { oid } of selectCompanions(listing, wanted)) companions.add(oid);
      for (const { oid } of wanted) unplaced.delete(oid);
      if (unplaced.size === 0) break;
    }
    return [...companions].filter((oid) => !blobs.has(oid)).slice(0, FILES_MAX);
  }
}

function selectCompanions(
  { entries, isStackPath }: Listing,
  wanted: readonly TreeEntry[],
): readonly TreeEntry[] {
  if (wanted.length === 0) return [];
  const groups = new Set(wanted.map(groupOf));
  const manifests = wanted.filter(({ path }) => MANIFEST_NAME.test(path));
  // A shared values file at the top of a repository says nothing about the folders below it.
  const folders = [...new Set(manifests.map(({ path }) => folderOf(path)))].filter(
    (folder) => isStackPath || folder !== ".",
  );
  return entries.filter(
    (entry) =>
      entry.kind !== "submodule" &&
      (groups.has(groupOf(entry)) ||
        (MANIFEST_NAME.test(entry.path) &&
          folders.some((folder) => isStackPath || isWithin(entry.path, folder)))),
  );
}

/** Symlinks are tiny, and read together. Other files are grouped by folder and extension. */
function groupOf({ kind, path }: TreeEntry): string {
  return kind === "symlink" ? "" : path.replace(/[^/]*?(\.[^./]*)?$/, "*$1");
}

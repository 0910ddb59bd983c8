/** The most symlinks that are followed for one path, as in Linux. */
const LINK_HOPS_MAX = 40;

/** What a path names once all symlinks in it are followed. */
export type ResolvedPath =
  | { readonly kind: "file"; readonly entry: TreeEntry }
  | { readonly kind: "folder"; readonly path: string }
  | { readonly kind: "submodule"; readonly entry: TreeEntry }
  | { readonly kind: "missing" | "outside" };

/** The entries of a commit, seen as a checkout would show them. */
export class SourceTree {
  readonly #entries: ReadonlyMap<string, TreeEntry>;
  readonly #folders: ReadonlySet<string>;
  readonly #readLink: (link: string) => string | undefined;

  constructor(entries: readonly TreeEntry[], readLink: (link: string) => string | undefined) {
    this.#entries = new Map(entries.map((entry) => [entry.path, entry]));
    const parents = [...new Set(entries.map(({ path }) => folderOf(path)))];
    this.#folders = new Set([".", ...parents, ...parents.flatMap(ancestorsOf)]);
    this.#readLink = readLink;
  }

  /** All entries below a folder, sorted by path. Symlinks are not followed. */
  list(folder: string): readonly TreeEntry[] {
    return [...this.#entries.values()]
      .filter(({ path }) => isWithin(path, folder))
      .toSorted((a, b) => (a.path < b.path ? -1 : 1));
  }

  resolve(path: string): ResolvedPath {
    const resolved: string[] = [];
    const remaining = segmentsOf(path);
    let hops = 0;
    for (let segment = remaining.shift(); segment !== undefined; segment = remaining.shift()) {
      if (segment !== "..") resolved.push(segment);
      else if (resolved.pop() === undefined) return { kind: "outside" };
      const entry = this.#entries.get(resolved.join("/"));
      if (entry?.kind === "submodule") return { kind: "submodule", entry };
      if (entry?.kind !== "symlink") continue;
      const target = this.#readLink(entry.path) ?? "";
      if (target.startsWith("/")) return { kind: "outside" };
      hops += 1;
      if (hops > LINK_HOPS_MAX) return { kind: "missing" };
      resolved.pop();
      remaining.unshift(...segmentsOf(target));
    }
    return this.#describePath(resolved.join("/") || ".");
  }

  #describePath(path: string): ResolvedPath {
    const entry = this.#entries.get(path);
    if (entry !== undefined) return { kind: "file", entry };
    return this.#folders.has(path) ? { kind: "folder", path } : { kind: "missing" };
  }
}

function segmentsOf(path: string): string[] {
  return path.split("/").filter((segment) => segment !== "" && segment !== ".");
}

/** One entry of a Git tree. */
export interface TreeEntry {
  /** Path from the repository's root. */
  readonly path: string;
  readonly kind: "file" | "symlink" | "submodule";
  /** The blob's (or, for a submodule, the commit's) object id. */
  readonly oid: string;
  /** For a submodule in a working tree: its entries. Empty if it is not checked out. */
  readonly checkedOut?: readonly TreeEntry[];
}

/** The parent folder of a path, or `.` for the repository's root. */
export function folderOf(path: string): string {
  const slash = path.lastIndexOf("/");
  return slash < 0 ? "." : path.slice(0, slash);
}

export function lastSegmentOf(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}

/** The ancestors of a path, from the deepest to `.`. */
export function ancestorsOf(path: string): readonly string[] {
  const folders: string[] = [];
  for (let current = path; current !== "."; current = folderOf(current)) {
    folders.push(folderOf(current));
  }
  return folders;
}

/** Whether `path` is `folder` or is inside it. */
export function isWithin(path: string, folder: string): boolean {
  return folder === "." || path === folder || path.startsWith(`${folder}/`);
}

/** Removes `./` and leading or trailing slashes. The root is `.`. */
export function normalizeFolder(rawPath: string): string {
  return segmentsOf(rawPath).join("/") || ".";
}

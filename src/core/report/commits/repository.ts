import { ancestorsOf, isWithin, type TreeEntry } from "../../manifests/files/source-tree.ts";

/** Its text is masked. */
export interface KnownCommit {
  readonly id: string;
  readonly parents: readonly string[];
  readonly subject: string;
  readonly author: string;
  /** RFC 3339. Empty if it is unknown. */
  readonly at: string;
}

/** The recent commits of one ref, as far as the agent has fetched it. */
export interface RecentCommits {
  /** By id, the tip first. */
  readonly commits: ReadonlyMap<string, KnownCommit>;
  /** `undefined` if a commit cannot be read. Without `before`, every file is new. */
  compare(before: string | undefined, after: string): Promise<ChangedFiles | undefined>;
}

/** The part of the repository that belongs to a stack. */
export interface StackFiles {
  readonly paths: readonly string[];
  /** The folders of its children. */
  readonly except: readonly string[];
}

/** Where a stack's commits come from. */
export interface StackRepository {
  readonly files: StackFiles;
  /** For a child: the file that declares it, perhaps together with others. */
  readonly declaredIn: string | undefined;
  /** `undefined` for an artifact, before the first fetch, and while Git cannot be read. */
  readRecent(): Promise<RecentCommits | undefined>;
}

/**
 * The files that differ between two commits. Unlike `TreeChanges`, it does not assume the worst of a
 * symlink or an ignore file, because that would show one team's commit to all.
 */
export class ChangedFiles {
  readonly #files: ReadonlySet<string>;
  readonly #folders: ReadonlySet<string>;

  constructor(before: readonly TreeEntry[], after: readonly TreeEntry[]) {
    const [earlier, later] = [before, after].map(
      (tree) => new Map(tree.map(({ oid, path }) => [path, oid])),
    );
    const paths = [...before, ...after].map(({ path }) => path);
    this.#files = new Set(paths.filter((path) => earlier?.get(path) !== later?.get(path)));
    this.#folders = new Set([...this.#files].flatMap((path) => ancestorsOf(path)));
  }

  get size(): number {
    return this.#files.size;
  }

  touch({ except, paths }: StackFiles): boolean {
    return paths.some((path) => {
      // An ancestor that is a file is a submodule.
      if ([path, ...ancestorsOf(path)].some((each) => this.#files.has(each))) return true;
      if (!this.#folders.has(path)) return false;
      return [...this.#files].some(
        (file) => isWithin(file, path) && !except.some((each) => isWithin(file, each)),
      );
    });
  }
}

/** The commit and those that descend from it. */
export function listIncluding({ commits }: RecentCommits, commit: string): ReadonlySet<string> {
  const children = new Map<string, string[]>();
  for (const { id, parents } of commits.values()) {
    for (const parent of parents) children.getOrInsert(parent, []).push(id);
  }
  const found = new Set([commit]);
  // The loop also visits the commits that it adds.
  for (const id of found) for (const child of children.get(id) ?? []) found.add(child);
  return found;
}

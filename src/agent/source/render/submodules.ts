import type { TreeEntry } from "../../../core/manifests/files/source-tree.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { RenderEntry, Renderer } from "../../../ports/renderer.ts";
import type { RenderSource } from "./selection-options.ts";

interface TreeOptions {
  readonly source: Pick<RenderSource, "readRepositoryTree" | "readBytes">;
  readonly renderers: readonly Renderer[];
}

export function attachesSubmodules({ renderers }: Pick<TreeOptions, "renderers">): boolean {
  return renderers.some(({ attachSubmodules }) => attachSubmodules !== undefined);
}

/** A commit's whole tree. If the stack reads submodules, each has its `list`. */
export async function readRenderTree(
  commit: string,
  { source, renderers }: TreeOptions,
): Promise<readonly RenderEntry[]> {
  const entries = await source.readRepositoryTree(commit);
  const attach = renderers.find((each) => each.attachSubmodules)?.attachSubmodules;
  return attach?.(entries, source) ?? entries;
}

/**
 * A commit's whole tree, with the files of each wanted submodule.
 * @throws {RenderError | SourceError} if one of them cannot be read.
 */
export async function readWithSubmodules(
  commit: string,
  options: TreeOptions,
  isWanted: (path: string) => boolean,
): Promise<readonly TreeEntry[]> {
  async function expand(entries: readonly RenderEntry[]): Promise<readonly RenderEntry[]> {
    const lists: (readonly RenderEntry[])[] = [];
    for (const entry of entries) {
      lists.push(entry.list && isWanted(entry.path) ? await expand(await entry.list()) : [entry]);
    }
    return lists.flat();
  }
  return expand(await readRenderTree(commit, options));
}

/** One commit, in which the submodules that are asked for are replaced by their files. */
export class ExpandedCommit {
  /** Why each submodule that may not be read was left in place, by path. */
  readonly refusals = new Map<string, string>();
  readonly #commit: string;
  readonly #options: TreeOptions & { readonly source: RenderSource };
  #entries: readonly RenderEntry[] | undefined;

  constructor(commit: string, options: TreeOptions & { readonly source: RenderSource }) {
    this.#commit = commit;
    this.#options = options;
  }

  /** Serves the commit as it is expanded now. Its `readTree` may list more than the stack's path. */
  openSource(): RenderSource {
    const { source } = this.#options;
    const entries = this.#entries;
    if (entries === undefined) return source;
    const readers = new Map(entries.flatMap(({ oid, read }) => (read ? [[oid, read]] : [])));
    return {
      readTree: async () => entries,
      readRepositoryTree: async () => entries,
      findFile: async (_, path) =>
        entries.find((each) => each.path === path && each.kind === "file"),
      readBytes: async (oid) => readers.get(oid)?.() ?? source.readBytes(oid),
    };
  }

  /**
   * @returns whether anything changed.
   * @throws {SourceError} if a submodule is allowed, but cannot be fetched.
   */
  async expand(links: readonly Pick<TreeEntry, "path">[]): Promise<boolean> {
    const paths = new Set(links.map(({ path }) => path).filter((each) => !this.refusals.has(each)));
    if (paths.size === 0) return false;
    const earlier = this.#entries ?? (await readRenderTree(this.#commit, this.#options));
    const lists = new Map<RenderEntry, readonly RenderEntry[]>();
    for (const link of earlier.filter(({ path, list }) => list !== undefined && paths.has(path))) {
      lists.set(link, await this.#list(link));
    }
    this.#entries = earlier.flatMap((entry) => lists.get(entry) ?? entry);
    return lists.size > 0;
  }

  async #list(link: RenderEntry): Promise<readonly RenderEntry[]> {
    try {
      return (await link.list?.()) ?? [link];
    } catch (error) {
      if (!(error instanceof RenderError)) throw error;
      if (error.isTransient) throw new SourceError("not-found", error.message, error);
      this.refusals.set(link.path, `${error.problem.what}; expected ${error.problem.expected}`);
      return [link];
    }
  }
}

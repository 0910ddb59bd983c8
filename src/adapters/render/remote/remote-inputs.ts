import type { PublishedChart } from "../../../core/manifests/render/settings.ts";
import {
  UnpinnedError,
  type UnpinnedInput,
  unpinnedKeyOf,
} from "../../../core/manifests/render/unpinned.ts";
import type { RenderContext } from "../../../ports/renderer.ts";
import type { TreeFile } from "../build/tree.ts";
import type { Downloads } from "./downloads.ts";
import type { Repositories } from "./repositories.ts";

export interface RemoteTools {
  readonly downloads: Downloads;
  readonly dependenciesFrom: (repository: string) => Downloads;
  readonly repositories: Repositories;
  readonly allowsUnpinned: boolean;
  /** Called before an unpinned input is resolved. */
  readonly onUnpinned?: (() => void) | undefined;
  /** Asks a dependency's repository for the newest version in its range. */
  readonly resolveRange: (chart: PublishedChart, where: string) => Promise<string>;
}

/** Asks the input's server what it resolves to now. */
export async function resolveUnpinned(
  { kind, repository, name, range }: UnpinnedInput,
  where: string,
  { downloads, repositories, resolveRange }: RemoteTools,
): Promise<string> {
  if (kind === "chart") return resolveRange({ repository, name, version: range }, where);
  if (kind === "file") return downloads.resolveFile(repository, where);
  return repositories.withMovingRef(branchOf(repository, range), where, async (each) =>
    each.findTip(),
  );
}

/** A branch gets its full name, because one such as `1.x` would otherwise be read as a range. */
function branchOf(url: string, ref: string): { readonly url: string; readonly ref: string } {
  return { url, ref: /^(?:HEAD$|refs\/)/.test(ref) ? ref : `refs/heads/${ref}` };
}

/**
 * What the files of one build download. An unpinned input gets its version from `helm.unpinned`, and from
 * its server only if it is new.
 */
export class RemoteInputs {
  /** What the unpinned inputs have resolved to so far. */
  readonly versions: string[] = [];
  readonly #tools: RemoteTools;
  readonly #context: Pick<RenderContext, "helm" | "onUnpinned">;

  constructor(tools: RemoteTools, context: Pick<RenderContext, "helm" | "onUnpinned">) {
    this.#tools = tools;
    this.#context = context;
  }

  async chart(
    chart: PublishedChart,
    where: string,
  ): Promise<{ readonly version: string; readonly file: TreeFile }> {
    const { repository, name } = chart;
    const input = { kind: "chart", repository, name, range: chart.version || "*" } as const;
    return this.#open(input, where, async (version = chart.version) => ({
      version,
      file: this.#tools.dependenciesFrom(repository).chart({ ...chart, version }, where),
    }));
  }

  async file(url: string, where: string): Promise<TreeFile> {
    const input = { kind: "file", repository: url, name: "file", range: "" } as const;
    return this.#open(input, where, async (digest) =>
      this.#tools.downloads.file(url, where, digest),
    );
  }

  async base(
    { url, ref }: { readonly url: string; readonly ref: string },
    where: string,
  ): ReturnType<Repositories["openTagOrCommit"]> {
    const { repositories } = this.#tools;
    const input = { kind: "base", repository: url, name: "base", range: ref || "HEAD" } as const;
    return this.#open(input, where, async (commit) =>
      commit === undefined
        ? repositories.openTagOrCommit({ url, ref }, where)
        : repositories.withMovingRef(branchOf(url, input.range), where, async (source) => ({
            tree: await repositories.openTree(url, source, commit),
            commit,
          })),
    );
  }

  /** @param open Without a version, it opens the input as it is written, or throws `UnpinnedError`. */
  async #open<Result>(
    input: UnpinnedInput,
    where: string,
    open: (version?: string) => Promise<Result>,
  ): Promise<Result> {
    if (!this.#tools.allowsUnpinned) return open();
    const { helm, onUnpinned } = this.#context;
    const known = helm.unpinned?.find((each) => unpinnedKeyOf(each) === unpinnedKeyOf(input));
    try {
      if (known === undefined) return await open();
    } catch (error) {
      if (!(error instanceof UnpinnedError)) throw error;
      this.#tools.onUnpinned?.();
    }
    const version = known?.version ?? (await resolveUnpinned(input, where, this.#tools));
    this.versions.push(version);
    onUnpinned?.({ ...input, version });
    return open(version);
  }
}

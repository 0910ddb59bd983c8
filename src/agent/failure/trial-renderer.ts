import type { TreeEntry } from "../../core/manifests/files/source-tree.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { CheckOutOptions } from "../source/checkout.ts";
import { type ParsedContent, readContent } from "../source/render/content.ts";
import { openSourceCache } from "../source/render/source-cache.ts";
import { StackRenderer, toRenderable } from "../source/stack-renderer.ts";
import type { RegisteredStack } from "../stacks/registry.ts";

/** The entries of a repository by path. */
export type EntriesByPath = ReadonlyMap<string, TreeEntry>;

/** Renders uncommitted file trees, with the settings and inputs of a running stack. */
export class TrialRenderer {
  readonly #options: CheckOutOptions;
  readonly #uncommittedTexts: ReadonlyMap<string, string>;
  readonly #commit: string;
  #renderCount = 0;

  /** @param uncommittedTexts File contents that are not in Git, by the `oid` of their entries. */
  constructor(
    { setup, source: { inputs } }: RegisteredStack,
    repository: { readonly source: SourcePort; readonly commit: string },
    uncommittedTexts: ReadonlyMap<string, string>,
  ) {
    const { source, commit } = repository;
    this.#options = new StackRenderer(toRenderable(setup, source), {
      kind: "trial",
      inputs: inputs.current,
      running: inputs.activeOptions,
    }).options;
    this.#uncommittedTexts = uncommittedTexts;
    this.#commit = commit;
  }

  get renderCount(): number {
    return this.#renderCount;
  }

  /** @throws {AgentError} */
  async render(tree: EntriesByPath): Promise<ParsedContent> {
    const { source, variables } = this.#options;
    const entries = [...tree.values()];
    const trialSource: SourcePort = {
      findTip: async () => this.#commit,
      readTree: async () => entries,
      readRepositoryTree: async () => entries,
      findFile: async (_, path) => (tree.get(path)?.kind === "file" ? tree.get(path) : undefined),
      readBytes: async (oid) => {
        const text = this.#uncommittedTexts.get(oid);
        return text === undefined ? source.readBytes(oid) : Buffer.from(text);
      },
      readText: async (oid) => this.#uncommittedTexts.get(oid) ?? source.readText(oid),
      readCommit: async () => source.readCommit(this.#commit),
      relate: async () => "unknown",
      watch: () => () => undefined,
      close: async () => undefined,
    };
    this.#renderCount += 1;
    const values = variables?.ok === true ? variables.value : undefined;
    // Use an empty failure cache: some of its keys name the commit, which all trials share.
    const cache = { ...this.#options.cache, failures: openSourceCache().failures };
    return readContent(this.#commit, { ...this.#options, cache, source: trialSource }, values);
  }
}

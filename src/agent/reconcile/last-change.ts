import { entriesInFootprint } from "../../core/manifests/files/footprint.ts";
import { normalizeFolder } from "../../core/manifests/files/source-tree.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import type { StackStatus } from "../../core/report/documents/status-document.ts";
import { hasTipFailed } from "../../core/target/target.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { digestDeclarations } from "../source/revision-content.ts";
import type { SourceTracker } from "../source/tracker.ts";

interface Deps {
  readonly setup: StackSetup;
  readonly source: SourceTracker;
  readonly registry: {
    get(name: string): { readonly source: Pick<SourceTracker, "desired"> } | undefined;
  };
}

/**
 * Tracks which commit of its parent last changed a child. The child's own commit does not show that: it
 * moves at a restart, and with every commit while the child is invalid or pinned.
 */
export class LastChange {
  readonly #deps: Deps;
  #status: StackStatus["lastChange"];
  #checked: { readonly tip: string; readonly result: unknown } | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  get status(): StackStatus["lastChange"] {
    return this.#status;
  }

  /** `undefined` until the tip has been rendered, or has failed to. */
  get commit(): string | undefined {
    return this.#checked?.tip === this.#deps.source.tip ? this.#status?.commit : undefined;
  }

  restore(status: StackStatus | undefined): void {
    [this.#status, this.#checked] = [status?.lastChange, undefined];
  }

  /** Call it after each activation. */
  async update(): Promise<void> {
    const { setup, source } = this.#deps;
    const { problems, target, tip, tipRevision } = source;
    const result = problems.length === 0 ? tipRevision : undefined;
    const isChecked = this.#checked?.tip === tip && this.#checked.result === result;
    const commit = this.#parentCommit;
    if (commit === undefined || tip === "" || isChecked) return;
    if (result === undefined && !hasTipFailed(target.tip)) return;
    const content = result ? this.#listDigests(result) : await this.#listFiles(tip);
    const digest = setup.ports.digest(JSON.stringify(content)).slice(-16);
    if (digest !== this.#status?.digest) this.#status = { commit, digest };
    this.#checked = { tip, result };
  }

  get #parentCommit(): string | undefined {
    const { registry, setup, source } = this.#deps;
    const { parent } = setup.config;
    if (parent === undefined) return undefined;
    return parent.sharesCommit ? source.tip : registry.get(parent.name)?.source.desired?.revision;
  }

  #listDigests({
    declarations,
    desired,
  }: NonNullable<SourceTracker["tipRevision"]>): readonly unknown[] {
    const { setup, source } = this.#deps;
    return [
      source.loader.digestContent(desired),
      declarations && digestDeclarations(declarations, setup.ports.digest),
    ];
  }

  /** The files, and the places of the errors, stand in for the objects of a commit that cannot be rendered. */
  async #listFiles(commit: string): Promise<readonly string[]> {
    const { setup, source } = this.#deps;
    const paths = [normalizeFolder(setup.config.source.path), ...(source.active?.footprint ?? [])];
    try {
      const places = source.problems.map(({ where }) => where);
      const tree = await setup.ports.source.readRepositoryTree(commit);
      return [
        ...places,
        ...entriesInFootprint(paths, tree).map(({ path, oid }) => `${path} ${oid}`),
      ];
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      // The commit may have changed them.
      return [commit];
    }
  }
}

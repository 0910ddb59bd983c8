import { declaresChildren, type StackTree } from "../../core/config/children/tree.ts";
import { entriesInFootprint } from "../../core/manifests/files/footprint.ts";
import { normalizeFolder } from "../../core/manifests/files/source-tree.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import { formatTime } from "../../core/model/base/time.ts";
import type { StackStatus } from "../../core/report/documents/status-document.ts";
import { hasTipFailed } from "../../core/target/target.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { digestDeclarations } from "../source/revision-content.ts";
import type { SourceTracker } from "../source/tracker.ts";

interface Deps {
  readonly setup: StackSetup;
  readonly source: SourceTracker;
  readonly state: { readonly allowsWrites: boolean };
  readonly registry: {
    readonly children: {
      readonly tree: Pick<StackTree, "children">;
      feedOf(name: string): { readonly record: { readonly commit: string } };
    };
  };
}

/**
 * Tracks which commit of its parent last changed a child. The child's own commit does not show that: it
 * moves at a restart, and with every commit while the child is invalid or pinned. Likewise, it tracks which
 * commit last changed a parent's own objects.
 */
export class LastChange {
  readonly #deps: Deps;
  #status: StackStatus["lastChange"];
  #own: StackStatus["lastOwnChange"];
  /** The active revision from which `#own` was computed. */
  #ownChecked: SourceTracker["active"];
  #checked: { readonly tip: string; readonly result: unknown } | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  get status(): StackStatus["lastChange"] {
    return this.#status;
  }

  get own(): StackStatus["lastOwnChange"] {
    return this.#own;
  }

  /** `undefined` until the tip has been rendered, or has failed to. */
  get commit(): string | undefined {
    return this.#checked?.tip === this.#deps.source.tip ? this.#status?.commit : undefined;
  }

  restore(status: StackStatus | undefined): void {
    this.#status = status?.lastChange;
    this.#own = status?.lastOwnChange;
  }

  /** Call it after each activation. */
  async update(): Promise<void> {
    await this.#updateOwn();
    await this.#updateAsChild();
  }

  /** It follows the active revision, so a change that was held belongs to the commit that deploys it. */
  async #updateOwn(): Promise<void> {
    const { registry, setup, source, state } = this.#deps;
    const { active } = source;
    if (!declaresChildren(setup.config) || active === undefined) return;
    if (active === this.#ownChecked) return;
    const { desired } = active;
    const { isComplete, rejected } = registry.children.tree.children.get(setup.config.name) ?? {};
    // A rejected declaration belongs to no child, so it counts as part of the parent.
    const unread =
      isComplete === false ? [rejected, await this.#listOwnFiles(desired.revision)] : [];
    const digest = this.#digest([source.loader.digestContent(desired), unread]);
    if (digest !== this.#own?.digest) {
      this.#own = state.allowsWrites ? { commit: desired.revision, digest } : undefined;
    }
    this.#ownChecked = this.#own && active;
  }

  async #updateAsChild(): Promise<void> {
    const { setup, source } = this.#deps;
    const { problems, target, tip, tipRevision } = source;
    const result = problems.length === 0 ? tipRevision : undefined;
    const isChecked = this.#checked?.tip === tip && this.#checked.result === result;
    const commit = this.#parentCommit;
    if (commit === undefined || tip === "" || isChecked) return;
    if (result === undefined && !hasTipFailed(target.tip)) return;
    const content = result ? this.#listDigests(result) : await this.#listOwnFiles(tip);
    // While a parent is invalid or pinned, its descendants do not get the commits that change them.
    const descendants = await this.#listFiles(tip, this.#listPathsBelow(setup.config.name));
    const digest = this.#digest([...content, ...descendants]);
    const seenAt = formatTime(setup.ports.clock.now());
    if (digest !== this.#status?.digest) this.#status = { commit, digest, seenAt };
    this.#checked = { tip, result };
  }

  #digest(content: readonly unknown[]): string {
    const { config, ports } = this.#deps.setup;
    // These settings decide whether the same objects roll out.
    const settings = [config.mode, config.dependsOn, config.gates.healthChecks];
    return ports.digest(JSON.stringify([settings, content])).slice(-16);
  }

  get #parentCommit(): string | undefined {
    const { registry, setup, source } = this.#deps;
    const { parent } = setup.config;
    if (parent === undefined) return undefined;
    if (parent.sharesCommit) return source.tip;
    return registry.children.feedOf(parent.name).record.commit || undefined;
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
  async #listOwnFiles(commit: string): Promise<readonly string[]> {
    const { setup, source } = this.#deps;
    const paths = [normalizeFolder(setup.config.source.path), ...(source.active?.footprint ?? [])];
    return [
      ...source.problems.map(({ where }) => where),
      ...(await this.#listFiles(commit, paths)),
    ];
  }

  #listPathsBelow(parent: string): readonly string[] {
    const { stacks = [] } = this.#deps.registry.children.tree.children.get(parent) ?? {};
    return stacks
      .filter((each) => each.parent.sharesCommit)
      .flatMap(({ name, source }) => [normalizeFolder(source.path), ...this.#listPathsBelow(name)]);
  }

  async #listFiles(commit: string, paths: readonly string[]): Promise<readonly string[]> {
    if (paths.length === 0) return [];
    try {
      const tree = await this.#deps.setup.ports.source.readRepositoryTree(commit);
      return entriesInFootprint(paths, tree).map(({ path, oid }) => `${path} ${oid}`);
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      // The commit may have changed them.
      return [commit];
    }
  }
}

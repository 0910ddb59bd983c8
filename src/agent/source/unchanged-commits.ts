import { LRUCache } from "lru-cache";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { listChangedChildren } from "../../core/config/children/newest-declarations.ts";
import { declaresChildren } from "../../core/config/children/tree.ts";
import { WINDOW_TRAILER } from "../../core/config/windows/calendar.ts";
import { normalizeFolder } from "../../core/manifests/files/source-tree.ts";
import { SourceError, tolerate } from "../../core/model/base/errors.ts";
import { hasTrailer } from "../../core/model/base/trailer.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { withDeadline } from "../runtime/timers.ts";
import type { StateStore } from "../state/store.ts";
import type { Checkout } from "./checkout.ts";
import { type CommitWalker, type RecentCommit, readOnce } from "./commit-walker.ts";
import type { Comparer } from "./comparer.ts";
import type { StackInputs } from "./inputs.ts";
import { findChildrenWithChangedDeclaration, haveSameContent } from "./revision-content.ts";
import type { RevisionLoader } from "./revision-loader.ts";

/** How long a slow Git server may delay a pass. */
const HISTORY_WAIT_MS = 15_000;
const COMPARISONS_MAX = 100;

interface Stack {
  readonly source: {
    readonly tip: string;
    readonly active: Checkout | undefined;
    readonly tipRevision: Checkout | undefined;
    readonly tipDeclarations: Checkout["declarations"];
    readonly problems: readonly unknown[];
    readonly inputs: Pick<StackInputs, "current">;
    readonly loader: Pick<RevisionLoader, "digestContent">;
    readonly pins: { readonly comparer: Comparer; readonly unchanged: UnchangedCommits };
  };
  readonly state: Pick<StateStore, "rollouts">;
}

interface Stacks {
  readonly commitWalker: CommitWalker;
  readonly children: { hasRendered(stack: StackConfig, commit: string): boolean };
  get(name: string): Stack | undefined;
}

interface Comparison {
  /** The stack's name if its own objects differ, and the children whose declarations do. */
  readonly changed: readonly string[];
  /** Whether every declaration of the earlier commit could be read. */
  readonly isComplete: boolean;
  /** The children that only one of the commits is known to declare, if either is invalid. */
  readonly unread?: readonly string[];
}

interface StackAtCommit {
  readonly commit: string;
  /** The digest of the stack's objects, as a rollout's record has it. */
  readonly content: string;
}

type Verdict = "same" | "changed" | "unknown";

/**
 * Finds the commits since the last one that changed a parent's own objects, or a child's objects or
 * declaration. A trailer, a confirmation or an approval at any of them still applies to that stack. It reads
 * Git's history, so ask only for a stack that would otherwise be held.
 */
export class UnchangedCommits {
  /** The result of `readHeld`. */
  held: readonly { readonly message: string; readonly changed: readonly string[] }[] = [];
  readonly #setup: StackSetup;
  readonly #stacks: Stacks;
  readonly #stack: Stack;
  /** Created at the first use, because most stacks never compare. */
  #comparisons: LRUCache<string, Promise<Comparison | "invalid" | undefined>> | undefined;

  constructor(setup: StackSetup, stacks: Stacks, stack: Stack) {
    this.#setup = setup;
    this.#stacks = stacks;
    this.#stack = stack;
  }

  /** The commits up to `head`, newest first. Empty for a stack without a family, or if Git fails. */
  async readRecent(head: string): Promise<readonly RecentCommit[]> {
    const { config, ports, previewedPrunes } = this.#setup;
    // The merge that a pull request's preview plans has no history.
    if (previewedPrunes !== undefined || !(config.parent || declaresChildren(config))) return [];
    const limit = { timeoutMs: HISTORY_WAIT_MS, signal: new AbortController().signal };
    const read = async () => this.#stacks.commitWalker.listRecent(this.#source, head);
    return (await withDeadline(ports.clock, limit, read).catch(tolerate(SourceError))) ?? [];
  }

  /**
   * The wanted commits at which the stack was as at `commit`, newest first.
   * @throws {ClusterError}
   */
  async find(
    { commit, content }: StackAtCommit,
    isWanted: (commit: RecentCommit, index: number, all: readonly RecentCommit[]) => boolean,
  ): Promise<readonly RecentCommit[]> {
    const recent = await this.readRecent(this.#findHead(commit));
    const wanted = recent.filter(isWanted);
    if (wanted.length === 0) return [];
    const { rollouts } = this.#stack.state;
    const index = rollouts.findIndex((each) => each.content !== content);
    const before = rollouts[index]?.commit;
    const ids = new Set([...recent.map(({ id }) => id), ...(before ? [before] : [])]);
    const unchanged = (await this.#walk([...ids]).catch(tolerate(SourceError))) ?? [];
    // If Git does not explain the last change, an input made it. Earlier commits knew nothing of that.
    const isUnexplained = unchanged.includes(before ?? "");
    const sinceMs = isUnexplained ? Date.parse(rollouts[index - 1]?.start ?? "") : -Infinity;
    const found = wanted.filter(
      ({ id, committedAtMs }) => unchanged.includes(id) && committedAtMs > sinceMs,
    );
    const { config, isDeclaredAlike } = this.#setup;
    if (isDeclaredAlike === undefined || !this.isAlone) return found;
    const checks = found.map(async ({ id }) => id === recent[0]?.id || isDeclaredAlike(config, id));
    const areAlike = await Promise.all(checks);
    return found.filter((_, position) => areAlike[position]);
  }

  /** The newest commit with an unused override of a window, if the stack is unchanged since. @throws {ClusterError} */
  async findWindowOverride(at: StackAtCommit): Promise<RecentCommit | undefined> {
    const { name, parent } = this.#setup.config;
    const { rollouts } = this.#stack.state;
    // An ancestor's trailer was not meant for a release that the stack has rolled back.
    const isUndone = rollouts[0]?.trigger === "rollback" && rollouts[1]?.content === at.content;
    const names = isUndone ? [name] : [name, ...(parent?.lineage ?? [])];
    const started = new Set(rollouts.map(({ commit }) => commit));
    const [found] = await this.find(
      at,
      ({ message }, index, all) =>
        names.some((each) => hasTrailer(message, WINDOW_TRAILER, each)) &&
        all.slice(0, index + 1).every(({ id }) => !started.has(id)),
    );
    return found;
  }

  /** The commit with this prefix, if the stack's tip is active and unchanged since. @throws {ClusterError} */
  async findCommit(prefix: string): Promise<string | undefined> {
    const { active, loader, tip } = this.#stack.source;
    const desired = active?.desired;
    if (desired?.revision !== tip) return undefined;
    const at = { commit: tip, content: loader.digestContent(desired) };
    return (await this.find(at, ({ id }) => id.startsWith(prefix)))[0]?.id;
  }

  /** Reads the commits between `base` and `tip` whose message matches, and what has changed since each. */
  async readHeld(base: string, tip: string, matches: (message: string) => boolean): Promise<void> {
    const held = [];
    for (const { id, message } of await this.readRecent(tip)) {
      if (id === base) break;
      const comparison = id !== tip && matches(message) && (await this.#compare(id, tip));
      if (typeof comparison === "object") held.push({ message, changed: comparison.changed });
    }
    this.held = held;
  }

  /** The stack, followed by the ancestors whose commits it gets. */
  get #chain(): readonly StackConfig[] {
    const chain = [this.#setup.config];
    for (const { parent } of chain) {
      const next = parent?.sharesCommit ? this.#setup.stacks.current.get(parent.name) : undefined;
      if (next !== undefined) chain.push(next);
    }
    return chain;
  }

  /** Whether a command has opened a child without the top-level stack whose commits it gets. */
  get isAlone(): boolean {
    const root = this.#chain.slice(1).find(({ parent }) => parent === undefined);
    return !!root && !!this.#setup.isDeclaredAlike && !this.#stacks.get(root.name);
  }

  /** A removed child is at its parent's commit, which its own repository may not have. */
  get #source(): StackSetup["ports"]["source"] {
    const { config, ports } = this.#setup;
    const parent = config.parent?.isRemoved && this.#stacks.get(config.parent.name);
    return parent ? parent.source.pins.unchanged.#source : ports.source;
  }

  /** A child stays at the last commit that touched it, so an ancestor's tip may be newer. */
  #findHead(commit: string): string {
    const { config } = this.#setup;
    if (commit !== this.#stack.source.tip) return commit;
    const tips = this.#chain.map(({ name }) => this.#stacks.get(name)?.source.tip ?? "");
    return tips.findLast((tip) => this.#stacks.children.hasRendered(config, tip)) ?? commit;
  }

  /** Follows commits, newest first, until one differs from the first. It skips those that leave this in doubt. */
  async #walk([head = "", ...commits]: readonly string[]): Promise<readonly string[]> {
    const unchanged = [head];
    const chain = this.#chain;
    const verdicts = new Map<StackConfig, Verdict>();
    for (const [index, earlier] of commits.entries()) {
      const range = [earlier, commits[index - 1] ?? head] as const;
      for (const [level, config] of chain.entries()) {
        const verdict = await this.#judge(config, chain[level - 1], range, head);
        if (verdict === "changed") return unchanged;
        if (verdict !== undefined) verdicts.set(config, verdict);
      }
      if (![...verdicts.values()].includes("unknown")) unchanged.push(earlier);
    }
    return unchanged;
  }

  /**
   * Compares a stack's objects, or its declaration of `child`, at the start of `range` with those at `head`.
   * @returns `undefined` if the range touches none of the stack's files.
   */
  async #judge(
    config: StackConfig,
    child: StackConfig | undefined,
    range: readonly [string, string],
    head: string,
  ): Promise<Verdict | undefined> {
    const stack = child ? this.#stacks.get(config.name) : this.#stack;
    const paths = this.#listPaths(stack, child);
    if (!(await this.#stacks.commitWalker.differ(this.#source, range, paths))) return undefined;
    if (stack === undefined) return "changed";
    const comparison = await stack.source.pins.unchanged.#compare(
      range[0],
      child ? findDeclaringCommit(stack, child, head) : head,
    );
    const verdict = verdictOf(comparison, config, child);
    if (verdict !== "same" || !child?.parent?.isRemoved || isComplete(comparison)) return verdict;
    // The unreadable part did not declare a removed child if its file was already as it is now.
    const since = [range[0], head] as const;
    const differs = await this.#stacks.commitWalker.differ(
      this.#source,
      since,
      listDeclaringPaths(child),
    );
    return differs ? "unknown" : "same";
  }

  #listPaths(stack: Stack | undefined, child: StackConfig | undefined): readonly string[] {
    const { active, tipRevision } = stack?.source ?? {};
    // A command may open a child without its parent. It goes by the declaring file, and `find` checks the rest.
    const unknown = !stack && (this.#setup.term === undefined || this.isAlone) ? [] : ["."];
    return [
      ...(active?.footprint ?? unknown),
      ...(tipRevision?.footprint ?? []),
      ...listDeclaringPaths(child),
    ];
  }

  /** `undefined` if a commit cannot be rendered for now. The children of a parent share its results. */
  async #compare(before: string, after: string): Promise<Comparison | "invalid" | undefined> {
    const { inputs, pins } = this.#stack.source;
    const compare = async (): Promise<Comparison | "invalid" | undefined> => {
      const earlier = await pins.comparer.render(before, inputs.current);
      const later = await pins.comparer.render(after, inputs.current);
      if (earlier === "invalid" || later === "invalid") return this.#compareReadable(before, after);
      if (typeof earlier === "string" || typeof later === "string") return undefined;
      const isSame = haveSameContent({ ...later, desired: earlier.desired }, later);
      const children = findChildrenWithChangedDeclaration(earlier, later);
      const changed = isSame ? children : [this.#setup.config.name, ...children];
      return { changed, isComplete: earlier.declarations?.isComplete !== false };
    };
    const key = `${before} ${after}`;
    this.#comparisons ??= new LRUCache({ max: COMPARISONS_MAX });
    const comparison = await readOnce(this.#comparisons, key, compare);
    if (comparison === undefined) this.#comparisons.delete(key);
    return comparison;
  }

  /** Children follow the commits that their parent rejects, with the declarations that can be read there. */
  async #compareReadable(before: string, after: string): Promise<Comparison | "invalid"> {
    const { inputs, pins } = this.#stack.source;
    const earlier = await pins.comparer.readDeclarations(before, inputs.current);
    const later = earlier && (await pins.comparer.readDeclarations(after, inputs.current));
    if (earlier === undefined || later === undefined) return "invalid";
    const differing = listChangedChildren(earlier, later);
    const unread = differing.filter((name) => !declares(earlier, name) || !declares(later, name));
    const changed = [
      this.#setup.config.name,
      ...differing.filter((name) => !unread.includes(name)),
    ];
    return { changed, unread, isComplete: earlier.isComplete };
  }
}

function declares(declarations: Checkout["declarations"], child: string): boolean {
  return declarations?.children.some(({ name }) => name === child) === true;
}

/** A child whose declaration an invalid tip lacks runs that of its parent's last good revision. */
function findDeclaringCommit({ source }: Stack, { name }: StackConfig, head: string): string {
  const isUnread = source.problems.length > 0 && !declares(source.tipDeclarations, name);
  return isUnread ? (source.active?.desired.revision ?? head) : head;
}

function isComplete(comparison: Comparison | "invalid" | undefined): boolean {
  return typeof comparison === "object" && comparison.isComplete;
}

/** A folder declares a child by its existence. */
function listDeclaringPaths(child: StackConfig | undefined): readonly string[] {
  if (child?.parent === undefined) return [];
  const { file, isRemoved } = child.parent;
  return isRemoved ? [file, normalizeFolder(child.source.path)] : [file];
}

function verdictOf(
  comparison: Comparison | "invalid" | undefined,
  config: StackConfig,
  child: StackConfig | undefined,
): Verdict {
  if (comparison === "invalid") return child ? "unknown" : "changed";
  if (!comparison || comparison.changed.includes((child ?? config).name)) return "changed";
  return child && comparison.unread?.includes(child.name) ? "unknown" : "same";
}

import { isRejected, type LoggedChange, listChangesUpTo } from "../../core/changes/log.ts";
import { changesItself } from "../../core/changes/own-changes.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { WINDOW_TRAILER } from "../../core/config/windows/calendar.ts";
import { SourceError, tolerate } from "../../core/model/base/errors.ts";
import { hasTrailer } from "../../core/model/base/trailer.ts";
import type { Checkout } from "../../core/revisions/checkout.ts";
import { STACK_PREFIX } from "../../core/state/status/rollout-record.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { withDeadline } from "../runtime/timers.ts";
import type { StateStore } from "../state/store.ts";
import type { CommitWalker, RecentCommit } from "./commit-walker.ts";
import type { ChangeTracker } from "./tracker.ts";

/** How long a slow Git server may delay a pass. */
const HISTORY_WAIT_MS = 15_000;

interface Stack {
  readonly setup: Pick<StackSetup, "ports">;
  readonly source: {
    readonly tip: string;
    readonly active: Checkout | undefined;
    readonly changes: Pick<ChangeTracker, "log">;
  };
  readonly state: Pick<StateStore, "rollouts">;
}

interface Stacks {
  readonly commitWalker: CommitWalker;
  readonly children: { hasRendered(stack: StackConfig, commit: string): boolean };
  get(name: string): Stack | undefined;
}

/**
 * Finds the commits since the last change of a parent's own objects, or of a child. A trailer, a confirmation
 * or an approval at any of them still applies to that stack. It reads Git's history, so ask only for a stack
 * that would otherwise be held.
 */
export class UnchangedCommits {
  /** The result of `readHeld`. */
  held: readonly { readonly message: string; readonly changed: readonly string[] }[] = [];
  readonly #setup: StackSetup;
  readonly #stacks: Stacks;
  readonly #stack: Stack;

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
    // A removed child is at its parent's commit, which its own repository may not have.
    const parent = config.parent?.isRemoved && this.#stacks.get(config.parent.name);
    const { source } = parent ? parent.setup.ports : ports;
    const limit = { timeoutMs: HISTORY_WAIT_MS, signal: new AbortController().signal };
    const read = async () => this.#stacks.commitWalker.listRecent(source, head);
    return (await withDeadline(ports.clock, limit, read).catch(tolerate(SourceError))) ?? [];
  }

  /** The commits at which the stack was as at `commit`, newest first. */
  async list(commit: string): Promise<readonly RecentCommit[]> {
    const { name } = this.#setup.config;
    const recent = await this.readRecent(this.#findHead(commit));
    const changes = this.#listChanges(commit).filter((each) => changesItself(each, name));
    const [last] = changes;
    if (last === undefined) return recent.slice(0, 1);
    const { commit: first } = changes.find(({ isInput }) => isInput !== true) ?? {};
    const index = recent.findIndex(({ id }) => id === first);
    const since = index < 0 ? recent : recent.slice(0, index + 1);
    // A commit knows nothing of a later input.
    const sinceMs = last.isInput === true || index < 0 ? Date.parse(last.seenAt) : -Infinity;
    return since.filter(({ committedAtMs }) => committedAtMs > sinceMs);
  }

  /** The newest commit with an unused override of a window, if the stack is unchanged since. */
  async findWindowOverride(commit: string, content: string): Promise<RecentCommit | undefined> {
    const { name, parent } = this.#setup.config;
    const { rollouts } = this.#stack.state;
    // An ancestor's trailer was not meant for a release that the stack has rolled back.
    const isUndone = rollouts[0]?.trigger === "rollback" && rollouts[1]?.content === content;
    const names = isUndone ? [name] : [name, ...(parent?.lineage ?? [])];
    for (const each of await this.list(commit)) {
      if (rollouts.some((record) => record.commit === each.id)) break;
      if (names.some((stack) => hasTrailer(each.message, WINDOW_TRAILER, stack))) return each;
    }
    return undefined;
  }

  /** The commit with this prefix, if the stack's tip is active and unchanged since. */
  async findCommit(prefix: string): Promise<string | undefined> {
    const { active, tip } = this.#stack.source;
    if (active?.desired.revision !== tip) return undefined;
    return (await this.list(tip)).find(({ id }) => id.startsWith(prefix))?.id;
  }

  /** Reads the commits between `base` and `tip` whose message matches, and the children whose declaration has changed since each. */
  async readHeld(base: string, tip: string, matches: (message: string) => boolean): Promise<void> {
    // Only a child's own log tells whether a change of its files has changed it.
    const changes = this.#listChanges(tip)
      .filter(({ only }) => only !== "children")
      .filter((each) => each.objects ?? !isRejected(each));
    const held = [];
    const changed: string[] = [];
    for (const { id, message } of await this.readRecent(tip)) {
      if (id === base) break;
      if (id !== tip && matches(message)) held.push({ message, changed: [...changed] });
      const { more, objects } = changes.find(({ commit }) => commit === id) ?? { objects: [] };
      if (objects === undefined || more !== undefined) break;
      changed.push(...objects.map((each) => each.id.replace(STACK_PREFIX, "")));
    }
    this.held = held;
  }

  #listChanges(commit: string): readonly LoggedChange[] {
    const { log } = this.#stack.source.changes;
    return log ? listChangesUpTo(log, commit) : [];
  }

  /** A child stays at the last commit that touched it, so an ancestor's tip may be newer. */
  #findHead(commit: string): string {
    const { config } = this.#setup;
    if (commit !== this.#stack.source.tip) return commit;
    const tips = listCommitChain(this.#setup).map((it) => this.#stacks.get(it.name)?.source.tip);
    return tips.findLast((tip) => this.#stacks.children.hasRendered(config, tip ?? "")) ?? commit;
  }
}

/** The stack, followed by the ancestors whose commits it gets. */
export function listCommitChain({
  config,
  stacks,
}: Pick<StackSetup, "config" | "stacks">): readonly StackConfig[] {
  const chain = [config];
  for (const { parent } of chain) {
    const next = parent?.sharesCommit ? stacks.current.get(parent.name) : undefined;
    if (next !== undefined) chain.push(next);
  }
  return chain;
}

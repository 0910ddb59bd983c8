import { profileOf } from "../../core/catalogue/profiles/profiles.ts";
import { isPlainFolder } from "../../core/children/declarations/plain-folders.ts";
import { mayDeclareProjects } from "../../core/compat/argocd/project.ts";
import { rootNameOf, type StackConfig } from "../../core/config/agent-config.ts";
import { environmentKeyOf, isForeignEnvironment } from "../../core/config/environments/settings.ts";
import { descendsFrom } from "../../core/config/stack-set.ts";
import { entriesInFootprint, type TreeChanges } from "../../core/manifests/files/footprint.ts";
import { Index } from "../../core/model/base/collections.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { StackPorts } from "../runtime/setup.ts";
import { Timer } from "../runtime/timers.ts";
import { Trigger } from "../runtime/trigger.ts";
import { FileSearch } from "./file-search.ts";
import { commitFor } from "./parent-record.ts";
import type { StackLookup } from "./removal-holds.ts";

/** If no stack has read its commit for this long, the waiting children plan, and report what holds them. */
const STALL_MS = 2_000;

interface Wait {
  readonly stack: StackConfig;
  readonly ended: Promise<void>;
  readonly end: () => void;
  readonly timer: Timer;
}

/**
 * The stacks that have not read their first commit, and so may still have the AppProject `default`, `argocd-cm`
 * or a cluster Secret. None of those need be in Git, so an Application waits only for such a stack.
 */
export class StartingRelatives {
  /** By the name of an AppProject: the stacks in whose files a search has found it. */
  readonly declarersInGit = new Index<string>();
  readonly #lookup: StackLookup;
  readonly #listUnread = memoize(({ parents }: ReturnType<StackLookup["index"]>) =>
    parents.filter((each) => this.#isUnread(each)),
  );
  /** The stacks for which a search has ended. */
  readonly #searched = new WeakSet<StackConfig>();
  /** What is known of a new child's files at the commit with which it starts. */
  readonly #searches = new WeakMap<StackConfig, { commit: string; declaresNothing: boolean }>();
  /** By top-level stack and environment. */
  readonly #waits = new Map<string, Wait>();

  constructor(lookup: StackLookup) {
    this.#lookup = lookup;
  }

  /** Names a stack for which an Application must wait. */
  findAwaited(stack: StackConfig): string | undefined {
    const { recordOf, tree } = this.#lookup;
    const { isComplete = true } = tree().toolObjects ?? {};
    if (isComplete || !profileOf(stack).hasProject) return undefined;
    return this.#findUnread(
      stack,
      (each) => !recordOf(each.name).hasFirstResult && !this.#declaresNothing(each),
    );
  }

  /** Names an unread stack that `declarersInGit` may still lack. */
  findUnsearched(stack: StackConfig): string | undefined {
    return this.#findUnread(
      stack,
      (each) =>
        !this.#searched.has(each) &&
        each.name !== stack.name &&
        this.#lookup.running(each.parent?.name ?? "") !== undefined &&
        Boolean(this.#firstCommitOf(each)),
    );
  }

  #findUnread(stack: StackConfig, isWanted: (each: StackConfig) => boolean): string | undefined {
    // Stacks start in order, so the name seldom changes.
    return this.#listUnread(this.#lookup.index()).findLast(
      (each) =>
        isWanted(each) &&
        this.#isUnread(each) &&
        rootNameOf(each) === rootNameOf(stack) &&
        !isForeignEnvironment(each, stack),
    )?.name;
  }

  #isUnread({ name, parent }: StackConfig): boolean {
    return parent?.invalid === undefined && this.#lookup.recordOf(name).declarations === undefined;
  }

  /** Searches a stack and its unread siblings in the background. */
  searchSiblingsOf(name: string): void {
    const { index, running, tree } = this.#lookup;
    const parent = tree().byName.get(name)?.parent?.name ?? "";
    const { setup } = running(parent) ?? {};
    setup?.background.watch(this.search(index().byParent.get(parent) ?? [], setup.ports, false));
  }

  /**
   * Searches the files of a parent's unread children.
   * @param areNew Whether they have no state, which could make them start with another revision. Then nothing
   * waits for those that declare nothing.
   */
  async search(
    children: readonly StackConfig[],
    ports: StackPorts,
    areNew: boolean,
  ): Promise<void> {
    const wanted = children.flatMap((child) => {
      const commit = this.#firstCommitOf(child);
      if (!commit || this.#searches.get(child)?.commit === commit) return [];
      const search = { commit, declaresNothing: false };
      this.#searches.set(child, search);
      return { child, search };
    });
    const files = new FileSearch(ports);
    // The last ones would take longest to start.
    for (const { child, search } of wanted.toReversed()) {
      if (!this.#isUnread(child)) continue;
      // The path of a published chart is only that of its declaration.
      const { isChartOnly = false } = child.parent ?? {};
      const entries = isChartOnly ? [] : await files.list(search.commit, child.source.path);
      const { mayDeclare, projects } = await files.read(entries);
      for (const project of projects) this.declarersInGit.add(project, child.name);
      search.declaresNothing = areNew && !mayDeclare && isPlainFolder(child, entries);
      this.#searched.add(child);
    }
    if (wanted.length > 0) this.onProgress();
  }

  /** Searches what a commit changes in a parent's running descendants, which may get their first project. */
  async searchChanges(parent: StackConfig, changes: TreeChanges, ports: StackPorts): Promise<void> {
    const { index, running } = this.#lookup;
    if (parent.parent?.sharesCommit === true || !index().byParent.has(parent.name)) return;
    const touched = (index().byRoot.get(rootNameOf(parent)) ?? []).flatMap((each) => {
      if (!descendsFrom(each, parent.name) || !mayDeclareProjects(each)) return [];
      const footprint = running(each.name)?.source.active?.footprint ?? [];
      return changes.touches(footprint) ? { name: each.name, footprint } : [];
    });
    const paths = touched.flatMap(({ footprint }) => footprint);
    const files = new FileSearch(ports);
    for (const entry of entriesInFootprint(paths, changes.entries)) {
      const { projects } = await files.read([entry]);
      if (projects.length === 0) continue;
      for (const { footprint, name } of touched) {
        if (entriesInFootprint(footprint, [entry]).length === 0) continue;
        for (const project of projects) this.declarersInGit.add(project, name);
      }
    }
  }

  /**
   * Resolves once `findAwaited` finds none, or the relatives have stalled. A pass that only finds its stack held
   * would slow them down. This only saves work: the passes decide what may be written.
   */
  async wait(stack: StackConfig, clock: ClockPort): Promise<void> {
    if (this.findAwaited(stack) === undefined) return;
    const group = `${rootNameOf(stack)} ${environmentKeyOf(stack)}`;
    await (this.#waits.get(group) ?? this.#beginWait(group, stack, clock)).ended;
  }

  /** Call it when the tree has changed, or a stack has read its first commit. */
  onProgress(): void {
    for (const { end, stack, timer } of this.#waits.values()) {
      if (this.findAwaited(stack) === undefined) end();
      else timer.set(STALL_MS, end);
    }
  }

  #beginWait(group: string, stack: StackConfig, clock: ClockPort): Wait {
    const timer = new Timer(clock);
    const trigger = new Trigger();
    const end = (): void => {
      timer.stop();
      this.#waits.delete(group);
      trigger.fire();
    };
    const wait = { stack, ended: trigger.wait(), end, timer };
    timer.set(STALL_MS, end);
    this.#waits.set(group, wait);
    return wait;
  }

  #declaresNothing(stack: StackConfig): boolean {
    const search = this.#searches.get(stack);
    return search?.declaresNothing === true && search.commit === this.#firstCommitOf(stack);
  }

  #firstCommitOf({ name, parent }: StackConfig): string | undefined {
    return parent?.sharesCommit
      ? commitFor(this.#lookup.recordOf(parent.name), name, "")
      : undefined;
  }
}

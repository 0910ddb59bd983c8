import type { StackConfig } from "../../core/config/agent-config.ts";
import { isPlainFolder, mayDeclare } from "../../core/config/children/plain-folders.ts";
import { rootNameOf } from "../../core/config/children/tree.ts";
import { environmentKeyOf, isForeignEnvironment } from "../../core/config/environments/settings.ts";
import {
  ancestorsOf,
  normalizeFolder,
  type TreeEntry,
} from "../../core/manifests/files/source-tree.ts";
import { SourceError, tolerate } from "../../core/model/base/errors.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { StackPorts } from "../runtime/setup.ts";
import { Timer } from "../runtime/timers.ts";
import { Trigger } from "../runtime/trigger.ts";
import { TimeSlices } from "../runtime/turns.ts";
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
  readonly #lookup: StackLookup;
  /** What is known of a new child's files at the commit with which it starts. */
  readonly #searches = new WeakMap<StackConfig, { commit: string; declaresNothing: boolean }>();
  /** By top-level stack and environment. */
  readonly #waits = new Map<string, Wait>();

  constructor(lookup: StackLookup) {
    this.#lookup = lookup;
  }

  /** Names a stack for which an Application must wait. */
  findAwaited(stack: StackConfig): string | undefined {
    const { index, recordOf, tree } = this.#lookup;
    const { isComplete = true } = tree().toolObjects ?? {};
    if (stack.parent?.tool?.name !== "argocd" || isComplete) return undefined;
    // Stacks start in order, so the name seldom changes.
    return index().parents.findLast(
      (each) =>
        !this.#declaresNothing(each) &&
        rootNameOf(each) === rootNameOf(stack) &&
        each.parent?.invalid === undefined &&
        !isForeignEnvironment(each, stack) &&
        !recordOf(each.name).hasFirstResult,
    )?.name;
  }

  /**
   * Searches the files of a parent's new children, so that nothing waits for those that declare nothing.
   * @param children They must have no state, which could make them start with another revision.
   */
  async search(children: readonly StackConfig[], { clock, source }: StackPorts): Promise<void> {
    const wanted = children.flatMap((child) => {
      const commit = this.#firstCommitOf(child);
      if (!commit || this.#searches.get(child)?.commit === commit) return [];
      const search = { commit, declaresNothing: false };
      this.#searches.set(child, search);
      return { child, search };
    });
    const slices = new TimeSlices(() => clock.now());
    const trees = new Map<string, ReturnType<typeof indexByFolder>>();
    async function declaresNothing(child: StackConfig, commit: string): Promise<boolean> {
      const tree = trees.get(commit) ?? indexByFolder(await source.readRepositoryTree(commit));
      trees.set(commit, tree);
      const entries = tree.get(normalizeFolder(child.source.path)) ?? [];
      if (!isPlainFolder(child, entries)) return false;
      for (const { oid } of entries) {
        await slices.nextIfOver();
        if (mayDeclare(new TextDecoder().decode(await source.readBytes(oid)))) return false;
      }
      return true;
    }
    // The last ones would take longest to start.
    for (const { child, search } of wanted.toReversed()) {
      if (this.#lookup.recordOf(child.name).hasFirstResult) continue;
      const result = await declaresNothing(child, search.commit).catch(tolerate(SourceError));
      search.declaresNothing = result === true;
    }
    if (wanted.length > 0) this.onProgress();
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

/** The entries below each folder. */
function indexByFolder(entries: readonly TreeEntry[]): ReadonlyMap<string, readonly TreeEntry[]> {
  const index = new Map<string, TreeEntry[]>();
  for (const entry of entries) {
    for (const folder of ancestorsOf(entry.path)) {
      const below = index.get(folder) ?? [];
      index.set(folder, below);
      below.push(entry);
    }
  }
  return index;
}

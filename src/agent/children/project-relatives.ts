import { profileOf } from "../../core/catalogue/profiles/profiles.ts";
import { trusts } from "../../core/children/conversion/references.ts";
import type { Declaration } from "../../core/children/declarations/declarations.ts";
import { ProjectIndex } from "../../core/children/project-index.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { describeRef } from "../../core/config/git/ref.ts";
import { fetcherOf } from "../../core/config/stack-set.ts";
import { repositoryOrFolderKey } from "../../core/config/values/git.ts";
import { Index } from "../../core/model/base/collections.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import type { ProjectWait } from "../target/holds/context.ts";
import type { StackLookup } from "./removal-holds.ts";
import type { RunningStack } from "./running-stack.ts";
import type { StartingRelatives } from "./starting-relatives.ts";

/**
 * Each stack reads a commit at its own pace, and any of them may declare an AppProject. So an Application
 * is admitted only once the relatives that declare its project have published what they have been given.
 */
export class ProjectRelatives {
  readonly #lookup: StackLookup;
  readonly #starting: StartingRelatives;
  /** The newest tip that each instance has published or rejected, or that a pin keeps it from. */
  readonly #publishedTips = new WeakMap<RunningStack, string>();
  readonly #admitted = new WeakSet<Declaration>();
  /** By stack: the stacks to requeue when it publishes or is admitted. */
  readonly #waiters = new Index<string>();
  /** The key is the lookup's index, which a new leaf does not replace. */
  readonly #indexFor = memoize((_key: object) => {
    const { recordOf, tree } = this.#lookup;
    return new ProjectIndex(tree(), (name) => recordOf(name).declarations);
  });

  constructor(lookup: StackLookup, starting: StartingRelatives) {
    this.#lookup = lookup;
    this.#starting = starting;
  }

  /** @param isStarting Whether to wait for relatives of which Git does not show what they declare. */
  findWait(stack: StackConfig, isStarting: boolean): ProjectWait | undefined {
    const { recordOf, running, tree } = this.#lookup;
    const { name, parent } = stack;
    const ancestor = parent?.lineage.find((each) => recordOf(each).isProvisional);
    if (ancestor !== undefined) return { cause: "provisional", stack: ancestor };
    if (!parent || !profileOf(stack).hasProject || !tree().toolObjects) return undefined;
    // The last pass of an instance goes on with its old limits.
    const isReplaced = tree().byName.get(name) !== stack && running(name)?.setup.config !== stack;
    if (isReplaced) return { cause: "replaced", stack: parent.name };
    for (const declarer of this.#listDeclarers(stack)) {
      const wait = this.#findWaitFor(declarer, stack);
      if (wait !== undefined) return wait;
    }
    const starting = isStarting ? this.#starting.findAwaited(stack) : undefined;
    if (starting !== undefined) return { cause: "starting", stack: starting };
    const unsearched = this.#starting.findUnsearched(stack);
    return unsearched === undefined ? undefined : { cause: "unsearched", stack: unsearched };
  }

  /** Like `findWait`, but it also begins what ends the wait, or else admits the stack. */
  check(stack: StackConfig, isStarting: boolean): ProjectWait | undefined {
    const wait = this.findWait(stack, isStarting);
    if (wait === undefined) {
      this.#admit(stack);
      return undefined;
    }
    if (wait.cause === "unfetched") {
      for (const name of [wait.stack, fetcherOf(stack, this.#lookup.tree().byName).name]) {
        this.#lookup.running(name)?.source.fetchTrigger.fire();
      }
    }
    if (wait.cause === "unsearched") this.#starting.searchSiblingsOf(wait.stack);
    // Thousands may start at once, and each would wake the others.
    if (wait.cause !== "starting") this.#waiters.add(wait.stack, stack.name);
    return wait;
  }

  isAdmitted(declaration: Declaration): boolean {
    return this.#admitted.has(declaration);
  }

  /** Call it once the tree has what the stack declares at `tip`. */
  onPublished(name: string, stack: RunningStack, tip: string): void {
    if (this.#publishedTips.get(stack) === tip) return;
    this.#publishedTips.set(stack, tip);
    this.#requeueWaiters(name);
  }

  #admit({ name, parent }: StackConfig): void {
    if (!profileOf({ parent }).hasProject || parent?.invalid !== undefined) return;
    const declaration = this.#lookup.tree().lastGood.get(name);
    if (declaration !== undefined) this.#admitted.add(declaration);
    // Until the stack has published under these limits, its record is that of earlier ones.
    if (this.#isBehind(name)) return;
    if (this.#lookup.feedOf(name)?.confirm() === true) this.#requeueWaiters(name);
  }

  #requeueWaiters(name: string): void {
    for (const waiter of this.#waiters.get(name)) {
      this.#waiters.delete(name, waiter);
      this.#lookup.running(waiter)?.queue.requestPass();
    }
  }

  /** Git's files count only for a project that no stack has published, because they may not be rendered. */
  #listDeclarers(stack: StackConfig): readonly StackConfig[] {
    const { byName } = this.#lookup.tree();
    const index = this.#indexFor(this.#lookup.index());
    const parent = byName.get(stack.parent?.name ?? "") ?? stack;
    function select(names: ReadonlySet<string>): readonly StackConfig[] {
      return [...names]
        .flatMap((name) => byName.get(name) ?? [])
        .filter((each) => (each.parent?.isRemoved ?? each.parent?.invalid) === undefined)
        .filter((each) => trusts(parent, each));
    }
    return index.projectsOf(stack).flatMap((project) => {
      const published = select(index.declarers.get(project));
      return published.length > 0 ? published : select(this.#starting.declarersInGit.get(project));
    });
  }

  #findWaitFor(declarer: StackConfig, stack: StackConfig): ProjectWait | undefined {
    if (declarer.name === stack.name) return undefined;
    if (this.#lookup.recordOf(declarer.name).declarations === undefined) {
      return { cause: "unread", stack: declarer.name };
    }
    // The stack's own ancestors publish a commit before they pass it on.
    const behind = [...(declarer.parent?.lineage ?? []), declarer.name].find(
      (name) => !stack.parent?.lineage.includes(name) && this.#isBehind(name),
    );
    if (behind !== undefined) return { cause: "behind", stack: behind };
    const { byName } = this.#lookup.tree();
    const fetcher = fetcherOf(declarer, byName);
    return this.#haveOtherTips(fetcher, fetcherOf(stack, byName))
      ? { cause: "unfetched", stack: fetcher.name }
      : undefined;
  }

  /** A stack that is invalid, has crashed or lacks a right keeps its last declarations, and holds nothing. */
  #isBehind(name: string): boolean {
    const { isInTransition, running, tree } = this.#lookup;
    const stack = running(name);
    if (tree().byName.get(name)?.parent?.invalid !== undefined) return false;
    if (stack === undefined) return isInTransition(name);
    if (stack.errors.get("cluster")?.code === "forbidden") return false;
    return this.#publishedTips.get(stack) !== stack.source.tip;
  }

  /** Whether two stacks fetch the same branch, and only one has seen its newest commit. */
  #haveOtherTips(...stacks: readonly [StackConfig, StackConfig]): boolean {
    const [a, b] = stacks.map(({ name }) => this.#lookup.running(name));
    if (a === undefined || b === undefined || a.source.tip === b.source.tip) return false;
    const [branch, otherBranch] = stacks.map(
      ({ source }) => `${repositoryOrFolderKey(source.url)} ${describeRef(source)}`,
    );
    return branch === otherBranch && !a.errors.has("source") && !b.errors.has("source");
  }
}

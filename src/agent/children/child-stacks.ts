import type { StackConfig } from "../../core/config/agent-config.ts";
import {
  buildStackTree,
  declaresChildren,
  type StackTree,
} from "../../core/config/children/tree.ts";
import { Memos } from "../../core/model/base/memoize.ts";
import { Slots } from "../../core/model/base/slots.ts";
import type { ChildrenStatus } from "../../core/report/documents/children-status.ts";
import {
  type ChildState,
  childStateOf,
  summarizeChildren,
} from "../../core/report/status/children.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { StackHealth } from "../../ports/metrics-port.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { Family } from "./family.ts";
import type { Relative } from "./relative.ts";

/**
 * How many children render and plan a new commit at once. More would only fill the memory, and the
 * queue of requests until these count as slow.
 */
const PASS_LIMITS = { count: 8, slowMs: 5_000, slowMax: 2_000 };

/** The child stacks that the parents in this process declare, and the link between each child and its parent. */
export class ChildStacks {
  /** Called when the declarations have changed. It must call `expand` before it returns. */
  onChange: (() => void) | undefined;
  readonly #running: (name: string) => Relative | undefined;
  readonly #families = new Map<string, Family>();
  readonly #memos = new Memos();
  #tree: StackTree = { stacks: [], children: new Map(), byName: new Map(), lastGood: new Map() };
  /** Each child's state when its parent was last requeued for it. */
  readonly #reportedStates = new Map<string, string>();
  #slots: Slots | undefined;

  constructor(running: (name: string) => Relative | undefined) {
    this.#running = running;
  }

  /** The result of the last `expand`. */
  get tree(): StackTree {
    return this.#tree;
  }

  /** The configured stacks, followed by all children that are known so far. */
  expand(configured: readonly StackConfig[], agentNamespace: string): readonly StackConfig[] {
    this.#tree = buildStackTree({
      configured,
      agentNamespace,
      memos: this.#memos,
      declarationsOf: ({ name }) => this.#families.get(name)?.declarations,
      previous: this.#tree,
    });
    for (const map of [this.#families, this.#reportedStates]) {
      for (const name of map.keys()) if (!this.#tree.byName.has(name)) map.delete(name);
    }
    return this.#tree.stacks;
  }

  /** The slots that all children share. */
  slotsOf(clock: ClockPort): Slots {
    this.#slots ??= new Slots(PASS_LIMITS, (...timer) => clock.after(...timer));
    return this.#slots;
  }

  familyOf(parent: string): Family {
    const family =
      this.#families.get(parent) ??
      new Family(parent, {
        running: this.#running,
        followers: () =>
          this.#tree.children.get(parent)?.stacks.filter((each) => each.parent.sharesCommit) ?? [],
        familyOf: (name) => this.#families.get(name),
        onDeclarationsChanged: () => this.onChange?.(),
      });
    this.#families.set(parent, family);
    return family;
  }

  /** Whether the stack gets its commits from a parent in this process, and not from Git. */
  isFollower({ parent }: StackConfig): boolean {
    return parent?.sharesCommit === true && this.#families.has(parent.name);
  }

  /** Connects a stack's source to its parent's, and to those of its children. */
  linkOf(
    { config, ports }: Pick<StackSetup, "config" | "ports">,
    stack: Relative,
  ): { readonly findTip: () => Promise<string>; readonly onActivated: () => Promise<void> } {
    return {
      findTip: async () => {
        const tip = await this.findTip(config, ports.source);
        // The new commit may be the one that changed or removed the child's declaration.
        const isOutdated = config.parent !== undefined && this.#running(config.name) !== stack;
        return isOutdated ? stack.source.tip : tip;
      },
      onActivated: async () => {
        if (declaresChildren(config)) await this.familyOf(config.name).follow(stack, ports.source);
      },
    };
  }

  /** @throws {SourceError} */
  async findTip(stack: StackConfig, source: SourcePort): Promise<string> {
    if (stack.parent === undefined || !this.isFollower(stack)) return source.findTip();
    return this.familyOf(stack.parent.name).findTip(stack.name);
  }

  /** `undefined` for a stack without children, and in a process that does not run them. */
  summarize(parent: StackConfig): ChildrenStatus | undefined {
    if (!declaresChildren(parent) || this.onChange === undefined) return undefined;
    const { stacks = [], rejected = [] } = this.#tree.children.get(parent.name) ?? {};
    return summarizeChildren(
      stacks.map((each) => this.#stateOf(each)),
      rejected,
    );
  }

  /**
   * An idle child neither fetches nor runs a pass, because its parent does both for it. It reports
   * its parent's times, so that it does not look stuck.
   */
  healthOf(config: StackConfig, { health, isIdle }: Relative): StackHealth {
    if (!this.isFollower(config) || !isIdle || health.passEndedAtMs === undefined) return health;
    const name = config.parent?.name ?? "";
    const [parent, parentConfig] = [this.#running(name), this.#tree.byName.get(name)];
    if (parent === undefined || parentConfig === undefined) return health;
    const { fetchedAtMs, passEndedAtMs = 0 } = this.healthOf(parentConfig, parent);
    return { ...health, fetchedAtMs, passEndedAtMs: Math.max(passEndedAtMs, health.passEndedAtMs) };
  }

  /** Requeues the parent if its summary of this child has changed. */
  onStatus(child: StackConfig): void {
    if (child.parent === undefined) return;
    const state = JSON.stringify(this.#stateOf(child));
    if (this.#reportedStates.get(child.name) === state) return;
    this.#reportedStates.set(child.name, state);
    this.#running(child.parent.name)?.queue.requestPass();
  }

  #stateOf({ name }: StackConfig): ChildState {
    const child = this.#running(name);
    // A pass that began before the child got its commit has not assessed it.
    const isCurrent = child !== undefined && child.status.tip === child.source.tip;
    return childStateOf(name, isCurrent ? child.status : undefined);
  }
}

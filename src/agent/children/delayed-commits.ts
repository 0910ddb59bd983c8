import type { StackConfig } from "../../core/config/agent-config.ts";
import type { TreeChanges } from "../../core/manifests/files/footprint.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { StackLookup } from "./removal-holds.ts";

/**
 * How long a parent may take to pass a commit on before its descendants count as waiting. It
 * usually takes much less, and then no pass is needed to report the wait.
 */
const DELAY_MS = 5_000;

/**
 * Tracks the stacks that wait for an ancestor to pass on a commit it has fetched. That can be slow,
 * because it needs a render and the API server. Waiting stacks are not in sync.
 */
export class DelayedCommits {
  readonly #lookup: StackLookup;
  /** The waiting descendants of each parent. An entry lasts until the parent passes its tip on. */
  readonly #waiting = new Map<string, Set<string>>();

  constructor(lookup: StackLookup) {
    this.#lookup = lookup;
  }

  isWaiting({ name, parent }: StackConfig): boolean {
    return (parent?.lineage ?? []).some((each) => this.#waiting.get(each)?.has(name) === true);
  }

  onTipMoved(parent: string, { clock, source }: StackSetup["ports"]): void {
    const stack = this.#lookup.running(parent);
    const waiting = this.#waiting.get(parent) ?? new Set();
    this.#waiting.set(parent, waiting);
    clock.after(DELAY_MS, () => {
      if (this.#waiting.get(parent) !== waiting || this.#lookup.running(parent) !== stack) return;
      void this.#addWaitingStacks(parent, waiting, source);
    });
  }

  /** Ends the wait of the parent's descendants, if the parent has passed its tip on. */
  onActivated(parent: string): void {
    if (this.#lookup.relayOf(parent)?.isBehind === true) return;
    const waiting = this.#waiting.get(parent) ?? [];
    this.#waiting.delete(parent);
    this.#requeue(waiting);
  }

  async #addWaitingStacks(parent: string, waiting: Set<string>, source: SourcePort): Promise<void> {
    const relay = this.#lookup.relayOf(parent);
    const tip = this.#lookup.running(parent)?.source.lastSeenTip ?? "";
    if (relay?.isBehind !== true || tip === "") return;
    const { changes } = await relay.readChanges(tip, source);
    for (const name of this.#findAffected(parent, changes)) waiting.add(name);
    this.#requeue(waiting);
  }

  /**
   * The descendants that the changes may affect. A change of a parent's own files may affect all of them,
   * through their declarations.
   *
   * @param changes `undefined` if anything may have changed.
   */
  #findAffected(parent: string, changes: TreeChanges | undefined): readonly string[] {
    const knownChanges = this.#mayTouch(parent, changes) ? undefined : changes;
    return (this.#lookup.tree().children.get(parent)?.stacks ?? [])
      .filter((child) => knownChanges === undefined || child.parent.sharesCommit)
      .flatMap(({ name }) => {
        const descendants = this.#findAffected(name, knownChanges);
        return this.#mayTouch(name, knownChanges) ? [name, ...descendants] : descendants;
      });
  }

  #mayTouch(stack: string, changes: TreeChanges | undefined): boolean {
    // The footprint is the paths that a stack reads. If it is unknown, assume the whole repository.
    const footprint = this.#lookup.running(stack)?.source.active?.footprint ?? ["."];
    return changes?.touches(footprint) ?? true;
  }

  #requeue(stacks: Iterable<string>): void {
    for (const name of stacks) this.#lookup.running(name)?.queue.requestPass();
  }
}

import { dequal } from "dequal";
import { setOrDelete } from "../../core/model/base/collections.ts";
import { objectKey, parseObjectId } from "../../core/model/object/object-id.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import {
  type AwaitedDependent,
  listAwaitedDependents,
} from "../../core/state/status/status-predicates.ts";
import type { StackRegistry } from "../stacks/registry.ts";

/** Connects a stack's automatic rollback with those of other stacks, across `lockstep` gates. */
export class LinkedRollbacks {
  readonly #name: string;
  readonly #registry: StackRegistry;
  /** The stack whose rollback this stack's rollback lasts as long as. */
  #followed: string | undefined;

  constructor(name: string, registry: StackRegistry) {
    this.#name = name;
    this.#registry = registry;
  }

  /** The objects that the rollbacks of other stacks wait for. */
  get awaited(): readonly AwaitedDependent[] {
    return [...this.#registry.awaitedDependents.values()].flat();
  }

  /** A stack that is starting, or does not run here, is not known to have ended its rollback. */
  get hasFollowedEnded(): boolean {
    const followed = this.#followed === undefined ? undefined : this.#registry.get(this.#followed);
    const status = followed?.source.target.status;
    return status !== undefined && status.rollback === undefined;
  }

  /** Tells other stacks which of their objects this one waits for, and watches the stack that it follows. */
  update(status: StackStatus, followed: string | undefined): void {
    const registry = this.#registry;
    this.#followed = followed;
    if (followed === undefined) registry.passListeners.delete(this.#onPassEnded);
    else registry.passListeners.add(this.#onPassEnded);
    const awaited = listAwaitedDependents(status);
    const before = registry.awaitedDependents.get(this.#name) ?? [];
    if (dequal(awaited, before)) return;
    setOrDelete(registry.awaitedDependents, this.#name, awaited.length > 0 ? awaited : undefined);
    for (const id of [...before, ...awaited].flatMap((each) => parseObjectId(each.id) ?? [])) {
      for (const owner of registry.objects.find(objectKey(id), this.#name)) {
        registry.get(owner)?.queue.requestPass();
      }
    }
  }

  stop(): void {
    this.#registry.passListeners.delete(this.#onPassEnded);
    this.#registry.awaitedDependents.delete(this.#name);
  }

  readonly #onPassEnded = (name: string): void => {
    if (name === this.#followed && this.hasFollowedEnded) {
      this.#registry.get(this.#name)?.queue.requestPass();
    }
  };
}

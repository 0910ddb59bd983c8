import type { ObjectKey } from "../../core/model/object/object-id.ts";
import { Trigger } from "./trigger.ts";

/** The objects to reconcile in the next pass. A key that is added twice is handled once. */
export class WorkQueue {
  readonly #trigger = new Trigger();
  #keys = new Set<ObjectKey>();

  get size(): number {
    return this.#keys.size;
  }

  add(key: ObjectKey): void {
    this.#keys.add(key);
    this.requestPass();
  }

  /**
   * Requests a pass for a change that concerns no single object, such as a new commit or a timer.
   */
  requestPass(): void {
    this.#trigger.fire();
  }

  /** Resolves once a pass has been requested. */
  async wait(): Promise<void> {
    await this.#trigger.wait();
  }

  take(): Set<ObjectKey> {
    const keys = this.#keys;
    this.#keys = new Set();
    return keys;
  }
}

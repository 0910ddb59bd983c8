import type { ObjectKey } from "../../core/model/object/object-id.ts";
import { Trigger } from "./trigger.ts";

/** What has changed: only the status of an object or of its pods, or anything. */
export type QueuedChange = "status" | "object";

/** The objects to reconcile in the next pass. A key that is added twice is handled once. */
export class WorkQueue {
  readonly #trigger = new Trigger();
  #keys = new Set<ObjectKey>();
  #isPassRequested = false;
  #isWaiting = false;

  /** Whether the loop waits, and has no change to look at. */
  get isIdle(): boolean {
    return this.#isWaiting && !this.#isPassRequested && this.#keys.size === 0;
  }

  get size(): number {
    return this.#keys.size;
  }

  has(key: ObjectKey): boolean {
    return this.#keys.has(key);
  }

  add(key: ObjectKey, change: QueuedChange = "object"): void {
    this.#keys.add(key);
    if (change === "status") this.#trigger.fire();
    else this.requestPass();
  }

  /**
   * Requests a pass for a change that concerns no single object, such as a new commit or a timer.
   */
  requestPass(): void {
    this.#isPassRequested = true;
    this.#trigger.fire();
  }

  /** Call it just before a pass that was delayed, and so answers the requests made meanwhile. */
  clearRequest(): void {
    this.#isPassRequested = false;
  }

  /**
   * Resolves once a pass has been requested.
   * @param onStatusWrites Called when only statuses have changed. It requests a pass if they need one.
   */
  async wait(onStatusWrites = async (): Promise<void> => this.requestPass()): Promise<void> {
    this.#isWaiting = true;
    await this.#trigger.wait();
    while (!this.#isPassRequested) {
      await onStatusWrites();
      await this.#trigger.wait();
    }
    this.#isWaiting = false;
    this.#isPassRequested = false;
  }

  take(): Set<ObjectKey> {
    const keys = this.#keys;
    this.#keys = new Set();
    return keys;
  }
}

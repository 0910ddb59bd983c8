import type { ObjectKey } from "../../core/model/object/object-id.ts";
import { Trigger } from "./trigger.ts";

/**
 * What has changed: only the status of an object or of its pods, or anything. An `edit` is a change that is
 * likely to need a revert.
 */
export type QueuedChange = "status" | "object" | "edit";

/** The objects to reconcile in the next pass. A key that is added twice is handled once. */
export class WorkQueue {
  readonly #trigger = new Trigger();
  #keys = new Set<ObjectKey>();
  #edit: "none" | "queued" | "taken" = "none";
  #onEdit: (() => void) | undefined;
  #isPassRequested = false;
  #isWaiting = false;

  /** Whether the loop waits, and has no change to look at. */
  get isIdle(): boolean {
    return this.#isWaiting && !this.#isPassRequested && this.#keys.size === 0;
  }

  /** Whether the running or the next pass handles an edit. */
  get hasEdit(): boolean {
    return this.#edit !== "none";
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
    if (change !== "edit") return;
    this.#edit = "queued";
    this.#onEdit?.();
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
    if (this.#edit === "taken") this.#edit = "none";
    this.#isWaiting = true;
    await this.#trigger.wait();
    while (!this.#isPassRequested) {
      await onStatusWrites();
      await this.#trigger.wait();
    }
    this.#isWaiting = false;
    this.#isPassRequested = false;
  }

  /** Resolves once `hasEdit` is true. A call replaces the last one, which then never resolves. */
  async waitForEdit(): Promise<void> {
    if (this.hasEdit) return;
    await new Promise<void>((resolve) => {
      this.#onEdit = resolve;
    });
  }

  take(): Set<ObjectKey> {
    if (this.#edit === "queued") this.#edit = "taken";
    const keys = this.#keys;
    this.#keys = new Set();
    return keys;
  }
}

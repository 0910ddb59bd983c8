import type { JsonObject } from "../../core/model/object/json.ts";
import { idOf } from "../../core/model/object/live-object.ts";
import { kindKey, type ObjectKey } from "../../core/model/object/object-id.ts";
import type { Snapshot } from "../../core/plan/model/snapshot.ts";
import { isRoutineStatusUpdate } from "../../core/rollout/gates/status-update.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { Timer } from "../runtime/timers.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";

/** How long a routine status update may wait for a pass. */
const WAIT_MS = 5_000;

/** `rollouts` holds the rollout status of each object as of the last pass. */
interface Parts extends Pick<Snapshot, "rollouts" | "memos"> {
  readonly queue: Pick<WorkQueue, "requestPass">;
  readonly isInSync: () => boolean;
}

/**
 * Collects the status updates that leave an object healthy and its stack in sync, so that a stream of them
 * shares one pass. A pass that starts sooner for another reason processes them too, so no plan uses stale
 * data.
 */
export class RoutineUpdates {
  readonly #rules: StackSetup["rules"];
  readonly #parts: Parts;
  readonly #timer: Timer;
  readonly #keys = new Set<ObjectKey>();

  constructor({ ports, rules }: StackSetup, parts: Parts) {
    this.#rules = rules;
    this.#parts = parts;
    this.#timer = new Timer(ports.clock);
  }

  /**
   * Defers a routine update to a later pass.
   * @returns whether it was deferred.
   */
  defer(key: ObjectKey, object: JsonObject): boolean {
    const { isInSync, memos, queue, rollouts } = this.#parts;
    const observed = rollouts.get(key);
    if (observed === undefined || !isInSync()) return false;
    const rule = this.#rules.health.get(kindKey(idOf(object)));
    const before = rule === undefined ? observed : { rule, ...observed };
    if (!isRoutineStatusUpdate(before, object, this.#rules.versionPaths, memos)) return false;
    if (this.#keys.size === 0) this.#timer.set(WAIT_MS, () => queue.requestPass());
    this.#keys.add(key);
    return true;
  }

  take(): readonly ObjectKey[] {
    const keys = [...this.#keys];
    this.stop();
    return keys;
  }

  stop(): void {
    this.#keys.clear();
    this.#timer.stop();
  }
}

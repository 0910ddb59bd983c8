import type { JsonObject } from "../../core/model/object/json.ts";
import { idOf } from "../../core/model/object/live-object.ts";
import { kindKey, type ObjectKey } from "../../core/model/object/object-id.ts";
import type { Snapshot } from "../../core/plan/model/snapshot.ts";
import { isRoutineStatusUpdate } from "../../core/rollout/gates/status-update.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { Timer } from "../runtime/timers.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";

/** How long a routine status update may wait for a pass. */
const DEFER_MAX_MS = 5_000;

/** `rollouts` holds the rollout status of each object as of the last pass. */
interface Deps extends Pick<Snapshot, "rollouts" | "memos"> {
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
  readonly #deps: Deps;
  readonly #timer: Timer;
  readonly #deferredKeys = new Set<ObjectKey>();

  constructor({ ports, rules }: StackSetup, deps: Deps) {
    this.#rules = rules;
    this.#deps = deps;
    this.#timer = new Timer(ports.clock);
  }

  /**
   * Defers a routine update to a later pass.
   * @returns whether it was deferred.
   */
  defer(key: ObjectKey, object: JsonObject): boolean {
    const { isInSync, memos, queue, rollouts } = this.#deps;
    const lastStatus = rollouts.get(key);
    if (lastStatus === undefined || !isInSync()) return false;
    const rule = this.#rules.health.get(kindKey(idOf(object)));
    const lastStatusWithRule = rule === undefined ? lastStatus : { rule, ...lastStatus };
    if (!isRoutineStatusUpdate(lastStatusWithRule, object, this.#rules.versionPaths, memos)) {
      return false;
    }
    if (this.#deferredKeys.size === 0) this.#timer.set(DEFER_MAX_MS, () => queue.requestPass());
    this.#deferredKeys.add(key);
    return true;
  }

  /** Returns the deferred keys, and clears them. */
  take(): readonly ObjectKey[] {
    const keys = [...this.#deferredKeys];
    this.stop();
    return keys;
  }

  stop(): void {
    this.#deferredKeys.clear();
    this.#timer.stop();
  }
}

import { LRUCache } from "lru-cache";
import type { StackStatus } from "../../core/state/status/status-document.ts";

/** A child with more objects always keeps its working set, because building it again would be slow. */
const SMALL_CHILD_OBJECTS_MAX = 100;

/** The number of idle, small children that keep their working set. */
const WORKING_SETS_MAX = 16;

interface IdleChild {
  releaseWorkingSet(): void;
}

/**
 * Limits the memory of idle children. Those that ran last keep their `StackSetup.workingSet`. The
 * others build it again in their next pass, which takes milliseconds and no request.
 */
export class WorkingSets {
  readonly #children = new LRUCache<string, IdleChild>({
    max: WORKING_SETS_MAX,
    dispose(child, _, reason) {
      if (reason === "evict") child.releaseWorkingSet();
    },
  });

  /** Call it when a child's pass has ended. */
  add(
    name: string,
    child: IdleChild,
    { drift, objects }: Pick<StackStatus, "drift" | "objects">,
  ): void {
    // A value that was cut may be large, and would have to be examined again.
    const hasLongDrift = drift.some(({ action, diff }) => diff && action !== "reverted");
    if (objects.length <= SMALL_CHILD_OBJECTS_MAX && !hasLongDrift) this.#children.set(name, child);
  }

  /** Call it when a pass begins, so that the pass keeps its working set, and when the stack stops. */
  delete(name: string): void {
    this.#children.delete(name);
  }
}

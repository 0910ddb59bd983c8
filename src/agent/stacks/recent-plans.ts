import { LRUCache } from "lru-cache";

/** A child with more objects always keeps its plan, because planning it again would be slow. */
const SMALL_CHILD_OBJECTS_MAX = 100;

/** The number of small children that keep their plan. */
const RECENT_PLANS_MAX = 250;

interface PlannedStack {
  /** Frees what only speeds up the stack's next pass. */
  releasePlan(): void;
}

/**
 * Limits the memory that the plans of idle children take. The children that ran last keep theirs.
 * The others plan all their objects again in their next pass, which takes milliseconds.
 */
export class RecentPlans {
  readonly #children = new LRUCache<string, PlannedStack>({
    max: RECENT_PLANS_MAX,
    dispose(child, _, reason) {
      if (reason === "evict") child.releasePlan();
    },
  });

  /** Call it when a child's pass has ended. */
  add(name: string, child: PlannedStack, objectCount: number): void {
    if (objectCount <= SMALL_CHILD_OBJECTS_MAX) this.#children.set(name, child);
  }

  /** Call it when a pass begins, so that the pass keeps its plan, and when the stack stops. */
  delete(name: string): void {
    this.#children.delete(name);
  }
}

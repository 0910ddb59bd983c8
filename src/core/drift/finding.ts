import { compareText } from "../base/text.ts";
import { isPlaceOrBelow } from "../ownership/fields/pattern.ts";
import { findAdded } from "./additions.ts";
import { type AllowedChange, findChanged } from "./changes.ts";
import { type DriftInput, type FoundDrift, openScene } from "./context.ts";
import type { Drift } from "./drift.ts";
import { findIgnoredDrift } from "./ignored.ts";
import { findOwnershipFaults, findUnowned, isOwnLost } from "./ownership-faults.ts";

/** The result of checking one live object for drift. */
export interface DriftFinding {
  /** Sorted by path, class and manager. */
  readonly found: readonly FoundDrift[];
  /** Allowed changes. They are not drift, and applies for other reasons preserve them. */
  readonly allowed: readonly AllowedChange[];
  /** Differences at ignored paths, which are reported but not reverted. */
  readonly ignored: readonly Drift[];
  /**
   * Some additions may be defaults. They must not be transferred until a dry-run create (`clean`)
   * has decided that.
   */
  readonly needsProbe: boolean;
}

/**
 * Compares a live object with its last applied state. It is pure and sends no requests. The caller
 * detects deleted objects (`missing`).
 */
export function findDrift(input: DriftInput): DriftFinding {
  const scene = openScene(input);
  const added = [...findAdded(scene), ...findUnowned(scene)];
  const changed = findChanged(scene);
  const unexplained = changed.found.filter(
    ({ drift }) => !added.some((addition) => isPlaceOrBelow(addition.drift.path, drift.path)),
  );
  const faults = findOwnershipFaults(scene);
  const mayBeDefaults = added.length > 0 || (isOwnLost(scene) && scene.entries.length > 0);
  return {
    found: [...added, ...unexplained, ...faults].toSorted((a, b) =>
      compareDrifts(a.drift, b.drift),
    ),
    allowed: changed.allowed.toSorted((a, b) => compareDrifts(a.drift, b.drift)),
    ignored: findIgnoredDrift(scene).toSorted(compareDrifts),
    needsProbe: input.clean === undefined && input.intent !== "unknown" && mayBeDefaults,
  };
}

function compareDrifts(a: Drift, b: Drift): number {
  return (
    compareText(a.path, b.path) ||
    compareText(a.class, b.class) ||
    compareText(a.manager, b.manager) ||
    compareText(a.operation, b.operation)
  );
}

import { findAdditions } from "./additions.ts";
import { type DriftInput, type FoundDrift, startAnalysis } from "./analysis.ts";
import { type AllowedChange, findChangedValues } from "./changes.ts";
import type { Drift } from "./drift.ts";
import { findIgnoredDrift } from "./ignored.ts";
import { compareDrifts, withNextItem } from "./order.ts";
import { isPathPrefixOf } from "./ownership/fields/pattern.ts";
import { findOwnershipDrift, findUnownedAdditions, isOwnEntryLost } from "./ownership-drift.ts";

/** The result of checking one live object for drift. */
export interface DriftFinding {
  /** The drifts, sorted by `compareDrifts`. */
  readonly found: readonly FoundDrift[];
  /** Allowed changes. They are not drift, and a later apply keeps them. */
  readonly allowed: readonly AllowedChange[];
  /** Differences at ignored paths, which are reported but not reverted. */
  readonly ignored: readonly Drift[];
  /**
   * The caller must do a dry-run create and call again with `dryRunCreated`, to learn which
   * differences are only server defaults. Until then, it must not transfer additions to Lockstep.
   */
  readonly needsDryRunCreate: boolean;
}

/**
 * Compares a live object with its last applied state. It is pure and sends no requests. The caller
 * detects deleted objects (`missing`).
 */
export function findDrift(input: DriftInput): DriftFinding {
  const analysis = startAnalysis(input);
  const additions = [...findAdditions(analysis), ...findUnownedAdditions(analysis)];
  const changedValues = findChangedValues(analysis);
  const changesOutsideAdditions = changedValues.drifts.filter(
    ({ drift }) => !additions.some((addition) => isPathPrefixOf(addition.drift.path, drift.path)),
  );
  const ownershipDrift = findOwnershipDrift(analysis);
  const mayIncludeServerDefaults =
    additions.length > 0 ||
    (analysis.ownEntry === undefined && changedValues.drifts.length > 0) ||
    (isOwnEntryLost(analysis) && analysis.entries.length > 0);
  return {
    found: [...additions, ...changesOutsideAdditions, ...ownershipDrift]
      .map((each) => ({ ...each, drift: withNextItem(each.drift, input.live, analysis.git) }))
      .toSorted((a, b) => compareDrifts(a.drift, b.drift, input.live)),
    allowed: changedValues.allowed.toSorted((a, b) => compareDrifts(a.drift, b.drift, input.live)),
    ignored: findIgnoredDrift(analysis).toSorted((a, b) => compareDrifts(a, b, input.live)),
    needsDryRunCreate:
      input.dryRunCreated === undefined && input.desired !== "unknown" && mayIncludeServerDefaults,
  };
}

import type { JsonObject } from "../model/object/json.ts";
import type { ObjectId } from "../model/object/object-id.ts";
import type { AtomicEdit } from "./atomic-edits.ts";
import type { Drift } from "./drift.ts";
import { EMPTY_SET, type FieldSet, ownsPath, unionAll } from "./ownership/fields/field-set.ts";
import { type ManagerEntry, readManagerEntries } from "./ownership/fields/manager-entry.ts";
import { type FieldPath, formatPath } from "./ownership/fields/path.ts";
import {
  inferAllowance,
  isAllowedByRule,
  isInRevertPaths,
  managerRoleOf,
  type OwnershipRules,
} from "./ownership/rules/allow-rules.ts";
import { isPreservedPath, type PreservedPathOptions } from "./ownership/rules/preserved-paths.ts";
import type { FieldTransfer, ObjectByVersion } from "./ownership/transfer.ts";
import { findUnmanaged, type UnmanagedPath } from "./unmanaged/unmanaged-path.ts";

/** A live object and everything needed to detect its drift. */
export interface DriftInput {
  readonly id: ObjectId;
  readonly live: JsonObject;
  /** The last applied desired object, or `unknown` if it cannot be rebuilt. */
  readonly desired: JsonObject | "unknown";
  /**
   * The desired object of the active revision. If `desired` is unknown, a live field that this
   * object omits is assumed never to have been in Git. If both are unknown, no field is reported as
   * added.
   */
  readonly pending?: JsonObject | undefined;
  readonly rules: OwnershipRules;
  /** Adjusts the built-in list of paths that are never reverted if Git does not set them. */
  readonly preservedPaths: PreservedPathOptions;
  /**
   * Paths that Lockstep leaves to a controller, or that an `ignore` rule covers. They are not
   * reported as drift, and their ownership is not transferred to Lockstep.
   */
  readonly unmanaged: readonly UnmanagedPath[];
  /**
   * The current desired object including its unmanaged paths. At paths that an `ignore` rule
   * covers, the live value is compared with this object, so that a difference is shown without
   * being reverted.
   */
  readonly fullDesired?: JsonObject;
  /**
   * The result of a dry-run create under another name. A live value that also appears here is a
   * server default.
   */
  readonly dryRunCreated?: JsonObject | undefined;
  /**
   * `live` at each API version that its `managedFields` entries use. If this is omitted, no path is
   * transferred between versions.
   */
  readonly byVersion?: ObjectByVersion;
  /** The result of a dry-run apply onto `live`, which shows exactly what an apply would change. */
  readonly dryRunApplied?: JsonObject | undefined;
  /** Which managers wrote the fields inside atomic lists and maps, as seen by the watch. */
  readonly atomicEdits?: readonly AtomicEdit[];
}

/** A drift with the ownership changes needed to revert it. */
export interface FoundDrift {
  readonly drift: Drift;
  /** `drift.path` in parsed form. It is empty unless `category` is `value`. */
  readonly parsedPath: FieldPath;
  /**
   * What differs:
   *
   * - `value`: a field's value.
   * - `ownership`: only its owners (the drift classes `coowned` and `legacy`).
   * - `lost`: Lockstep's `managedFields` entry is gone, so its fields cannot be identified until
   *   the next apply.
   */
  readonly category: "value" | "ownership" | "lost";
  /**
   * False for an addition that cannot be transferred from its owner. A revert would change nothing,
   * so every pass would plan it again.
   */
  readonly isRevertible: boolean;
  /**
   * The paths that `planTransfer` must move to Lockstep before the apply. Empty if a plain apply is
   * enough, or no revert is possible.
   */
  readonly transfers: readonly FieldTransfer[];
  /**
   * Paths without an owner, left by the loss of Lockstep's `managedFields` entry. `planTransfer`
   * makes Lockstep their owner, so that the next apply removes them.
   */
  readonly unownedPaths: FieldSet;
}

/** A drift that a plain apply reverts. Without a path, only its ownership differs. */
export function asFoundDrift(drift: Drift, path?: FieldPath): FoundDrift {
  const category = path === undefined ? "ownership" : "value";
  const revert = { isRevertible: true, transfers: [], unownedPaths: EMPTY_SET };
  return { drift, parsedPath: path ?? [], category, ...revert };
}

/** The input with its parsed `managedFields`, shared by all drift detectors. */
export interface DriftAnalysis {
  readonly input: DriftInput;
  readonly entries: readonly ManagerEntry[];
  /** The paths that any manager owns. */
  readonly allOwnedPaths: FieldSet;
  /** Lockstep's Apply entry in `managedFields`, if the object has one. */
  readonly ownEntry: ManagerEntry | undefined;
  /** The last applied desired object, or the pending one if that is unknown. */
  readonly git: JsonObject | undefined;
}

export function startAnalysis(input: DriftInput): DriftAnalysis {
  const { entries } = readManagerEntries(input.live);
  return {
    input,
    entries,
    allOwnedPaths: unionAll(entries.map((entry) => entry.fields)),
    ownEntry: entries.find((entry) => managerRoleOf(entry, input.rules) === "own"),
    git: input.desired === "unknown" ? input.pending : input.desired,
  };
}

/** Whether an addition at this path is kept, whichever manager owns it. */
export function isExemptPath(analysis: DriftAnalysis, path: string): boolean {
  const { rules } = analysis.input;
  return (
    isUnmanaged(analysis, path) ||
    (rules.platform !== undefined && !isInRevertPaths(path, rules)) ||
    isPreservedPath(analysis.input.id, path, analysis.input.preservedPaths)
  );
}

export function isUnmanaged(analysis: DriftAnalysis, path: string): boolean {
  return findUnmanaged(analysis.input.unmanaged, path) !== undefined;
}

/**
 * The entries of other managers that own the path, including `legacy` ones: client-side applies and
 * earlier names of Lockstep.
 */
export function otherOwnersOf(analysis: DriftAnalysis, path: FieldPath): readonly ManagerEntry[] {
  return analysis.entries.filter((entry) => {
    const role = managerRoleOf(entry, analysis.input.rules);
    return (
      (role === "other" || role === "legacy") &&
      ownsPath(entry.fields, path, analysis.allOwnedPaths)
    );
  });
}

/** Whether the entry's manager may add a field at this path, or own it together with Lockstep. */
export function isAllowedOwner(
  analysis: DriftAnalysis,
  entry: ManagerEntry,
  path: FieldPath,
): boolean {
  const { id, live, rules } = analysis.input;
  const { git = {} } = analysis;
  return (
    isAllowedByRule(entry, { id, path: formatPath(path), git }, rules) ||
    inferAllowance(entry, path, { object: { live, git }, rules }) !== undefined
  );
}

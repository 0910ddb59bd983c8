import type { DriftInput, FoundDrift } from "../../../src/core/drift/analysis.ts";
import { type DriftFinding, findDrift } from "../../../src/core/drift/finding.ts";
import { isEmptySet, pathsOf } from "../../../src/core/drift/ownership/fields/field-set.ts";
import { formatPath } from "../../../src/core/drift/ownership/fields/path.ts";
import type {
  AllowRule,
  OwnershipRules,
} from "../../../src/core/drift/ownership/rules/allow-rules.ts";
import type { Json } from "../../../src/core/model/object/json.ts";

export type PartialDriftInput = Partial<DriftInput> & Pick<DriftInput, "live" | "desired">;

/** Calls `findDrift`. The defaults are a ConfigMap, the manager `lockstep` and no rules. */
export function findDriftWithDefaults(input: PartialDriftInput): DriftFinding {
  return findDrift({
    id: { group: "", kind: "ConfigMap", namespace: "shop", name: "c" },
    rules: ownershipRules(),
    // No changes to the built-in list of paths that are never reverted.
    preservedPaths: { revert: [], labels: [] },
    unmanaged: [],
    ...input,
  });
}

/** Finds the drifts, and formats each with `formatDrift`. */
export function driftLines(input: PartialDriftInput): readonly string[] {
  return findDriftWithDefaults(input).found.map(formatDrift);
}

/**
 * Formats a drift as `class path desired → live by manager/operation (attribution)`. `-` is an
 * absent value. A trailing `!` means that the revert transfers ownership, and a trailing `claim`
 * that it takes ownership of unowned fields.
 */
export function formatDrift({ drift, transfers, unownedPaths }: FoundDrift): string {
  const writer = drift.manager === "" ? "nobody" : `${drift.manager}/${drift.operation}`;
  const coOwners = drift.sharedWith.length === 0 ? "" : ` with ${drift.sharedWith.join(",")}`;
  const transferMark = transfers.length > 0 ? " !" : "";
  const claimMark = isEmptySet(unownedPaths) ? "" : " claim";
  return `${drift.class} ${drift.path} ${formatValue(drift.desired)} → ${formatValue(drift.live)} by ${writer} (${drift.attribution}${coOwners})${transferMark}${claimMark}`;
}

/** All paths whose ownership these drifts would transfer. */
export function transferredPaths(found: readonly FoundDrift[]): readonly string[] {
  return found.flatMap(({ transfers }) =>
    transfers.flatMap(({ paths }) => pathsOf(paths).map(formatPath)),
  );
}

export function allowRule(manager: string, paths: readonly string[] = []): AllowRule {
  return { manager: { kind: "exact", text: manager }, operation: undefined, kinds: [], paths };
}

export function ownershipRules(...allow: readonly AllowRule[]): OwnershipRules {
  return { manager: "lockstep", renamedFrom: [], allow };
}

function formatValue(value: Json | undefined): string {
  return value === undefined ? "-" : JSON.stringify(value);
}

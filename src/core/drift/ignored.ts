import type { Json } from "../model/object/json.ts";
import { type DriftAnalysis, otherOwnersOf } from "./analysis.ts";
import { attributeValue } from "./attribution.ts";
import { isEmptyValue } from "./changes.ts";
import type { Drift } from "./drift.ts";
import { diffJson } from "./ownership/fields/diff.ts";
import { leavesOf } from "./ownership/fields/field-set.ts";
import { type MergeShape, shapeAt, shapeOf } from "./ownership/fields/merge-shape.ts";
import { type FieldPath, formatPath } from "./ownership/fields/path.ts";
import { resolvePath, setsPath } from "./ownership/fields/resolution.ts";
import { managerRoleOf } from "./ownership/rules/allow-rules.ts";
import { replaceUnmanaged } from "./unmanaged/replacement.ts";
import { findUnmanaged } from "./unmanaged/unmanaged-path.ts";

/** The most differences reported for one object. One ignore rule can cover a whole spec. */
const DIFFERENCES_MAX = 100;

/**
 * Finds differences from Git at ignored paths. It compares raw values without a dry run, so `1000m`
 * and `1` differ.
 */
export function findIgnoredDrift(analysis: DriftAnalysis): readonly Drift[] {
  if (!analysis.input.unmanaged.some(({ by }) => by === "ignore")) return [];
  return [...findIgnoredChanges(analysis), ...findIgnoredAdditions(analysis)].slice(
    0,
    DIFFERENCES_MAX,
  );
}

/** Ignored paths that Git sets, where the cluster has another value or none. */
function findIgnoredChanges(analysis: DriftAnalysis): readonly Drift[] {
  const { fullDesired, live, unmanaged } = analysis.input;
  if (fullDesired === undefined) return [];
  const shape = shapeOf(analysis.entries.map((entry) => entry.fields));
  // Only the list of values is needed here, so the returned body is discarded.
  const { unmanagedValues } = replaceUnmanaged(fullDesired, {
    unmanaged,
    shape,
    choose: () => undefined,
  });
  return unmanagedValues
    .filter(({ unmanagedPath }) => unmanagedPath.by === "ignore")
    .flatMap(({ path, value, unmanagedPath: { controllerOrRule: rule } }): readonly Drift[] => {
      const resolved = resolvePath(live, path);
      const drifts =
        resolved.kind === "missing"
          ? describeRemoval(analysis, path, value)
          : describeDifferences(analysis, { path, live: resolved.value, desired: value }, shape);
      return drifts.map((drift) => ({ ...drift, rule }));
    });
}

function describeRemoval(
  analysis: DriftAnalysis,
  path: FieldPath,
  desired: Json,
): readonly Drift[] {
  if (isEmptyValue(desired)) return [];
  return [describeIgnored(analysis, path, { class: "removed", desired, live: undefined })];
}

/**
 * Compares only the fields that Git sets. Other fields under an ignored path are defaults or
 * additions.
 */
function describeDifferences(
  analysis: DriftAnalysis,
  comparison: { readonly path: FieldPath; readonly live: Json; readonly desired: Json },
  shape: MergeShape,
): readonly Drift[] {
  return diffJson(comparison.live, comparison.desired, shapeAt(shape, comparison.path))
    .filter(({ kind, after }) => kind === "value" && after !== undefined && !isEmptyValue(after))
    .map(({ path, before, after }) =>
      describeIgnored(analysis, [...comparison.path, ...path], {
        class: before === undefined ? "removed" : "changed",
        desired: after,
        live: before,
      }),
    );
}

/**
 * Ignored paths that another manager sets and Git does not. A `legacy` manager is a client-side
 * apply or an earlier name of Lockstep.
 */
function findIgnoredAdditions(analysis: DriftAnalysis): readonly Drift[] {
  const { fullDesired = {}, live, unmanaged: unmanagedPaths } = analysis.input;
  const additionsByPointer = new Map(
    analysis.entries
      .filter((entry) => ["other", "legacy"].includes(managerRoleOf(entry, analysis.input.rules)))
      .flatMap((entry) => leavesOf(entry.fields))
      .flatMap((path) => {
        const pointer = formatPath(path);
        const unmanaged = findUnmanaged(unmanagedPaths, pointer);
        const isIgnoredAddition = unmanaged?.by === "ignore" && !setsPath(fullDesired, path);
        return isIgnoredAddition
          ? [[pointer, { path, rule: unmanaged.controllerOrRule }] as const]
          : [];
      }),
  );
  return [...additionsByPointer.values()].flatMap(({ path, rule }): readonly Drift[] => {
    const resolved = resolvePath(live, path);
    if (resolved.kind === "missing") return [];
    const difference = { class: "added", desired: undefined, live: resolved.value } as const;
    return [{ ...describeIgnored(analysis, path, difference), rule }];
  });
}

function describeIgnored(
  analysis: DriftAnalysis,
  path: FieldPath,
  difference: Pick<Drift, "class" | "desired" | "live">,
): Drift {
  return {
    id: analysis.input.id,
    path: formatPath(path),
    ...difference,
    ...attributeValue(otherOwnersOf(analysis, path)),
  };
}

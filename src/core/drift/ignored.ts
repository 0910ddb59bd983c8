import type { Json } from "../model/object/json.ts";
import { type DriftAnalysis, ownersOf } from "./analysis.ts";
import { attributeValue } from "./attribution.ts";
import { isEmptyValue } from "./changes.ts";
import type { Drift } from "./drift.ts";
import { diffJson } from "./ownership/fields/diff.ts";
import { leavesOf } from "./ownership/fields/field-set.ts";
import { type MergeShape, shapeBelow, shapeOf } from "./ownership/fields/merge-shape.ts";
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
  const { created, live, unmanaged } = analysis.input;
  if (created === undefined) return [];
  const shape = shapeOf(analysis.entries.map((entry) => entry.fields));
  const { places } = replaceUnmanaged(created, { unmanaged, shape, choose: () => undefined });
  return places
    .filter(({ by }) => by.by === "ignore")
    .flatMap(({ path, value, by: { holder: rule } }): readonly Drift[] => {
      const resolved = resolvePath(live, path);
      const found =
        resolved.kind === "missing"
          ? describeRemoval(analysis, path, value)
          : describeDifferences(analysis, { path, live: resolved.value, desired: value }, shape);
      return found.map((drift) => ({ ...drift, rule }));
    });
}

function describeRemoval(
  analysis: DriftAnalysis,
  path: FieldPath,
  desired: Json,
): readonly Drift[] {
  if (isEmptyValue(desired)) return [];
  return [describe(analysis, path, { class: "removed", desired, live: undefined })];
}

/**
 * Compares only the fields that Git sets. Other fields under an ignored path are defaults or
 * additions.
 */
function describeDifferences(
  analysis: DriftAnalysis,
  at: { readonly path: FieldPath; readonly live: Json; readonly desired: Json },
  shape: MergeShape,
): readonly Drift[] {
  return diffJson(at.live, at.desired, shapeBelow(shape, at.path))
    .filter(({ kind, after }) => kind === "value" && after !== undefined && !isEmptyValue(after))
    .map(({ path, before, after }) =>
      describe(analysis, [...at.path, ...path], {
        class: before === undefined ? "removed" : "changed",
        desired: after,
        live: before,
      }),
    );
}

/** Ignored paths that another manager sets and Git does not. */
function findIgnoredAdditions(analysis: DriftAnalysis): readonly Drift[] {
  const { created = {}, live, unmanaged: unmanagedPaths } = analysis.input;
  const places = new Map(
    analysis.entries
      .filter((entry) => ["other", "legacy"].includes(managerRoleOf(entry, analysis.input.rules)))
      .flatMap((entry) => leavesOf(entry.fields))
      .flatMap((path) => {
        const text = formatPath(path);
        const unmanaged = findUnmanaged(unmanagedPaths, text);
        const isIgnoredAddition = unmanaged?.by === "ignore" && !setsPath(created, path);
        return isIgnoredAddition ? [[text, { path, rule: unmanaged.holder }] as const] : [];
      }),
  );
  return [...places.values()].flatMap(({ path, rule }): readonly Drift[] => {
    const resolved = resolvePath(live, path);
    if (resolved.kind === "missing") return [];
    const difference = { class: "added", desired: undefined, live: resolved.value } as const;
    return [{ ...describe(analysis, path, difference), rule }];
  });
}

function describe(
  analysis: DriftAnalysis,
  path: FieldPath,
  difference: Pick<Drift, "class" | "desired" | "live">,
): Drift {
  return {
    id: analysis.input.id,
    path: formatPath(path),
    ...difference,
    ...attributeValue(ownersOf(analysis, path)),
  };
}

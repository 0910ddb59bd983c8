import { uniqueBy } from "../model/base/collections.ts";
import { isEmptyValue } from "../model/object/json.ts";
import { type DriftAnalysis, otherOwnersOf } from "./analysis.ts";
import { attributeValue } from "./attribution.ts";
import { classOf } from "./changes.ts";
import type { Drift } from "./drift.ts";
import { diffJson, type FieldDifference } from "./ownership/fields/diff.ts";
import { leavesOf } from "./ownership/fields/field-set.ts";
import { shapeAt, shapeOf } from "./ownership/fields/merge-shape.ts";
import { formatPath } from "./ownership/fields/path.ts";
import { setsPath, valueIn } from "./ownership/fields/resolution.ts";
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
    .flatMap(({ path, value, unmanagedPath: { controllerOrRule: rule } }) =>
      // Only the fields that Git sets are compared. The others are defaults or additions.
      diffJson(valueIn(live, path), value, shapeAt(shape, path))
        .filter(
          ({ kind, after }) => kind === "value" && after !== undefined && !isEmptyValue(after),
        )
        .map((each) => describeIgnored(analysis, { ...each, path: [...path, ...each.path] }, rule)),
    );
}

/**
 * Ignored paths that another manager sets and Git does not. A `legacy` manager is a client-side
 * apply or an earlier name of Lockstep.
 */
function findIgnoredAdditions(analysis: DriftAnalysis): readonly Drift[] {
  const { fullDesired = {}, live, rules, unmanaged } = analysis.input;
  const paths = analysis.entries
    .filter((entry) => ["other", "legacy"].includes(managerRoleOf(entry, rules)))
    .flatMap((entry) => leavesOf(entry.fields));
  return uniqueBy(paths, formatPath).flatMap((path) => {
    const cause = findUnmanaged(unmanaged, formatPath(path));
    if (cause?.by !== "ignore" || setsPath(fullDesired, path)) return [];
    const difference = { path, before: valueIn(live, path), after: undefined };
    return difference.before === undefined
      ? []
      : describeIgnored(analysis, difference, cause.controllerOrRule);
  });
}

function describeIgnored(
  analysis: DriftAnalysis,
  { path, before: live, after: desired }: Omit<FieldDifference, "kind">,
  rule: string,
): Drift {
  const { id } = analysis.input;
  const attribution = attributeValue(otherOwnersOf(analysis, path));
  const difference = { class: classOf(live, desired), desired, live };
  return { id, path: formatPath(path), ...difference, ...attribution, rule };
}

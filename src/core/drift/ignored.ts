import type { Json } from "../object/json.ts";
import { diffJson } from "../ownership/fields/diff.ts";
import { leavesOf } from "../ownership/fields/field-set.ts";
import { type MergeShape, shapeBelow, shapeOf } from "../ownership/fields/merge-shape.ts";
import { type FieldPath, formatPath } from "../ownership/fields/path.ts";
import { resolvePath, setsPath } from "../ownership/fields/resolution.ts";
import { standingOf } from "../ownership/rules/allow-rules.ts";
import { findRelease } from "../released/released-path.ts";
import { replaceReleased } from "../released/replacement.ts";
import { attributeValue } from "./attribution.ts";
import { isEmptyValue } from "./changes.ts";
import { type DriftScene, ownersOf } from "./context.ts";
import type { Drift } from "./drift.ts";

/** The most differences reported for one object. A rule can cover a whole spec. */
const DIFFERENCES_MAX = 100;

/**
 * Finds differences from Git at ignored paths. It compares raw values without a dry run, so `1000m`
 * and `1` differ.
 */
export function findIgnoredDrift(scene: DriftScene): readonly Drift[] {
  if (!scene.input.released.some(({ by }) => by === "ignore")) return [];
  return [...findSet(scene), ...findBeside(scene)].slice(0, DIFFERENCES_MAX);
}

/** Ignored paths that Git sets, where the cluster has another value or none. */
function findSet(scene: DriftScene): readonly Drift[] {
  const { created, live, released } = scene.input;
  if (created === undefined) return [];
  const shape = shapeOf(scene.entries.map((entry) => entry.fields));
  const { places } = replaceReleased(created, { released, shape, choose: () => undefined });
  return places
    .filter(({ by }) => by.by === "ignore")
    .flatMap(({ path, value, by: { holder: rule } }): readonly Drift[] => {
      const there = resolvePath(live, path);
      const found =
        there.kind === "missing"
          ? lacking(scene, path, value)
          : differing(scene, { path, live: there.value, desired: value }, shape);
      return found.map((drift) => ({ ...drift, rule }));
    });
}

function lacking(scene: DriftScene, path: FieldPath, desired: Json): readonly Drift[] {
  if (isEmptyValue(desired)) return [];
  return [describe(scene, path, { class: "removed", desired, live: undefined })];
}

/**
 * Compares only the fields that Git sets. Other fields under an ignored path are defaults or
 * additions.
 */
function differing(
  scene: DriftScene,
  at: { readonly path: FieldPath; readonly live: Json; readonly desired: Json },
  shape: MergeShape,
): readonly Drift[] {
  return diffJson(at.live, at.desired, shapeBelow(shape, at.path))
    .filter(({ kind, after }) => kind === "value" && after !== undefined && !isEmptyValue(after))
    .map(({ path, before, after }) =>
      describe(scene, [...at.path, ...path], {
        class: before === undefined ? "removed" : "changed",
        desired: after,
        live: before,
      }),
    );
}

/** Ignored paths that another manager sets and Git does not. */
function findBeside(scene: DriftScene): readonly Drift[] {
  const { created = {}, live, released } = scene.input;
  const places = new Map(
    scene.entries
      .filter((entry) => ["other", "legacy"].includes(standingOf(entry, scene.input.rules)))
      .flatMap((entry) => leavesOf(entry.fields))
      .flatMap((path) => {
        const text = formatPath(path);
        const release = findRelease(released, text);
        const isBeside = release?.by === "ignore" && !setsPath(created, path);
        return isBeside ? [[text, { path, rule: release.holder }] as const] : [];
      }),
  );
  return [...places.values()].flatMap(({ path, rule }): readonly Drift[] => {
    const there = resolvePath(live, path);
    if (there.kind === "missing") return [];
    const difference = { class: "added", desired: undefined, live: there.value } as const;
    return [{ ...describe(scene, path, difference), rule }];
  });
}

function describe(
  scene: DriftScene,
  path: FieldPath,
  difference: Pick<Drift, "class" | "desired" | "live">,
): Drift {
  return {
    id: scene.input.id,
    path: formatPath(path),
    ...difference,
    ...attributeValue(ownersOf(scene, path)),
  };
}

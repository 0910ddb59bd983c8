import { isJsonObject, type JsonObject, listAt, textAt } from "../../object/json.ts";
import { workloadFamilyOf } from "../../object/kind-family.ts";
import { idOf } from "../../object/live-object.ts";
import { kindKey } from "../../object/object-id.ts";
import { EMPTY_SET, type FieldSet, fieldSetOf, hasPath } from "../../ownership/fields/field-set.ts";
import { type FieldPath } from "../../ownership/fields/path.ts";
import { resolvePath } from "../../ownership/fields/resolution.ts";

/** Strategies that forbid the `rollingUpdate` which the API server fills in for the default strategy. */
const STRATEGIES: ReadonlyMap<string, { readonly field: string; readonly type: string }> = new Map([
  ["Deployment.apps", { field: "strategy", type: "Recreate" }],
  ["StatefulSet.apps", { field: "updateStrategy", type: "OnDelete" }],
]);

/**
 * Defaults in the live object that contradict the desired state. Server-side apply removes only what the applier owns,
 * so they would make it fail or undo it. Once they are transferred to Lockstep, the same apply removes them.
 *
 * @param removed The paths that this apply drops.
 */
export function findBlockingDefaults(
  live: JsonObject,
  desired: JsonObject,
  removed: FieldSet,
): FieldSet {
  const family = workloadFamilyOf(live);
  if (family === undefined || family === "Pod" || family === "Job") return EMPTY_SET;
  const podSpec = [
    ...(family === "CronJob" ? ["spec", "jobTemplate"] : []),
    "spec",
    "template",
    "spec",
  ];
  // The server copies the deprecated alias back into an empty serviceAccountName.
  const dropsAccount = hasPath(removed, pathOf(...podSpec, "serviceAccountName"));
  const candidates = [
    ...findStrategyDefaults(desired),
    ...findVolumeDefaults(desired, podSpec),
    ...(dropsAccount ? [pathOf(...podSpec, "serviceAccount")] : []),
  ];
  return fieldSetOf(
    candidates.flatMap((path) => {
      const [have, want] = [resolvePath(live, path), resolvePath(desired, path)];
      if (have.kind === "missing" || (want.kind !== "missing" && want.value !== null)) return [];
      const members = isJsonObject(have.value) ? Object.keys(have.value) : [];
      return [path, ...members.map((name) => [...path, ...pathOf(name)])];
    }),
  );
}

function findStrategyDefaults(desired: JsonObject): readonly FieldPath[] {
  const strategy = STRATEGIES.get(kindKey(idOf(desired)));
  return strategy !== undefined && textAt(desired, "spec", strategy.field, "type") === strategy.type
    ? [pathOf("spec", strategy.field, "rollingUpdate")]
    : [];
}

/** A volume without a source becomes an `emptyDir`, and a volume can have only one source. */
function findVolumeDefaults(desired: JsonObject, podSpec: readonly string[]): readonly FieldPath[] {
  return listAt(desired, ...podSpec, "volumes")
    .filter(isJsonObject)
    .filter((volume) => Object.values(volume).some(isJsonObject))
    .map(({ name = "" }) => [
      ...pathOf(...podSpec, "volumes"),
      { kind: "key", keys: new Map([["name", name]]) },
      ...pathOf("emptyDir"),
    ]);
}

function pathOf(...names: readonly string[]): FieldPath {
  return names.map((name) => ({ kind: "field", name }));
}

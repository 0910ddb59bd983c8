import { ordinalsOf } from "../../model/object/claim-templates.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  textAt,
  valueAt,
} from "../../model/object/json.ts";
import { isBuiltInKind } from "../../model/object/kind-family.ts";

/**
 * Matches the names of custom resource fields that set the number of replicas, such as those of a database
 * cluster.
 */
const COUNT_FIELD = /^(?:replicas|instances|numberOfInstances|count|size|members|shards|nodes)$/;

export interface SpecChange {
  readonly live: JsonObject;
  readonly wanted: JsonObject;
  /** `undefined` if the last applied state is unknown. */
  readonly applied: JsonObject | undefined;
}

/**
 * Detects a scale-down that may delete the PersistentVolumeClaims of the removed replicas, and
 * returns the path of the changed field. The operator of a custom resource is assumed to delete
 * those claims.
 */
export function findLossyScaleDown(change: SpecChange): string | undefined {
  const { live, wanted, applied } = change;
  if (isBuiltInKind(live)) return findRemovedOrdinals(change);
  const wantedCounts = new Map(listCounts(wanted["spec"], "spec"));
  const appliedCounts = new Map(listCounts((applied ?? live)["spec"], "spec"));
  return listCounts(live["spec"], "spec").find(
    // A count that the change removes is assumed to drop to 0. One that Git never set comes from a
    // default or an autoscaler, and stays as it is.
    ([path, count]) => count > (wantedCounts.get(path) ?? (appliedCounts.has(path) ? 0 : count)),
  )?.[0];
}

function findRemovedOrdinals({ live, wanted, applied = live }: SpecChange): string | undefined {
  const policies = [live, wanted].map((each) =>
    textAt(each, "spec", "persistentVolumeClaimRetentionPolicy", "whenScaled"),
  );
  if (!policies.includes("Delete")) return undefined;
  const [before, after] = [ordinalsOf(live), ordinalsOf(wanted)];
  if (before.start !== after.start) return "spec.ordinals.start";
  const setsReplicas = [wanted, applied].some(
    (each) => valueAt(each, "spec", "replicas") !== undefined,
  );
  return setsReplicas && after.count < before.count ? "spec.replicas" : undefined;
}

function listCounts(value: Json | undefined, path: string): readonly (readonly [string, number])[] {
  if (isJsonList(value)) {
    return value.flatMap((each, index) =>
      listCounts(each, `${path}[${textAt(each, "name") ?? index}]`),
    );
  }
  if (!isJsonObject(value)) return [];
  return Object.entries(value).flatMap(([key, each]) =>
    typeof each === "number" && COUNT_FIELD.test(key)
      ? [[`${path}.${key}`, each] as const]
      : listCounts(each, `${path}.${key}`),
  );
}

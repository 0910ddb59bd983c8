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

/** The fields with which operators count the members of a cluster. */
const COUNT_FIELD = /^(?:replicas|instances|numberOfInstances|count|size|members|shards|nodes)$/;

interface Change {
  readonly live: JsonObject;
  readonly wanted: JsonObject;
  /** `undefined` if the last applied state is unknown. */
  readonly applied: JsonObject | undefined;
}

/**
 * The field with which a change of an object with data removes members, if their claims may be
 * deleted too. An operator is assumed to delete them.
 */
export function findLossyScaleDown(change: Change): string | undefined {
  const { live, wanted, applied } = change;
  if (isBuiltInKind(live)) return findRemovedOrdinals(change);
  const counts = new Map(listCounts(wanted["spec"], "spec"));
  const declared = new Map(listCounts((applied ?? live)["spec"], "spec"));
  return listCounts(live["spec"], "spec").find(
    // A count that Git never set is a default, or an autoscaler's.
    ([path, count]) => count > (counts.get(path) ?? (declared.has(path) ? 0 : count)),
  )?.[0];
}

function findRemovedOrdinals({ live, wanted, applied = live }: Change): string | undefined {
  const policies = [live, wanted].map((each) =>
    textAt(each, "spec", "persistentVolumeClaimRetentionPolicy", "whenScaled"),
  );
  if (!policies.includes("Delete")) return undefined;
  const [before, after] = [ordinalsOf(live), ordinalsOf(wanted)];
  if (before.start !== after.start) return "spec.ordinals.start";
  const isDeclared = [wanted, applied].some(
    (each) => valueAt(each, "spec", "replicas") !== undefined,
  );
  return isDeclared && after.count < before.count ? "spec.replicas" : undefined;
}

function listCounts(value: Json | undefined, path: string): readonly (readonly [string, number])[] {
  if (isJsonList(value)) {
    return value.flatMap((each, at) => listCounts(each, `${path}[${textAt(each, "name") ?? at}]`));
  }
  if (!isJsonObject(value)) return [];
  return Object.entries(value).flatMap(([key, each]) =>
    typeof each === "number" && COUNT_FIELD.test(key)
      ? [[`${path}.${key}`, each] as const]
      : listCounts(each, `${path}.${key}`),
  );
}

import { findOperators } from "../../catalogue/delivery/operators.ts";
import { type JsonObject, listAt, numberAt, valueAt } from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey } from "../../model/object/object-id.ts";
import { attributeValue } from "../attribution.ts";
import { type Drift, REPLICAS_PATH } from "../drift.ts";
import { hasPath } from "../ownership/fields/field-set.ts";
import { readManagerEntries } from "../ownership/fields/manager-entry.ts";
import { fieldPath } from "../ownership/fields/path.ts";
import { matchesKindAndPath, type OwnershipRules } from "../ownership/rules/allow-rules.ts";
import { isAutomatedManager } from "../ownership/rules/field-managers.ts";
import { KINDS_WITH_REPLICAS } from "./autoscalers.ts";
import { findUnmanaged, type UnmanagedPath } from "./unmanaged-path.ts";

interface Workload {
  readonly live: JsonObject;
  readonly body: JsonObject;
  readonly appliedBody?: JsonObject | undefined;
  readonly unmanaged: readonly UnmanagedPath[];
  /** It has an autoscaler that may scale to zero, or its autoscalers are unknown. */
  readonly mayAutoscaleToZero: boolean;
}

/**
 * Finds that a workload was scaled to zero, where neither Lockstep nor a controller will scale it up
 * again. The `scale` subresource records no manager for a zero, so this goes by who may have set it.
 */
export function findLeftAtZero(workload: Workload, rules: OwnershipRules): Drift | undefined {
  const { live, body, appliedBody = body, unmanaged, mayAutoscaleToZero } = workload;
  if (valueAt(live, "spec", "replicas") !== 0 || mayAutoscaleToZero) return undefined;
  const id = idOf(live);
  const [desired, applied] = [body, appliedBody].map((each) => numberAt(each, "spec", "replicas"));
  const cause = findUnmanaged(unmanaged, REPLICAS_PATH);
  const owners = readManagerEntries(live).entries.filter(({ fields }) =>
    hasPath(fields, fieldPath(["spec", "replicas"])),
  );
  // Without an autoscaler, a count that Git sets or a manager owns is ordinary drift.
  const isUnreported =
    cause === undefined
      ? KINDS_WITH_REPLICAS.has(kindKey(id)) && applied === undefined && owners.length === 0
      : cause.by === "controller" && !owners.some((each) => isAutomatedManager(each, rules));
  if (!isUnreported || desired === 0 || hasOtherScaler(live, rules)) return undefined;
  const rule =
    cause === undefined
      ? "Git does not set its replicas, so scale it up by hand"
      : "its replicas are left to an autoscaler, which does nothing at zero, so scale it up by hand";
  const difference = { class: "changed", path: REPLICAS_PATH, desired, live: 0 } as const;
  return { id, ...difference, ...attributeValue(owners), rule };
}

/** Whether an operator runs the workload, or an allow rule names a manager that scales it. */
function hasOtherScaler(live: JsonObject, { allow }: OwnershipRules): boolean {
  const target = { id: idOf(live), path: REPLICAS_PATH };
  return (
    findOperators(live).length > 0 ||
    listAt(live, "metadata", "ownerReferences").some(
      (each) => valueAt(each, "controller") === true,
    ) ||
    allow.some((rule) => rule.paths.length > 0 && matchesKindAndPath(rule, target))
  );
}

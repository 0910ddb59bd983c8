import { findOperators } from "../catalogue/delivery/operators.ts";
import { type JsonObject, listAt, numberAt, valueAt } from "../model/object/json.ts";
import { idOf } from "../model/object/live-object.ts";
import { kindKey, objectKey } from "../model/object/object-id.ts";
import { attributeValue } from "./attribution.ts";
import { type Drift, REPLICAS_PATH } from "./drift.ts";
import { hasPath } from "./ownership/fields/field-set.ts";
import { readManagerEntries } from "./ownership/fields/manager-entry.ts";
import { fieldPath } from "./ownership/fields/path.ts";
import { matchesKindAndPath } from "./ownership/rules/allow-rules.ts";
import { isAutomatedManager } from "./ownership/rules/field-managers.ts";
import { KINDS_WITH_REPLICAS } from "./unmanaged/autoscalers.ts";
import type { UnmanagedPathInputs, UnmanagedPaths } from "./unmanaged/detection.ts";
import { findUnmanaged } from "./unmanaged/unmanaged-path.ts";

interface Workload {
  readonly live: JsonObject | undefined;
  readonly body: JsonObject;
  readonly appliedBody: JsonObject | undefined;
}

/**
 * Finds that a workload was scaled to zero, where neither Lockstep nor a controller will scale it up
 * again. The `scale` subresource records no manager for a zero, so this goes by who may have set it.
 */
export function findLeftAtZero(
  { live, body, appliedBody = body }: Workload,
  unmanaged: UnmanagedPaths,
  inputs: UnmanagedPathInputs,
): Drift | undefined {
  const { ownership: rules } = inputs;
  if (!live || !rules || valueAt(live, "spec", "replicas") !== 0) return undefined;
  const id = idOf(live);
  if (unmanaged.ignoresAllDrift === true || hasOtherScaler(live, inputs)) return undefined;
  const [desired, applied] = [body, appliedBody].map((each) => numberAt(each, "spec", "replicas"));
  const cause = findUnmanaged(unmanaged.paths, REPLICAS_PATH);
  const owners = readManagerEntries(live).entries.filter(({ fields }) =>
    hasPath(fields, fieldPath(["spec", "replicas"])),
  );
  // Without an autoscaler, a count that Git sets or a manager owns is ordinary drift.
  const isUnreported =
    cause === undefined
      ? KINDS_WITH_REPLICAS.has(kindKey(id)) &&
        (desired ?? applied) === undefined &&
        owners.length === 0
      : cause.by === "controller" && !owners.some((each) => isAutomatedManager(each, rules));
  if (!isUnreported || desired === 0) return undefined;
  const rule =
    cause === undefined
      ? "Git does not set its replicas, so scale it up by hand"
      : "its replicas are left to an autoscaler, which does nothing at zero, so scale it up by hand";
  const difference = { class: "changed", path: REPLICAS_PATH, desired, live: 0 } as const;
  return { id, ...difference, ...attributeValue(owners), rule };
}

/** Whether an autoscaler, an operator or a manager that an allow rule names may have set the zero. */
function hasOtherScaler(live: JsonObject, inputs: UnmanagedPathInputs): boolean {
  const { autoscalerListErrors, ownership, zeroScalers } = inputs;
  const { allow = [] } = ownership ?? {};
  const target = { id: idOf(live), path: REPLICAS_PATH };
  return (
    autoscalerListErrors.has(target.id.namespace) ||
    zeroScalers?.has(objectKey(target.id)) === true ||
    findOperators(live).length > 0 ||
    listAt(live, "metadata", "ownerReferences").some(
      (each) => valueAt(each, "controller") === true,
    ) ||
    allow.some((rule) => rule.paths.length > 0 && matchesKindAndPath(rule, target))
  );
}

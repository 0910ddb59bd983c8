import { type Json, type JsonObject, listAt } from "../../object/json.ts";
import { isBuiltInKind, workloadFamilyOf } from "../../object/kind-family.ts";
import { idOf } from "../../object/live-object.ts";
import { kindKey, type ObjectKey, objectKey } from "../../object/object-id.ts";
import { type LiveDependent } from "./dependents.ts";

type Dependents = ReadonlyMap<ObjectKey, readonly LiveDependent[]>;

interface Orphan {
  readonly key: ObjectKey;
  readonly object: JsonObject;
}

/** Finalizers that the garbage collector removes. */
const COLLECTOR_FINALIZERS: ReadonlySet<Json> = new Set(["foregroundDeletion", "orphan"]);

/** What an operator may use in its own namespace without naming it in its pod template. */
const SUPPORT_KINDS: ReadonlySet<string> = new Set([
  "ConfigMap",
  "NetworkPolicy.networking.k8s.io",
  "Secret",
  "Service",
]);

/**
 * Makes dropped workloads and their permissions wait for dropped custom resources that have a finalizer. Nothing says
 * which workload is the operator, and without it the finalizer stays for ever. Adds no cycle.
 *
 * @param going The orphans that are to be deleted.
 */
export function waitForFinalizers(dependents: Dependents, going: readonly Orphan[]): Dependents {
  const finalized = going.filter(({ object }) => needsController(object));
  if (finalized.length === 0) return dependents;
  const earlier = new Set(finalized.map(({ key }) => key));
  for (const key of earlier) {
    for (const { id } of dependents.get(key) ?? []) earlier.add(objectKey(id));
  }
  // What has to go before some of these resources can only wait for one that waits for nothing.
  const free = finalized.find(({ key }) => (dependents.get(key) ?? []).length === 0);
  const namespaces = new Set(
    going.filter(({ object }) => isServer(object)).map(({ object }) => idOf(object).namespace),
  );
  const result = new Map(dependents);
  for (const { key, object } of going) {
    const awaited = earlier.has(key) ? free : finalized[0];
    if (awaited === undefined || !mayServeOperator(object, namespaces)) continue;
    const dependent = { id: idOf(awaited.object), isInGit: false, stack: "", origin: "finalizer" };
    result.set(key, [...(dependents.get(key) ?? []), dependent]);
  }
  return result;
}

/** Deleting a CRD deletes all of its resources, including those that were never in Git. */
function needsController(object: JsonObject): boolean {
  if (isBuiltInKind(object)) return idOf(object).kind === "CustomResourceDefinition";
  return listAt(object, "metadata", "finalizers").some((each) => !COLLECTOR_FINALIZERS.has(each));
}

function isServer(object: JsonObject): boolean {
  const family = workloadFamilyOf(object);
  return family !== undefined && family !== "Job" && family !== "CronJob";
}

function mayServeOperator(object: JsonObject, namespaces: ReadonlySet<string>): boolean {
  const id = idOf(object);
  const isPermission = id.group === "rbac.authorization.k8s.io" || kindKey(id) === "ServiceAccount";
  return (
    isServer(object) ||
    isPermission ||
    (SUPPORT_KINDS.has(kindKey(id)) && namespaces.has(id.namespace))
  );
}

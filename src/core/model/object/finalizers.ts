import { type Json, type JsonObject, listAt } from "./json.ts";
import { isBuiltInKind } from "./kind-family.ts";

/** Finalizers that the garbage collector removes. */
const COLLECTOR_FINALIZERS: ReadonlySet<Json> = new Set(["foregroundDeletion", "orphan"]);

/** Whether a custom resource's operator has work to do when the resource is deleted. */
export function hasOperatorFinalizer(object: JsonObject): boolean {
  const finalizers = listAt(object, "metadata", "finalizers");
  return !isBuiltInKind(object) && finalizers.some((each) => !COLLECTOR_FINALIZERS.has(each));
}

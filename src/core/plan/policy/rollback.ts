import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
} from "../../model/object/json.ts";
import { isBuiltInKind } from "../../model/object/kind-family.ts";
import type { Snapshot } from "../model/snapshot.ts";
import { holdsData } from "./data-loss.ts";

/** Matches the names of custom resource fields that request a volume. */
const STORAGE_FIELD = /^(?:storage|persistence|persistentVolume|volumeClaim)/i;

/**
 * Whether a rollback must not delete the object, because it may hold data. No user committed such a delete, so
 * the check is cautious: a custom resource outside the catalogue counts if it requests storage, or if a
 * finalizer shows that its operator would delete something too.
 */
export function isSparedByRollback(
  live: JsonObject,
  { isRollback, rules }: Pick<Snapshot, "isRollback" | "rules">,
): boolean {
  if (isRollback !== true) return false;
  if (holdsData(live, rules)) return true;
  return (
    !isBuiltInKind(live) &&
    (listAt(live, "metadata", "finalizers").length > 0 || asksForStorage(live["spec"]))
  );
}

function asksForStorage(value: Json | undefined): boolean {
  if (isJsonList(value)) return value.some(asksForStorage);
  return (
    isJsonObject(value) &&
    Object.entries(value).some(([key, each]) => STORAGE_FIELD.test(key) || asksForStorage(each))
  );
}

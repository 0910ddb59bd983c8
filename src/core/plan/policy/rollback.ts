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
 * Whether a rollback is active and the object may hold data. The rollback must then neither delete
 * it nor change it in a way that loses data.
 *
 * The check is cautious, because the newest commit may still declare what a rollback would prune.
 * Besides the kinds known to hold data, it covers any custom resource that requests storage or has
 * a finalizer. An operator may use its finalizer to delete data.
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

export function asksForStorage(value: Json | undefined): boolean {
  if (isJsonList(value)) return value.some(asksForStorage);
  return (
    isJsonObject(value) &&
    Object.entries(value).some(([key, each]) => STORAGE_FIELD.test(key) || asksForStorage(each))
  );
}

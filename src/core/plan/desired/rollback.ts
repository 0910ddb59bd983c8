import { kindKey } from "../../model/object/object-id.ts";
import type { Snapshot } from "../model/snapshot.ts";
import { isProtectedKind } from "../policy/keep.ts";
import { isSparedByRollback } from "../policy/rollback.ts";
import { asJobEnd, isPlainJob } from "./job-end.ts";
import type { ObjectState } from "./object-state.ts";

/**
 * Drops the changes that a rollback does not make. A Job has already run for the commit that the
 * stack returns to. A claim cannot shrink, and an older CRD makes the API server drop stored fields.
 */
export function withoutRollbackChange(item: ObjectState, snapshot: Snapshot): ObjectState {
  if (!item.isPending || snapshot.isRollback !== true || item.isOwnedByOther) return item;
  const { manifest, live, observation, mode, history, wanted } = item;
  if (isPlainJob(manifest) && (live !== undefined || observation?.kind === "absent")) {
    // The record keeps it from running when Git returns to the same manifest.
    const ended = asJobEnd(wanted, "complete");
    return { ...item, isPending: false, jobOutcome: "complete", history: { ...history, ended } };
  }
  const isStorage = isProtectedKind(manifest.id) && kindKey(manifest.id) !== "Namespace";
  if (live === undefined || !isSparedByRollback(live, snapshot)) return item;
  if (!isStorage || mode.mode !== "enforce") return { ...item, isSpared: true };
  return {
    ...item,
    isPending: false,
    mode: { mode: "create-only", origin: "object", mark: "the rollback" },
  };
}

import type { JsonObject } from "../../model/object/json.ts";
import { isTerminating, refOf, resourceVersionOf, uidOf } from "../../model/object/live-object.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { because } from "../../rollout/messages/message.ts";
import { DELETE_HASH, type OrphanPlan } from "../model/plan.ts";
import type { ObjectHistory, Snapshot } from "../model/snapshot.ts";

/** Plans the delete of an object that Git has not removed, so that no prune rule or limit applies. */
export function planCleanup(
  object: JsonObject,
  cause: Required<Pick<OrphanPlan, "cleanup" | "reason">>,
  snapshot: Snapshot,
): OrphanPlan {
  const ref = refOf(object);
  const plan = { ref, ...cause, hook: true, blockingStacks: [], requeueAtMs: undefined } as const;
  const refused = findRefusedDelete(object, snapshot);
  if (refused !== undefined && snapshot.nowMs < refused.retryAtMs) {
    const hold = because({ code: "DeleteRefused", quote: refused.error.message });
    return { ...plan, action: "hold", ...hold, step: undefined };
  }
  const preconditions = { uid: uidOf(object), resourceVersion: resourceVersionOf(object) };
  const step = { ref, ...preconditions, isBackground: true, after: [] } as const;
  return { ...plan, action: "prune", step: isTerminating(object) ? undefined : step };
}

export function findRefusedDelete(
  object: JsonObject,
  { history }: Snapshot,
): ObjectHistory["refused"] {
  const refused = history.get(objectKey(refOf(object).id))?.refused;
  return refused?.desiredHash === DELETE_HASH ? refused : undefined;
}

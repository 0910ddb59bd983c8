import { listAt } from "../../../model/object/json.ts";
import { isTerminating } from "../../../model/object/live-object.ts";
import { PASS } from "../rule.ts";
import { type ApplyCheck, blockSelf, type ObjectSubject } from "./subject.ts";

/** Holds an object that is being deleted. It is created again once it is gone. */
export function checkTerminating({ item }: ObjectSubject): ApplyCheck {
  if (item.live === undefined || !isTerminating(item.live)) return PASS;
  const finalizers = listAt(item.live, "metadata", "finalizers").map(String).join(", ");
  const have = finalizers === "" ? "it is being deleted" : `it waits for finalizers: ${finalizers}`;
  return blockSelf(item, { reason: "TargetTerminating", want: "gone", have });
}

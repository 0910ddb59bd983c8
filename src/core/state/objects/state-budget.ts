import { utf8Size } from "../../model/base/encoding.ts";
import { type JsonObject, textAt } from "../../model/object/json.ts";
import { fitReceipts } from "../records/receipts.ts";
import { STATE_BYTES_MAX, shrinkStatusText } from "../records/stored-status.ts";

/** Returns a shorter text that fits into the room, if it can. An empty one is not stored. */
type Shrink = (text: string, roomBytes: number) => string;

function drop(): string {
  return "";
}

/**
 * The keys that give way, each only if those before it have not made enough room. Losing one costs
 * requests, a count or an entry of a history. A key that is not listed is needed for safety.
 */
const GIVING_WAY: readonly (readonly [key: string, shrink: Shrink])[] = [
  ["status.json", shrinkStatusText],
  ["receipts", fitReceipts],
  // These are built again from the rollouts.
  ["changes", drop],
  ["images", drop],
  ["observedRollouts", drop],
  ["actions", drop],
  ["fights", drop],
  ["restarts", drop],
  // Restarts then still follow the marks.
  ["reads", drop],
  // It is read only after a restart of the agent.
  ["podChanges", drop],
  // After a restart of the agent, it has the only copy of a reverted edit.
  ["edits", drop],
];

/** Fits the data of a state ConfigMap into its budget. If that fails, the API server refuses the write. */
export function fitIntoBudget(data: JsonObject): JsonObject {
  const fitted = new Map(Object.keys(data).map((key) => [key, textAt(data, key) ?? ""]));
  let excessBytes = [...fitted.values()].reduce((sum, each) => sum + utf8Size(each), 0);
  excessBytes -= STATE_BYTES_MAX;
  for (const [key, shrink] of GIVING_WAY) {
    if (excessBytes <= 0) break;
    const text = fitted.get(key) ?? "";
    const bytes = utf8Size(text);
    const shorter = shrink(text, bytes - excessBytes);
    excessBytes -= bytes - utf8Size(shorter);
    if (shorter === "") fitted.delete(key);
    else fitted.set(key, shorter);
  }
  return Object.fromEntries(fitted);
}

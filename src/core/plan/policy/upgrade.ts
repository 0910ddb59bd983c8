import type { ObjectKey } from "../../model/object/object-id.ts";
import type { Snapshot } from "../model/snapshot.ts";

/**
 * Whether the object stays as it is until Git changes it or someone runs `sync`. The previous version of the agent
 * had no change to make to it, so any change can only come from the new version's rules.
 */
export function isHeldAfterUpgrade(key: ObjectKey, { upgrade }: Snapshot): boolean {
  return upgrade?.holds(key) === true;
}

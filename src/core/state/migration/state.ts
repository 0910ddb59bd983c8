import { type JsonObject, numberAt, objectAt, parseJson, textAt } from "../../model/object/json.ts";
import { parseUpgrade } from "../holds/upgrade-record.ts";
import { withUpgradeHold } from "./hold.ts";
import { type StateData, toStateData } from "./state-data.ts";
import { toVersion4 } from "./version-4.ts";
import { toVersion5 } from "./version-5.ts";
import { toVersion6 } from "./version-6.ts";
import { toVersion7 } from "./version-7.ts";
import { toVersion8 } from "./version-8.ts";

/** Versions 1 and 2 lack only keys that version 3 treats as optional. */
const OLDEST_VERSION = 3;

/** Each step turns the data of one version into that of the next. */
const STEPS = [toVersion4, toVersion5, toVersion6, toVersion7, toVersion8];

export const STATE_VERSION = OLDEST_VERSION + STEPS.length;

/** The version of a state ConfigMap. Up to version 7, it follows from the `edition` in the key `upgrade`. */
export function stateVersionOf(live: JsonObject): number {
  const version = textAt(live, "data", "version");
  if (version !== undefined) return Number(version);
  const edition = numberAt(parseJson(textAt(live, "data", "upgrade") ?? ""), "edition") ?? 1;
  return Math.min(OLDEST_VERSION + edition - 1, 7);
}

/** The state ConfigMap with the data of the current version. An earlier one gets a hold. */
export function migrateState(live: JsonObject): JsonObject {
  const version = stateVersionOf(live);
  if (!(version < STATE_VERSION) || objectAt(live, "data") === undefined) return live;
  const data = STEPS.slice(Math.max(version - OLDEST_VERSION, 0)).reduce<StateData>(
    (each, step) => step(each),
    toStateData(objectAt(live, "data")),
  );
  return { ...live, data: withUpgradeHold(data) };
}

/** Whether the upgraded agent has yet to compare the stack with what the previous one left. */
export function awaitsReview(live: JsonObject): boolean {
  if (stateVersionOf(live) < STATE_VERSION) return true;
  const { hold } = parseUpgrade(textAt(live, "data", "upgrade"));
  return hold !== undefined && hold.isReviewed !== true;
}

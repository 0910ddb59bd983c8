import { readStoredState } from "../../../src/core/state/objects/state-config-map.ts";
import { readStatus } from "../../../src/core/state/records/stored-status.ts";

/** Reads the data of a state ConfigMap of an earlier version. Values other than texts are stored as JSON. */
export function readEarlierState(version, { upgrade = {}, ...fields }) {
  const entries = Object.entries({ ...fields, upgrade: { edition: version - 2, ...upgrade } }).map(
    ([key, value]) => [key, typeof value === "string" ? value : JSON.stringify(value)],
  );
  return readStoredState({
    metadata: { name: "lockstep-shop" },
    data: Object.fromEntries(entries),
  });
}

export function readEarlierStatus(version, status) {
  return readStatus(readEarlierState(version, { "status.json": { stacks: [status] } }).status);
}

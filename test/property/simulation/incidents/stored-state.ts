import { objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { objectKey } from "../../../../src/core/model/object/object-id.ts";
import {
  parseRollback,
  type StoredRollback,
} from "../../../../src/core/state/holds/stored-rollback.ts";
import { stateConfigMapId } from "../../../../src/core/state/objects/state-config-map.ts";
import { parseRollouts } from "../../../../src/core/state/records/rollout-history.ts";
import type { RolloutRecord } from "../../../../src/core/state/status/rollout-record.ts";
import type { SimServer } from "../sim-server.ts";

/** The key of the simulated stack's state ConfigMap. */
export const STATE_KEY = objectKey(stateConfigMapId("shop", "agents"));

export function readRollback(server: SimServer): StoredRollback | undefined {
  return parseRollback(textAt(server.read(STATE_KEY), "data", "rollback"));
}

/** The stored rollouts, newest first. */
export function readRecords(server: SimServer): readonly RolloutRecord[] {
  return parseRollouts(textAt(server.read(STATE_KEY), "data", "rollouts"));
}

/** Stores or removes a rollback, as the CLI does. */
export function writeRollback(server: SimServer, rollback: StoredRollback | undefined): void {
  const live = server.read(STATE_KEY);
  const { rollback: _, ...otherData } = objectAt(live, "data") ?? {};
  const data = { ...otherData, ...(rollback && { rollback: JSON.stringify(rollback) }) };
  server.apply({ ...live, data }, { isDryRun: false });
}

import { mayReadStack } from "../../core/config/access/policy.ts";
import { rootNameOf, type StackConfig } from "../../core/config/agent-config.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import { readStoredState, stateConfigMapId } from "../../core/state/objects/state-config-map.ts";
import { type DataRecord, parseDataRecord } from "../../core/state/records/stored-data.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { readStateObject } from "../state/store.ts";
import type { StackRegistry } from "./registry.ts";

/**
 * What the other stacks have recorded of their data, by stack. Only one that does not run in this process
 * costs a request.
 * @throws {ClusterError}
 */
export async function readOtherData(
  setup: StackSetup,
  registry: StackRegistry,
  others: readonly StackConfig[],
): Promise<ReadonlyMap<string, DataRecord["uses"]>> {
  const { config, isUnmerged } = setup;
  const data = new Map<string, DataRecord["uses"]>();
  // The other stacks of a pull request's preview are not at its commit.
  if (isUnmerged === true) return data;
  const { records = [] } = registry.get(config.name)?.rollouts ?? {};
  // `findMoveWaits` compares a new child with its family as a whole, which tells more than one object.
  const isNewChild =
    config.parent !== undefined && records.every(({ outcome }) => outcome !== "succeeded");
  for (const other of others) {
    if (!mayReadStack(config, other)) continue;
    if (isNewChild && rootNameOf(other) === rootNameOf(config)) continue;
    const { content } = registry.get(other.name)?.state.current ?? {};
    const volumes = content === undefined ? await readVolumes(other, setup) : content.volumes;
    data.set(other.name, parseDataRecord(volumes).uses);
  }
  return data;
}

/** Someone who runs a command may have access to one stack's state only. */
async function readVolumes(
  { name }: StackConfig,
  { agentNamespace, ports }: StackSetup,
): Promise<string | undefined> {
  try {
    const state = await readStateObject(ports.agentCluster, stateConfigMapId(name, agentNamespace));
    return state && readStoredState(state).volumes;
  } catch (error) {
    if (error instanceof ClusterError && error.code === "forbidden") return undefined;
    throw error;
  }
}

import type { AgentConfig } from "../../../core/config/agent-config.ts";
import type { JsonObject } from "../../../core/model/object/json.ts";
import {
  CHILD_LABELS,
  type RecordedChild,
  readRecordedChild,
} from "../../../core/plan/inventory/child-record.ts";
import type { CommandContext } from "../command-context.ts";

/** A child's state ConfigMap, and what it records. */
export interface ChildStateConfigMap extends RecordedChild {
  /** The ConfigMap as it is in the cluster. */
  readonly live: JsonObject;
}

/** Lists the state ConfigMaps of all child stacks in one request, by stack name. @throws {ClusterError} */
export async function listChildStates(
  config: AgentConfig,
  context: Pick<CommandContext, "inspect">,
): Promise<ReadonlyMap<string, ChildStateConfigMap>> {
  const { cluster } = await context.inspect(config);
  const configMaps = await cluster.list({
    apiVersion: "v1",
    kind: "ConfigMap",
    namespace: config.agent.namespace,
    name: "",
    labelSelector: CHILD_LABELS.root,
  });
  const states = configMaps.flatMap((live) => {
    const recorded = readRecordedChild(live);
    return recorded === undefined ? [] : [{ ...recorded, live }];
  });
  return new Map(states.map((each) => [each.name, each]));
}

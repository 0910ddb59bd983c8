import type { AgentConfig, StackConfig } from "../../../core/config/agent-config.ts";
import type { ChildConfig } from "../../../core/config/children/inheritance.ts";
import { childConfigFromRecord } from "../../../core/config/children/tree.ts";
import { groupBy } from "../../../core/model/base/group-by.ts";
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

/**
 * Builds the settings of the children that have a state ConfigMap and are not among `knownStacks`. Each
 * is listed after its parent.
 */
export function findChildrenFromState(
  knownStacks: readonly StackConfig[],
  states: ReadonlyMap<string, RecordedChild>,
  agentNamespace: string,
): readonly ChildConfig[] {
  const names = new Set(knownStacks.map(({ name }) => name));
  const unknownStates = [...states.values()].filter(({ name }) => !names.has(name));
  const byParent = groupBy(unknownStates, ({ parent }) => parent);
  const stacks = [...knownStacks];
  const children: ChildConfig[] = [];
  // The loop appends to `stacks`, so it also visits the children that it finds.
  for (const parent of stacks) {
    for (const state of byParent.get(parent.name) ?? []) {
      const partial = childConfigFromRecord(state, parent, agentNamespace);
      // Keep the stored record, so that a write of the state ConfigMap does not replace it with
      // these partial settings.
      const record = { parent: state.parent, root: state.root, settings: state.settings };
      const child = { ...partial, parent: { ...partial.parent, record } };
      stacks.push(child);
      children.push(child);
    }
  }
  return children;
}

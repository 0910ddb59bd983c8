import type { AgentConfig, StackConfig } from "../../../core/config/agent-config.ts";
import type { ChildConfig } from "../../../core/config/children/inheritance.ts";
import { configureRecorded } from "../../../core/config/children/tree.ts";
import { groupBy } from "../../../core/model/base/group-by.ts";
import type { JsonObject } from "../../../core/model/object/json.ts";
import {
  CHILD_LABELS,
  type RecordedChild,
  readRecordedChild,
} from "../../../core/plan/inventory/child-record.ts";
import type { CommandContext } from "../command-context.ts";

/** A child's state ConfigMap, and what it records. */
export interface ChildState extends RecordedChild {
  readonly live: JsonObject;
}

/** Lists the state of all children in one request, by name. @throws {ClusterError} */
export async function listChildStates(
  config: AgentConfig,
  context: Pick<CommandContext, "inspect">,
): Promise<ReadonlyMap<string, ChildState>> {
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

/** The children that have state and are not among `known`, each after its parent. */
export function findRecorded(
  known: readonly StackConfig[],
  states: ReadonlyMap<string, ChildState>,
  agentNamespace: string,
): readonly ChildConfig[] {
  const names = new Set(known.map(({ name }) => name));
  const unknownStates = [...states.values()].filter(({ name }) => !names.has(name));
  const byParent = groupBy(unknownStates, ({ parent }) => parent);
  const stacks = [...known];
  const found: ChildConfig[] = [];
  for (const parent of stacks) {
    for (const state of byParent.get(parent.name) ?? []) {
      const configured = configureRecorded(state, parent, agentNamespace);
      // These settings are only a part of the declaration, so a write must not record them.
      const record = { parent: state.parent, root: state.root, settings: state.settings };
      const child = { ...configured, parent: { ...configured.parent, record } };
      stacks.push(child);
      found.push(child);
    }
  }
  return found;
}

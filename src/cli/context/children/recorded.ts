import { readLive } from "../../../agent/runtime/reads.ts";
import type { Declarations } from "../../../core/children/declarations/declarations.ts";
import {
  overlayDeclarations,
  withUnreadChildren,
} from "../../../core/children/declarations/newest-declarations.ts";
import { restoreDeclaration } from "../../../core/children/settings/record.ts";
import type { AgentConfig, StackConfig } from "../../../core/config/agent-config.ts";
import { SourceError, tolerate } from "../../../core/model/base/errors.ts";
import type { JsonObject } from "../../../core/model/object/json.ts";
import { readStoredState, stateConfigMapId } from "../../../core/state/objects/state-config-map.ts";
import {
  CHILD_LABELS,
  type RecordedChild,
  readRecordedChild,
} from "../../../core/state/records/child-record.ts";
import { checkOutForCluster } from "../checkouts.ts";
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
 * Completes what is readable in a parent's invalid commit, as an agent does. The last valid form of a declaration
 * is in the parent's recorded revision, or in the child's record if the child has gone ahead of that.
 */
export async function addLastValid(
  parent: StackConfig,
  readable: Declarations | undefined,
  config: AgentConfig,
  context: CommandContext,
): Promise<Declarations | undefined> {
  const id = stateConfigMapId(parent.name, config.agent.namespace);
  const live = await readLive((await context.inspect(config)).cluster, { id, apiVersion: "v1" });
  const { revision: ref, childrenAhead } = readStoredState(live ?? {});
  if (parent.parent?.invalid !== undefined || (ref === "" && !readable)) return undefined;
  const render = ref === "" ? undefined : checkOutForCluster(parent, config, context, { ref });
  const applied = await render?.catch(tolerate(SourceError));
  const own = applied?.ok === true ? applied.value.declarations : undefined;
  const newer = new Set(childrenAhead?.newer);
  const restored = [...(await listChildStates(config, context)).values()]
    .filter((each) => each.parent === parent.name && (!own || newer.has(each.name)))
    .filter(({ name }) => !readable?.children.some((each) => each.name === name))
    .flatMap((each) => restoreDeclaration(each) ?? [])
    .flatMap(({ declaration: each, isPartial }) => (isPartial || each.environment ? [] : each));
  const unknown = { children: [], isComplete: false, defaultBranch: readable?.defaultBranch };
  const earlier = withUnreadChildren(own ?? unknown, newer);
  const children = [...earlier.children, ...restored];
  return overlayDeclarations({ ...earlier, children }, readable);
}

import { ClusterError } from "../../core/model/base/errors.ts";
import type { ObjectId } from "../../core/model/object/object-id.ts";
import { memberLabelSelector } from "../runtime/selections.ts";
import type { StackPorts, StackSetup } from "../runtime/setup.ts";
import { readStateObject } from "../state/store.ts";

/**
 * What identifies a stack in a cluster: the state ConfigMaps and ApplySet ids of its current and
 * earlier names.
 */
export interface StackIdentity {
  readonly name: string;
  readonly stateIds: readonly ObjectId[];
  readonly applySetIds: readonly string[];
  readonly ports: Pick<StackPorts, "cluster" | "agentCluster">;
}

export function identityOfStack(setup: StackSetup): StackIdentity {
  const { config, stateId, earlierStateIds, rules, ports } = setup;
  return {
    name: config.name,
    stateIds: [stateId, ...earlierStateIds],
    applySetIds: [rules.applySetId, ...rules.earlierApplySetIds],
    ports,
  };
}

/**
 * Guards against the wrong cluster before a command writes anything.
 * @throws {ClusterError} `no-such-stack` unless the cluster has the state or a member of one of the
 * stacks.
 */
export async function requireStackInCluster(stacks: readonly StackIdentity[]): Promise<void> {
  for (const { stateIds, ports } of stacks) {
    for (const id of stateIds) {
      if ((await readStateObject(ports.agentCluster, id)) !== undefined) return;
    }
  }
  for (const { applySetIds, ports } of stacks) {
    if ((await ports.cluster.findKindsOf(memberLabelSelector(...applySetIds))).kinds.length > 0) {
      return;
    }
  }
  const names = stacks.map(({ name }) => name).join(" or ");
  throw new ClusterError(
    "no-such-stack",
    `nothing was changed: this cluster has no state and no objects of the stack ${names}`,
  );
}

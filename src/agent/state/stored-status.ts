import { emptyStatus } from "../../core/report/status/empty-status.ts";
import { withSuspension } from "../../core/report/status/suspension.ts";
import { activeSuspension } from "../../core/state/holds/suspension.ts";
import { isStatusInherited } from "../../core/state/objects/agent-liveness.ts";
import {
  readStoredState,
  type StoredState,
  stateConfigMapId,
} from "../../core/state/objects/state-config-map.ts";
import { readStatus } from "../../core/state/records/stored-status.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { withVerdict } from "../../core/state/verdict/assessment.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { Liveness } from "./liveness.ts";
import { readStateObject } from "./store.ts";

/**
 * Reads a stack's stored status and its Lease, bypassing the cache. `isInherited` means that an
 * earlier leader wrote the status, and the current one may not have checked it yet.
 * @throws {ClusterError}
 */
export async function readStoredStatus(
  setup: StackSetup,
  name: string,
): Promise<{
  readonly status: StackStatus;
  readonly isInherited: boolean;
  readonly rollouts: string | undefined;
}> {
  const { agentNamespace, config, ports, rules, stacks } = setup;
  const liveness = new Liveness(setup);
  const id = stateConfigMapId(name, agentNamespace);
  const stack = name === config.name ? config : (stacks.current.get(name) ?? { name });
  const [stateConfigMap, lease] = await Promise.all([
    readStateObject(ports.agentCluster, id),
    liveness.leaseOf(stack),
  ]);
  const storedState = stateConfigMap && readStoredState(stateConfigMap);
  const livenessInputs = {
    lease,
    stateConfigMap,
    manager: rules.manager,
    nowMs: ports.clock.now(),
  };
  const status = withSuspension(
    readStatus(storedState?.status ?? "") ?? emptyStatus(name),
    activeSuspension(storedState, livenessInputs.nowMs),
  );
  // A leader stores a revision before applying it, and the status afterwards. A status with another
  // revision is therefore outdated.
  const { rollout: _, ...withoutRollout } = status;
  const checkedStatus =
    storedState?.revision === status.revision ? status : withVerdict(withoutRollout, false);
  return {
    status: await liveness.addTo(checkedStatus, stack, stateConfigMap),
    isInherited: isStatusInherited(livenessInputs),
    rollouts: storedState?.rollouts,
  };
}

/**
 * Marks an "in sync" status as reconciling if a newer rollout has begun. The new revision is stored
 * before the rollout's first write, but the status is updated only afterwards.
 */
export function withBegunRollout(status: StackStatus, { revision }: StoredState): StackStatus {
  const hasBegun = status.inSync && ![status.revision, ""].includes(revision);
  return hasBegun ? withVerdict({ ...status, reconciling: true, tip: revision }, false) : status;
}

import type { StackStatus } from "../../core/documents/status-document.ts";
import { assessWatch, isStatusInherited } from "../../core/inventory/agent-liveness.ts";
import {
  activeSuspension,
  leaseRef,
  parentId,
  readParent,
} from "../../core/inventory/stack-parent.ts";
import { readStatus } from "../../core/inventory/status-text.ts";
import { emptyStatus } from "../../core/status/empty-status.ts";
import { withSuspension } from "../../core/status/suspension.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { readStateObject } from "./store.ts";

/** A fresh read of a stack's stored status and its Lease. @throws {ClusterError} */
export async function readStoredStatus(
  { agentNamespace, ports, rules }: StackSetup,
  name: string,
): Promise<{ readonly status: StackStatus; readonly isInherited: boolean }> {
  const id = parentId(name, agentNamespace);
  const [parent, lease] = await Promise.all([
    readStateObject(ports.ownCluster, id),
    ports.ownCluster.read(leaseRef(id)),
  ]);
  const content = parent && readParent(parent);
  const signs = { lease, parent, manager: rules.manager, nowMs: ports.clock.now() };
  const status = withSuspension(
    readStatus(content?.status ?? "") ?? emptyStatus(name),
    activeSuspension(content, signs.nowMs),
  );
  // A leader records a revision before it applies it, and the status afterwards.
  const { rollout: _, ...outdated } = status;
  const known = content?.revision === status.revision ? status : { ...outdated, inSync: false };
  return { status: { ...known, watch: assessWatch(signs) }, isInherited: isStatusInherited(signs) };
}

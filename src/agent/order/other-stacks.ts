import type { StackConfig } from "../../core/config/agent-config.ts";
import type { StackStatus } from "../../core/documents/status-document.ts";
import { assessWatch, isStatusInherited } from "../../core/inventory/agent-liveness.ts";
import {
  activeSuspension,
  leaseRef,
  parentId,
  readParent,
} from "../../core/inventory/stack-parent.ts";
import { readStatus } from "../../core/inventory/status-text.ts";
import type { Dependency } from "../../core/stacks/rollout.ts";
import { emptyStatus } from "../../core/status/empty-status.ts";
import { isAtRest } from "../../core/status/rest.ts";
import { withSuspension } from "../../core/status/suspension.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { StackRegistry } from "../siblings/registry.ts";
import { readStateObject } from "../state/store.ts";

/** Reads the state of the other stacks in the configuration, whichever process leads them. */
export class OtherStacks {
  readonly #setup: StackSetup;
  readonly #registry: StackRegistry;
  readonly #plan: (setup: StackSetup) => Promise<StackStatus>;

  constructor(
    setup: StackSetup,
    registry: StackRegistry,
    plan: (setup: StackSetup) => Promise<StackStatus>,
  ) {
    this.#setup = setup;
    this.#registry = registry;
    this.#plan = plan;
  }

  /** The status of the stack's leader. Without one the stored status may be stale, so the stack is planned. @throws {AgentError} */
  async read(stack: StackConfig): Promise<Pick<Dependency, "status" | "isAttended">> {
    const local = this.#registry.get(stack.name);
    if (local !== undefined && local.elector.otherHolder === undefined) {
      return { status: local.status, isAttended: !local.requests.hasEnded };
    }
    const { status: stored, isInherited } = await readStoredStatus(this.#setup, stack.name);
    if (stored.watch?.state === "watched") {
      return { status: isInherited ? await this.plan(stack) : stored, isAttended: true };
    }
    const status = await this.plan(stack);
    const needsWrites = status.objects.some(({ writes }) => writes !== undefined);
    return { status, isAttended: local !== undefined || !(needsWrites || isAtRest(status)) };
  }

  /** Compares the stack's tip with the cluster, and writes nothing. */
  async plan(stack: StackConfig): Promise<StackStatus> {
    return this.#registry.sharePlan(stack.name, async () =>
      this.#plan(this.#setup.readOnlySetupOf(stack)),
    );
  }
}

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

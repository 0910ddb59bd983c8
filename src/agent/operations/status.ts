import { rootNameOf, type StackConfig } from "../../core/config/agent-config.ts";
import { ClusterError, tolerate } from "../../core/model/base/errors.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { withParentStatus } from "../../core/report/status/children.ts";
import { emptyStatus } from "../../core/report/status/empty-status.ts";
import { inheritSuspension, withSuspension } from "../../core/report/status/suspension.ts";
import { activeSuspension } from "../../core/state/holds/suspension.ts";
import { isAgentExpected } from "../../core/state/objects/agent-liveness.ts";
import { readStoredState } from "../../core/state/objects/state-config-map.ts";
import { readStatus } from "../../core/state/records/stored-status.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { listAwaitedStacks } from "../../core/state/verdict/triage.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { Liveness } from "../state/liveness.ts";
import { readStoredStatus, withBegunRollout } from "../state/stored-status.ts";

/**
 * Reads the stored status, and adds `watch`: whether an agent is keeping the status current.
 * Returns `undefined` if no agent has written one.
 * @throws {ClusterError} if the state ConfigMap cannot be read.
 */
export async function readStatusWithLiveness(stack: Reconciler): Promise<StackStatus | undefined> {
  const status = await stack.state.readStatus();
  if (status === undefined) return undefined;
  const { holds, setup, state } = stack;
  const { content } = await state.read();
  const current = withSuspension(withBegunRollout(status, content), holds.suspension);
  return new Liveness(setup).addTo(current, setup.config, state.current?.live);
}

/**
 * Whether an agent is likely to take up a stack that has none at present. A child's own Lease is acquired
 * only after its top-level stack has started it.
 */
export async function readIsAgentExpected(setup: StackSetup): Promise<boolean> {
  const lease = await new Liveness(setup).leaseOf({ name: rootNameOf(setup.config) });
  return isAgentExpected(lease, setup.ports.clock.now());
}

/** A child stack, and its state ConfigMap as a list request returned it. */
interface ListedChild {
  readonly config: StackConfig;
  readonly live: JsonObject;
}

/**
 * Like `readStatusWithLiveness`, but for the descendants of a stack. That stack must already have
 * read its state. Each Lease is read only once.
 * @param children Each child must come after its parent.
 */
export async function readChildStatuses(
  { holds, setup, state }: Reconciler,
  children: readonly ListedChild[],
): Promise<readonly StackStatus[]> {
  const liveness = new Liveness(setup);
  const nowMs = setup.ports.clock.now();
  const ownSuspension = activeSuspension(state.current?.content, nowMs);
  const topName = setup.config.name;
  // Without `ownSuspension`, `holds.suspension` is one that this stack inherits, if any.
  const topSuspension = ownSuspension
    ? inheritSuspension(ownSuspension, topName)
    : holds.suspension;
  const suspensionForDescendants = new Map([[topName, topSuspension]]);
  const statuses: StackStatus[] = [];
  for (const { config, live } of children) {
    const { name } = config;
    const parent = config.parent?.name ?? "";
    const content = readStoredState(live);
    const suspension = activeSuspension(content, nowMs);
    const inheritedSuspension = suspensionForDescendants.get(parent);
    suspensionForDescendants.set(
      name,
      inheritedSuspension ?? (suspension && inheritSuspension(suspension, name)),
    );
    const storedStatus = readStatus(content.status) ?? { ...emptyStatus(name), parent };
    const status = withBegunRollout(storedStatus, content);
    // A former parent may not be among the listed stacks, so rely on what the agent has stored.
    const formerSuspension = content.suspendedWith && storedStatus.suspended;
    const suspended = suspension ?? inheritedSuspension ?? formerSuspension;
    statuses.push(await liveness.addTo(withSuspension(status, suspended), config, live));
  }
  return statuses;
}

/**
 * Corrects the stored statuses of a stack and its descendants by those of their ancestors.
 * @param statuses The status of `stack`, then each descendant after its parent.
 */
export async function withAncestorStatuses(
  { setup }: Reconciler,
  statuses: readonly StackStatus[],
  configs: readonly StackConfig[],
): Promise<readonly StackStatus[]> {
  const ancestors = await Promise.all(
    (setup.config.parent?.lineage ?? []).map(async (name) =>
      // A team may have access to the state of its own stack only.
      readStoredStatus(setup, name).catch(tolerate(ClusterError, "forbidden")),
    ),
  );
  const links = new Map(
    [...setup.stacks.current.all, ...configs].map(({ name, parent }) => [name, parent]),
  );
  const byName = new Map<string, StackStatus>();
  for (const status of [...ancestors.flatMap((each) => each?.status ?? []), ...statuses]) {
    const parent = byName.get(status.parent ?? "");
    const sharesCommit = links.get(status.name)?.sharesCommit === true;
    byName.set(status.name, parent ? withParentStatus(status, parent, sharesCommit) : status);
  }
  return statuses.map((each) => byName.get(each.name) ?? each);
}

const AWAITED_STACKS_MAX = 20;

/** The statuses of the other stacks that these wait for, directly or indirectly. One that cannot be read ends its chain. */
export async function readAwaitedStatuses(
  setup: StackSetup,
  statuses: readonly StackStatus[],
  maySee: (name: string) => boolean,
): Promise<readonly StackStatus[]> {
  const known = new Set(statuses.map(({ name }) => name));
  const awaited: StackStatus[] = [];
  let latest = statuses;
  while (latest.length > 0) {
    const names = [...new Set(latest.flatMap(listAwaitedStacks)).difference(known)]
      .filter(maySee)
      .slice(0, AWAITED_STACKS_MAX - awaited.length);
    for (const name of names) known.add(name);
    const stored = await Promise.all(
      names.map(async (name) => readStoredStatus(setup, name).catch(tolerate(ClusterError))),
    );
    latest = stored.flatMap((each) => each?.status ?? []);
    awaited.push(...latest);
  }
  return awaited;
}

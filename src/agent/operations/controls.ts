import { declaresChildren } from "../../core/children/settings/names.ts";
import { uidOf } from "../../core/model/object/live-object.ts";
import { trimActions } from "../../core/report/history/approvals.ts";
import { emptyStatus } from "../../core/report/status/empty-status.ts";
import {
  activeSuspension,
  endsBefore,
  type Suspension,
} from "../../core/state/holds/suspension.ts";
import { STATE_VERSION, stateVersionOf } from "../../core/state/migration/state.ts";
import { withRevision } from "../../core/state/objects/state-config-map.ts";
import { readStatus, saysInSync } from "../../core/state/records/stored-status.ts";
import { readTreeHistory } from "../../core/state/rollback/tree-history.ts";
import { describeAction, parseActions, type StackAction } from "../../core/state/status/actions.ts";
import type { ChangedStack } from "../../core/state/status/named-commit.ts";
import { APPROVED_STACKS_MAX } from "../reconcile/manual-sync.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";

/** The result of an action that needs no plan. Only `done` has changed anything. */
export interface ActionOutcome {
  readonly outcome: "done" | "invalid" | "refused";
  readonly message: string;
}

/**
 * Writes a suspension to the state ConfigMap, where the leader reads it. `undefined` resumes the
 * stack.
 *
 * @throws {ClusterError}
 */
export async function suspendStack(
  stack: Reconciler,
  suspension: Pick<Suspension, "reason" | "until"> | undefined,
): Promise<void> {
  const since = new Date(stack.setup.ports.clock.now()).toISOString();
  stack.state.invalidate();
  await stack.state.request(() => ({
    suspension: suspension === undefined ? undefined : { ...suspension, since },
  }));
}

/**
 * Like `suspendStack`, but never shortens the stack's own suspension, even one that begins meanwhile.
 * @returns the longer suspension, if it has stayed in force.
 * @throws {ClusterError}
 */
export async function extendSuspension(
  { setup, state }: Reconciler,
  request: Pick<Suspension, "reason" | "until">,
): Promise<Suspension | undefined> {
  const nowMs = setup.ports.clock.now();
  let longer: Suspension | undefined;
  state.invalidate();
  await state.request((newest) => {
    const current = activeSuspension(newest, nowMs);
    longer = current && endsBefore(request, current) ? current : undefined;
    return longer ? {} : { suspension: { ...request, since: new Date(nowMs).toISOString() } };
  });
  return longer;
}

/** Records who acted, in the state ConfigMap and in an Event about it. @throws {ClusterError} */
export async function recordAction(
  { setup, state }: Reconciler,
  action: StackAction,
): Promise<void> {
  await state.request((newest) => {
    const actions = [action, ...(parseActions(newest.actions) ?? [])];
    return { actions: JSON.stringify(trimActions(actions, readTreeHistory(newest))) };
  });
  const { live = {} } = await state.read();
  await setup.userPortsFor(setup.config).agentCluster.recordEvent({
    regarding: { ...state.ref, uid: uidOf(live) },
    type: "Normal",
    reason: "ActionRequested",
    note: setup.mask.apply(`stack ${setup.config.name}: ${describeAction(action)}`),
  });
}

/**
 * Records in the state ConfigMap that the user allows a commit to exceed the prune limit.
 * @param revision The SHA of the tip, of the pinned commit or of one since which a child is unchanged, or a
 * prefix of it.
 * @returns false if `revision` matches none of them.
 * @throws {ClusterError}
 */
export async function confirmPrune(stack: Reconciler, revision: string): Promise<boolean> {
  await stack.source.fetch();
  const { rollback, status } = (await stack.state.read()).content;
  const storedStatus = readStatus(status);
  const confirmableCommits = [
    stack.source.tip,
    rollback?.to,
    (storedStatus?.rollback ?? storedStatus?.window) && storedStatus?.revision,
  ];
  const confirmedPrune =
    confirmableCommits.find((each) => each?.startsWith(revision)) ??
    (await findUnchangedSince(stack, revision));
  if (confirmedPrune === undefined) return false;
  const confirmedAt = new Date(stack.setup.ports.clock.now()).toISOString();
  await stack.state.request(() => ({ confirmedPrune, confirmedAt }));
  return true;
}

async function findUnchangedSince(stack: Reconciler, prefix: string): Promise<string | undefined> {
  const { config } = stack.setup;
  if (config.parent === undefined || declaresChildren(config)) return undefined;
  await stack.source.activate();
  return stack.source.unchanged.findCommit(prefix);
}

/**
 * Asks the stack and its descendants to end their holds after an upgrade of the agent. A command that itself performs
 * the upgrade does not, because the held changes have not been shown yet.
 * @throws {ClusterError}
 */
export async function releaseUpgradeHold({ state }: Reconciler): Promise<void> {
  const { live } = await state.read();
  if (live === undefined || stateVersionOf(live) < STATE_VERSION) return;
  await state.request(({ status, upgrade }) => {
    if (upgrade === undefined || saysInSync(status)) return {};
    return { upgrade: { ...upgrade, syncs: (upgrade.syncs ?? 0) + 1 } };
  });
}

/** The commit whose approval is stored, or why none is. Both are absent if the stack needs no approval. */
export interface Approval {
  readonly commit?: string;
  readonly refusal?: string;
}

/**
 * Records that a stack that needs an approval may apply its tip once.
 * @param plannedTip The commit whose plan the user has seen.
 * @param options `contents` is the `contentKey` of each stack in that plan.
 * @throws {ClusterError}
 */
export async function requestSync(
  stack: Reconciler,
  plannedTip?: string,
  {
    contents,
    prune,
  }: { readonly contents?: readonly string[]; readonly prune?: boolean | undefined } = {},
): Promise<Approval> {
  const { holds, source, state } = stack;
  await state.read();
  if (!holds.approval.isNeeded) return {};
  if (plannedTip === undefined) await source.fetch();
  const obstacle = await findApprovalObstacle(stack);
  if (obstacle !== undefined) return { refusal: `nothing was approved, because ${obstacle}` };
  const requestedSync = plannedTip ?? source.tip;
  await state.request(() => ({
    requestedSync,
    requestedPrune: prune === true ? requestedSync : undefined,
    approvedContent: contents?.slice(0, APPROVED_STACKS_MAX),
  }));
  return { commit: requestedSync };
}

/** An approval that outlasted a suspension or a rollback would turn `resume` into a deploy. */
async function findApprovalObstacle({
  errors,
  holds,
  source,
  state,
}: Reconciler): Promise<string | undefined> {
  if (source.tip === "") {
    const cause = errors.list()[0]?.message ?? "the repository did not answer in time";
    return `the newest commit cannot be fetched: ${cause}`;
  }
  if (holds.suspension !== undefined) return "the stack is suspended; resume it first";
  const { content } = await state.read();
  const isRolledBack =
    content.rollback !== undefined ||
    readStatus(content.status)?.rollback?.inheritedFrom !== undefined;
  return isRolledBack ? "the stack is rolled back; resume it first" : undefined;
}

/**
 * The commits that changed the stack up to the fetched tip. The tip is rendered only if the agent has
 * not reported on it yet.
 * @throws {ClusterError}
 */
export async function readChanges(stack: Reconciler): Promise<ChangedStack> {
  const { rollouts, setup, source, state } = stack;
  const stored = (await state.readStatus()) ?? emptyStatus(setup.config.name);
  if (stored.tip === source.tip) return stored;
  await stack.restore();
  await source.activate();
  return rollouts.withChanges(stored);
}

/**
 * Whether the fetched tip has for the stack what the user has reviewed. A child waits at the last commit that
 * touched it, so its content counts too.
 * @param reviewed A commit's SHA, or a prefix of it.
 * @throws {ClusterError}
 */
export async function isTipReviewed(stack: Reconciler, reviewed: string): Promise<boolean> {
  const { setup, source, state } = stack;
  if (source.tip.startsWith(reviewed)) return true;
  if (await findUnchangedSince(stack, reviewed)) return true;
  const { approval, revision = "" } = (await state.readStatus()) ?? {};
  if (!revision.startsWith(reviewed) || declaresChildren(setup.config)) return false;
  await source.activate();
  return source.desired?.revision === source.tip && source.contentKey === (approval?.content ?? "");
}

/**
 * Records the tip, if valid, as the stack's revision, so that the leader applies it even if it is
 * older than the previous one.
 *
 * @param revision The tip's SHA, or a prefix of it.
 * @returns false if `revision` is not the tip.
 * @throws {ClusterError}
 */
export async function confirmReset(
  { source, state }: Reconciler,
  revision: string,
): Promise<boolean> {
  await source.fetch();
  const { tip } = source;
  if (tip === "" || !tip.startsWith(revision)) return false;
  await source.activate();
  // An invalid tip must not replace the last good revision. `lockstep sync` reports its errors.
  if (source.desired?.revision === tip) await state.request((newest) => withRevision(newest, tip));
  return true;
}

import { leaseNameOf } from "../../core/config/lease-name.ts";
import { ClusterError, tolerate } from "../../core/model/base/errors.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import { explainNotEnforcing } from "../../core/report/messages/stack-state.ts";
import { withSignalledRefusal } from "../../core/report/status/refusal-signal.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import {
  isHeldByUpgrade,
  isTipRejected,
  withoutReady,
} from "../../core/state/status/status-predicates.ts";
import { assess, withVerdict } from "../../core/state/verdict/assessment.ts";
import { explainCause } from "../../core/state/wording/stalls.ts";
import type { LeasePort } from "../../ports/lease-port.ts";
import { NOTICE } from "../../ports/log-port.ts";
import type { SchedulePort } from "../../ports/schedule-port.ts";
import { runStack } from "../manager/loop.ts";
import type { PassOutcome } from "../reconcile/pass.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import type { Term } from "../runtime/term.ts";
import { pause } from "../runtime/timers.ts";
import { isStatusOfTip } from "../state/child-progress.ts";
import { whileHolding } from "../state/stack-leases.ts";
import { asksForConfirmation, ConfirmationWait } from "./confirmation-wait.ts";

/** How often the status is read while another agent holds the Lease. */
const HOLDER_POLL_MS = 1_000;

/** The minimum time-out for a request, even when the sync's deadline is closer. */
const REQUEST_MS_MIN = 5_000;

const TIMED_OUT = "timed out";

export interface SyncOptions {
  readonly signal: AbortSignal;
  readonly schedule: SchedulePort;
  readonly lease: LeasePort;
  readonly isOnePass: boolean;
  readonly timeoutMs: number;
  /** Whether the user confirmed the deletes that the prune limit blocks at this tip. */
  readonly hasConfirmedPrune: boolean;
  readonly onStatus: (status: StackStatus, outcome?: PassOutcome) => void;
}

/**
 * Syncs one stack until it can make no more progress, or until the time-out. If an agent holds the
 * stack's Lease, this waits for that agent's status instead.
 *
 * @throws {ClusterError} for an API error that affects the whole stack.
 */
export async function syncStack(
  waiting: Reconciler,
  callerOptions: SyncOptions & {
    /** Replaces the stack with one for the term. The caller closes both. */
    readonly lead: (term: Term) => Promise<Reconciler>;
  },
): Promise<StackStatus> {
  const holderStatus = await acquireLeaseOrWaitForAgent(waiting, callerOptions);
  if (holderStatus !== undefined) return holderStatus;
  const { config, ports } = waiting.setup;
  const { lead, lease } = callerOptions;
  const [name, deps] = [leaseNameOf(config), { ...ports, lease }];
  const [status, isReleased] = await whileHolding(name, deps, async (term) => {
    const stack = await lead(term);
    const signal = AbortSignal.any([callerOptions.signal, term.lost]);
    const options = { ...hideStaleConfirmationPrompts(stack, callerOptions), signal };
    const result = await (options.isOnePass ? syncOnce : syncUntilSettled)(stack, options);
    if (!result.inSync && (term.hasEnded || (options.isOnePass && !term.isValid))) {
      const message = `stack ${config.name}: lost its Lease during the pass and stopped writing; run sync again`;
      throw new ClusterError("conflict", message);
    }
    await stack.flush();
    return [withLocalErrors(stack, result), stack.state.isReleased] as const;
  });
  if (isReleased) await lease.remove(name).catch(tolerate(ClusterError, "forbidden"));
  return status;
}

function hideStaleConfirmationPrompts(stack: Reconciler, callerOptions: SyncOptions): SyncOptions {
  return {
    ...callerOptions,
    // Hide a status from before the prune confirmation, which would ask the user to confirm again.
    onStatus: (status, outcome) => {
      const isStale = callerOptions.hasConfirmedPrune && asksForConfirmation(stack, status);
      if (outcome !== undefined || !isStale) callerOptions.onStatus(status, outcome);
    },
  };
}

/** Runs exactly one pass on the current tip. */
async function syncOnce(stack: Reconciler, options: SyncOptions): Promise<StackStatus> {
  await stack.source.fetch();
  if (options.signal.aborted) return stack.status;
  const outcome = await stack.pass({ isSinglePass: true });
  const { status } = outcome;
  options.onStatus(status, outcome);
  return status;
}

async function syncUntilSettled(stack: Reconciler, options: SyncOptions): Promise<StackStatus> {
  const { clock } = stack.setup.ports;
  const abortController = new AbortController();

  const stopTimer = clock.after(options.timeoutMs, () => abortController.abort(TIMED_OUT));
  const signal = AbortSignal.any([options.signal, abortController.signal]);
  await runStack(stack, {
    signal,
    schedule: options.schedule,
    onStatus: options.onStatus,
    isDone: ({ needsRequeue }) =>
      !needsRequeue && stack.hasFinished && !stack.isWaitingForOtherStack,
  });
  stopTimer();

  const hasTimedOut = signal.reason === TIMED_OUT && !stack.status.inSync;
  return hasTimedOut ? { ...stack.status, timedOut: true } : stack.status;
}

/**
 * Waits for the Lease holder's final status. Returns `undefined` as soon as this process acquires
 * the Lease, which the caller must release. At the time-out, a status that shows the tip in progress is returned with `timedOut`.
 *
 * @throws {ClusterError} `conflict` for any other time-out, or if the wait is aborted.
 */
export async function acquireLeaseOrWaitForAgent(
  stack: Reconciler,
  callerOptions: SyncOptions,
): Promise<StackStatus | undefined> {
  const options = hideStaleConfirmationPrompts(stack, callerOptions);
  const { clock } = stack.setup.ports;
  const deadlineMs = clock.now() + options.timeoutMs;
  const confirmation = options.hasConfirmedPrune ? new ConfirmationWait(stack) : undefined;
  let holder = "";
  let firstExpiryMs = 0;
  while (holder === "" || (clock.now() < deadlineMs && !options.signal.aborted)) {
    const request = options.lease.hold(leaseNameOf(stack.setup.config));
    const leaseState = await withTimeout(request, deadlineMs - clock.now(), stack.setup);
    // `held` means that this process holds the Lease.
    if (leaseState.kind === "held") return undefined;
    if (holder === "") {
      await startWaiting(stack, leaseState.holder);
      firstExpiryMs = leaseState.expiresAtMs;
    }
    holder = leaseState.holder;
    const hasRenewedLease = leaseState.expiresAtMs > firstExpiryMs;
    const finalStatus = await readHolderStatus(stack, options, {
      hasRenewedLease,
      confirmation,
      refused: leaseState.signals?.refused,
    });
    if (finalStatus !== undefined) return finalStatus;
    await pause(clock, HOLDER_POLL_MS);
  }
  return endWaitForHolder(await stack.state.readStatus(), {
    stack: stack.setup.config.name,
    tip: stack.source.tip,
    holder,
    isStopped: options.signal.aborted,
  });
}

interface EndedWait {
  readonly stack: string;
  readonly tip: string;
  readonly holder: string;
  readonly isStopped: boolean;
}

/** The result of a wait that has timed out or was stopped. @throws {ClusterError} unless the tip is in progress. */
export function endWaitForHolder(
  status: StackStatus | undefined,
  { stack, tip, holder, isStopped }: EndedWait,
): StackStatus {
  const isInProgress = status?.tip === tip && !status.inSync && status.notEnforcing === undefined;
  if (isInProgress && !isStopped) return { ...status, timedOut: true };
  const advice = explainDelay(status, tip) ?? 'see "lockstep status", and its log';
  const ending = isStopped ? "stopped" : "timed out";
  throw new ClusterError(
    "conflict",
    `stack ${stack}: ${ending} waiting for the Lease holder ${holder} to finish the sync; ${advice}`,
  );
}

/** Explains from the Lease holder's status why it has not finished. */
function explainDelay(status: StackStatus | undefined, tip: string): string | undefined {
  if (status?.notEnforcing !== undefined) {
    return `it is ${explainNotEnforcing(status.notEnforcing)}`;
  }
  if (status !== undefined && status.tip !== tip) {
    return `it has not reported on ${shortCommit(tip)} yet, and may find it only at its next poll`;
  }
  for (const { id, cause, conditions } of withoutReady(status?.objects ?? [])) {
    const reason = cause === undefined ? conditions[0]?.message : explainCause(cause);
    if (reason !== undefined) return `${id}: ${reason}`;
  }
  return undefined;
}

/**
 * Rejects if a request takes too long. A first request may be stuck on a credential plugin, or on a
 * server that asked for a long delay.
 */
export async function withTimeout<Result>(
  request: Promise<Result>,
  timeoutMs: number,
  { config, ports: { clock } }: Reconciler["setup"],
): Promise<Result> {
  const message = `stack ${config.name}: timed out waiting for the API server or the credential plugin`;
  return new Promise((resolve, reject) => {
    const stopTimer = clock.after(Math.max(timeoutMs, REQUEST_MS_MIN), () =>
      reject(new ClusterError("unreachable", message)),
    );
    request.finally(stopTimer).then(resolve, reject);
  });
}

interface HolderWait {
  readonly hasRenewedLease: boolean;
  readonly confirmation: ConfirmationWait | undefined;
  /** The holder's signal. */
  readonly refused: string | undefined;
}

/**
 * Returns the Lease holder's status if it is final, or if this process cannot read the source. A
 * killed holder leaves a status too, so none is final until the Lease is renewed during the wait.
 */
async function readHolderStatus(
  stack: Reconciler,
  options: SyncOptions,
  { hasRenewedLease, confirmation, refused }: HolderWait,
): Promise<StackStatus | undefined> {
  const stored = await readNewStatus(stack);
  const status = withSignalledRefusal(stored, refused);
  options.onStatus(status);
  if (hasRenewedLease && status !== stored) return status;
  if (stack.errors.has("source")) return withLocalErrors(stack, status);
  const isDone = hasRenewedLease && (await isSyncFinished(stack, status, stack.source.tip));
  return isDone && (await confirmation?.isOutdated(status)) !== true ? status : undefined;
}

/** Whether a stored status is the leader's last word on `tip`. The stack must have read its state. @throws {ClusterError} */
export async function isSyncFinished(
  stack: Reconciler,
  status: StackStatus,
  tip: string,
): Promise<boolean> {
  // After `--confirm-reset`, the status is outdated until the holder has seen the confirmation.
  // `behind-cluster` means that the tip may be older than the applied commit.
  const isResetPending =
    stack.state.current?.content.revision === tip &&
    status.refusals.some(({ code }) => code === "behind-cluster");
  const isManualSyncPending =
    stack.state.current?.content.requestedSync === tip &&
    !isTipRejected(status) &&
    (status.rollback ?? status.window) === undefined;
  const isReleasePending =
    stack.holds.upgrade.syncCount > 0 &&
    !(status.suspended ?? status.rollback) &&
    isHeldByUpgrade(status);
  return (
    !isManualSyncPending &&
    !isReleasePending &&
    !isResetPending &&
    assess(status).isQuiescent &&
    (await isStatusOfTip(stack.setup, status, tip))
  );
}

/** Fetches again if the holder has moved on to another commit, because it will not report on ours any more. */
async function readNewStatus({
  source,
  state,
  status: ownStatus,
}: Reconciler): Promise<StackStatus> {
  const previous = state.current && (await state.readStatus());
  state.invalidate();
  const status = (await state.readStatus()) ?? ownStatus;
  if (previous && ![previous.tip, source.tip].includes(status.tip)) await source.fetch();
  return status;
}

async function startWaiting(stack: Reconciler, holder: string): Promise<void> {
  const name = stack.setup.config.name;
  stack.unregister();
  stack.setup.ports.log.info("a running agent holds the stack's Lease; waiting for it to sync", {
    ...NOTICE,
    stack: name,
    holder,
  });
  await stack.source.fetch();
}

/**
 * Adds this process's own errors, such as a failed fetch, to a status that another agent may have
 * written.
 */
export function withLocalErrors(stack: Reconciler, status: StackStatus): StackStatus {
  const localErrors = stack.errors
    .list()
    .filter(({ message }) => !status.refusals.some((each) => each.message === message));
  if (localErrors.length === 0) return status;
  return withVerdict({ ...status, refusals: [...status.refusals, ...localErrors] }, false);
}

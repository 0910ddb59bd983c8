import type { StackConfig } from "../../core/config/agent-config.ts";
import { ClusterError, InternalError } from "../../core/model/base/errors.ts";
import { emptyStatus } from "../../core/report/status/empty-status.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { RunnableStack } from "../manager/managed-stack.ts";
import { type ManagerPorts, StackManager } from "../manager/manager.ts";
import type { PassOutcome } from "../reconcile/pass.ts";
import type { Reconciler, StackPlace } from "../reconcile/reconciler.ts";
import { pause } from "../runtime/timers.ts";
import { StackLeases } from "../state/stack-leases.ts";

const POLL_MS = 50;

interface Options extends ManagerPorts {
  readonly agentNamespace: string;
  /** The stacks that are known in advance. Their children are discovered while they run. */
  readonly stacks: readonly StackConfig[];
  readonly signal: AbortSignal;
  /** Whether to end once each stack has had a pass at its tip, without waiting for rollouts. */
  readonly isOnePass: boolean;
  readonly deadlineMs: number;
  readonly open: (config: StackConfig, place: StackPlace) => Promise<RunnableStack>;
  readonly onStatus: (stack: Reconciler, status: StackStatus, outcome?: PassOutcome) => void;
  readonly onStopped: (name: string) => void;
}

/** What is known about a stack that this process runs. */
interface Progress {
  readonly config: StackConfig;
  /** `undefined` until the stack has reported a status. */
  readonly stack?: Reconciler;
  readonly needsRequeue?: boolean;
  readonly startErrorStatus?: StackStatus;
}

/** Runs stacks with their children as an agent does, until none can make more progress. */
export class SyncWithChildren {
  readonly #options: Options;
  readonly #manager: StackManager;
  readonly #leases: StackLeases;
  readonly #abortController = new AbortController();
  readonly #startedStacks: StackConfig[] = [];
  readonly #progress = new Map<string, Progress>();
  readonly #run: Promise<void>;

  constructor(options: Options) {
    this.#options = options;
    this.#leases = new StackLeases(options);
    this.#manager = new StackManager({
      ...options,
      leases: this.#leases,
      signal: AbortSignal.any([options.signal, this.#abortController.signal]),
      // Previews and promotion need a long-running agent.
      open: async (config, place) => ({
        stack: (await options.open({ ...config, promote: undefined }, place)).stack,
      }),
      refresh: async () => undefined,
      onChanges: ({ added, changed, removed }) => {
        for (const { name } of removed) this.#progress.delete(name);
        for (const config of [...added, ...changed]) this.#progress.set(config.name, { config });
      },
      onStatus: (stack, status, outcome) => {
        options.onStatus(stack, status, outcome);
        const config = this.#progress.get(status.name)?.config;
        if (config === undefined || options.registry.get(status.name) !== stack) return;
        const needsRequeue = outcome?.needsRequeue ?? true;
        this.#progress.set(status.name, { config, stack, needsRequeue });
      },
      onStartError: (config, error) => {
        if (error instanceof InternalError) throw error.cause;
        const refusals = [{ id: "", code: error.code, message: error.message }];
        const startErrorStatus = { ...emptyStatus(config.name), refusals };
        this.#progress.set(config.name, { config, startErrorStatus });
      },
    });
    this.#run = this.#manager.run().finally(() => this.#abortController.abort());
    // Avoid an unhandled rejection here. `finish` awaits the run and throws its error.
    this.#run.catch(() => undefined);
  }

  /**
   * Starts one of `stacks`.
   * @param leaseHolder The reconciler that acquired the stack's Lease. It is closed, and the
   * manager opens a new reconciler.
   */
  async start(leaseHolder: Reconciler): Promise<void> {
    const { registry, stacks } = this.#options;
    const { config } = leaseHolder.setup;
    registry.setInTransition(config.name, true);
    await leaseHolder.close();
    this.#startedStacks.push(config);
    this.#manager.setStacks(stacks, this.#startedStacks);
  }

  /** Waits for the stacks, and stops them. @returns their statuses, each after its parent's. @throws {ClusterError} */
  async finish(): Promise<readonly StackStatus[]> {
    const { clock, deadlineMs } = this.#options;
    const signal = AbortSignal.any([this.#options.signal, this.#abortController.signal]);
    // Check twice, because one check could fall between a child's pass and the parent's pass that
    // follows it.
    let consecutiveFinishedChecks = this.#startedStacks.length === 0 ? 2 : 0;
    while (consecutiveFinishedChecks < 2 && clock.now() < deadlineMs && !signal.aborted) {
      await pause(clock, POLL_MS, signal);
      const isFinished = [...this.#progress.values()].every((each) => this.#hasFinished(each));
      consecutiveFinishedChecks = isFinished ? consecutiveFinishedChecks + 1 : 0;
    }
    const hasTimedOut = consecutiveFinishedChecks < 2 && !signal.aborted;
    const statuses = [...this.#progress.values()].map((each): StackStatus => {
      const status = each.stack?.status ?? each.startErrorStatus ?? emptyStatus(each.config.name);
      const isUnfinished = hasTimedOut && !status.inSync && !this.#hasFinished(each);
      return isUnfinished ? { ...status, timedOut: true } : status;
    });
    await this.close();
    if (!this.#leases.lost.aborted) return statuses;
    throw new ClusterError("conflict", "lost a stack's Lease and stopped writing; run sync again");
  }

  async close(): Promise<void> {
    this.#abortController.abort();
    await this.#run;
  }

  #hasFinished({ config, stack, needsRequeue, startErrorStatus }: Progress): boolean {
    if (stack === undefined) return startErrorStatus !== undefined;
    const { isOnePass, registry } = this.#options;
    const { errors, status } = stack;
    if (!stack.isIdle) return false;
    // A child that waits for its parent is not finished if the parent has reached its tip, because
    // the parent is then about to requeue it.
    const awaitsParent = errors.get("source")?.code === "held-by-parent";
    if (awaitsParent && registry.children.feedOf(config.parent?.name ?? "").isAtTip) return false;
    if (isOnePass) return status.reconciling !== true && status.tip === stack.source.tip;
    return needsRequeue !== true && stack.hasFinished && !stack.isWaitingForOtherStack;
  }
}

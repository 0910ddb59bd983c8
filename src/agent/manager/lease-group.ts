import pLimit from "p-limit";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { leaseNameOf } from "../../core/config/children/lease-name.ts";
import { rootNameOf } from "../../core/config/children/tree.ts";
import { ClusterError, tolerate } from "../../core/model/base/errors.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { LeasePort } from "../../ports/lease-port.ts";
import type { LogPort } from "../../ports/log-port.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { warnOnApiError } from "../runtime/errors.ts";
import { Watchdog } from "../runtime/watchdog.ts";
import { LeaderElector } from "../state/leader-elector.ts";
import type { StackBalancer } from "./balancer.ts";

/** How many stacks store their state at once before a handover. */
const FLUSH_CONCURRENCY = 16;

interface LeaseGroupDeps {
  readonly clock: ClockPort;
  readonly log: LogPort;
  readonly lease: LeasePort;
  readonly balancerOf: (leaseName: string) => StackBalancer;
  readonly onInternalError: (error: unknown) => void;
}

/** A stack's claim on its Lease. While any claim exists, only a handover releases the Lease. */
export interface LeaseClaim {
  /**
   * Makes the stack lead whenever this replica holds the Lease. Resolves after the first attempt to
   * acquire the Lease.
   */
  join(stack: Reconciler): Promise<void>;
  /** Ends the claim, and releases the Lease if no claims remain. Call it after the last write. */
  leave(): Promise<void>;
}

/** The Leases of an agent's stacks. */
export class LeaseGroups {
  readonly #deps: LeaseGroupDeps;
  readonly #groups = new Map<string, LeaseGroup>();

  constructor(deps: LeaseGroupDeps) {
    this.#deps = deps;
  }

  /** Names the loops that have stopped making progress. */
  get stuckLoops(): readonly string[] {
    return [...this.#groups.values()]
      .filter(({ watchdog }) => watchdog.stuckLoops.length > 0)
      .map(({ root }) => `the lease loop of stack ${root}`);
  }

  holds(name: string): boolean {
    return this.#groups.get(name)?.isHeld === true;
  }

  claim(stack: StackConfig): LeaseClaim {
    const name = leaseNameOf(stack);
    const group = this.#groups.get(name) ?? new LeaseGroup(stack, this.#deps);
    this.#groups.set(name, group);
    return group.claim();
  }
}

/**
 * The stacks that share a Lease: a configured stack alone, or a group of children. They have one
 * renew loop, and a renewal causes no work for the stacks.
 */
class LeaseGroup {
  readonly root: string;
  readonly watchdog: Watchdog;
  readonly #name: string;
  readonly #deps: LeaseGroupDeps;
  readonly #balancer: StackBalancer;
  readonly #elector: LeaderElector;
  readonly #joinedStacks = new Set<Reconciler>();
  #claimCount = 0;
  /** Set from the first `join` until the last claim leaves. */
  #loop: { readonly abortController: AbortController; readonly started: Promise<void> } | undefined;
  /** Resolves when the latest renew loop has ended and released the Lease. */
  #loopEnded = Promise.resolve();

  /** @param stack Any stack of the group. */
  constructor(stack: StackConfig, deps: LeaseGroupDeps) {
    const { clock, log } = deps;
    this.root = rootNameOf(stack);
    this.watchdog = new Watchdog(clock);
    this.#name = leaseNameOf(stack);
    this.#deps = deps;
    this.#balancer = deps.balancerOf(this.#name);
    this.#elector = new LeaderElector({
      stack,
      clock,
      log,
      onChange: () => undefined,
      onHolderChanged: () => {
        for (const { queue } of this.#joinedStacks) queue.requestPass();
      },
    });
    this.#elector.stepDown();
  }

  get isHeld(): boolean {
    return this.#elector.isLeader;
  }

  claim(): LeaseClaim {
    let removeStack: (() => void) | undefined;
    this.#claimCount += 1;
    return {
      join: async (stack) => {
        const stopFollowing = stack.elector.follow(this.#elector);
        this.#joinedStacks.add(stack);
        removeStack = () => {
          stopFollowing();
          this.#joinedStacks.delete(stack);
        };
        await this.#start();
      },
      leave: async () => {
        removeStack?.();
        this.#claimCount -= 1;
        if (this.#claimCount > 0) return;
        this.#loop?.abortController.abort();
        this.#loop = undefined;
        await this.#loopEnded;
      },
    };
  }

  async #start(): Promise<void> {
    if (this.#loop === undefined) {
      const abortController = new AbortController();
      const started = this.#loopEnded.then(async () => this.#renew());
      this.#loop = { abortController, started };
      this.#loopEnded = this.#run(started, abortController.signal).catch(
        this.#deps.onInternalError,
      );
    }
    await this.#loop.started;
  }

  async #run(started: Promise<void>, signal: AbortSignal): Promise<void> {
    await started;
    await this.#elector.runRenewLoop(async () => {
      await this.#renew();
      await this.#rebalance();
    }, signal);
    await this.#release();
  }

  async #release(): Promise<void> {
    this.#balancer.drop(this.#name);
    // Step down before the release completes, so that a stack that joins meanwhile does not lead.
    const released = this.#elector.release(this.#deps.lease);
    this.#elector.stepDown();
    await released;
  }

  /** Whether every stack of the group is off and released. A state that cannot be read keeps the last answer. */
  async #readIsUnneeded(): Promise<boolean> {
    const stacks = [...this.#joinedStacks];
    if (stacks.some(({ setup }) => setup.config.mode !== "off")) return false;
    await this.#forEachStack(async ({ state }) => {
      await state.read().catch(tolerate(ClusterError));
    });
    return stacks.length > 0 && [...this.#joinedStacks].every(({ state }) => state.isReleased);
  }

  async #renew(): Promise<void> {
    if (await this.#readIsUnneeded()) {
      this.#elector.forgetOtherHolder();
      return this.#release();
    }
    const hold = async (name: string) => this.#balancer.hold(this.#deps.lease, name);
    await this.watchdog.guard("lease", async () => this.#elector.renew({ hold }));
  }

  /**
   * Hands the Lease over if this replica holds too many. All its stacks must be idle, so that none
   * of our writes can arrive after the next leader's.
   */
  async #rebalance(): Promise<void> {
    if (!this.#elector.isLeader || !this.#balancer.hasSurplus || !this.#isIdle) return;
    const statusesBeforeFlush = new Map([...this.#joinedStacks].map((each) => [each, each.status]));
    await warnOnApiError(this.#deps.log, this.root, async () => {
      // Flush first, because the next leader continues from the stored state. That state includes
      // the reports that are still to be written.
      await this.#forEachStack(async ({ readers, recorder }) => {
        await readers.notifier?.settle();
        await recorder.flush();
      });
      if (
        this.#isIdle &&
        [...this.#joinedStacks].every((each) => each.status === statusesBeforeFlush.get(each)) &&
        this.#balancer.dropIfSurplus(this.#name)
      ) {
        await this.#elector.handOver(this.#deps.lease, async () =>
          this.#forEachStack(async (each) => each.flush()),
        );
      }
    });
  }

  /**
   * Whether every stack with a claim has joined and is idle. One that has not joined is about to
   * start, perhaps with settings that other replicas lack.
   */
  get #isIdle(): boolean {
    return (
      this.#joinedStacks.size === this.#claimCount &&
      [...this.#joinedStacks].every(({ isIdle }) => isIdle)
    );
  }

  async #forEachStack(work: (stack: Reconciler) => Promise<void>): Promise<void> {
    await pLimit(FLUSH_CONCURRENCY).map([...this.#joinedStacks], work);
  }
}

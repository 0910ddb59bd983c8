import { declaresChildren } from "../../core/children/settings/names.ts";
import { rootNameOf, type StackConfig } from "../../core/config/agent-config.ts";
import { groupLeaseNamesOf, leaseNameOf } from "../../core/config/lease-name.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import { NO_LEASE, type Term } from "../runtime/term.ts";
import { Timer, untilAborted } from "../runtime/timers.ts";
import { Trigger } from "../runtime/trigger.ts";
import { Watchdog } from "../runtime/watchdog.ts";
import { Lease, type LeaseDeps, RENEW_MS } from "./lease.ts";

interface Options extends LeaseDeps {
  /** A command has no election, and no successor. */
  readonly election?: { readonly isElected: boolean; readonly firstResult: Promise<void> };
  /** What to store on a Lease with its renewal. */
  readonly signalsOf?: (lease: string) => Lease["signals"] | undefined;
}

/** The Leases that a stack needs. It gets all of them or none, so that no two processes each hold a part of a family. */
export interface LeaseClaim {
  /** The stack's own comes first. */
  readonly leases: readonly Lease[];
  /** Whether the stack may be opened for the term. */
  isGranted: boolean;
  /** Whether a stack that runs needs no Lease at present. */
  isUnneeded: () => boolean;
}

/** The Leases that a process holds or waits for. They make one term, which ends when any of them is lost. */
export class StackLeases implements Term {
  readonly watchdog: Watchdog;
  /** Called when writes have had to stop because a renewal failed, and when they may go on. */
  onValidityChanged: (() => void) | undefined;
  readonly #options: Options;
  readonly #leases = new Map<string, Lease>();
  readonly #claims = new Set<LeaseClaim>();
  readonly #loss = new AbortController();
  readonly #trigger = new Trigger();
  #roundWaiters: (() => void)[] = [];
  #renewBeforeMs = Infinity;
  #hasEnded = false;

  constructor(options: Options) {
    this.#options = options;
    this.watchdog = new Watchdog(options.clock);
  }

  get isValid(): boolean {
    return !this.#hasEnded && this.#options.clock.now() < this.#renewBeforeMs;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Aborted when a Lease is lost. */
  get lost(): AbortSignal {
    return this.#loss.signal;
  }

  get #held(): readonly Lease[] {
    return [...this.#leases.values()].filter(({ isHeld }) => isHeld);
  }

  get #renewalError(): ClusterError | undefined {
    return this.#held.find(({ error }) => error !== undefined)?.error;
  }

  async confirm(): Promise<void> {
    await this.waitUntil(() => this.isValid || this.#renewalError !== undefined);
    if (this.isValid) return;
    const error = this.#hasEnded ? undefined : this.#renewalError;
    throw error ?? new ClusterError("no-lease", NO_LEASE);
  }

  holds(name: string): boolean {
    return this.#leases.get(name)?.isHeld === true;
  }

  /** Claims a stack's Lease and, for a parent, those of its children. */
  claimFor(stack: StackConfig): LeaseClaim {
    const groups = declaresChildren(stack) ? groupLeaseNamesOf(rootNameOf(stack)) : [];
    return this.claim([...new Set([leaseNameOf(stack), ...groups])]);
  }

  claim(names: readonly string[]): LeaseClaim {
    const leases = names.map((name) => this.#leases.get(name) ?? new Lease(name, this.#options));
    for (const lease of leases) this.#leases.set(lease.name, lease);
    const claim = { leases, isGranted: false, isUnneeded: () => false };
    this.#claims.add(claim);
    if (!this.#grant(claim)) this.#trigger.fire();
    return claim;
  }

  /** Ends a claim. Call it after the stack's last write. */
  leave(claim: LeaseClaim): void {
    this.#claims.delete(claim);
    this.#trigger.fire();
  }

  /** Reads the Leases of others at once, because their holder has given up the leadership. */
  pollNow(): void {
    for (const lease of this.#leases.values()) if (!lease.isHeld) lease.dueAtMs = 0;
    this.#trigger.fire();
  }

  /** Resolves once a round of requests has made the condition true, the term has ended, or the signal aborts. */
  async waitUntil(isMet: () => boolean, signal = this.lost): Promise<void> {
    while (!isMet() && !this.#hasEnded && !signal.aborted) {
      const round = new Promise<void>((resolve) => void this.#roundWaiters.push(resolve));
      await untilAborted(round, signal);
    }
  }

  /** Acquires and renews the claimed Leases until the signal aborts, or one is lost. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, election } = this.#options;
    const timer = new Timer(clock);
    let wasFailing = false;
    if (election !== undefined) await untilAborted(election.firstResult, signal);
    while (!signal.aborted && !this.#hasEnded) {
      await this.watchdog.guard("lease", async () => this.#round());
      const isFailing = !this.isValid && this.#renewalError !== undefined;
      if (isFailing !== wasFailing) this.onValidityChanged?.();
      wasFailing = isFailing;
      const dueAtMs = Math.min(...this.#listWanted().map((each) => each.dueAtMs));
      timer.set(Math.min(dueAtMs - clock.now(), RENEW_MS), () => this.#trigger.fire());
      this.#wakeWaiters();
      await untilAborted(this.#trigger.wait(), signal);
    }
    timer.stop();
  }

  /** Ends the term, and releases the Leases. `run` must have ended. */
  async release(): Promise<void> {
    this.#hasEnded = true;
    this.#wakeWaiters();
    await this.#release(this.#held);
  }

  async #round(): Promise<void> {
    const nowMs = this.#options.clock.now();
    await this.#poll(this.#listWanted().filter(({ dueAtMs }) => dueAtMs <= nowMs));
    // A family's Leases are acquired only once all of them are known to be free.
    await this.#poll(
      this.#listWanted().filter(
        (each) => each.otherHolder === "" && each.error === undefined && this.#mayAcquire(each),
      ),
    );
    for (const claim of this.#claims) this.#grant(claim);
    const needed = this.#listNeeded();
    // A stack that needs a released Lease again must restart, because another process may have written.
    if (needed.some((each) => each.isGranted && !each.leases.every(({ isHeld }) => isHeld))) {
      return this.#lose();
    }
    // An agent that kept a part of a family would block a command that has the rest.
    const kept = needed.filter((each) => each.isGranted || this.#options.election === undefined);
    const inUse = new Set(kept.flatMap(({ leases }) => leases));
    await this.#release(this.#held.filter((each) => !inUse.has(each)));
  }

  async #poll(leases: readonly Lease[]): Promise<void> {
    await Promise.all(
      leases.map(async (lease) => {
        const result = await lease.poll(
          () => !lease.isHeld && this.#mayAcquire(lease),
          this.#options.signalsOf?.(lease.name),
        );
        if (result === "lost") this.#lose();
        this.#updateDeadline();
      }),
    );
  }

  async #release(leases: readonly Lease[]): Promise<void> {
    const isFinal = this.#options.election === undefined;
    const releases = leases.map(async (each) => each.release(isFinal));
    this.#updateDeadline();
    await Promise.all(releases);
  }

  #mayAcquire(lease: Lease): boolean {
    return (
      this.#mayLead &&
      [...this.#claims].some(
        ({ isGranted, leases }) =>
          !isGranted &&
          leases.includes(lease) &&
          leases.every((each) => each === lease || each.isHeld || each.otherHolder === ""),
      )
    );
  }

  get #mayLead(): boolean {
    return !this.#hasEnded && this.#options.election?.isElected !== false;
  }

  #grant(claim: LeaseClaim): boolean {
    claim.isGranted ||= this.#mayLead && claim.leases.every(({ isHeld }) => isHeld);
    return claim.isGranted;
  }

  #listNeeded(): readonly LeaseClaim[] {
    return [...this.#claims].filter((each) => !each.isUnneeded());
  }

  #listWanted(): readonly Lease[] {
    return [...new Set(this.#listNeeded().flatMap(({ leases }) => leases))];
  }

  #updateDeadline(): void {
    this.#renewBeforeMs = Math.min(...this.#held.map((each) => each.renewBeforeMs));
  }

  #lose(): void {
    this.#hasEnded = true;
    this.#loss.abort();
  }

  #wakeWaiters(): void {
    for (const resolve of this.#roundWaiters.splice(0)) resolve();
  }
}

/**
 * For a command that has acquired a stack's Lease: renews it while `work` runs, then releases it. A lost Lease
 * is not acquired again. @throws {ClusterError}
 */
export async function whileHolding<Result>(
  name: string,
  deps: LeaseDeps,
  work: (leases: StackLeases) => Promise<Result>,
): Promise<Result> {
  const leases = new StackLeases(deps);
  const claim = leases.claim([name]);
  const stop = new AbortController();
  const loop = leases.run(stop.signal);
  try {
    await Promise.race([leases.waitUntil(() => (claim.leases[0]?.dueAtMs ?? 1) > 0), loop]);
    if (claim.isGranted) return await work(leases);
    throw claim.leases[0]?.error ?? new ClusterError("no-lease", NO_LEASE);
  } finally {
    stop.abort();
    await loop;
    await leases.release();
  }
}

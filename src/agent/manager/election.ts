import type { Digest } from "../../core/model/base/digest.ts";
import { pause } from "../runtime/timers.ts";
import { Trigger } from "../runtime/trigger.ts";
import { Lease, type LeaseDeps, POLL_MS, RENEW_MS } from "../state/lease.ts";

/** Replicas get a changed configuration at different times. A standby waits this long for its leader to follow. */
const RENAME_WAIT_MS = 120_000;

/** How long a replica that has yielded, or is not ready, leaves a free Lease to the others. */
const HEAD_START_MS = 5_000;

/** How often a standby tries the sources while the leader cannot read one. */
const COMPARE_MS = 30_000;

/** What the election needs from the replica. */
export interface ElectionCandidate {
  isReady(): boolean;
  /** How many top-level stacks have failed to start, or to fetch. It sends no request. */
  countFailing(): number;
  /** Like `countFailing`, but tries each source now. */
  countUnreadable(): Promise<number>;
  onElected(): void;
  /** Called when this replica has lost the election, or must yield. */
  onDeposed(): void;
  onRelayedWebhook(): void;
}

/** Agents with different top-level stacks have different Leases, and so do not compete. */
export function electionLeaseNameOf(names: readonly string[], digest: Digest): string {
  return `lockstep.leader.${digest(names.toSorted().join(" ")).slice(-16)}`;
}

/**
 * Chooses the replica that may acquire the stacks' Leases, among those with the same stacks. Its Lease also
 * carries the few signals that they exchange, so that no pod needs to reach another.
 */
export class Election {
  readonly #polled = new Trigger();
  readonly firstResult = this.#polled.wait();
  readonly #deps: LeaseDeps & { readonly digest: Digest };
  readonly #candidate: ElectionCandidate;
  #lease: Lease | undefined;
  #wanted = { name: "", sinceMs: 0 };
  #otherSeenAtMs = -Infinity;
  #hasWebhookToRelay = false;
  #comparison: Promise<void> | undefined;
  #comparedAtMs = -Infinity;
  /** The number of requests in a row from a standby that can read more sources. */
  #justifiedRequests = 0;

  constructor(deps: LeaseDeps & { readonly digest: Digest }, candidate: ElectionCandidate) {
    this.#deps = deps;
    this.#candidate = candidate;
  }

  get isElected(): boolean {
    return this.#lease?.isHeld === true;
  }

  /** Why the election's Lease cannot be read or acquired. */
  get error(): Lease["error"] {
    return this.#lease?.error;
  }

  setStacks(names: readonly string[]): void {
    const name = electionLeaseNameOf(names, this.#deps.digest);
    if (name !== this.#wanted.name) this.#wanted = { name, sinceMs: this.#deps.clock.now() };
  }

  relayWebhook(): void {
    this.#hasWebhookToRelay ||= !this.isElected;
  }

  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#poll();
      this.#polled.fire();
      const isIdle = this.isElected || this.error !== undefined;
      await pause(this.#deps.clock, isIdle ? RENEW_MS : POLL_MS, signal);
    }
  }

  /** Gives up the leadership, and lets another replica go first. */
  async resign(): Promise<void> {
    if (this.#justifiedRequests > 1) this.#otherSeenAtMs = this.#deps.clock.now();
    await this.#lease?.release();
  }

  async #poll(): Promise<void> {
    const [former, wasElected] = [this.#lease, this.isElected];
    const lease = this.#chooseLease();
    const before = lease === former && wasElected ? lease.signals : undefined;
    await lease.poll(() => wasElected || this.#mayStand(lease));
    // An API error decides nothing, so the former Lease still counts.
    if (wasElected && lease.error !== undefined) return;
    this.#lease = lease;
    if (lease !== former) await former?.release();
    if (lease.otherHolder) this.#otherSeenAtMs = this.#deps.clock.now();
    if (!lease.isHeld) return wasElected ? this.#candidate.onDeposed() : this.#follow(lease);
    if (before !== undefined) return this.#lead(lease, before);
    [this.#justifiedRequests, this.#hasWebhookToRelay] = [0, false];
    this.#candidate.onElected();
  }

  #chooseLease(): Lease {
    const { name, sinceMs } = this.#wanted;
    const lease = this.#lease;
    const mayWait = this.#deps.clock.now() < sinceMs + RENAME_WAIT_MS;
    const isKept = lease?.name === name || (mayWait && Boolean(lease?.otherHolder));
    return lease !== undefined && isKept ? lease : new Lease(name, this.#deps);
  }

  #mayStand({ name }: Lease): boolean {
    const goesLast = this.#justifiedRequests > 1 || !this.#candidate.isReady();
    const hasWaited = this.#deps.clock.now() >= this.#otherSeenAtMs + HEAD_START_MS;
    return name === this.#wanted.name && (!goesLast || hasWaited);
  }

  async #lead(lease: Lease, before: Lease["signals"]): Promise<void> {
    const { failing = "0", takeover, webhook } = lease.signals;
    if (webhook !== before.webhook) this.#candidate.onRelayedWebhook();
    const count = this.#candidate.countFailing();
    if (count === 0) this.#justifiedRequests = 0;
    else if (takeover !== before.takeover) {
      // A standby may only have seen the end of an outage first, so this replica tries again too.
      this.#compare(async (unreadable) => {
        const isJustified = unreadable > Number.parseInt(takeover ?? "", 10);
        this.#justifiedRequests = isJustified ? this.#justifiedRequests + 1 : 0;
        if (this.#justifiedRequests < 2 || !this.isElected) return;
        this.#deps.log.warn("yielding to a replica that can read more of the stacks' sources");
        this.#candidate.onDeposed();
      });
    }
    if (failing !== String(count)) await lease.signal({ failing: String(count) });
  }

  async #follow(lease: Lease): Promise<void> {
    if (!lease.otherHolder) return;
    const now = String(this.#deps.clock.now());
    const failing = Number(lease.signals.failing ?? 0);
    if (failing > 0 && this.#deps.clock.now() >= this.#comparedAtMs + COMPARE_MS) {
      this.#compare(async (unreadable) => {
        if (unreadable < failing) await lease.signal({ takeover: `${unreadable} ${now}` });
      });
    }
    if (!this.#hasWebhookToRelay) return;
    this.#hasWebhookToRelay = false;
    if (!(await lease.signal({ webhook: now }))) this.#hasWebhookToRelay = true;
  }

  /** It runs in the background, because a repository may hang. */
  #compare(decide: (unreadable: number) => Promise<void>): void {
    this.#comparedAtMs = this.#deps.clock.now();
    if (this.#comparison !== undefined) return;
    this.#comparison = this.#candidate
      .countUnreadable()
      .then(decide)
      .finally(() => (this.#comparison = undefined));
  }
}

import { ClusterError } from "../../core/model/base/errors.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { Heartbeat, LeasePort } from "../../ports/lease-port.ts";
import type { LogPort } from "../../ports/log-port.ts";
import { pause } from "../runtime/timers.ts";

const HEARTBEAT_MS = 2_000;
/** The interval while no other replica is known. */
const LONE_HEARTBEAT_MS = 4_000;
/**
 * How long a heartbeat is valid. It is shorter than a Lease, so that the surviving replicas have
 * larger shares of the stacks by the time a dead replica's Leases expire.
 */
const EXPIRY_MS = 8_000;

export interface MembershipOptions {
  readonly lease: Pick<LeasePort, "replicaId" | "writeHeartbeats">;
  readonly clock: ClockPort;
  readonly log: LogPort;
  /** Identifies the set of stacks. Stacks are balanced only among replicas with the same value. */
  readonly findGroup: () => string;
  readonly countReadableSources: () => number;
  readonly onPeerWebhook: () => void;
}

interface Peer extends Heartbeat {
  readonly id: string;
  /** When we last saw the heartbeat change. It uses our clock, because the peer's may differ. */
  readonly seenAtMs: number;
  /**
   * Whether the heartbeat was seen to advance. One that was seen only once may be from a dead
   * replica.
   */
  readonly hasAdvanced: boolean;
}

/**
 * Tracks which replicas run the same stacks. This is used only for balancing; the stacks' Leases
 * decide who writes.
 */
export class Membership {
  readonly #options: MembershipOptions;
  #peers: readonly Peer[] = [];
  #readAtMs = 0;
  #sequence = 0;
  #webhookCount = 0;
  #isFailing = false;

  constructor(options: MembershipOptions) {
    this.#options = options;
  }

  /**
   * How many of `total` Leases this replica should hold. The shares of all replicas add up to
   * `total`, and differ by at most one.
   */
  shareOf(total: number): number {
    const peers = this.#livePeers();
    const rank = peers.filter(({ id }) => id < this.#options.lease.replicaId).length;
    return Math.ceil((total - rank) / (peers.length + 1));
  }

  /**
   * Whether each live peer sent a recent heartbeat, and can read at least as many sources as this
   * replica.
   */
  get arePeersReady(): boolean {
    const { clock, countReadableSources } = this.#options;
    const localSourceCount = countReadableSources();
    return this.#livePeers().every(
      ({ hasAdvanced, seenAtMs, readable: peerSourceCount }) =>
        hasAdvanced &&
        clock.now() - seenAtMs < 2 * HEARTBEAT_MS &&
        peerSourceCount >= localSourceCount,
    );
  }

  /**
   * Relays a webhook to the other replicas through the next heartbeat, because one of them may lead
   * the stack.
   */
  relayWebhook(): void {
    this.#webhookCount += 1;
  }

  /** Sends heartbeats until the signal aborts, then deletes this replica's heartbeat. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, lease } = this.#options;
    while (!signal.aborted) {
      await pause(clock, this.#peers.length === 0 ? LONE_HEARTBEAT_MS : HEARTBEAT_MS, signal);
      if (!signal.aborted) await this.sendHeartbeat();
    }
    await this.#writeHeartbeats(new Map([[lease.replicaId, undefined]]));
  }

  async sendHeartbeat(): Promise<void> {
    const { clock, countReadableSources, findGroup, lease, onPeerWebhook } = this.#options;
    this.#sequence += 1;
    const expiredPeers = this.#peers.filter(
      ({ seenAtMs }) => this.#readAtMs - seenAtMs >= EXPIRY_MS,
    );
    const changes = new Map<string, Heartbeat | undefined>(
      expiredPeers.map(({ id }) => [id, undefined]),
    );
    changes.set(lease.replicaId, {
      group: findGroup(),
      sequence: this.#sequence,
      readable: countReadableSources(),
      webhooks: this.#webhookCount,
    });
    const heartbeats = await this.#writeHeartbeats(changes);
    if (heartbeats === undefined) return;
    this.#readAtMs = clock.now();
    const previousPeers = new Map(this.#peers.map((peer) => [peer.id, peer]));
    this.#peers = [...heartbeats]
      .filter(([id]) => id !== lease.replicaId)
      .map(([id, heartbeat]) => {
        const previous = previousPeers.get(id);
        if (previous?.sequence === heartbeat.sequence) return previous;
        return { ...heartbeat, id, seenAtMs: this.#readAtMs, hasAdvanced: previous !== undefined };
      });
    if (
      this.#livePeers().some(
        ({ id, webhooks }) => webhooks !== (previousPeers.get(id)?.webhooks ?? 0),
      )
    ) {
      onPeerWebhook();
    }
  }

  #livePeers(): readonly Peer[] {
    const { clock, findGroup } = this.#options;
    return this.#peers.filter(
      (peer) => peer.group === findGroup() && clock.now() - peer.seenAtMs < EXPIRY_MS,
    );
  }

  /** An `undefined` value in `changes` deletes that heartbeat. Returns `undefined` on failure. */
  async #writeHeartbeats(
    changes: ReadonlyMap<string, Heartbeat | undefined>,
  ): Promise<ReadonlyMap<string, Heartbeat> | undefined> {
    try {
      const heartbeats = await this.#options.lease.writeHeartbeats(changes);
      this.#isFailing = false;
      return heartbeats;
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      if (!this.#isFailing) {
        this.#options.log.warn(`cannot balance stacks between replicas: ${error.message}`, {
          code: error.code,
        });
      }
      this.#isFailing = true;
      return undefined;
    }
  }
}

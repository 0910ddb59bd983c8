import type { Digest } from "../../core/model/base/digest.ts";
import { stackObjectName } from "../../core/model/base/stack-object-name.ts";
import { StackBalancer } from "./balancer.ts";
import { Membership, type MembershipOptions } from "./membership.ts";

interface ReplicaOptions extends Omit<MembershipOptions, "findGroup"> {
  readonly digest: Digest;
  readonly onInternalError: (error: unknown) => void;
}

/**
 * This process among the replicas that run the same stacks. It sends heartbeats only while there
 * are several stacks: a single one needs no balancing, only its Lease.
 */
export class Replica {
  readonly balancer: StackBalancer;
  readonly #options: ReplicaOptions;
  readonly #membership: Membership;
  #group = "";
  /** Set while heartbeats are sent. */
  #heartbeats: AbortController | undefined;
  #joined = Promise.resolve();
  #left = Promise.resolve();

  constructor(options: ReplicaOptions) {
    this.#options = options;
    this.#membership = new Membership({ ...options, findGroup: () => this.#group });
    this.balancer = new StackBalancer(this.#membership, options.clock);
  }

  /** Resolves once the other replicas are known, so that a stack takes no Lease beyond our share. */
  get joined(): Promise<void> {
    return this.#joined;
  }

  setStacks(names: readonly string[]): void {
    this.#group = this.#options.digest(names.toSorted().join(" ")).slice(0, 16);
    this.balancer.setLeases(names.map(stackObjectName));
    if (names.length > 1) this.#heartbeats ??= this.#join();
    else void this.leave();
  }

  relayWebhook(): void {
    this.#membership.relayWebhook();
  }

  async leave(): Promise<void> {
    this.#heartbeats?.abort();
    this.#heartbeats = undefined;
    await this.#left;
  }

  #join(): AbortController {
    const { onInternalError } = this.#options;
    const abortController = new AbortController();
    this.#joined = this.#left
      .then(async () => this.#membership.sendHeartbeat())
      .catch(onInternalError);
    this.#left = this.#joined
      .then(async () => this.#membership.run(abortController.signal))
      .catch(onInternalError);
    return abortController;
  }
}

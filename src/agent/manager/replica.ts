import type { StackConfig } from "../../core/config/agent-config.ts";
import {
  groupLeaseNamesOf,
  isGroupLeaseName,
  leaseNameOf,
} from "../../core/config/children/lease-name.ts";
import { declaresChildren, rootNameOf } from "../../core/config/children/tree.ts";
import type { Digest } from "../../core/model/base/digest.ts";
import { StackBalancer } from "./balancer.ts";
import { Membership, type MembershipOptions } from "./membership.ts";

interface ReplicaOptions extends Omit<MembershipOptions, "findGroup"> {
  readonly digest: Digest;
  readonly onInternalError: (error: unknown) => void;
}

/**
 * This process among the replicas that run the same stacks. It sends heartbeats only while there
 * are several Leases: a single one needs no balancing.
 */
export class Replica {
  readonly #stackBalancer: StackBalancer;
  /**
   * Balances the Leases of groups of children separately, or one replica could lead a parent and another
   * all its children.
   */
  readonly #groupBalancer: StackBalancer;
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
    this.#stackBalancer = new StackBalancer(this.#membership, options.clock);
    this.#groupBalancer = new StackBalancer(this.#membership, options.clock);
  }

  /** Resolves once the other replicas are known, so that a stack takes no Lease beyond our share. */
  get joined(): Promise<void> {
    return this.#joined;
  }

  balancerOf(leaseName: string): StackBalancer {
    return isGroupLeaseName(leaseName) ? this.#groupBalancer : this.#stackBalancer;
  }

  /**
   * Only the configured stacks identify a replica's peers, because replicas discover children at different
   * times.
   */
  setStacks(stacks: readonly StackConfig[]): void {
    const configured = stacks.filter(({ parent }) => parent === undefined);
    const names = configured.map(({ name }) => name);
    const roots = new Set(
      stacks.filter((each) => each.parent !== undefined || declaresChildren(each)).map(rootNameOf),
    );
    this.#group = this.#options.digest(names.toSorted().join(" ")).slice(0, 16);
    this.#stackBalancer.setLeases(configured.map(leaseNameOf));
    this.#groupBalancer.setLeases([...roots].flatMap(groupLeaseNamesOf));
    if (names.length > 1 || roots.size > 0) this.#heartbeats ??= this.#join();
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

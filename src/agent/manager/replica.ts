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
 * Represents this process among the replicas that run the same stacks. It sends heartbeats only
 * while there are several Leases, because a single one needs no balancing.
 */
export class Replica {
  readonly #stackBalancer: StackBalancer;
  /**
   * Balances the Leases that groups of child stacks share. They have their own balancer, because
   * otherwise one replica could lead only a parent while another leads all its children.
   */
  readonly #childGroupBalancer: StackBalancer;
  readonly #options: ReplicaOptions;
  readonly #membership: Membership;
  #stackSetDigest = "";
  /** Set while heartbeats are sent. */
  #heartbeatAbortController: AbortController | undefined;
  #joined = Promise.resolve();
  #heartbeatsEnded = Promise.resolve();

  constructor(options: ReplicaOptions) {
    this.#options = options;
    this.#membership = new Membership({ ...options, findGroup: () => this.#stackSetDigest });
    this.#stackBalancer = new StackBalancer(this.#membership, options.clock);
    this.#childGroupBalancer = new StackBalancer(this.#membership, options.clock);
  }

  /**
   * Resolves after the first attempt at a heartbeat, which discovers the other replicas. Stacks
   * wait for it, so that this replica takes no more than its share of Leases.
   */
  get joined(): Promise<void> {
    return this.#joined;
  }

  balancerOf(leaseName: string): StackBalancer {
    return isGroupLeaseName(leaseName) ? this.#childGroupBalancer : this.#stackBalancer;
  }

  /**
   * Sets the stacks to balance. Replicas are peers if they run the same top-level stacks. Children
   * are not compared, because replicas discover them at different times.
   */
  setStacks(stacks: readonly StackConfig[]): void {
    const configured = stacks.filter(({ parent }) => parent === undefined);
    const names = configured.map(({ name }) => name);
    const rootsWithChildren = new Set(
      stacks.filter((each) => each.parent !== undefined || declaresChildren(each)).map(rootNameOf),
    );
    this.#stackSetDigest = this.#options.digest(names.toSorted().join(" ")).slice(0, 16);
    this.#stackBalancer.setLeases(configured.map(leaseNameOf));
    this.#childGroupBalancer.setLeases([...rootsWithChildren].flatMap(groupLeaseNamesOf));
    if (names.length > 1 || rootsWithChildren.size > 0) {
      this.#heartbeatAbortController ??= this.#join();
    } else void this.leave();
  }

  relayWebhook(): void {
    this.#membership.relayWebhook();
  }

  async leave(): Promise<void> {
    this.#heartbeatAbortController?.abort();
    this.#heartbeatAbortController = undefined;
    await this.#heartbeatsEnded;
  }

  #join(): AbortController {
    const { onInternalError } = this.#options;
    const abortController = new AbortController();
    this.#joined = this.#heartbeatsEnded
      .then(async () => this.#membership.sendHeartbeat())
      .catch(onInternalError);
    this.#heartbeatsEnded = this.#joined
      .then(async () => this.#membership.run(abortController.signal))
      .catch(onInternalError);
    return abortController;
  }
}

import { ClusterError } from "../../../src/core/model/base/errors.ts";
import { LateRequests, serveLateRequest } from "./late-requests.ts";
import type { Random } from "./random.ts";
import { KilledError, type SimRequest, WRITE_VERBS } from "./sim-port.ts";

/** Injects failed requests, and kills the agent in the middle of a request. */
export class FaultInjector {
  readonly lateRequests = new LateRequests();
  isStopped = false;
  readonly #random: Random;
  #requestsUntilKill: number | undefined;
  #rejectedKey: string | undefined;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Stops injecting faults. */
  stop(): void {
    this.isStopped = true;
    this.#requestsUntilKill = undefined;
    this.#rejectedKey = undefined;
    this.lateRequests.serveAll();
  }

  /** Kills the process at one of its next requests. */
  scheduleKill(): void {
    this.#requestsUntilKill = this.#random.int(14);
  }

  /** Starts rejecting writes of this object, or stops if writes are already being rejected. */
  toggleRejection(key: string): void {
    this.#rejectedKey = this.#rejectedKey === undefined ? key : undefined;
  }

  /**
   * Kills the process if a kill is due. The request is then lost, served without a response, or
   * served later.
   *
   * @throws {KilledError}
   */
  maybeKill(request: SimRequest, port: { isDead: boolean }): void {
    if (!this.#isKillDue(request)) return;
    this.#requestsUntilKill = undefined;
    port.isDead = true;
    // 0 loses the request, 1 serves it now, and 2 serves it later.
    const outcome = WRITE_VERBS.has(request.verb) ? this.#random.int(3) : 0;
    if (outcome === 1) serveLateRequest(request.send);
    if (outcome === 2) this.lateRequests.add(request.send);
    throw new KilledError();
  }

  /**
   * Rejects the request if writes of its object are set to fail.
   * @throws {ClusterError}
   */
  maybeReject({ verb, key }: SimRequest): void {
    if (key !== this.#rejectedKey || !REJECTABLE_VERBS.has(verb)) return;
    const isPermanent = verb !== "dry-run" && this.#random.chance(0.5);
    throw new ClusterError(isPermanent ? "invalid" : "throttled", `${key}: injected failure`);
  }

  /**
   * Whether to kill the process at this request. Deletes have an extra chance, because they are too
   * rare to be hit otherwise.
   */
  #isKillDue({ verb }: SimRequest): boolean {
    if (verb === "delete" && !this.isStopped && this.#random.chance(0.15)) return true;
    if (this.#requestsUntilKill === undefined) return false;
    this.#requestsUntilKill -= 1;
    return this.#requestsUntilKill < 0;
  }
}

const REJECTABLE_VERBS: ReadonlySet<SimRequest["verb"]> = new Set(["apply", "dry-run", "delete"]);

import { ClusterError } from "../../../src/core/model/base/errors.ts";
import { LateRequests, serveLateRequests } from "./late-requests.ts";
import type { Random } from "./random.ts";
import { Killed, type RequestLine, WRITES } from "./sim-port.ts";

/** Injects failed requests, and kills the agent in the middle of a request. */
export class FaultInjector {
  readonly late = new LateRequests();
  isCalm = false;
  readonly #dice: Random;
  #killIn: number | undefined;
  #refusing: string | undefined;

  constructor(dice: Random) {
    this.#dice = dice;
  }

  /** Stops injecting faults. */
  calmDown(): void {
    this.isCalm = true;
    this.#killIn = undefined;
    this.#refusing = undefined;
    this.late.arrive();
  }

  /** Kills the process at one of its next requests. */
  kill(): void {
    this.#killIn = this.#dice.int(14);
  }

  /** Starts rejecting writes of this object, or stops if writes are already being rejected. */
  refuse(key: string): void {
    this.#refusing = this.#refusing === undefined ? key : undefined;
  }

  /**
   * Kills the process if its time has come. The request is then lost, served without a response, or
   * served later.
   * @throws {Killed}
   */
  mayDie(line: RequestLine, port: { isDead: boolean }): void {
    if (!this.#isTimeToDie(line)) return;
    this.#killIn = undefined;
    port.isDead = true;
    const fate = WRITES.has(line.verb) ? this.#dice.int(3) : 0;
    if (fate === 1) serveLateRequests(line.send);
    if (fate === 2) this.late.add(line.send);
    throw new Killed();
  }

  /**
   * Rejects the request if writes of its object are set to fail.
   * @throws {ClusterError}
   */
  mayRefuse({ verb, key }: RequestLine): void {
    if (key !== this.#refusing || !REFUSED.has(verb)) return;
    const isFinal = verb !== "dry-run" && this.#dice.chance(0.5);
    throw new ClusterError(isFinal ? "invalid" : "throttled", `${key}: injected failure`);
  }

  /**
   * Whether to kill the process at this request. Deletes have an extra chance, because they are too
   * rare to be hit otherwise.
   */
  #isTimeToDie({ verb }: RequestLine): boolean {
    if (verb === "delete" && !this.isCalm && this.#dice.chance(0.15)) return true;
    if (this.#killIn === undefined) return false;
    this.#killIn -= 1;
    return this.#killIn < 0;
  }
}

const REFUSED: ReadonlySet<RequestLine["verb"]> = new Set(["apply", "dry-run", "delete"]);

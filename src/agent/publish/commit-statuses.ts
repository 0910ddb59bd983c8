import { isDeepStrictEqual } from "node:util";
import { LRUCache } from "lru-cache";
import { ForgeError } from "../../core/base/errors.ts";
import { type CommitState, describeCommits } from "../../core/messages/commit-status.ts";
import type { ForgePort } from "../../ports/forge-port.ts";
import { Timer } from "../runtime/timers.ts";
import type { PublishContext } from "./context.ts";

/** A rollout's description changes with each pod, so updates are at least this far apart. */
const UPDATE_MS = 10_000;

const RETRY_MS = 60_000;

/** Commits whose last status is remembered. */
const COMMITS_MAX = 20;

/** Posts the progress of a stack's commits to the forge. */
export class CommitStatusPublisher {
  readonly #context: PublishContext;
  readonly #timer: Timer;
  readonly #sent = new LRUCache<string, CommitState>({ max: COMMITS_MAX });
  #delivery: Promise<void> | undefined;
  #updateAtMs = 0;
  #retryAtMs = 0;

  constructor(context: PublishContext) {
    this.#context = context;
    this.#timer = new Timer(context.setup.ports.clock);
  }

  /** Sends what differs from the last status sent. */
  publish(): void {
    const { elector, errors, setup, status } = this.#context;
    const { clock, offers } = setup.ports;
    // Without the cluster the status is out of date.
    if (
      offers === undefined ||
      this.#delivery !== undefined ||
      errors.has("cluster") ||
      !elector.isLeader
    ) {
      return;
    }
    const next = describeCommits(status, offers.forge.limits.description).find(
      (each) => !isDeepStrictEqual(this.#sent.peek(each.commit), each),
    );
    if (next === undefined) return;
    const isUpdate = next.state === "pending" && this.#sent.has(next.commit);
    const waitMs = Math.max(this.#retryAtMs, isUpdate ? this.#updateAtMs : 0) - clock.now();
    this.#timer.stop();
    if (waitMs > 0) {
      this.#timer.set(waitMs, () => {
        // A timer can fire slightly before the clock reaches its time.
        this.#updateAtMs = 0;
        this.#retryAtMs = 0;
        this.publish();
      });
      return;
    }
    this.#delivery = this.#send(offers.forge, next).finally(() => {
      this.#delivery = undefined;
      this.publish();
    });
  }

  /** Another leader may have posted other statuses. */
  restore(): void {
    this.#sent.clear();
  }

  /** Waits until everything is sent, has failed or is due later. */
  async settle(): Promise<void> {
    while (this.#delivery !== undefined) await this.#delivery;
  }

  stop(): void {
    this.#timer.stop();
  }

  async #send(forge: ForgePort, next: CommitState): Promise<void> {
    const { clusterName, config, ports } = this.#context.setup;
    const { commit, state, description } = next;
    try {
      await forge.setCommitStatus(commit, {
        context: `lockstep/${clusterName}/${config.name}`,
        state,
        description,
        branch: config.source.branch,
      });
      this.#sent.set(commit, next);
      this.#updateAtMs = ports.clock.now() + UPDATE_MS;
    } catch (error) {
      if (!(error instanceof ForgeError)) throw error;
      ports.log.warn(`cannot update the commit status: ${error.message}`, {
        stack: config.name,
        code: error.code,
      });
      this.#retryAtMs = Math.max(ports.clock.now() + RETRY_MS, error.retryAtMs ?? 0);
    }
  }
}

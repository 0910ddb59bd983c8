import { isDeepStrictEqual } from "node:util";
import pLimit from "p-limit";
import { ClusterError } from "../../../core/model/base/errors.ts";
import { resourceVersionOf } from "../../../core/model/object/live-object.ts";
import {
  type ExternalStatus,
  type ExternalTarget,
  externalKey,
} from "../../../core/rollout/versions/external.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import { pause, untilAborted } from "../../runtime/timers.ts";
import { Trigger } from "../../runtime/trigger.ts";

/** The maximum number of external targets per stack. */
const TARGETS_MAX = 100;

const CONCURRENCY = 16;

/** A result younger than this can open a gate without another request. */
const FRESH_MS = 5_000;

const POLL_MS_MIN = 100;

const UNPOLLED = { result: { kind: "unpolled" }, secretVersion: "" } as const;

type PollResult = Omit<ExternalStatus, "freshness">;

interface PolledTarget {
  readonly target: ExternalTarget;
  readonly polledAtMs: number;
  readonly lastPoll: PollResult;
}

/**
 * Tracks the versions of dependency targets outside the cluster. They cannot be watched, so they
 * are polled. A Secret in the cluster holds the connection details of each.
 */
export class ExternalTargets {
  readonly #setup: StackSetup;
  /** Keyed by `externalKey`. */
  readonly #targets = new Map<string, PolledTarget>();
  readonly #targetAdded = new Trigger();

  constructor(setup: StackSetup) {
    this.#setup = setup;
  }

  /** The cached results. Sends no request. */
  read(): Map<string, ExternalStatus> {
    const { config, ports } = this.#setup;
    const freshAfterMs = ports.clock.now() - Math.min(FRESH_MS, config.external.pollMs);
    return new Map(
      [...this.#targets].map(([key, { lastPoll, polledAtMs }]) => [
        key,
        { ...lastPoll, freshness: polledAtMs > freshAfterMs ? "fresh" : "cache" },
      ]),
    );
  }

  /** Polls the targets now, and adds new ones to those that `poll` checks. */
  async query(
    targets: readonly ExternalTarget[],
    signal?: AbortSignal,
  ): Promise<ReadonlyMap<string, ExternalStatus>> {
    return new Map(
      await pLimit(CONCURRENCY).map(
        targets,
        async (target) =>
          [
            externalKey(target),
            { ...(await this.#pollOne(target, signal)), freshness: "fresh" },
          ] as const,
      ),
    );
  }

  /** Stops polling every target that is not in the list. */
  retain(targets: readonly ExternalTarget[]): void {
    const retainedKeys = new Set(targets.map(externalKey));
    for (const key of this.#targets.keys()) if (!retainedKeys.has(key)) this.#targets.delete(key);
  }

  /** Polls until the signal aborts, and calls `onChange` when a result changes. */
  async poll(signal: AbortSignal, onChange: () => void): Promise<void> {
    const { allow, pollMs } = this.#setup.config.external;
    const { clock } = this.#setup.ports;
    while (allow.length > 0 && !signal.aborted) {
      if (this.#targets.size === 0) await untilAborted(this.#targetAdded.wait(), signal);
      const oldestMs = Math.min(
        clock.now(),
        ...[...this.#targets.values()].map(({ polledAtMs }) => polledAtMs),
      );
      await pause(clock, Math.max(POLL_MS_MIN, oldestMs + pollMs - clock.now()), signal);
      if (signal.aborted) return;
      const dueTargets = [...this.#targets].filter(
        ([, { polledAtMs }]) => clock.now() - polledAtMs >= pollMs,
      );
      const results = await this.query(
        dueTargets.map(([, { target }]) => target),
        signal,
      );
      if (
        dueTargets.some(
          ([key, { lastPoll }]) => !isDeepStrictEqual(lastPoll.result, results.get(key)?.result),
        )
      ) {
        onChange();
      }
    }
  }

  async #pollOne(target: ExternalTarget, signal: AbortSignal | undefined): Promise<PollResult> {
    const key = externalKey(target);
    const polledAtMs = this.#setup.ports.clock.now();
    if (!this.#targets.has(key)) {
      if (this.#targets.size >= TARGETS_MAX) {
        return { result: { kind: "unreachable", error: "too-many" }, secretVersion: "" };
      }
      // Add the target now, so that it counts against the limit while its request runs.
      this.#targets.set(key, { target, polledAtMs, lastPoll: UNPOLLED });
      this.#targetAdded.fire();
    }
    const result = await this.#readSecretAndQuery(target, signal);
    this.#targets.set(key, { target, polledAtMs, lastPoll: result });
    return result;
  }

  /** Queries one target. Its Secret is read each time, so that a change takes effect at once. */
  async #readSecretAndQuery(
    { ref, kind }: ExternalTarget,
    signal: AbortSignal | undefined,
  ): Promise<PollResult> {
    const { config, ports } = this.#setup;
    try {
      const observation = await ports.cluster.read(ref);
      if (observation.kind !== "present") return UNPOLLED;
      const result = await ports.external.query({
        kind,
        secret: observation.object,
        allow: config.external.allow,
        endpoints: config.external.endpoints,
        signal,
      });
      return { result, secretVersion: resourceVersionOf(observation.object) };
    } catch (error) {
      // The error is not reported here, because the dependency on the Secret reports it.
      if (!(error instanceof ClusterError)) throw error;
      return UNPOLLED;
    }
  }
}

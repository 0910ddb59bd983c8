import type { Manifest } from "../../core/manifests/manifest.ts";
import { setOrDelete } from "../../core/model/base/collections.ts";
import type { JobResult } from "../../core/model/object/job-result.ts";
import { type JsonObject, textAt } from "../../core/model/object/json.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import { translateJobResult } from "../../core/plan/desired/job-result.ts";
import { readStoredState } from "../../core/state/objects/state-config-map.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { StackSetup } from "../runtime/setup.ts";

/** How long an outcome is kept after its stack drops it, so that the Job's next stack finds it. */
const RETENTION_MS = 3_600_000;

interface Entry {
  readonly stack: string;
  readonly end: JobResult;
  /** `Infinity` while the stack's state ConfigMap still has the outcome. */
  readonly expiresAtMs: number;
}

/**
 * The outcomes of finished Jobs in the state ConfigMaps of all stacks. They are the only record of a
 * Job that was deleted after its TTL. Such a Job must not run again when it moves to another stack, or
 * when its stack is renamed.
 */
export class EndedJobs {
  readonly #clock: Pick<ClockPort, "now">;
  /** The `endedJobs` text that was last read from each stack's state. */
  readonly #textByStack = new Map<string, string>();
  /** By object key. */
  readonly #entries = new Map<string, Entry>();

  constructor(clock: Pick<ClockPort, "now">) {
    this.#clock = clock;
  }

  /** @param stateConfigMap `undefined` if it was deleted. */
  update(stack: string, stateConfigMap: JsonObject | undefined): void {
    const text = textAt(stateConfigMap, "data", "endedJobs");
    if (!setOrDelete(this.#textByStack, stack, text)) return;
    const nowMs = this.#clock.now();
    for (const [key, entry] of this.#entries) {
      if (entry.expiresAtMs <= nowMs) this.#entries.delete(key);
      else if (entry.stack === stack && entry.expiresAtMs === Infinity) {
        this.#entries.set(key, { ...entry, expiresAtMs: nowMs + RETENTION_MS });
      }
    }
    for (const [key, end] of readStoredState(stateConfigMap ?? {}).endedJobs) {
      this.#entries.set(key, { stack, end, expiresAtMs: Infinity });
    }
  }

  /** The outcome that another stack recorded for the same manifest, rehashed for this stack. */
  find(job: Manifest, { applySetIdOf, ports, rules }: StackSetup): JobResult | undefined {
    const entry = this.#entries.get(objectKey(job.id));
    if (entry === undefined) return undefined;
    const { stack, end, expiresAtMs } = entry;
    if (stack === rules.name || expiresAtMs <= this.#clock.now()) return undefined;
    const from = { ...rules, name: stack, applySetId: applySetIdOf(stack) };
    return translateJobResult(end, job, { from, to: rules, digest: ports.digest });
  }
}

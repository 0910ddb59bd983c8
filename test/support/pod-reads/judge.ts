import { canonicalText, type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";
import type { Pod, Run } from "./workload.ts";

/** A write to a Secret or ConfigMap. */
export interface Write {
  readonly atMs: number;
  /** Its time is not on the object, or may be hidden by the previous write in the same second. */
  readonly isUndated: boolean;
  readonly changesContent: boolean;
}

/** A start this soon after a write cannot be put in order with it by times in whole seconds. */
const CLOSE_MS = 4_000;

function annotationsOf(template: JsonObject, prefix: string): string {
  const annotations = Object.entries(objectAt(template, "metadata", "annotations") ?? {});
  return canonicalText(Object.fromEntries(annotations.filter(([key]) => key.startsWith(prefix))));
}

/** The annotations with which Lockstep restarts pods. */
export function restartMarksOf(template: JsonObject): string {
  return annotationsOf(template, "lockstep.dev/content-");
}

/**
 * Knows the true order of starts and writes. It excuses no stale pod. It excuses one needless restart
 * only for a start that the cluster's times cannot put after a write.
 */
export class Judge {
  /** The true content of each source. */
  readonly contents = new Map<string, string>();
  readonly #events: (Run | Write)[] = [];
  readonly #doubtful = new Set<Run>();
  /** The agent first saw these while pods were being made, so a pod of the same second may be older. */
  readonly #seenInRollout = new Set<Run | Write>();
  /** The runs that a restart by Lockstep is replacing, until some content changes again. */
  readonly #replaced = new Set<Run>();
  /** How many events the agent has looked at, and how many of those its stored state surely covers. */
  #seenCount = 0;
  #storedCount = 0;

  recordWrite(write: Write): void {
    this.#events.push(write);
    if (write.changesContent) this.#replaced.clear();
  }

  startRun(startedMs: number): Run {
    const run = { startedMs, read: new Map(this.contents) };
    this.#events.push(run);
    return run;
  }

  /** Call it before each pass. */
  recordLook(
    pods: readonly Pod[],
    { isStored, isRolling }: { readonly isStored: boolean; readonly isRolling: boolean },
  ): void {
    const unseen = isRolling ? this.#events.slice(this.#seenCount) : [];
    for (const event of unseen) this.#seenInRollout.add(event);
    for (const { runs, createdMs } of pods) {
      const run = runs.at(-1);
      if (run !== undefined && this.#isInDoubt(run, createdMs)) this.#doubtful.add(run);
    }
    this.#seenCount = this.#events.length;
    if (isStored) this.#storedCount = this.#seenCount;
  }

  recordKill(): void {
    this.#seenCount = this.#storedCount;
  }

  isStale(run: Run): boolean {
    return [...this.contents].some(([name, content]) => run.read.get(name) !== content);
  }

  /** Records a restart by Lockstep. @returns whether a pod needed it. */
  recordRestart(pods: readonly Pod[], template: JsonObject): boolean {
    const byHand = "kubectl.kubernetes.io/restartedAt";
    const isNeeded = pods.some((pod) => {
      const run = pod.runs.at(-1);
      if (run === undefined || this.#replaced.has(run)) return false;
      if (annotationsOf(pod.template, byHand) !== annotationsOf(template, byHand)) return false;
      // What an earlier restart is replacing anyway loses nothing by another one.
      const isOutdated = restartMarksOf(pod.template) !== restartMarksOf(template);
      return this.isStale(run) || this.#doubtful.has(run) || isOutdated;
    });
    for (const run of pods.flatMap(({ runs }) => runs)) this.#replaced.add(run);
    return isNeeded;
  }

  #isInDoubt(run: Run, podCreatedMs: number): boolean {
    const position = this.#events.indexOf(run);
    if (position < this.#seenCount) return false;
    return this.#events.some((write, index) => {
      if ("read" in write) return false;
      const isClose = run.startedMs - write.atMs < CLOSE_MS;
      const writeSecond = Math.floor(write.atMs / 1_000);
      const podSecond = Math.floor(podCreatedMs / 1_000);
      const lastSecond = writeSecond - (this.#seenInRollout.has(write) ? 0 : 1);
      if (index < this.#seenCount) {
        return write.changesContent && isClose && podSecond <= lastSecond;
      }
      return index > position || write.isUndated || (isClose && podSecond <= writeSecond);
    });
  }
}

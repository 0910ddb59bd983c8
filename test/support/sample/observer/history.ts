import { setTimeout as delay } from "node:timers/promises";
import type { Observation } from "./observation.ts";

/** The lowest and the highest minor version that an object runs. */
export interface VersionRange {
  readonly lowest: number;
  readonly highest: number;
}

const ABSENT: VersionRange = {
  lowest: Number.NEGATIVE_INFINITY,
  highest: Number.NEGATIVE_INFINITY,
};

/**
 * All watch events of one namespace, in etcd's order. It can return the versions that an object ran
 * at any etcd revision (resourceVersion).
 */
export class History {
  readonly #observationsByName = new Map<string, Observation[]>();
  /** By workload name, then by uid, because a StatefulSet reuses pod names. */
  readonly #podObservations = new Map<string, Map<string, Observation[]>>();
  readonly #listeners = new Set<() => void>();
  #count = 0;

  /** The number of observations so far. */
  get count(): number {
    return this.#count;
  }

  add(observation: Observation): void {
    const isPod = observation.kind === "Pod";
    const lists = isPod ? this.#podObservationsByUid(observation.app) : this.#observationsByName;
    const key = isPod ? observation.uid : observation.name;
    const list = lists.get(key) ?? [];
    list.push(observation);
    this.#count += 1;
    lists.set(key, list);
    for (const listener of this.#listeners) listener();
  }

  /** Waits until the check passes or the timeout expires. */
  async until(check: () => boolean, timeoutMs: number): Promise<void> {
    if (check()) return;
    const abortController = new AbortController();
    function listener(): void {
      if (check()) abortController.abort();
    }
    this.#listeners.add(listener);
    await delay(timeoutMs, undefined, { signal: abortController.signal }).catch(() => undefined);
    this.#listeners.delete(listener);
  }

  names(): readonly string[] {
    return [...this.#observationsByName.keys()];
  }

  observationsOf(name: string): readonly Observation[] {
    return this.#observationsByName.get(name) ?? [];
  }

  /** The latest observation of the object. */
  latest(name: string): Observation | undefined {
    return this.at(name, Number.POSITIVE_INFINITY);
  }

  /** The object at an etcd revision, or `undefined` if it did not exist. */
  at(name: string, revision: number): Observation | undefined {
    return observationAt(this.observationsOf(name), revision);
  }

  /** The object's pods at a revision, including terminating ones. */
  podsAt(name: string, revision: number): readonly Observation[] {
    return [...this.#podObservationsByUid(name).values()].flatMap(
      (list) => observationAt(list, revision) ?? [],
    );
  }

  runningAt(name: string, revision: number): VersionRange {
    const object = this.at(name, revision);
    if (object === undefined) return ABSENT;
    return hasHiddenPods(object)
      ? this.#rangeFromStatus(object, revision)
      : boundsOf([object.version, ...this.podsAt(name, revision).map((pod) => pod.version)]);
  }

  /** `from`, and every revision up to `to` at which the object or its pods changed. */
  revisionsBetween(name: string, from: number, to: number): readonly number[] {
    const revisions = this.changesOf(name).map(({ revision }) => revision);
    return [from, ...revisions.filter((each) => each > from && each <= to)];
  }

  /** Every observation of an object and its pods. */
  changesOf(name: string): readonly Observation[] {
    const all = [this.observationsOf(name), ...this.#podObservationsByUid(name).values()].flat();
    return all.toSorted((a, b) => a.revision - b.revision);
  }

  /**
   * The version range of an object without visible pods. The operator reports the lowest running
   * version immediately, but the highest only when the rollout ends. Until then, a pod may run any
   * version that was requested since the operator last reported a finished rollout.
   */
  #rangeFromStatus(object: Observation, revision: number): VersionRange {
    const observations = this.observationsOf(object.name).filter(
      (each) => each.revision <= revision,
    );
    const sinceSettled = observations.slice(Math.max(0, observations.findLastIndex(isSettled)));
    const lowest = object.reportedVersion ?? Number.NEGATIVE_INFINITY;
    const requestedVersions = sinceSettled.flatMap(({ version, reportedVersion = version }) => [
      version,
      reportedVersion,
    ]);
    return { lowest: Math.min(object.version, lowest), highest: Math.max(...requestedVersions) };
  }

  #podObservationsByUid(app: string): Map<string, Observation[]> {
    const pods = this.#podObservations.get(app) ?? new Map<string, Observation[]>();
    this.#podObservations.set(app, pods);
    return pods;
  }
}

/** Whether the object is of an Elastic kind, which has no visible pods, only a status. */
export function hasHiddenPods({ kind }: Observation): boolean {
  return kind !== "Deployment" && kind !== "StatefulSet";
}

/** Whether the operator reports that all pods run the desired version. */
export function isSettled(object: Observation): boolean {
  return (
    object.phase === "Ready" &&
    object.observedGeneration === object.generation &&
    object.reportedVersion === object.version
  );
}

function observationAt(
  observations: readonly Observation[],
  revision: number,
): Observation | undefined {
  const last = observations.findLast((each) => each.revision <= revision);
  return last?.isGone === true ? undefined : last;
}

function boundsOf(versions: readonly number[]): VersionRange {
  return { lowest: Math.min(...versions), highest: Math.max(...versions) };
}

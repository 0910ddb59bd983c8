import { type History, hasHiddenPods, isSettled } from "./history.ts";
import type { Observation } from "./observation.ts";

/** An object's desired state in the last commit. */
export interface Wanted {
  readonly name: string;
  readonly version: number;
  readonly size: number;
}

/** Describes each object that differs from the last commit or has not settled. */
export function findMismatches(history: History, wanted: readonly Wanted[]): readonly string[] {
  return wanted.flatMap((each) => {
    const object = history.latest(each.name);
    const why = object === undefined ? "is not there" : explainMismatch(history, object, each);
    return why === undefined ? [] : [`${each.name} ${why}`];
  });
}

function explainMismatch(
  history: History,
  object: Observation,
  wanted: Wanted,
): string | undefined {
  if (object.version !== wanted.version) {
    return `wants 9.${object.version}.0 instead of 9.${wanted.version}.0`;
  }
  if (object.size !== wanted.size) return `wants ${object.size} pods instead of ${wanted.size}`;
  if (object.isMarked) return "still has a foreign edit";
  if (hasHiddenPods(object)) return isSettled(object) ? undefined : "is not settled";
  const pods = history.podsAt(object.name, Number.POSITIVE_INFINITY);
  const versions = pods.map(({ version }) => `9.${version}.0`).toSorted();
  const isRolledOut =
    pods.length === wanted.size && pods.every(({ version }) => version === wanted.version);
  return isRolledOut ? undefined : `runs ${versions.join(" ")}`;
}

import { type History, hasHiddenPods, isSettled } from "./history.ts";
import type { Observation } from "./observation.ts";

/** An object's desired state in the last commit. */
export interface DesiredObject {
  readonly name: string;
  readonly version: number;
  readonly replicas: number;
}

/** Describes each object that differs from the last commit or has not settled. */
export function findMismatches(
  history: History,
  desired: readonly DesiredObject[],
): readonly string[] {
  return desired.flatMap((wanted) => {
    const object = history.latest(wanted.name);
    const mismatch =
      object === undefined ? "is not there" : explainMismatch(history, object, wanted);
    return mismatch === undefined ? [] : [`${wanted.name} ${mismatch}`];
  });
}

function explainMismatch(
  history: History,
  object: Observation,
  desired: DesiredObject,
): string | undefined {
  if (object.version !== desired.version) {
    return `wants 9.${object.version}.0 instead of 9.${desired.version}.0`;
  }
  if (object.replicas !== desired.replicas) {
    return `wants ${object.replicas} pods instead of ${desired.replicas}`;
  }
  if (object.hasForeignEdit) return "still has a foreign edit";
  if (hasHiddenPods(object)) return isSettled(object) ? undefined : "is not settled";
  const pods = history.podsAt(object.name, Number.POSITIVE_INFINITY);
  const versions = pods.map(({ version }) => `9.${version}.0`).toSorted();
  const isRolledOut =
    pods.length === desired.replicas && pods.every(({ version }) => version === desired.version);
  return isRolledOut ? undefined : `runs ${versions.join(" ")}`;
}

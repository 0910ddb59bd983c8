import { findReplaced, memoizeScan } from "../base/memoize.ts";
import type { DriftStatus, ObjectStatus, StackStatus } from "./status-document.ts";

/** The mode of all its objects is `off`: nothing of the stack was looked at. */
export function isOff({ objects }: StackStatus): boolean {
  return objects.length > 0 && objects.every(({ mode }) => mode === "off");
}

/** The drift still stands and nobody allowed it, as `create-only` does. Who merely owns a value beside Git changed nothing. */
export function isOpen(drift: DriftStatus): boolean {
  const isHarmless = drift.class === "coowned" || drift.class === "legacy";
  const isAllowed = drift.action === "observed" && drift.mode === "create-only";
  return !isHarmless && !isAllowed && !["reverted", "ignored", "skipped"].includes(drift.action);
}

/** The object is where it should be: nothing is to be waited for. */
export function isSettled(object: ObjectStatus): boolean {
  const { phase, blockers } = object;
  const isEnd = phase === "Ready" || phase === "Done" || phase === "Skipped";
  return isEnd && blockers.length === 0 && !awaitsRestart(object);
}

/** The newest commit was not applied. Problems of the commit in force are those of a component; those of another one kept that commit from being applied. */
export function isTipRefused({
  problems,
  revision,
  tip,
}: Pick<StackStatus, "problems" | "revision" | "tip">): boolean {
  return problems.length > 0 && (tip !== revision || revision === "");
}

/** A source of it changed, and its pods are about to restart: it is not where it will be. */
export function awaitsRestart({
  conditions,
  mode = "enforce",
  phase,
}: Pick<ObjectStatus, "conditions" | "mode" | "phase">): boolean {
  const isDue = conditions.some(({ type }) => type === "RestartDue");
  return isDue && mode === "enforce" && phase === "Ready";
}

/** The objects that may differ, as they are and as they were. An unchanged object keeps its identity. */
export function findChangedObjects(
  previous: StackStatus | undefined,
  { objects }: StackStatus,
): Record<"changed" | "replaced", StackStatus["objects"]> {
  const before = previous?.objects ?? [];
  const positions = findReplaced(before, objects);
  return {
    changed: positions.flatMap((index) => objects[index] ?? []),
    replaced: positions.flatMap((index) => before[index] ?? []),
  };
}

/** Leaves out the objects that are ready and wait for nothing, which are nearly all of a large stack. */
export const withoutReady: (objects: readonly ObjectStatus[]) => readonly ObjectStatus[] =
  memoizeScan((objects) => objects.filter((each) => each.phase !== "Ready" || !isSettled(each)));

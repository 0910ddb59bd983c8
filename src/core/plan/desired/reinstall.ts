import { objectKey } from "../../model/object/object-id.ts";
import { parseHookState } from "../../rollout/hooks/state.ts";
import { LEFT_DELETED } from "../model/mode.ts";
import { NO_HISTORY, type Snapshot } from "../model/snapshot.ts";
import {
  findRemoval,
  hasBeenApplied,
  isCreatable,
  type Removal,
  usesHooks,
} from "./installation.ts";
import type { ObjectState } from "./object-state.ts";

/**
 * The progress of installing a removed stack again. In `starting`, the recorded hook runs are
 * discarded. Once that is stored, `resetting` clears the objects' histories. With the steps in this
 * order, a crash neither repeats nor skips an install hook. An ordinary install follows.
 */
export type Reinstall =
  Exclude<Removal, { kind: "certain" }> | { readonly kind: "starting" | "resetting" };

/**
 * The maximum number of reinstalls within `WINDOW_MS`. If the stack is removed more often, its
 * objects are restored as drift, which is rate-limited.
 */
export const REINSTALLS_MAX = 5;
const WINDOW_MS = 600_000;

/**
 * Determines whether the stack is being installed again. A stack without hooks never is: its
 * objects are restored as drift.
 */
export function findReinstall(snapshot: Snapshot): Reinstall {
  const removal = findRemoval(snapshot);
  if (!usesHooks(snapshot)) return removal.kind === "unconfirmed" ? removal : { kind: "none" };
  const state = parseHookState(snapshot.hooks?.state ?? "");
  if (state?.isResetting === true) {
    return { kind: hasStaleHistory(snapshot) ? "resetting" : "none" };
  }
  if (removal.kind !== "certain") return removal;
  // A revision without hooks records no content digest that would show a change to the stack. So
  // each object stays deleted until its own manifest changes.
  if (snapshot.rules.selfHeals === false && snapshot.desired.graph.hooks === undefined) {
    return { kind: "none" };
  }
  const recentReinstalls =
    state?.reinstallTimesMs.filter((atMs) => atMs > snapshot.nowMs - WINDOW_MS) ?? [];
  return { kind: recentReinstalls.length < REINSTALLS_MAX ? "starting" : "none" };
}

/** Whether the history still shows a missing object as applied. */
function hasStaleHistory(snapshot: Snapshot): boolean {
  return snapshot.desired.manifests.some((manifest) => {
    const key = objectKey(manifest.id);
    const isPresent = snapshot.observations.get(key)?.kind === "present";
    return !isPresent && hasBeenApplied(key, snapshot) && isCreatable(manifest, snapshot);
  });
}

/**
 * Treats a missing object as never applied during a reinstall, so that it waits for hooks and
 * gates. While the stack stays deleted or its removal is uncertain, the object is not created.
 */
export function withReinstall(
  item: ObjectState,
  reinstall: Reinstall,
  snapshot: Snapshot,
): ObjectState {
  if (reinstall.kind === "none" || reinstall.kind === "unconfirmed") return item;
  if (item.live !== undefined || !isCreatable(item.manifest, snapshot)) return item;
  // This covers hooks and pending changes too, because creating any object would skip the install
  // hooks.
  if (reinstall.kind === "stays-deleted") return { ...item, mode: LEFT_DELETED };
  if (reinstall.kind === "unknown") {
    // Restoring one object would make the stack look installed, and skip its install hooks.
    const reason = `cannot tell drift from a removed stack while ${reinstall.subject} is unreadable`;
    return item.observation?.kind === "absent"
      ? { ...item, observation: { kind: "unreadable", reason } }
      : item;
  }
  const { ownMode, fights, preflight, refused } = item.history;
  const clearedHistory = { ...NO_HISTORY, ownMode, fights, preflight, refused };
  return {
    ...asNeverApplied(item),
    history: reinstall.kind === "starting" ? { ...item.history, ended: undefined } : clearedHistory,
  };
}

/** Clears the last apply, so that creating the object is a gated change, not a revert. */
export function asNeverApplied(item: ObjectState): ObjectState {
  const lastApplied =
    item.lastApplied.kind === "unreachable" ? item.lastApplied : ({ kind: "none" } as const);
  return {
    ...item,
    lastApplied,
    jobOutcome: undefined,
    isPending: true,
    isRecreated: false,
    revertRequest: undefined,
  };
}

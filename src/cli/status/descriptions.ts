import { joinSentences } from "../../core/model/base/sentences.ts";
import { durationText } from "../../core/model/base/text.ts";
import { driftLines } from "../../core/report/diff/drift.ts";
import { explainRecovery } from "../../core/report/messages/adoption.ts";
import { explainHeld } from "../../core/report/messages/blockers.ts";
import {
  explainAction,
  explainDriftWithValues,
  explainUnmanagedPaths,
  hasLongChange,
} from "../../core/report/messages/drift.ts";
import { explainOrphan } from "../../core/report/messages/outcomes.ts";
import { explainMode } from "../../core/report/messages/stack-state.ts";
import { explainDisruptions } from "../../core/rollout/crashes/disruptions.ts";
import { quoteWarning } from "../../core/rollout/owned/warning-event.ts";
import { findDriftTime } from "../../core/state/status/drift-entries.ts";
import type {
  BlockerStatus,
  DriftStatus,
  ObjectStatus,
  StackStatus,
} from "../../core/state/status/status-document.ts";
import type { ObjectNamer } from "../../core/state/wording/objects.ts";
import { explainCause } from "../../core/state/wording/stalls.ts";
import type { Line } from "../terminal/line.ts";

export interface TextOptions {
  /** Turns an object id into the shorter name that is printed. */
  readonly name: ObjectNamer;
  /** The time that ages are relative to. */
  readonly nowMs: number;
}

/** A blocker in words, with its age: `waits for Deployment/shop/db, which is rolling out (held for 3m)`. */
export function describeBlocker(blocker: BlockerStatus, { name, nowMs }: TextOptions): string {
  const age = ageText(blocker.since, nowMs);
  return explainHeld(blocker, name) + (age === "" || age === "0s" ? "" : ` (held for ${age})`);
}

interface DriftTextOptions extends TextOptions {
  readonly tense: "done" | "planned";
}

/**
 * Describes a drift:
 * `Deployment/shop/web: kubectl-edit changed spec.replicas from 3 to 5, 2m ago. Reverted`.
 */
export function describeDrift(
  drift: DriftStatus,
  { name, nowMs, tense }: DriftTextOptions,
): string {
  const isPlannedRevert = tense === "planned" && drift.action === "reverted";
  return joinSentences([
    `${name(drift.id)}: ${explainDriftWithValues(drift)}${driftAgeSuffix(drift, nowMs)}`,
    isPlannedRevert ? "would be reverted" : explainAction(drift, nextRevertText(drift, nowMs)),
  ]);
}

/** When a delayed revert is due: `in 47s` or `now`. Empty if none is. */
export function nextRevertText(
  { nextRevertAt = "" }: Pick<DriftStatus, "nextRevertAt">,
  nowMs: number,
): string {
  const nextMs = Date.parse(nextRevertAt);
  if (Number.isNaN(nextMs)) return "";
  return nextMs > nowMs ? `in ${durationText(nextMs - nowMs)}` : "now";
}

/** To print below a drift: the lines that differ if its sentence is too short, and how to get back a withheld value. */
export function driftDetailLines(drift: DriftStatus): readonly Line[] {
  const lines = [
    ...(hasLongChange(drift) ? driftLines(drift) : []),
    ...(drift.edit === undefined || drift.adopted ? [] : [explainRecovery(drift.edit)]),
  ];
  return lines.map((line) => [`      ${line}`]);
}

/**
 * The age of a drift, as `, 2m ago`. If the cluster recorded no time, it is `, seen 2m ago`, for
 * when the agent saw the drift. "Seen 0s ago" adds nothing, and is omitted.
 * @param qualifier Text to put before an age that the cluster recorded, such as "at least ".
 */
export function driftAgeSuffix(
  drift: Parameters<typeof findDriftTime>[0],
  nowMs: number,
  qualifier = "",
): string {
  const driftTime = findDriftTime(drift);
  const age = driftTime === undefined ? "" : ageText(driftTime.time, nowMs);
  if (driftTime?.kind === "seen") return age === "" || age === "0s" ? "" : `, seen ${age} ago`;
  return age === "" ? "" : `, ${qualifier}${age} ago`;
}

/**
 * Describes the fields that Lockstep stops managing (`releases`), the cause of a stall, the
 * object's own mode and its conditions.
 */
export function describeNotes(object: ObjectStatus, nowMs: number): readonly string[] {
  const { cause, conditions, disruptions, releases = [], warning } = object;
  const unmanagedNotes = releases.length === 0 ? [] : [explainUnmanagedPaths({ releases })];
  return [
    ...unmanagedNotes,
    ...(cause === undefined ? [] : [explainCause(cause)]),
    ...[explainMode(object)].flatMap((text) => text ?? []),
    ...conditions.map(({ type, since, message }) => {
      const age = ageText(since, nowMs);
      const words = type.replaceAll(/\B[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
      const head = age === "" || type === "Hook" ? words : `${words} for ${age}`;
      return message === "" ? head : `${head}: ${message}`;
    }),
    ...(warning === undefined ? [] : [quoteWarning(warning)]),
    ...(disruptions ? [explainDisruptions(disruptions, ageText(disruptions.lastAt, nowMs))] : []),
  ];
}

/** The blockers and notes of an object, as lines below its row. */
export function blockerAndNoteLines(object: ObjectStatus, view: TextOptions): readonly Line[] {
  const blockers = object.blockers.map((each) => describeBlocker(each, view));
  return [...blockers, ...describeNotes(object, view.nowMs)].map((text) => [`      ${text}`]);
}

/**
 * A key that changes only if the drift or its action does, so that the same drift is printed once.
 */
export function driftKey(drift: DriftStatus): string {
  const { id, path, manager, live, at, seenAt, action } = drift;
  return JSON.stringify([id, path, manager, live, at, seenAt, action]);
}

/** The items whose key is not in `before`. */
export function findNew<Item>(
  items: readonly Item[],
  before: readonly Item[] | undefined,
  keyOf: (item: Item) => string,
): readonly Item[] {
  const previousKeys = new Set(before?.map(keyOf));
  return items.filter((item) => !previousKeys.has(keyOf(item)));
}

/** Orphans that share the same explanation. */
export type OrphanGroup = readonly [text: string, ids: readonly [string, ...string[]]];

/**
 * Groups orphans by their explanation, in order of first appearance, so that a reason that many share
 * is printed once.
 */
export function groupOrphans(
  stack: Pick<StackStatus, "orphans" | "rollback" | "suspended">,
  tense: "done" | "planned" = "done",
): readonly OrphanGroup[] {
  const groups = new Map<string, [string, ...string[]]>();
  for (const orphan of stack.orphans) {
    const text = explainOrphan(orphan, stack, tense);
    const groupIds = groups.get(text);
    if (groupIds === undefined) groups.set(text, [orphan.id]);
    else groupIds.push(orphan.id);
  }
  return [...groups];
}

/**
 * Formats an age: `45s`, `3m`, `2h5m`, `3d`. An invalid time gives an empty string. A future time
 * gives `0s`, because clocks differ.
 *
 * @param since An RFC 3339 time.
 */
export function ageText(since: string, nowMs: number): string {
  const sinceMs = Date.parse(since);
  return Number.isNaN(sinceMs) ? "" : durationText(nowMs - sinceMs);
}

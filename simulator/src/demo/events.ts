import { driftKey, findNew } from "../../../src/cli/status/descriptions.ts";
import type { Tone } from "../../../src/cli/terminal/palette.ts";
import { joinSentences } from "../../../src/core/model/base/sentences.ts";
import { countText, shortCommit } from "../../../src/core/model/base/text.ts";
import { explainHeld } from "../../../src/core/report/messages/blockers.ts";
import { explainAction, explainDriftWithValues } from "../../../src/core/report/messages/drift.ts";
import { reasonLabel } from "../../../src/core/rollout/stall-reasons.ts";
import type { ObjectStatus, StackStatus } from "../../../src/core/state/status/status-document.ts";
import { isSettled } from "../../../src/core/state/status/status-predicates.ts";
import {
  createObjectNamer,
  groupByTier,
  type ObjectNamer,
} from "../../../src/core/state/wording/objects.ts";

/** One line of the demo's event log. */
export interface DemoEvent {
  readonly label: "running" | "applied" | "held" | "drift" | "crash" | "stalled" | "in sync";
  readonly text: string;
  /** The terminal style of the label: `good` for success, `bad` for a problem, and so on. */
  readonly tone: Tone;
}

interface StatusChange {
  /** The objects of `previous`, by id. */
  readonly previousObjects: ReadonlyMap<string, ObjectStatus>;
  readonly previous: StackStatus | undefined;
  readonly next: StackStatus;
  readonly displayName: ObjectNamer;
}

/**
 * Describes the changes between two stack statuses as lines of the demo's log. A finished rollout
 * is listed before the applies that it unblocks. Objects of one tier that changed together share a
 * line, and a held object is reported only when it starts to wait.
 */
export function findEvents(
  previous: StackStatus | undefined,
  next: StackStatus,
): readonly DemoEvent[] {
  const previousObjects = new Map(previous?.objects.map((each) => [each.id, each] as const));
  const change: StatusChange = {
    previousObjects,
    previous,
    next,
    displayName: createObjectNamer(next),
  };
  return [
    ...runningEvents(change),
    ...appliedEvents(change),
    ...waitEvents(change),
    ...stallEvents(change),
    ...driftEvents(change),
    ...inSyncEvents(change),
  ];
}

/** One `running` event per tier, for the objects that have just finished rolling out. */
function runningEvents({ previousObjects, next, displayName }: StatusChange): readonly DemoEvent[] {
  return groupByTier(next.objects).flatMap(([, tierObjects]) => {
    const settledObjects = tierObjects.filter((object) => {
      const previousObject = previousObjects.get(object.id);
      return isSettled(object) && previousObject !== undefined && !isSettled(previousObject);
    });
    return combinedEvent(
      "running",
      "good",
      settledObjects.map(({ id, version }) => withVersion(displayName(id), version)),
    );
  });
}

function withVersion(name: string, { declared }: ObjectStatus["version"]): string {
  return declared === null ? name : `${name} ${declared}`;
}

function appliedEvents({ previousObjects, next, displayName }: StatusChange): readonly DemoEvent[] {
  return groupByTier(next.objects).flatMap(([, tierObjects]) => {
    const appliedObjects = tierObjects.filter(
      ({ id, appliedRevision }) =>
        appliedRevision !== (previousObjects.get(id)?.appliedRevision ?? ""),
    );
    return combinedEvent(
      "applied",
      "strong",
      appliedObjects.map((object) =>
        withVersionChange(displayName(object.id), object, previousObjects.get(object.id)),
      ),
    );
  });
}

/** Adds the old and the new version to the name, if they differ. */
function withVersionChange(
  name: string,
  { version }: ObjectStatus,
  previousObject: ObjectStatus | undefined,
): string {
  const from = previousObject?.version.running.join(" and ") ?? "";
  const to = version.declared ?? "";
  return from === "" || to === "" || from === to ? name : `${name} ${from} → ${to}`;
}

function combinedEvent(
  label: DemoEvent["label"],
  tone: Tone,
  names: readonly string[],
): readonly DemoEvent[] {
  return names.length === 0 ? [] : [{ label, tone, text: names.join(", ") }];
}

function waitEvents({ previousObjects, next, displayName }: StatusChange): readonly DemoEvent[] {
  return next.objects
    .filter(({ id }) => (previousObjects.get(id)?.blockers.length ?? 0) === 0)
    .flatMap(({ id, blockers }) =>
      blockers.map((each) => ({
        label: "held",
        tone: "wait",
        text: `${displayName(id)} ${explainHeld(each, displayName)}`,
      })),
    );
}

function stallEvents({ previousObjects, next, displayName }: StatusChange): readonly DemoEvent[] {
  const stalledObjects = next.objects.filter(
    ({ id, phase }) => phase === "Stalled" && previousObjects.get(id)?.phase !== "Stalled",
  );
  return stalledObjects.map(({ id, cause }) => ({
    label: "stalled",
    tone: "bad",
    text: `${displayName(id)} ${cause ? `${reasonLabel(cause.reason)} (${cause.reason})` : "is making no progress"}`,
  }));
}

function driftEvents({ previous, next, displayName }: StatusChange): readonly DemoEvent[] {
  return findNew(next.drift, previous?.drift, driftKey).map((each) => ({
    label: "drift",
    tone: "bad",
    text: joinSentences([
      `${displayName(each.id)}: ${explainDriftWithValues(each)}`,
      explainAction(each),
    ]),
  }));
}

function inSyncEvents({ previous, next }: StatusChange): readonly DemoEvent[] {
  const { inSync, objects, revision } = next;
  const isNewlyInSync = previous?.inSync !== true || previous.revision !== revision;
  if (!inSync || !isNewlyInSync) return [];
  const text = `at ${shortCommit(revision)}, ${countText(objects.length, "object")}`;
  return [{ label: "in sync", tone: "good", text }];
}

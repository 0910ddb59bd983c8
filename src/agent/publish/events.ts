import { ClusterError } from "../../core/model/base/errors.ts";
import { findDifferingIndexes } from "../../core/model/base/memoize.ts";
import { joinSentences } from "../../core/model/base/sentences.ts";
import { listText } from "../../core/model/base/text.ts";
import { uidOf } from "../../core/model/object/live-object.ts";
import type { ObjectPlan } from "../../core/plan/model/plan.ts";
import { explainSkip } from "../../core/plan/model/skip.ts";
import { explainHeld } from "../../core/report/messages/blockers.ts";
import { explainAction, explainDriftWithoutValues } from "../../core/report/messages/drift.ts";
import { explainRestart } from "../../core/report/messages/outcomes.ts";
import type { PassSummary, PassSummaryInput } from "../../core/report/status/summary.ts";
import { fieldKey, isRevertDelayed } from "../../core/state/status/drift-entries.ts";
import type {
  DriftStatus,
  FightStatus,
  ObjectStatus,
  RestartStatus,
  StackStatus,
} from "../../core/state/status/status-document.ts";
import { explainFight } from "../../core/state/wording/fights.ts";
import { createObjectNamer, type ObjectNamer } from "../../core/state/wording/objects.ts";
import { explainCause } from "../../core/state/wording/stalls.ts";
import type { ClusterEvent } from "../../ports/cluster-port.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { findIncidentEvents, type ObjectEvent } from "./incident-events.ts";

/** The maximum number of Events per pass. The status shows the rest. */
const EVENTS_MAX = 200;

/** The maximum number of fields, or of Secrets and ConfigMaps, that one Event names. */
const ITEMS_MAX = 5;

/**
 * Records Kubernetes Events for what is new in this pass: holds, stalls, API errors, skips, drift,
 * restarts, rollbacks and hot-fixes. A failure to write one is only logged.
 */
export async function recordEvents(
  setup: StackSetup,
  status: StackStatus,
  pass: Pick<PassSummary, "positions" | "drift"> & Pick<PassSummaryInput, "plan" | "previous">,
): Promise<void> {
  const { plan, previous, drift, positions } = pass;
  if (status === previous && drift.length === 0) return;
  const drifts = Map.groupBy(drift, (each) => each.id);
  const fights = Map.groupBy(findNewFightReverts(status, previous), (each) => each.id);
  const delays = Map.groupBy(findNewDelays(status, previous), (each) => each.id);
  const restarts = (status.restarts ?? []).filter((each) => !previous.restarts?.includes(each));
  // Each restart is logged, so that it can be found by the name of the Secret or ConfigMap.
  for (const restart of restarts) {
    const consumers = restart.consumers.join(", ");
    setup.ports.log.info(explainRestart(restart), { stack: setup.config.name, consumers });
  }
  const affectedIds = new Set([
    ...drifts.keys(),
    ...fights.keys(),
    ...delays.keys(),
    ...restarts.flatMap(({ consumers }) => consumers),
  ]);
  // The indexes of the entries in `status.objects` that changed or are in `affectedIds`. Entries
  // are compared by reference, because an unchanged one is reused between passes.
  const positionsToCheck = [
    ...new Set([
      ...findDifferingIndexes(previous.objects, status.objects),
      ...[...affectedIds].flatMap((id) => positions.get(id) ?? []),
    ]),
  ].toSorted((a, b) => a - b);
  const previousById = new Map(
    positionsToCheck
      .flatMap((position) => previous.objects[position] ?? [])
      .map((each) => [each.id, each]),
  );
  const nameObject = createObjectNamer(status);
  const events = positionsToCheck
    .flatMap((position) => status.objects[position] ?? [])
    .flatMap((object) => {
      const { id } = object;
      const before = previousById.get(id);
      return [
        ...heldEvents(object, before, nameObject),
        ...stallOrErrorEvents(object, before),
        ...skipEvents(object, before),
        ...driftEvents(drifts.get(id)),
        ...fightEvents(fights.get(id)),
        ...delayEvents(delays.get(id)),
        ...restartEvents(restarts.filter(({ consumers }) => consumers.includes(id))),
        ...slowedRestartEvents(object, before),
      ].map((each) => ({ id, ...each }));
    });
  const allEvents = [...findIncidentEvents(previous, status), ...events];
  await Promise.all(
    allEvents.slice(0, EVENTS_MAX).map(async ({ id, note, ...fields }) => {
      const event = { ...fields, note: setup.mask.apply(note) };
      const objectPlan = plan.objects[positions.get(id) ?? -1];
      if (objectPlan !== undefined) {
        await recordEvent(setup, { regarding: regardingOf(objectPlan), ...event });
      }
    }),
  );
}

/** The drift that has begun to wait for its revert. Further changes during that wait are not new. */
function findNewDelays({ drift }: StackStatus, previous: StackStatus): readonly DriftStatus[] {
  const waiting = new Set(previous.drift.filter(isRevertDelayed).map(fieldKey));
  return drift.filter((each) => isRevertDelayed(each) && !waiting.has(fieldKey(each)));
}

/** The contested fields (those in a fight) that this pass reverted. */
function findNewFightReverts(
  { fights }: StackStatus,
  previous: Pick<StackStatus, "fights">,
): readonly FightStatus[] {
  const previousCounts = new Map(previous.fights.map((each) => [fieldKey(each), each.count]));
  return fights.filter(
    (each) => each.contested && previousCounts.get(fieldKey(each)) !== each.count,
  );
}

type Events = readonly Omit<ObjectEvent, "id">[];

/**
 * An Event for new blockers. It uses the wording of `lockstep status` without the age, because an
 * Event has its own timestamp.
 */
function heldEvents(
  object: ObjectStatus,
  before: ObjectStatus | undefined,
  nameObject: ObjectNamer,
): Events {
  const previous = new Set(before?.blockers.map(({ to, reason }) => `${to} ${reason}`));
  const newBlockers = object.blockers.filter(({ to, reason }) => !previous.has(`${to} ${reason}`));
  if (newBlockers.length === 0) return [];
  const notes = object.blockers.map((each) => `${explainHeld(each, nameObject)} (${each.reason})`);
  return [{ type: "Normal", reason: "Held", note: notes.join("; ") }];
}

function stallOrErrorEvents(object: ObjectStatus, before?: ObjectStatus): Events {
  const { cause } = object;
  if (cause === undefined || before?.cause?.message === cause.message) return [];
  const reason = object.phase === "Stalled" ? "Stalled" : "Refused";
  return [{ type: "Warning", reason, note: explainCause(cause) }];
}

/** An Event for an object that starts or stops being skipped. */
function skipEvents(object: ObjectStatus, before?: ObjectStatus): Events {
  const [current, previous] = [object.skip, before?.skip].map((skip) => skip && explainSkip(skip));
  if (current === previous) return [];
  if (current !== undefined) return [{ type: "Warning", reason: "Skipped", note: current }];
  const note = "it is no longer skipped";
  return object.phase === "Skipped" ? [] : [{ type: "Normal", reason: "Resumed", note }];
}

/**
 * An Event for reverted drift. It names only paths and field managers; values belong in the drift
 * report.
 */
function driftEvents(drift: readonly DriftStatus[] = []): Events {
  const revertedDrift = drift.filter((each) => each.action === "reverted");
  if (revertedDrift.length === 0) return [];
  const note = `${explainFirst(revertedDrift, explainDriftWithoutValues)}: reverted`;
  return [{ type: "Warning", reason: "DriftReverted", note }];
}

/** An Event series for contested fields. The count of the series shows how often they were reverted. */
function fightEvents(fights: readonly FightStatus[] = []): Events {
  if (fights.length === 0) return [];
  const note = explainFirst(fights, explainFight);
  return [{ type: "Warning", reason: "Contested", note, isSeries: true }];
}

function delayEvents(drift: readonly DriftStatus[] = []): Events {
  const [first] = drift;
  if (first === undefined) return [];
  const note = joinSentences([
    explainFirst(drift, explainDriftWithoutValues),
    explainAction(first),
  ]);
  return [{ type: "Warning", reason: "RevertDelayed", note, isSeries: true }];
}

function explainFirst<Item>(items: readonly Item[], explain: (item: Item) => string): string {
  const suffix = items.length > ITEMS_MAX ? `; and ${items.length - ITEMS_MAX} more` : "";
  return items.slice(0, ITEMS_MAX).map(explain).join("; ") + suffix;
}

/** An Event that names the Secrets and ConfigMaps whose change restarted the pods. */
function restartEvents(restarts: readonly RestartStatus[]): Events {
  if (restarts.length === 0) return [];
  const sources = restarts.map(({ source }) => source);
  return [{ type: "Normal", reason: "Restarted", note: `${listText(sources, ITEMS_MAX)} changed` }];
}

/** An Event for when restarts are first slowed because a Secret or ConfigMap keeps changing. */
function slowedRestartEvents(object: ObjectStatus, before?: ObjectStatus): Events {
  const [current, previous] = [object, before].map((each) =>
    each?.conditions.find(({ type }) => type === "RestartsSlowed"),
  );
  if (current === undefined || previous !== undefined) return [];
  return [{ type: "Warning", reason: "RestartsSlowed", note: current.message }];
}

async function recordEvent(setup: StackSetup, event: ClusterEvent): Promise<void> {
  const { cluster, log } = setup.ports;
  try {
    await cluster.recordEvent(event);
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    log.debug("failed to record an Event", { code: error.code, reason: event.reason });
  }
}

function regardingOf({ ref, step, nextHistory }: ObjectPlan): ClusterEvent["regarding"] {
  return { ...ref, uid: step?.live === undefined ? nextHistory.uid : uidOf(step.live) };
}

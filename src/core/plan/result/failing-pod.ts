import { joinSentences } from "../../model/base/sentences.ts";
import { settingDurationText } from "../../model/base/text.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { isBuiltInKind } from "../../model/object/kind-family.ts";
import { idOf, uidOf } from "../../model/object/live-object.ts";
import { findStallCause, findUnreadyPod } from "../../rollout/health/stall-cause.ts";
import type { WarningEvent } from "../../rollout/owned/warning-event.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import type { StallCause } from "../../rollout/verdict.ts";
import { explainCause } from "../../state/wording/stalls.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { Condition, Query } from "../model/plan.ts";
import type { Snapshot } from "../model/snapshot.ts";
import type { PhaseDecision } from "./phase.ts";

/**
 * When the Events of a failing pod are read, counted from the rollout's last progress. They are not
 * watched. A pod that is only unready is left alone until the first time, because every new pod is.
 */
const EVENT_READS_MS = [10_000, 20_000, 40_000, 80_000, 160_000, 320_000];

interface FailingPod {
  readonly conditions: readonly Condition[];
  readonly warning?: WarningEvent | undefined;
  readonly queries?: readonly Query[];
  readonly requeueAtMs: number | undefined;
}

const NONE: FailingPod = { conditions: [], requeueAtMs: undefined };

/**
 * Finds the Warning Event of the pod that holds up a rollout. Until the workload counts as
 * stalled, a condition says why the pod cannot be created, scheduled or started.
 */
export function describeFailingPod(
  { key, ref }: ObjectState,
  { phase, progress, cause: stallCause }: PhaseDecision,
  snapshot: Snapshot,
): FailingPod {
  const rollout = snapshot.rollouts.get(key);
  if (!rollout || !progress) return NONE;
  // A custom resource already has a `Waiting` condition.
  const isWaiting = phase === "ApplyingChanges" && isBuiltInKind(rollout.object);
  const { cause, isCertain } = chooseCause(stallCause, isWaiting ? rollout : undefined);
  if (cause === undefined) return NONE;
  const pod = findPod(rollout, cause.pod);
  const { warnings, nowMs } = snapshot;
  const waiting = isWaiting ? [waitingCondition(cause, snapshot)] : [];
  const conditions = isCertain ? waiting : [];
  if (pod === undefined || warnings === undefined) return { ...NONE, conditions };
  const nextReadMs = EVENT_READS_MS.find((each) => progress.sinceMs + each > nowMs);
  const requeueAtMs = nextReadMs && progress.sinceMs + nextReadMs;
  if (!isCertain && nextReadMs === EVENT_READS_MS[0]) return { ...NONE, requeueAtMs };
  // The Events are read once for each reason and time.
  const [uid, { namespace }] = [uidOf(pod), idOf(pod)];
  const readKey = `${uid} ${cause.reason} ${requeueAtMs}`;
  const warning = warnings.get(readKey);
  if (warning) return { conditions: waiting, warning, requeueAtMs };
  const query: Query = { type: "warning", ref, key: readKey, uid, namespace };
  return { conditions, queries: warning === null ? [] : [query], requeueAtMs };
}

/** A pod that is only unready may still be starting, so it is not certain to be a cause. */
function chooseCause(
  stallCause: StallCause | undefined,
  rolling: RolloutStatus | undefined,
): { readonly cause: StallCause | undefined; readonly isCertain: boolean } {
  const cause = stallCause ?? (rolling && findStallCause(rolling));
  return { cause: cause ?? (rolling && findUnreadyPod(rolling)), isCertain: cause !== undefined };
}

function findPod({ object, pods, owned }: RolloutStatus, name: string): JsonObject | undefined {
  return [object, ...pods, ...(owned?.objects ?? [])].find(
    (each) => each["kind"] === "Pod" && idOf(each).name === name,
  );
}

function waitingCondition(cause: StallCause, { rules }: Snapshot): Condition {
  const { progressDeadlineMs: deadlineMs, tools } = rules;
  const deadline = settingDurationText(deadlineMs);
  const setting =
    tools?.helmRelease === undefined ? "gates.progressDeadline" : "the HelmRelease's timeout";
  const message = joinSentences([
    explainCause(cause),
    `it counts as stalled after ${deadline} without progress (${setting})`,
  ]);
  return { type: "Waiting", message };
}

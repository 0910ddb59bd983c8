import { ownEntryOf } from "../../drift/ownership/field-owners.ts";
import { parseTime } from "../../model/base/time.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { isBuiltInKind } from "../../model/object/kind-family.ts";
import { generationOf, idOf, uidOf } from "../../model/object/live-object.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { findStallCause, findUnreadyPod } from "../../rollout/health/stall-cause.ts";
import { findTemplateWorkload } from "../../rollout/owned/template-workload.ts";
import { quoteWarning } from "../../rollout/owned/warning-event.ts";
import { configSourceId } from "../../rollout/restart/source-view.ts";
import { findConfigSources } from "../../rollout/restart/sources.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import type { StallCause, Verdict } from "../../rollout/verdict.ts";
import { findWriteTime } from "../../rollout/write-times.ts";
import { type PlanContext, type Queried, withoutQueries } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { findLive, type ObjectHistory, type Snapshot } from "../model/snapshot.ts";

/**
 * How long the failure of a custom resource must last before the resource is `Stalled`. Operators
 * also report errors that they retry at once, and replace a failing workload in several steps.
 */
const ERROR_GRACE_MS = 10_000;

/** Added to times from `managedFields`, which are rounded down to whole seconds. */
const ROUNDING_MS = 1_000;

export type Unready = Exclude<Verdict, { kind: "ok" }>;

/** When the object becomes `Stalled` because of its failure; `undefined` if it has not failed. */
export function findFailureTime(
  verdict: Unready,
  rollout: RolloutStatus,
  previous: ObjectHistory["progress"],
  nowMs: number,
): number | undefined {
  if (verdict.kind !== "failed") return undefined;
  if (previous?.failsAtMs !== undefined) return previous.failsAtMs;
  const { object } = rollout.servedBy ?? rollout;
  if (isBuiltInKind(object)) return nowMs;
  // Without history, as in a single-pass command, the failure is assumed to have started at the
  // resource's last write.
  const sinceMs = Math.min(nowMs, (findWriteTime(object) ?? nowMs) + ROUNDING_MS);
  // An empty fingerprint marks our own write, which may have been to a Secret that the resource names.
  const writtenAtMs = previous?.fingerprint === "" ? previous.sinceMs : 0;
  return Math.max(sinceMs, writtenAtMs) + ERROR_GRACE_MS;
}

/** The cause of a stall. For a custom resource it quotes the last Warning Event since its last change. */
export function explainStall(
  { ref }: ObjectState,
  verdict: Unready,
  rollout: RolloutStatus,
  context: PlanContext,
): Queried<StallCause> {
  const { object } = rollout;
  const cause = findCause(verdict, rollout);
  const { warnings } = context.snapshot;
  if (isBuiltInKind(object) || warnings === undefined) return withoutQueries(cause);
  const uid = uidOf(object);
  const sinceMs = findLastApplyTime(object, context.snapshot);
  const key = [uid, generationOf(object), sinceMs, cause.reason].join("\n");
  const warning = warnings.get(key);
  if (warning === undefined) return { value: cause, queries: [{ type: "warning", ref, key, uid }] };
  if (warning === null || (parseTime(warning.at) ?? sinceMs) < sinceMs) {
    return withoutQueries(cause);
  }
  return withoutQueries({ ...cause, message: `${cause.message}; ${quoteWarning(warning)}` });
}

/** A resource also changes with the workload that has its pod template, and with what those pods read. */
function findLastApplyTime(object: JsonObject, snapshot: Snapshot): number {
  const workloadKey = findTemplateWorkload(object);
  const workload = (workloadKey && findLive(workloadKey, snapshot)) ?? object;
  const sources = findConfigSources(workload, ["spec", "template"], {
    imagePullSecrets: false,
  }).map((each) => findLive(objectKey(configSourceId(each, idOf(object).namespace)), snapshot));
  const times = [object, workload, ...sources]
    .filter((each) => each !== undefined)
    .map((each) => parseTime(ownEntryOf(each, snapshot.rules.manager)?.time ?? "") ?? 0);
  return Math.max(...times);
}

function codesOf(verdict: Unready, podCause?: StallCause): Pick<StallCause, "codes"> {
  const codes = [verdict.kind === "waiting" && verdict, podCause].flatMap((each) =>
    each ? (each.codes ?? []) : [],
  );
  return codes.length === 0 ? {} : { codes };
}

function findCause(verdict: Unready, rollout: RolloutStatus): StallCause {
  const { message } = verdict;
  const verdictCause = verdict.kind === "failed" ? verdict.cause : undefined;
  const podCause = findStallCause(rollout);
  const reason = verdict.kind === "failed" ? "Failed" : "ProgressDeadlineExceeded";
  if (isBuiltInKind(rollout.object)) {
    const unready = findUnreadyPod(rollout);
    const text = unready ? `${unready.message}; ${message}` : message;
    return (
      podCause ??
      verdictCause ?? { pod: "", ...unready, reason, message: text, ...codesOf(verdict, unready) }
    );
  }
  // Prefer a failure that the operator reports over a pod that is only waiting.
  const isReportedByOperator = verdict.kind === "failed" && verdictCause === undefined;
  const operatorCause = { pod: podCause?.pod ?? "", reason, message, ...codesOf(verdict) };
  return isReportedByOperator ? operatorCause : (podCause ?? verdictCause ?? operatorCause);
}

import { ownEntryOf } from "../../drift/ownership/field-owners.ts";
import { maskCredentials } from "../../model/base/masking.ts";
import { parseTime } from "../../model/base/time.ts";
import { type JsonObject, numberAt, objectAt, textAt } from "../../model/object/json.ts";
import type { Observation } from "../../model/object/observation.ts";
import type { WatchStatus } from "../status/status-document.ts";

/** The inputs for deciding whether a stored status is current. */
export interface LivenessInputs {
  /** The stack's Lease (coordination.k8s.io/v1). */
  readonly lease: Observation;
  /** The stack's state ConfigMap (its ApplySet parent), which holds the status. */
  readonly stateConfigMap: JsonObject | undefined;
  /** Lockstep's field manager. */
  readonly manager: string;
  readonly nowMs: number;
}

/** Added to the Lease duration to allow for clock skew and request latency. */
const SLACK_MS = 30_000;

/**
 * Whether an agent is watching a stack, and as of when. An idle agent does not write the state
 * ConfigMap, so only its Lease renewals show that it is alive.
 */
export function assessAgentLiveness(inputs: LivenessInputs): WatchStatus {
  const { lease, stateConfigMap, manager, nowMs } = inputs;
  const writtenAt = lastWriteTimeOf(stateConfigMap, manager);
  if (lease.kind === "unreadable") return { state: "unknown", asOf: writtenAt, holder: "" };
  if (lease.kind !== "present") return { state: "unwatched", asOf: writtenAt, holder: "" };
  const spec = objectAt(lease.object, "spec");
  const renewedAt = textAt(spec, "renewTime") ?? "";
  const holder = currentHolder(spec, nowMs);
  if (holder !== "") return { state: "watched", asOf: renewedAt, holder };
  return { state: "unwatched", asOf: laterOf(renewedAt, writtenAt), holder: "" };
}

/**
 * How long a new leader's first pass may take. That pass writes nothing if the status is still
 * correct, so after this time the status is assumed to have been checked.
 */
const FIRST_PASS_MS = 120_000;

/**
 * Whether the stored status was written by an earlier leader, and the current leader may not have checked it
 * yet.
 */
export function isStatusInherited(inputs: LivenessInputs): boolean {
  const { lease, stateConfigMap, manager, nowMs } = inputs;
  const acquiredMs = acquireTimeOf(lease);
  return (
    nowMs - acquiredMs < FIRST_PASS_MS &&
    (parseTime(lastWriteTimeOf(stateConfigMap, manager)) ?? 0) <= acquiredMs
  );
}

/** Write times are rounded to seconds, so a write in the second of the takeover counts as the new leader's. */
export function isWrittenByEarlierLeader(inputs: LivenessInputs): boolean {
  const writtenMs = parseTime(lastWriteTimeOf(inputs.stateConfigMap, inputs.manager)) ?? 0;
  return writtenMs + 1_000 <= acquireTimeOf(inputs.lease);
}

function acquireTimeOf(lease: Observation): number {
  return parseTime(textAt(specOf(lease), "acquireTime") ?? "") ?? -Infinity;
}

function specOf(lease: Observation): JsonObject | undefined {
  return lease.kind === "present" ? objectAt(lease.object, "spec") : undefined;
}

/** A one-off command leaves a duration of one second. */
export function wasHeldByCommand(lease: Observation): boolean {
  return numberAt(specOf(lease), "leaseDurationSeconds") === 1;
}

/** Whether an agent holds the Lease, or has just released it and may be restarting. */
export function isAgentExpected(lease: Observation, nowMs: number): boolean {
  return !wasHeldByCommand(lease) && !hasExpired(specOf(lease), nowMs);
}

export function isHeld(lease: Observation, nowMs: number): boolean {
  return currentHolder(specOf(lease), nowMs) !== "";
}

/** The holder of a Lease. It is empty if the Lease has no holder or has expired. */
function currentHolder(spec: JsonObject | undefined, nowMs: number): string {
  return hasExpired(spec, nowMs) ? "" : maskCredentials(textAt(spec, "holderIdentity") ?? "");
}

function hasExpired(spec: JsonObject | undefined, nowMs: number): boolean {
  const durationMs = (numberAt(spec, "leaseDurationSeconds") ?? 0) * 1_000;
  return (parseTime(textAt(spec, "renewTime") ?? "") ?? 0) + durationMs + SLACK_MS < nowMs;
}

function laterOf(a: string, b: string): string {
  return (parseTime(a) ?? 0) < (parseTime(b) ?? 0) ? b : a;
}

/** When Lockstep last wrote the state ConfigMap (RFC 3339); empty if that is not recorded. */
export function lastWriteTimeOf(stateConfigMap: JsonObject | undefined, manager: string): string {
  return (stateConfigMap && ownEntryOf(stateConfigMap, manager)?.time) ?? "";
}

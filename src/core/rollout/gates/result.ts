import type { ObjectId } from "../../model/object/object-id.ts";
import { formatGate } from "../graph/model/edge.ts";
import { reasonInfo } from "../reasons.ts";
import {
  type Blocker,
  type ObservedFacts,
  type ReasonCode,
  requirementOf,
  type Verdict,
  waiting,
} from "../verdict.ts";
import type { VersionStatus } from "../versions/running.ts";
import type { ResolvedEdge } from "./resolved-edge.ts";

/**
 * The result of checking gates: those that are closed, and those that are open only by an override.
 */
export interface GateResult {
  /** The closed gates, at most one for each edge. */
  readonly blockers: readonly Blocker[];
  readonly overrides: readonly GateOverride[];
}

/** A gate that is open only because of `unknownVersion: allow`. It is recorded in the report. */
export interface GateOverride {
  readonly to: ObjectId;
  readonly gate: string;
  readonly origin: string;
  /** Describes which version is unknown. */
  readonly detail: string;
}

export const OPEN: GateResult = { blockers: [], overrides: [] };

/** Why a version is unknown. */
export interface UnknownVersion {
  readonly detail: string;
  readonly facts?: ObservedFacts | undefined;
}

/** A result with one closed gate. `want` is `undefined` if any known version will do. */
export function closedGate(
  resolvedEdge: ResolvedEdge,
  reason: ReasonCode,
  want: string | undefined,
  have: string,
): GateResult {
  return gateOfVerdict(resolvedEdge, waiting(reason, have), want);
}

/**
 * Converts a verdict on the edge's endpoint to a gate result. Only `ok` is open. If that object is
 * stalled, a reason that is marked `becomesStalled` in `REASONS` is replaced by `Stalled`.
 */
export function gateOfVerdict(
  { edge, endpoint }: ResolvedEdge,
  verdict: Verdict,
  want: string | undefined,
): GateResult {
  if (verdict.kind === "ok") return OPEN;
  const { id: to, stall, mayRecover } = endpoint;
  const failureReason = mayRecover === true ? "NotReady" : "Stalled";
  const reason = verdict.kind === "waiting" ? verdict.reason : failureReason;
  const facts = verdict.kind === "waiting" ? verdict.facts : undefined;
  const common = { to, gate: formatGate(edge.gate), origin: edge.origin, ...requirementOf(want) };
  const blocker: Blocker =
    stall !== undefined && reasonInfo(reason).becomesStalled
      ? { ...common, reason: "Stalled", have: `${verdict.message}; ${stall}` }
      : { ...common, reason, have: verdict.message, ...facts };
  return { blockers: [blocker], overrides: [] };
}

/** Describes the first pod, or the status, that reports no version. */
export function findUnreportedVersion({
  unknown: [podOrStatus],
  incomparable,
  statusLacksVersion,
}: VersionStatus): UnknownVersion | undefined {
  if (podOrStatus === undefined) return undefined;
  const detail =
    incomparable === undefined
      ? `${podOrStatus} reports no version`
      : `${podOrStatus} does not declare its version in the same place as the pod template`;
  return statusLacksVersion ? { detail, facts: { unreportedVersion: "pending" } } : { detail };
}

/** The result for an unknown version: closed, unless the edge has `unknownVersion: allow`. */
export function unknownVersionGate(
  resolvedEdge: ResolvedEdge,
  want: string | undefined,
  { detail, facts }: UnknownVersion,
): GateResult {
  const { edge, endpoint } = resolvedEdge;
  if (edge.unknownVersion === "hold") {
    return gateOfVerdict(resolvedEdge, waiting("VersionUnknown", detail, facts), want);
  }
  const override = { to: endpoint.id, gate: formatGate(edge.gate), origin: edge.origin, detail };
  return { blockers: [], overrides: [override] };
}

/**
 * The closed gate to a target with an error: its write was rejected, or validation failed for the
 * target or an object connected to it.
 */
export function rejectedGate(resolvedEdge: ResolvedEdge, error: string): GateResult {
  return closedGate(resolvedEdge, "Refused", "applied", error);
}

/** The closed gate to an object whose highest version is `unbounded`. */
export function unboundedGate(resolvedEdge: ResolvedEdge, want: string): GateResult {
  const have = "not rolled out, so its highest version is not known";
  return closedGate(resolvedEdge, "RollingOut", want, have);
}

import type { ObjectId } from "../../model/object/object-id.ts";
import type { EdgeEndpoint } from "../edge-endpoint.ts";
import { type Edge, formatGate } from "../graph/model/edge.ts";
import { reasonInfo } from "../reasons.ts";
import {
  type Blocker,
  type ObservedFacts,
  type ReasonCode,
  requirementOf,
  type Verdict,
} from "../verdict.ts";
import { type VersionStatus } from "../versions/running.ts";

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

export interface ClosedGate {
  readonly reason: ReasonCode;
  /** What the gate requires; `undefined` if any known version will do. */
  readonly want: string | undefined;
  /** What was observed instead. */
  readonly have: string;
  readonly facts?: ObservedFacts | undefined;
}

/** Why a version is unknown. */
export interface UnknownVersion {
  readonly detail: string;
  readonly facts?: ObservedFacts | undefined;
}

/**
 * A result with one closed gate to `endpoint`. If that object is stalled, a reason that is marked
 * `becomesStalled` in `REASONS` is replaced by `Stalled`.
 */
export function closedGate(edge: Edge, endpoint: EdgeEndpoint, gate: ClosedGate): GateResult {
  const { stall } = endpoint;
  const common = {
    to: endpoint.id,
    gate: formatGate(edge.gate),
    origin: edge.origin,
    ...requirementOf(gate.want),
  };
  const blocker: Blocker =
    stall !== undefined && reasonInfo(gate.reason).becomesStalled
      ? { ...common, reason: "Stalled", have: `${gate.have}; ${stall}` }
      : { ...common, reason: gate.reason, have: gate.have, ...gate.facts };
  return { blockers: [blocker], overrides: [] };
}

/** Converts a verdict to a gate result. Only `ok` is open. */
export function gateOfVerdict(
  edge: Edge,
  endpoint: EdgeEndpoint,
  verdict: Verdict,
  want: string | undefined,
): GateResult {
  switch (verdict.kind) {
    case "ok":
      return OPEN;
    case "waiting":
      return closedGate(edge, endpoint, {
        reason: verdict.reason,
        want,
        have: verdict.message,
        facts: verdict.facts,
      });
    case "failed": {
      const reason = endpoint.mayRecover === true ? "NotReady" : "Stalled";
      return closedGate(edge, endpoint, { reason, want, have: verdict.message });
    }
  }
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
  edge: Edge,
  endpoint: EdgeEndpoint,
  want: string | undefined,
  { detail, facts }: UnknownVersion,
): GateResult {
  if (edge.unknownVersion === "hold") {
    return closedGate(edge, endpoint, { reason: "VersionUnknown", want, have: detail, facts });
  }
  const override = { to: endpoint.id, gate: formatGate(edge.gate), origin: edge.origin };
  return { blockers: [], overrides: [{ ...override, detail }] };
}

/**
 * The closed gate to a target with an error: its write was rejected, or validation failed for the
 * target or an object connected to it.
 */
export function rejectedGate(edge: Edge, target: EdgeEndpoint, error: string): GateResult {
  return closedGate(edge, target, { reason: "Refused", want: "applied", have: error });
}

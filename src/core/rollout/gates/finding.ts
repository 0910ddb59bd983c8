import { type Edge, gateText } from "../../graph/model/edge.ts";
import type { ObjectId } from "../../object/object-id.ts";
import type { Party } from "../party.ts";
import { reasonInfo } from "../reasons.ts";
import type { Blocker, ReasonCode, Verdict } from "../verdict.ts";

/**
 * The result of checking gates: those that are closed, and those that are open only by an override.
 */
export interface GateFinding {
  /** At most one for each edge. */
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

export const OPEN: GateFinding = { blockers: [], overrides: [] };

export interface ShutGate {
  readonly reason: ReasonCode;
  readonly want: string;
  readonly have: string;
}

/**
 * A closed gate to the edge's far endpoint. If that endpoint is stalled, the reason may become
 * `Stalled`.
 */
export function shutGate(edge: Edge, party: Party, gate: ShutGate): GateFinding {
  const { stall } = party;
  const essence = { to: party.id, gate: gateText(edge.gate), origin: edge.origin, want: gate.want };
  const blocker: Blocker =
    stall !== undefined && reasonInfo(gate.reason).becomesStalled
      ? { ...essence, reason: "Stalled", have: `${gate.have}; ${stall}` }
      : { ...essence, reason: gate.reason, have: gate.have };
  return { blockers: [blocker], overrides: [] };
}

/** Converts a verdict to a gate result. Only `ok` is open. */
export function gateOfVerdict(
  edge: Edge,
  party: Party,
  verdict: Verdict,
  want: string,
): GateFinding {
  switch (verdict.kind) {
    case "ok":
      return OPEN;
    case "waiting":
      return shutGate(edge, party, { reason: verdict.reason, want, have: verdict.message });
    case "failed": {
      const reason = party.mayRecover === true ? "NotReady" : "Stalled";
      return shutGate(edge, party, { reason, want, have: verdict.message });
    }
  }
}

/** An unknown version closes the gate, unless the edge has `unknownVersion: allow`. */
export function unknownVersionGate(
  edge: Edge,
  party: Party,
  want: string,
  detail: string,
): GateFinding {
  if (edge.unknownVersion === "hold") {
    return shutGate(edge, party, { reason: "VersionUnknown", want, have: detail });
  }
  const override = { to: party.id, gate: gateText(edge.gate), origin: edge.origin };
  return { blockers: [], overrides: [{ ...override, detail }] };
}

/** The gate to a target whose write, or whose whole component, was rejected. */
export function refusedGate(edge: Edge, target: Party, refusal: string): GateFinding {
  return shutGate(edge, target, { reason: "Refused", want: "applied", have: refusal });
}

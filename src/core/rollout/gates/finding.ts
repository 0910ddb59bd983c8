import { type Edge, gateText } from "../../graph/model/edge.ts";
import type { ObjectId } from "../../object/object-id.ts";
import type { Party } from "../party.ts";
import { reasonInfo } from "../reasons.ts";
import type { Blocker, ReasonCode, Verdict } from "../verdict.ts";

/** What looking at gates found: those that are shut, and those that were let open against the rule. */
export interface GateFinding {
  /** At most one for each edge. */
  readonly blockers: readonly Blocker[];
  readonly overrides: readonly GateOverride[];
}

/** A gate that is open only because `unknownVersion: allow` says so; to be recorded in the report. */
export interface GateOverride {
  readonly to: ObjectId;
  readonly gate: string;
  readonly origin: string;
  /** What is not known, in words. */
  readonly detail: string;
}

export const OPEN: GateFinding = { blockers: [], overrides: [] };

export interface ShutGate {
  readonly reason: ReasonCode;
  readonly want: string;
  readonly have: string;
}

/** A shut gate towards `party`, which is the other end of the edge. Shows the stall that it waits behind. */
export function shutGate(edge: Edge, party: Party, gate: ShutGate): GateFinding {
  const { stall } = party;
  const essence = { to: party.id, gate: gateText(edge.gate), origin: edge.origin, want: gate.want };
  const blocker: Blocker =
    stall !== undefined && reasonInfo(gate.reason).becomesStalled
      ? { ...essence, reason: "Stalled", have: `${gate.have}; ${stall}` }
      : { ...essence, reason: gate.reason, have: gate.have };
  return { blockers: [blocker], overrides: [] };
}

/** The gate that a verdict shuts; open when it is `ok`. */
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

/** An unknown version shuts the gate, unless the edge allows it: then it is only recorded. */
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

/** The gate towards a target whose own write, or whole component, was refused. */
export function refusedGate(edge: Edge, target: Party, refusal: string): GateFinding {
  return shutGate(edge, target, { reason: "Refused", want: "applied", have: refusal });
}

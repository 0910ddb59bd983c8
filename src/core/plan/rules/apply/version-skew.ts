import { type ApplyCheck, blockWith, type GateSubject } from "./subject.ts";

/**
 * Holds any write that would take the object's version above that of a target, or below that of a
 * dependent, on an edge with the `lockstep` gate.
 */
export function checkVersionSkew({ edges }: GateSubject): ApplyCheck {
  return blockWith(edges.skew.blockers, "event");
}

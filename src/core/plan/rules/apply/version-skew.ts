import { type ApplyCheck, blockWith, type GateSubject } from "./subject.ts";

/**
 * Holds any write that would take the object's version above that of a dependency, or below that of
 * a dependent. Only edges with the `lockstep` gate count.
 */
export function checkVersionSkew({ edges }: GateSubject): ApplyCheck {
  return blockWith(edges.skew.blockers, edges.untilMs ?? "event");
}

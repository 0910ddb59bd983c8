import { type ApplyCheck, blockWith, type GateSubject } from "./subject.ts";

/** Holds a change until each object that it depends on satisfies the gate of that dependency. */
export function checkDependencyGates({ edges }: GateSubject): ApplyCheck {
  const blockers = edges.gates.flatMap((each) => each.blockers);
  return blockWith(blockers, edges.untilMs ?? "event");
}

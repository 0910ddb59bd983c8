import { type ApplyCheck, blockWith, type GateSubject } from "./subject.ts";

/** Holds a change until each of its targets satisfies the gate of its edge. */
export function checkDependencyGates({ edges }: GateSubject): ApplyCheck {
  return blockWith(
    edges.gates.flatMap(({ blockers }) => blockers),
    "event",
  );
}

import { type ApplyCheck, blockWith, type GateSubject } from "./subject.ts";

/** Holds a change until each object that it depends on satisfies the gate of that dependency. */
export function checkDependencyGates({ edges }: GateSubject): ApplyCheck {
  return blockWith(
    edges.gates.flatMap(({ blockers }) => blockers),
    "event",
  );
}

import { preciseTime } from "../../model/base/period.ts";
import type { WatchedFault } from "../../state/status/judgement.ts";
import type { Incident } from "./blame.ts";
import type { RolloutObservation } from "./observation.ts";

type Charge = Pick<Incident, "onsetsMs" | "previous" | "suspect">;

/** The question of a suspect's blame, and the deadline by which it is answered or goes to a person. */
export interface Trial extends Charge, Pick<Incident, "isOverdue" | "nowMs"> {
  readonly dueAtMs: number;
}

export function openTrial(
  charge: Charge,
  { nowMs, rules }: Pick<RolloutObservation, "nowMs" | "rules">,
): Trial {
  const { onsetsMs, suspect } = charge;
  const beganMs = Math.max(Math.min(...onsetsMs), suspect?.changedAtMs ?? 0);
  const dueAtMs = beganMs + rules.progressDeadlineMs;
  return { ...charge, dueAtMs, isOverdue: nowMs >= dueAtMs, nowMs };
}

/** Adds the suspect to an answer, and the deadline if that leaves a doubt. */
export function conclude(
  fault: WatchedFault,
  { dueAtMs, isOverdue, suspect }: Trial,
): WatchedFault {
  if (suspect === undefined) return fault;
  const { commit, others = [], rollout } = suspect;
  const named = { ...fault, commit, ...(others.length > 0 && { others: [...others] }), rollout };
  if (fault.blame === "commit") return named;
  return {
    ...named,
    dueAt: preciseTime(dueAtMs),
    ...(isOverdue && { needsPerson: true }),
  };
}

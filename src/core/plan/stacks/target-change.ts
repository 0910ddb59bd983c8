import type { ObjectStatus, StackStatus } from "../../report/documents/status-document.ts";
import { isSettled, withoutReady } from "../../report/documents/status-predicates.ts";
import { isStalled } from "../../report/verdict/stuck-objects.ts";
import { type ReasonCode, type Verdict, waiting } from "../../rollout/verdict.ts";

/** The target is left as it is, or it goes back only after its dependents. */
const NOT_AWAITED: ReadonlySet<string> = new Set<ReasonCode>([
  "HeldAfterUpgrade",
  "DependentFirst",
  "VersionAhead",
]);

/** Why the target of a gate has not rolled out, according to the status of its own stack. */
export function findUnfinishedChange(
  status: StackStatus,
  key: string,
  hasAgent: boolean,
): Verdict | undefined {
  const { name, objects, refusals, suspended } = status;
  if (refusals.some(({ id }) => id === key)) {
    return waiting("Refused", `its change is rejected in stack ${name}`);
  }
  const object = withoutReady(objects).find(({ id }) => id === key);
  if (object === undefined || !isAwaited(object)) return undefined;
  if (isStalled(object)) return waiting("Stalled", `it is stalled in stack ${name}`);
  if (object.phase === "ApplyingChanges" && object.writes === undefined) {
    return waiting("RollingOut", `it is rolling out in stack ${name}`);
  }
  const unapplied = `its change in stack ${name} is not applied`;
  if (object.mode === "observe") return waiting("Stalled", `${unapplied} in mode observe`);
  if (suspended !== undefined) {
    const state = suspended.manual === true ? "waits for approval" : "is suspended";
    return waiting("Stalled", `${unapplied}, because that stack ${state}`);
  }
  return hasAgent
    ? waiting("TargetNotApplied", `${unapplied} yet`)
    : waiting("Stalled", `${unapplied}, and no agent is syncing that stack`);
}

/** As within one stack, a Secret that keeps changing does not hold the dependents of its consumers. */
function isAwaited(object: ObjectStatus): boolean {
  const { blockers, conditions, phase } = object;
  if (phase === "Ready" && conditions.some(({ type }) => type === "RestartsSlowed")) return false;
  return !isSettled(object) && !blockers.some(({ reason }) => NOT_AWAITED.has(reason));
}

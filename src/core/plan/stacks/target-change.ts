import { reasonInfo } from "../../rollout/reasons.ts";
import { type ReasonCode, type Verdict, waiting } from "../../rollout/verdict.ts";
import type { PodChange } from "../../state/status/pod-change.ts";
import type { ObjectStatus, StackStatus } from "../../state/status/status-document.ts";
import { isSettled, withoutReady } from "../../state/status/status-predicates.ts";
import { isStalled } from "../../state/verdict/stuck-objects.ts";
import type { ForeignPodChange, ForeignWait } from "../model/foreign-calls.ts";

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

/**
 * The unfinished change of a workload's pods, according to the status of its own stack.
 * @param instability Why it does not count as rolled out, even while it looks ready.
 */
export function findUnfinishedPodChange(
  status: StackStatus,
  key: string,
  {
    hasAgent,
    instability,
  }: { readonly hasAgent: boolean; readonly instability?: Verdict | undefined },
): ForeignPodChange | undefined {
  const change = status.objects.find(({ id }) => id === key)?.podChange;
  if (change === undefined) return undefined;
  const unapplied = waiting(
    "TargetNotApplied",
    `its change in stack ${status.name} is not applied yet`,
  );
  const verdict =
    findUnfinishedChange(status, key, hasAgent) ?? (change.isApplied ? instability : unapplied);
  if (verdict === undefined || verdict.kind === "ok") return undefined;
  const isLasting = verdict.kind !== "waiting" || reasonInfo(verdict.reason).endsBy === "user";
  const reason =
    verdict.kind === "waiting" && (isLasting || !change.isStuck) ? verdict.reason : "Stalled";
  // A suspended stack counts every commit as part of its change, and a restart gives a child a later one.
  const last = (status.suspended && findLastChange(status)) ?? change.last;
  return {
    kind: "known",
    change: { ...change, last, isStuck: change.isStuck || isLasting },
    wait: { reason, have: verdict.message },
  };
}

/** The change of a workload's pods that a rollback has undone, or that a window keeps from its stack. */
export function describePinnedPodChange(
  status: StackStatus,
  key: string,
  rollback: StackStatus["rollback"],
  wait: ForeignWait,
): ForeignPodChange {
  const newest = findLastChange(status) ?? { commit: status.tip, atMs: 0 };
  const isUndone = rollback !== undefined && rollback.awaitedFix?.objects.includes(key) !== false;
  const last = {
    commit: isUndone ? (rollback.fromChange ?? rollback.from) : newest.commit,
    atMs: rollback === undefined ? newest.atMs : Date.parse(rollback.since),
  };
  const state = { direction: "forward", images: "", isApplied: false, isStuck: true } as const;
  return { kind: "known", change: { first: last, last, ...state }, wait };
}

function findLastChange({ lastChange }: StackStatus): PodChange["last"] | undefined {
  return lastChange && { commit: lastChange.commit, atMs: Date.parse(lastChange.seenAt ?? "") };
}

import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { lengthOf } from "../../model/base/period.ts";
import { durationText, settingDurationText, shortCommit } from "../../model/base/text.ts";
import {
  chooseRollback,
  explainNamespaceOrPathChange,
} from "../../state/rollback/rollback-target.ts";
import type { FaultStatus } from "../../state/status/judgement.ts";
import { changeOf, nameRollout } from "../../state/status/named-commit.ts";
import { findMigration, type RolloutRecord } from "../../state/status/rollout-record.ts";

export const NO_GOOD_ROLLOUT = "no earlier rollout succeeded";
export const TAKEN_OVER = "it was released before Lockstep took over";

/** What decides whether a stack may go back from its newest rollout. */
export interface RollbackFacts {
  readonly stack: string;
  readonly hasChildren: boolean;
  /** Newest first. */
  readonly records: readonly [RolloutRecord, ...RolloutRecord[]];
  /** The contents that were already rolled back automatically. Absent in advice to a person. */
  readonly rolledBack?: readonly string[] | undefined;
  /** The rollouts of the stacks in its `dependsOn`, where Flux's users keep their migrations. */
  readonly dependencies?: readonly RolloutRecord[];
  /** Its HelmRelease declares a rollback, which Flux carries out whatever has run. */
  readonly isRemediated?: boolean;
}

/** Would going back help, and is it safe? Returns the first obstacle in the stack's history. */
export function findHistoryObstacle(facts: RollbackFacts): string | undefined {
  const { dependencies = [], hasChildren, isRemediated, records, rolledBack, stack } = facts;
  const [failed] = records;
  const request = { stack, records, reason: "", nowMs: 0, comparesContent: !hasChildren };
  const choice = chooseRollback({ ...request, isAutomatic: true });
  if (choice.kind !== "chosen") {
    const doubted = records.slice(1).find(({ doubt }) => doubt !== undefined);
    return doubted === undefined
      ? NO_GOOD_ROLLOUT
      : `no earlier rollout ran well; at ${nameRollout(doubted)}, ${doubted.doubt?.reason}`;
  }
  const { target, undone } = choice;
  const together = dependencies.filter((each) =>
    undone.some(({ commit }) => commit === each.commit),
  );
  const migration = [...undone, ...together.filter(({ startedJob }) => startedJob)]
    .filter(({ stopsRemediation }) => isRemediated !== true || stopsRemediation)
    .map(findMigration)
    .find((each) => each !== undefined);
  const repeated =
    findResumedCause(failed, undone) ??
    (rolledBack?.includes(contentOf(failed)) === true && changeOf(failed).commit);
  const rows: readonly (string | false | undefined)[] = [
    rolledBack && isTakenOverFailure(records) && TAKEN_OVER,
    rolledBack && repeated && `${shortCommit(repeated)} was already rolled back once`,
    // The stored history has dropped some of the rollouts since the target.
    isRemediated !== true &&
      failed.number - target.number > undone.length &&
      "too many rollouts have failed to tell whether a hook has started",
    migration &&
      `${migration} has started, and its work may not be reversible (if it changes no data, annotate it with ${CONTROL_KEYS.harmless})`,
    explainNamespaceOrPathChange({ target, undone }),
  ];
  return rows.find((each) => typeof each === "string");
}

/** Whether a rollout of Lockstep's fails only by what another tool has released. `onFailure` leaves that alone. */
export function isTakenOverFailure(records: readonly RolloutRecord[]): boolean {
  const index = records.findIndex(({ observed }) => observed !== undefined);
  const [{ stalls, watch } = {}, released] = [records[0], records[index]];
  if (index < 1 || released === undefined) return false;
  const { faults = [] } = watch ?? {};
  return (
    records.slice(0, index).every(({ content }) => content === released.content) ||
    stalls?.every(({ id }) =>
      faults.some((each) => each.id === id && (each.rollout ?? Infinity) <= released.number),
    ) === true
  );
}

/** The commit that a person has resumed after its rollback, if it is what fails again. */
function findResumedCause(
  { number, stalls = [], watch }: RolloutRecord,
  undone: readonly RolloutRecord[],
): string | undefined {
  const { number: resumedIn = 0, resumed } = undone.find((each) => each.resumed) ?? {};
  const failsAgain = stalls.some(({ id }) => {
    const workload = watch?.workloads.find((each) => each.id === id);
    if (workload === undefined) return number === resumedIn;
    const changedIn = Math.max(workload.rollout, workload.source?.rollout ?? 0);
    return changedIn <= resumedIn && resumed?.objects.includes(id) === true;
  });
  return failsAgain ? resumed?.commit : undefined;
}

/** Why the present state of a stack's workloads does not call for a rollback, although one is in trouble. */
export function findPresentObstacle(
  { stalls = [] }: RolloutRecord,
  faults: readonly FaultStatus[],
  afterMs: number,
): string | undefined {
  if (stalls.some(({ stalled }) => stalled.to === undefined)) return undefined;
  const [stall] = stalls;
  if (stall !== undefined) {
    const downText = durationText(lengthOf(stall.stalled, 0));
    return `${stall.id} is up or starting at this moment; it has been down for ${downText} in all, and onFailure.after is ${settingDurationText(afterMs)}`;
  }
  const doubtful = faults.find(({ blame, commit }) => blame !== "commit" && commit !== undefined);
  return doubtful && `the commit may not be the cause for ${doubtful.id}`;
}

/** Identifies what a rollout applies, so that the same change is recognised at another commit. */
export function contentOf({ commit, inputs = "", content }: RolloutRecord): string {
  return content ?? `${commit} ${inputs}`;
}

import { type JsonObject, textAt } from "../../model/object/json.ts";
import type { Snapshot } from "../../plan/model/snapshot.ts";
import { findDataLoss } from "../../plan/policy/data-loss.ts";
import { isDatabaseDowngrade } from "../../plan/policy/downgrade.ts";
import type { StoredRollback } from "../../state/holds/stored-rollback.ts";
import type { StoredFailure, UnresolvedFailure } from "../../state/records/stored-failure.ts";
import { chooseRollback, reverseVersions } from "../../state/rollback/rollback-target.ts";
import type { Stall } from "../../state/status/judgement.ts";
import { changedSecretsField, type RolloutRecord } from "../../state/status/rollout-record.ts";
import {
  contentOf,
  findHistoryObstacle,
  isTakenOverFailure,
  NO_GOOD_ROLLOUT,
  type RollbackFacts,
} from "./obstacles.ts";

const UNKNOWN_STALL = { id: "the rollout", reason: "Stalled", message: "" };
const STALLED_MAX = 5;
const NEW_DATA_MAX = 20;
const ROLLED_BACK_MAX = 20;
/** How far the API server's clock may be behind the agent's. */
const CLOCK_SKEW_MS = 300_000;

/** A stalled rollout that `onFailure` acts on. */
export interface FailedRollout extends Omit<RollbackFacts, "rolledBack"> {
  readonly stalled: readonly Omit<Stall, "stalled">[];
  /** Set if the rollout has failed only because this other stack is rolled back. */
  readonly follows?: string;
  readonly snapshot: Pick<Snapshot, "rollouts" | "members" | "rules" | "nowMs">;
  /** Why the stack's settings or state forbid a rollback. `findHistoryObstacle` checks its history. */
  readonly obstacle: string | undefined;
}

interface FailureResponse {
  readonly stored: StoredFailure;
  readonly rollback?: StoredRollback;
}

/** Describes a failed rollout, and decides whether to roll the stack back. */
export function decideFailureResponse(
  failed: FailedRollout,
  stored: StoredFailure,
): FailureResponse {
  const { stack, records, snapshot, hasChildren, follows } = failed;
  const [{ id, reason, message } = UNKNOWN_STALL] = failed.stalled;
  const choice = chooseRollback({
    stack,
    records,
    reason: follows === undefined ? `${id} stalled: ${reason}` : `${id}: ${message}`,
    nowMs: snapshot.nowMs,
    comparesContent: !hasChildren,
    isAutomatic: true,
  });
  const description = describeRollout(failed, stored.failure);
  const { rolledBack = [] } = stored;
  const historyObstacle = findHistoryObstacle({ ...failed, rolledBack });
  if (choice.kind !== "chosen") {
    const noRollback = historyObstacle ?? NO_GOOD_ROLLOUT;
    return { stored: { failure: { ...description, noRollback } } };
  }
  // `target` is the last good rollout, and `undone` holds the rollouts after it, newest first.
  const { target, undone, rollback } = choice;
  const failure = {
    ...description,
    ...describeChange(target, undone),
    ...(isTakenOverFailure(records) && { isTakenOver: true as const }),
    ...changedSecretsField(undone),
    ...findDowngrades(records, target),
    newData: findNewData(snapshot, target, undone),
  };
  const noRollback = failed.obstacle ?? historyObstacle;
  if (noRollback !== undefined) return { stored: { failure: { ...failure, noRollback } } };
  const rolledBackContents = [failure.content, ...rolledBack].slice(0, ROLLED_BACK_MAX);
  return {
    stored: { failure, rolledBack: rolledBackContents },
    rollback: { ...rollback, ...(follows !== undefined && { follows }) },
  };
}

/**
 * Describes the failed rollout. If the same content has failed before, the stored description is
 * reused, because the messages of a crash loop keep changing.
 */
function describeRollout(
  { records, stalled }: FailedRollout,
  storedFailure: UnresolvedFailure | undefined,
): UnresolvedFailure {
  const [{ number, commit, subject, author, held, versions }] = records;
  const content = contentOf(records[0]);
  if (storedFailure?.content === content) {
    const { noRollback: _, ...description } = storedFailure;
    return { ...description, number };
  }
  const causes = stalled
    .slice(0, STALLED_MAX)
    .map(({ id, message, reason }) => ({ id, reason, message }));
  const rollout = { number, commit, subject, author, content, versions, ...(held && { held }) };
  return { ...rollout, stalled: causes, newData: [] };
}

function describeChange(
  lastGood: RolloutRecord,
  undone: readonly RolloutRecord[],
): Pick<UnresolvedFailure, "good" | "isInputsOnly" | "startedHooks" | "startedJob"> {
  const isInputsOnly = undone.every(
    ({ trigger, commit }) => trigger !== "commit" || commit === lastGood.commit,
  );
  const startedHooks = undone.some((each) => each.startedHooks === true);
  const startedJob = undone.find((each) => each.startedJob)?.startedJob;
  return {
    good: lastGood.commit,
    ...(isInputsOnly && { isInputsOnly }),
    ...(startedHooks && { startedHooks }),
    ...(startedJob && { startedJob }),
  };
}

/** Looks past earlier rollbacks to the same commit, because they may have kept a newer database. */
function findDowngrades(
  records: readonly RolloutRecord[],
  lastGood: RolloutRecord,
): Pick<UnresolvedFailure, "downgrades"> {
  const original = records.find(
    ({ number, commit, trigger }) =>
      number <= lastGood.number && commit === lastGood.commit && trigger !== "rollback",
  );
  const later = records.filter(({ number }) => number > (original ?? lastGood).number);
  const downgrades = reverseVersions(later).filter(isDatabaseDowngrade).slice(0, NEW_DATA_MAX);
  return downgrades.length === 0 ? {} : { downgrades };
}

/**
 * Finds the objects that hold data and were created by the failed rollouts. It goes by creation
 * time, so it also finds an object that a new chart version added.
 */
function findNewData(
  { rollouts, members, rules }: FailedRollout["snapshot"],
  lastGood: RolloutRecord,
  undone: readonly RolloutRecord[],
): UnresolvedFailure["newData"] {
  const startMs = Date.parse(undone.at(-1)?.start ?? "");
  // Allow for clock skew, but do not reach back into the last good rollout.
  const earliestMs = Math.max(Date.parse(lastGood.end ?? lastGood.start), startMs - CLOCK_SKEW_MS);
  // Include the whole second in which the first failed rollout began, because the API server rounds
  // its times down to seconds.
  const sinceMs = Math.min(earliestMs, startMs - (startMs % 1_000));
  function wasCreatedSinceRolloutStart(object: JsonObject): boolean {
    return Date.parse(textAt(object, "metadata", "creationTimestamp") ?? "") >= sinceMs;
  }
  return [...rollouts]
    .flatMap(([id, { object }]) => {
      const loss =
        members.has(id) && wasCreatedSinceRolloutStart(object)
          ? findDataLoss(object, rules)
          : undefined;
      return loss === undefined ? [] : [{ id, loss }];
    })
    .slice(0, NEW_DATA_MAX);
}

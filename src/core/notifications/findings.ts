import type { ChangeLog } from "../changes/log.ts";
import { withSuspects } from "../changes/suspects.ts";
import { isHotfixDrift } from "../drift/drift.ts";
import { describeValidationError } from "../model/base/problem.ts";
import { countText } from "../model/base/text.ts";
import { describeStalls } from "../release/response/advice.ts";
import type { Change } from "../report/documents/notification.ts";
import { explainDriftWithoutValues } from "../report/messages/drift.ts";
import { explainFault } from "../report/messages/incidents.ts";
import { adviseOnDenials } from "../report/messages/permissions.ts";
import { adviseAgainstRollback } from "../report/steps/failures.ts";
import { adviseOnConfiguration } from "../report/steps/holds.ts";
import { isResolvedDrift } from "../state/status/drift-entries.ts";
import type { FaultStatus } from "../state/status/judgement.ts";
import { nameChange, nameFailingChange } from "../state/status/named-commit.ts";
import { isGoodRollout, type RolloutRecord } from "../state/status/rollout-record.ts";
import type { DriftStatus, ObjectStatus, StackStatus } from "../state/status/status-document.ts";
import { withoutReady } from "../state/status/status-predicates.ts";
import { isStalled } from "../state/verdict/stuck-objects.ts";
import { explainFight } from "../state/wording/fights.ts";
import { describeStall } from "../state/wording/stalls.ts";
import { findOwnLateFailure, withLateFailure } from "./late-failure.ts";
import { isDeniedWrite } from "./obstacles.ts";

/**
 * Marks the finding with this key as reported, and returns whether it was new. It stays reported
 * for as long as `listFindingKeys` returns the key.
 */
type MarkReported = (key: string) => boolean;

export interface FindingsInput {
  readonly status: StackStatus;
  /** Newest first. */
  readonly rollouts: readonly RolloutRecord[];
  readonly log?: ChangeLog | undefined;
  /** Whether `onFailure.rollback` is on. */
  readonly isAutomaticRollbackOn?: boolean;
  /** Why `onFailure.rollback` would not roll back the newest rollout. */
  readonly explainNoRollback?: () => string | undefined;
}

/**
 * The keys of a status's findings: validation errors, stalls, doubts, a late failure, fights and drift. A finding is not
 * reported again while its key is present.
 */
export function listFindingKeys(
  { rollouts, status }: FindingsInput,
  listsOnlyStalledObjects = false,
): readonly string[] {
  // A crash-looping object leaves `Stalled` repeatedly, so keep its stall key until it is ready.
  const unready = withoutReady(status.objects).filter(({ phase }) =>
    listsOnlyStalledObjects ? phase === "Stalled" : phase !== "Ready",
  );
  return [
    ...(status.problems.length === 0 ? [] : [rejectionKey(status)]),
    ...(status.children?.rejected ?? []).map(({ what }) => `declaration ${what}`),
    ...listLateFailureKeys(rollouts),
    ...unready.map(({ id, appliedRevision }) => `stall ${id} ${appliedRevision}`),
    ...(rollouts[0]?.watch?.faults ?? []).filter((each) => each.needsPerson).map(doubtKey),
    ...status.fights.filter((each) => each.contested).map((each) => `fight ${fieldKey(each)}`),
    ...status.drift
      .filter((each) => !isResolvedDrift(each))
      .map((each) => `drift ${fieldKey(each)}`),
  ];
}

/**
 * Returns notifications for the findings that are not reported yet, and marks them as reported.
 * @param drift The drift that this pass found, including any that earlier passes left in place.
 */
export function findUnreportedFindings(
  found: FindingsInput,
  drift: readonly DriftStatus[],
  markReported: MarkReported,
): readonly Change[] {
  const input = withBlame(found);
  const { status } = input;
  const { name, problems, tip } = status;
  const hasNewProblems = problems.length > 0 && markReported(rejectionKey(status));
  // A rejected declaration creates no child stack, so the parent has to report it.
  const rejectedDeclarations = (status.children?.rejected ?? []).filter(({ what }) =>
    markReported(`declaration ${what}`),
  );
  const fights = status.fights.filter(
    (each) => each.contested && markReported(`fight ${fieldKey(each)}`),
  );
  const stalls = withoutReady(status.objects)
    // `blocked` reports a missing right, unless the object is only observed.
    .filter((each) => isStalled(each) && (!isDeniedWrite(each) || each.mode === "observe"))
    .filter((each) => markReported(`stall ${each.id} ${each.appliedRevision}`));
  const failingChange = status.suspects?.[0] ?? status.ownChange;
  const stall: Change = {
    event: "stalled",
    summary: `${countText(stalls.length, "object")} stalled at commit ${nameFailingChange(status)}`,
    change: failingChange,
    details: [...stalls.map(describeStall), ...listOtherCauses(stalls, status)],
    next: (stalls.some(isDeniedWrite) && adviseOnDenials(status.refusals)) || adviseOnStall(input),
  };
  // The notification of a new stall has its cause already.
  const doubts = (status.faults ?? []).filter(
    (each) =>
      each.needsPerson && markReported(doubtKey(each)) && stalls.every(({ id }) => id !== each.id),
  );
  const hasFailedLate = listLateFailureKeys(input.rollouts).some((key) => markReported(key));
  const changes: readonly Change[] = [
    {
      event: "commit-rejected",
      commit: tip,
      summary: `rejected commit ${nameChange(status, tip)}`,
      details: hasNewProblems ? problems.map(describeValidationError) : [],
      next:
        adviseOnConfiguration(problems) ??
        "push a commit that fixes it; lockstep validate checks one beforehand",
    },
    {
      event: "commit-rejected",
      commit: tip,
      summary: `rejected ${countText(rejectedDeclarations.length, "declaration")} of commit ${nameChange(status, tip)}`,
      details: rejectedDeclarations.map(describeValidationError),
      next: adviseOnConfiguration(rejectedDeclarations),
    },
    describeDrift(status, drift, markReported),
    {
      event: "fight",
      summary: `another field manager keeps changing ${countText(fights.length, "field")}`,
      details: fights.map((fight) => `${fight.id}: ${explainFight(fight)}`),
      next: `lockstep status ${name} suggests a rule that ends the fight`,
    },
    hasFailedLate ? withLateFailure(stall, input.rollouts) : stall,
    {
      event: "stalled",
      summary: `needs a person: commit ${nameFailingChange(status)} is still in doubt at the progress deadline`,
      change: failingChange,
      details: doubts.map((each) => explainFault(each)),
      next: adviseAgainstRollback(status) ?? `lockstep status ${name}`,
    },
  ];
  return changes.filter(({ details }) => details.length > 0);
}

/** The status is from before the judgement of its pass, and a stall is reported only once. */
function withBlame(input: FindingsInput): FindingsInput {
  const { log, rollouts, status } = input;
  if (rollouts[0]?.watch?.faults === undefined) return input;
  const stalls = describeStalls(status, rollouts, status.children !== undefined);
  return { ...input, status: withSuspects({ ...status, ...stalls }, { log, records: rollouts }) };
}

function listOtherCauses(stalls: readonly ObjectStatus[], { faults = [] }: StackStatus): string[] {
  return faults
    .filter(({ blame, id }) => blame !== "commit" && stalls.some((each) => each.id === id))
    .map((each) => `cause: ${explainFault(each)}`);
}

function listLateFailureKeys(rollouts: readonly RolloutRecord[]): readonly string[] {
  const failed = findOwnLateFailure(rollouts);
  return failed === undefined ? [] : [lateFailureKey(failed)];
}

export function lateFailureKey({ number }: RolloutRecord): string {
  return `late ${number}`;
}

function doubtKey({ commit, id }: FaultStatus): string {
  return `doubt ${id} ${commit}`;
}

/** An invalid child is given every commit, but only one that changes it is reported as rejected. */
function rejectionKey({ lastChange, tip }: StackStatus): string {
  return `tip ${lastChange?.commit ?? tip}`;
}

function adviseOnStall(input: FindingsInput): string {
  const { status, rollouts, isAutomaticRollbackOn, explainNoRollback } = input;
  const { name, rollback } = status;
  if (rollback !== undefined) return `lockstep status ${name}`;
  const [newest, ...earlier] = rollouts;
  const advice = adviseAgainstRollback(status);
  if (advice !== undefined) return advice;
  if (!earlier.some(isGoodRollout)) return "push a fix";
  const manualAdvice = `push a fix, or run lockstep rollback ${name}`;
  if (isAutomaticRollbackOn !== true || newest?.outcome !== "failed") return manualAdvice;
  const noRollbackReason = explainNoRollback?.();
  return noRollbackReason === undefined
    ? "push a fix; onFailure may roll it back first"
    : `${manualAdvice}; it is not rolled back automatically, because ${noRollbackReason}`;
}

/**
 * The notification for new drift, except ignored drift, hot-fixes and mere differences in ownership
 * (`coowned`, `legacy`). It shows no values, because a chat channel has more readers than the drift
 * report.
 */
/** An object that was made outside Git longer than this before the agent saw it is no news, as on a first start. */
const NEW_OBJECT_MS = 3_600_000;

function isOldObject({ at, class: kind, seenAt = at }: DriftStatus): boolean {
  return kind === "created" && Date.parse(seenAt) - Date.parse(at) > NEW_OBJECT_MS;
}

function describeDrift(
  status: StackStatus,
  drift: readonly DriftStatus[],
  markReported: MarkReported,
): Change {
  const contestedFields = new Set(status.fights.filter((each) => each.contested).map(fieldKey));
  const details = drift
    .filter((each) => each.action !== "ignored" && !["coowned", "legacy"].includes(each.class))
    .filter((each) => markReported(`drift ${fieldKey(each)}`) && !isHotfixDrift(each))
    .filter((each) => !isOldObject(each))
    // Fights get their own notification. The key of a fight over a whole object has no path.
    .filter((each) => !contestedFields.has(fieldKey(each)) && !contestedFields.has(`${each.id} `))
    .map((each) => `${each.id}: ${explainDriftWithoutValues(each)} (${each.action})`);
  const summary = `drift: ${countText(details.length, "difference")} from Git`;
  return { event: "drift", summary, details, next: `lockstep drift ${status.name}` };
}

/**
 * Identifies a field. The value is left out, because a controller may keep changing a field that is
 * not reverted.
 */
function fieldKey({ id, path }: Pick<DriftStatus, "id" | "path">): string {
  return `${id} ${path}`;
}

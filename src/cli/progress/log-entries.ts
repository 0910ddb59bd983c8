import type { PassStep } from "../../agent/apply/executor.ts";
import { describeValidationError } from "../../core/model/base/problem.ts";
import { explainHeld } from "../../core/report/messages/blockers.ts";
import { explainDriftWithoutValues } from "../../core/report/messages/drift.ts";
import { describeApiError } from "../../core/report/messages/errors.ts";
import { explainDataLoss } from "../../core/report/messages/outcomes.ts";
import {
  describeMissingPermissions,
  isMissingPermission,
} from "../../core/report/messages/permissions.ts";
import { findNewRequiredActions } from "../../core/report/status/required-actions.ts";
import type { ObjectStatus, StackStatus } from "../../core/state/status/status-document.ts";
import { findChangedObjects } from "../../core/state/status/status-predicates.ts";
import { triageOne } from "../../core/state/verdict/triage.ts";
import { PHASE_NAMES } from "../../core/state/wording/objects.ts";
import { explainCause } from "../../core/state/wording/stalls.ts";
import type { LogPort } from "../../ports/log-port.ts";
import { findNew } from "../status/descriptions.ts";
import { describeNextStep, findDeniedObjects } from "../status/summary.ts";
import {
  describeNewIncidents,
  findNewDrift,
  isNewlyInSync,
  orphanKey,
  type ProgressTimes,
} from "./lines.ts";

interface StatusChange {
  /** `undefined` when this agent has just become the leader. */
  readonly previous: StackStatus | undefined;
  readonly next: StackStatus;
}

/** The words for each outcome of a write. */
const OUTCOMES = {
  written: "succeeded",
  conflict: "conflicted with another write",
  refused: "failed",
};

/** Logs what a pass wrote and what changed in the status, as structured entries. */
export function logPass(
  log: LogPort,
  pass: StatusChange & { readonly steps: readonly PassStep[]; readonly times: ProgressTimes },
): void {
  const { previous, next, steps, times } = pass;
  const logFields = { stack: next.name, commit: next.revision };
  for (const drift of findNewDrift(previous, next, times)) {
    const { id: object, action, path, manager } = drift;
    log[action === "ignored" ? "info" : "warn"](`drift: ${explainDriftWithoutValues(drift)}`, {
      ...logFields,
      object,
      action,
      path,
      manager,
    });
  }
  // Objects that only lack a permission are skipped, because `logFindings` logs that permission.
  const deniedIds = findDeniedObjects(next);
  // In a step, `kind` is the outcome and `why` is the action, such as `prune`. The action `answer`
  // removes the annotation that requested a revert or hot-fix.
  for (const { id, why, kind } of steps) {
    if (kind === "refused" && deniedIds.has(id)) continue;
    log[kind === "refused" ? "warn" : "info"](`${why} ${OUTCOMES[kind]}`, {
      ...logFields,
      object: id,
      action: why,
      outcome: kind,
    });
  }
  if (next === previous) return;
  logRejection(log, pass);
  logFindings(log, pass);
  logObjects(log, pass, deniedIds);
  for (const text of describeNewIncidents(previous, next)) log.info(text, logFields);
  logNextStep(log, pass);
  // A top-level stack confirms every commit, on behalf of the children that it does not change.
  const confirmsCommit =
    next.inSync && next.parent === undefined && previous?.revision !== next.revision;
  if (confirmsCommit || isNewlyInSync(previous, next)) log.info("the stack is in sync", logFields);
}

function logNextStep(log: LogPort, { previous, next }: StatusChange): void {
  const step = describeNextStep(triageOne({ status: next }));
  if (
    step === undefined ||
    (previous && describeNextStep(triageOne({ status: previous }))) === step
  ) {
    return;
  }
  log.info(`next: ${step}`, { stack: next.name, commit: next.revision });
}

/** Logs each validation error of a commit once. */
function logRejection(log: LogPort, { previous, next }: StatusChange): void {
  const loggedProblems = previous?.tip === next.tip ? previous.problems : [];
  for (const problem of findNew(next.problems, loggedProblems, describeValidationError)) {
    const [, file = problem.where, line] = /^(.+?):(\d+)(?::\d+)?$/.exec(problem.where) ?? [];
    const location = { file, ...(line !== undefined && { line: Number(line) }) };
    log.error(`rejected the commit: ${describeValidationError(problem)}`, {
      stack: next.name,
      commit: next.tip,
      ...location,
    });
  }
}

function logFindings(log: LogPort, { previous, next }: StatusChange): void {
  const stack = next.name;
  // The reconciler has already logged the errors that have no object id.
  const [errors = [], loggedErrors = []] = [next, previous].map((status) =>
    status?.refusals.filter(({ id }) => id !== ""),
  );
  const [denials = [], loggedDenials] = [errors, loggedErrors].map((each) =>
    describeMissingPermissions(each),
  );
  for (const text of findNew(denials, loggedDenials, String)) {
    log.error(text, { stack, code: "forbidden" });
  }
  for (const error of findNew(errors, loggedErrors, describeApiError)) {
    if (!isMissingPermission(error.message)) {
      log.error(describeApiError(error), { stack, object: error.id, code: error.code });
    }
  }
  for (const objects of findNew(next.cycles, previous?.cycles, String)) {
    log.error("dependency cycle", { stack, objects });
  }
  for (const orphan of findNew(next.orphans, previous?.orphans, orphanKey)) {
    const { id: object, action, reason, dataLoss } = orphan;
    const message = `orphan: ${reason}${explainDataLoss(orphan)}`;
    log[dataLoss === undefined ? "info" : "warn"](message, { stack, object, action });
  }
}

function logObjects(
  log: LogPort,
  { previous, next }: StatusChange,
  deniedIds: ReadonlySet<string>,
): void {
  // The new statuses (`changed`) and the old ones (`replaced`) of the objects that changed.
  const { changed, replaced } = findChangedObjects(previous, next);
  for (const { id, phase, action, cause, blockers } of findNew(changed, replaced, objectStateKey)) {
    if ((previous === undefined && phase === "Ready") || deniedIds.has(id)) continue;
    const reasons = [
      ...(cause === undefined ? [] : [explainCause(cause)]),
      // `String` names each target by its full id.
      ...blockers.map((each) => explainHeld(each, String)),
    ];
    const message = reasons.join("; ") || `the object is ${PHASE_NAMES[phase].toLowerCase()}`;
    log[phase === "Stalled" ? "warn" : "info"](message, {
      stack: next.name,
      object: id,
      action,
      phase,
    });
  }
  const previousById = new Map(replaced.map((each) => [each.id, each]));
  for (const object of changed) {
    for (const { type, message } of findNewRequiredActions(object, previousById.get(object.id))) {
      log.warn(message, { stack: next.name, object: object.id, condition: type });
    }
  }
}

function objectStateKey({ id, phase, blockers }: ObjectStatus): string {
  return [id, phase, ...blockers.flatMap(({ to, reason }) => [to, reason])].join(" ");
}

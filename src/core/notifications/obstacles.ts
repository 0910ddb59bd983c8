import type { NotificationEvent } from "../config/schema/notifications.ts";
import { describeValidationError } from "../model/base/problem.ts";
import { listText } from "../model/base/text.ts";
import { explainHeld } from "../report/messages/blockers.ts";
import { describeApiError } from "../report/messages/errors.ts";
import { isMissingPermission } from "../report/messages/permissions.ts";
import { STACK_ORIGIN } from "../rollout/verdict.ts";
import type { ErrorStatus, ObjectStatus, StackStatus } from "../state/status/status-document.ts";
import { isSettled, withoutReady } from "../state/status/status-predicates.ts";
import { assess } from "../state/verdict/assessment.ts";
import { EFFECTS } from "../state/verdict/effects.ts";
import { reasonOfError } from "../state/verdict/reasons.ts";
import { describeStall } from "../state/wording/stalls.ts";
import { AT_ONCE_MS, findErrorPatience, findGatePatience, findRightsPatience } from "./patience.ts";

/** Why a stack cannot deploy. */
export interface Obstacle {
  readonly text: string;
  /** The event that has already reported this obstacle. */
  readonly reportedAs?: NotificationEvent | undefined;
  /** Set if waiting cannot cure it: how soon it is reported. */
  readonly patienceMs?: number | undefined;
}

/**
 * Whether a stack can deploy.
 * - `waiting`: for a prune, or for an ancestor or child that reports its own obstacles.
 * - `paused`: unknown, because it is suspended, or is a removed child (see `isObserveMode`).
 * - `unblocked`: it has nothing to do, or waits on purpose.
 */
export type ObstacleAssessment =
  | { readonly kind: "blocked"; readonly obstacles: readonly Obstacle[] }
  | { readonly kind: "progressing" | "waiting" | "paused" | "unblocked" };

export interface AssessedStack {
  readonly status: StackStatus;
  /** The services that are failing for an ancestor. The ancestor reports those errors itself. */
  readonly failingAncestorServices: readonly ErrorStatus["service"][];
  /**
   * Whether the stack or an ancestor has mode `observe` or `off`. A child that was removed from Git
   * is then not deleted.
   */
  readonly isObserveMode: boolean;
}

export function assessObstacles(stack: AssessedStack): ObstacleAssessment {
  const { status, failingAncestorServices, isObserveMode } = stack;
  const { refusals, suspended } = status;
  // A `manual` suspension only means that the stack waits for `lockstep sync` (`apply.manual`).
  if (suspended !== undefined && suspended.manual !== true) return { kind: "paused" };
  const { notifies, reasons } = assess(status);
  // An error with an empty id affects the whole stack.
  const stackWideErrors = refusals.filter(
    (each) => each.id === "" && EFFECTS[reasonOfError(each)].notifies !== "none",
  );
  const hasAncestorFailed = stackWideErrors.some(({ service }) =>
    failingAncestorServices.includes(service),
  );
  if (hasAncestorFailed || reasons.includes("HeldByParent")) return { kind: "waiting" };
  if (isObserveMode && status.removed === true) return { kind: "paused" };
  const problems = [...status.problems, ...(status.children?.rejected ?? [])];
  const obstacles: Obstacle[] = [
    ...describeErrors(stackWideErrors, status),
    ...problems.map(
      (each): Obstacle => ({
        text: describeValidationError(each),
        reportedAs: EFFECTS.TipInvalid.notifies,
      }),
    ),
  ];
  const unfinishedObjects = listUnfinished(status);
  if (notifies !== "none" && !reasons.includes("NotEnforcing")) {
    obstacles.push(...findRolloutObstacles(status, unfinishedObjects));
  }
  if (obstacles.length > 0) return { kind: "blocked", obstacles };
  if (status.rollout === undefined) {
    const text =
      "the commit has not been compared with the cluster yet, because a request or a render is slow";
    return { kind: "blocked", obstacles: [{ text }] };
  }
  return { kind: assessWait(status, unfinishedObjects) };
}

function describeErrors(errors: readonly ErrorStatus[], status: StackStatus): readonly Obstacle[] {
  if (errors.length === 0) return [];
  const rightsPatienceMs = findRightsPatience(status);
  return errors.map((each) => ({
    text: describeApiError(each),
    patienceMs: findErrorPatience(each, rightsPatienceMs),
  }));
}

/** An object whose write RBAC denies has the phase `Stalled`, but neither a fix nor a rollback is its remedy. */
export function isDeniedWrite({ cause }: ObjectStatus): boolean {
  return cause?.reason === "forbidden" && isMissingPermission(cause.message);
}

function assessWait(
  status: StackStatus,
  unfinishedObjects: readonly ObjectStatus[],
): "progressing" | "waiting" | "unblocked" {
  const isProgressing = unfinishedObjects.some(
    (each) => isChanging(each) || each.blockers.some(isStackRollingOut),
  );
  if (isProgressing) return "progressing";
  const hasPendingPrunes = status.orphans.some(({ action }) => action !== "keep");
  return hasPendingPrunes || waitsForChildRollbacks(status) ? "waiting" : "unblocked";
}

function waitsForChildRollbacks(status: StackStatus): boolean {
  const { children, rollback } = status;
  if (rollback === undefined || children === undefined) return false;
  return children.rolledOut < children.total && assess(status).hold !== "rollback";
}

/** The unfinished objects that Lockstep is meant to change. */
function listUnfinished({ objects, hotfixes = [] }: StackStatus): readonly ObjectStatus[] {
  return withoutReady(objects).filter(
    (each) =>
      !isSettled(each) &&
      each.phase !== "Skipped" &&
      each.mode !== "observe" &&
      (each.phase === "Stalled" || !hotfixes.some(({ id }) => id === each.id)),
  );
}

function isChanging({ phase }: ObjectStatus): boolean {
  return phase === "ApplyingChanges";
}

/** Whether a gate waits for another stack whose rollout is making progress. */
function isStackRollingOut({ origin, reason }: ObjectStatus["blockers"][number]): boolean {
  return ["RollingOut", "Recovering"].includes(reason) && origin === STACK_ORIGIN;
}

function findRolloutObstacles(
  status: StackStatus,
  unfinishedObjects: readonly ObjectStatus[],
): readonly Obstacle[] {
  const stalled = unfinishedObjects.filter(({ phase }) => phase === "Stalled");
  const deniedIds = idsOf(stalled.filter(isDeniedWrite));
  const denials = status.refusals.filter(({ id }) => deniedIds.has(id));
  const stalls: readonly Obstacle[] = [
    ...describeErrors(denials, status),
    ...stalled
      .filter(({ id }) => !deniedIds.has(id))
      .map((each) => ({ text: describeStall(each), reportedAs: EFFECTS.Stalled.notifies })),
  ];
  const { otherAgent, suspended, checks = [], healthChecks = [] } = status;
  if (otherAgent?.state === "unknown") return [{ text: otherAgent.message }];
  if (otherAgent !== undefined || suspended !== undefined) return stalls;
  const observedIds = idsOf(withoutReady(status.objects).filter(({ mode }) => mode === "observe"));
  const objectErrors = status.refusals.filter(({ id }) => id !== "" && !observedIds.has(id));
  const stalledIds = idsOf(stalled);
  const otherErrors = objectErrors.filter(({ id }) => !stalledIds.has(id));
  const ownObstacles = [
    ...stalls,
    ...describeErrors(otherErrors, status),
    ...findRootBlockers(status, unfinishedObjects, idsOf(objectErrors)),
  ];
  // Prunes and health checks wait for unfinished objects, so they are not obstacles yet.
  if (unfinishedObjects.length > 0) return ownObstacles;
  return [
    ...ownObstacles,
    ...(status.suspendedInGit === undefined ? findHeldPrunes(status) : []),
    ...healthChecks.map(({ target, message }) => ({
      text: `the health check of ${target} has not passed: ${message}`,
    })),
    ...checks
      .filter(({ holds, state }) => holds === true && ["failed", "unknown"].includes(state))
      .map(({ name, message }) => ({
        text: `the metric check ${name} has not passed: ${message}`,
      })),
  ];
}

/**
 * Why objects are held. If A waits for B and B for C, only B's gate to C is listed, and each target
 * is listed once. A gate is left out if its target's state already explains the hold: it is rolling
 * out, stalled or only observed, or has an API error or a hot-fix. A denial has its own error.
 */
function findRootBlockers(
  { hotfixes = [], objects: allObjects }: StackStatus,
  unfinishedObjects: readonly ObjectStatus[],
  apiErrorIds: ReadonlySet<string>,
): readonly Obstacle[] {
  const explainedIds = new Set([
    ...apiErrorIds,
    ...idsOf(hotfixes),
    ...idsOf(withoutReady(allObjects).filter(({ mode }) => mode === "observe")),
    ...idsOf(unfinishedObjects.filter((each) => isChanging(each) || each.phase === "Stalled")),
  ]);
  const heldObjects = unfinishedObjects.filter(
    ({ id, blockers }) => blockers.length > 0 && !apiErrorIds.has(id),
  );
  const heldIds = idsOf(heldObjects);
  const gates = heldObjects.flatMap(({ id, blockers }) =>
    blockers.map((blocker) => ({ id, blocker })),
  );
  const rootGates = gates.filter(
    ({ id, blocker }) => blocker.to === id || !heldIds.has(blocker.to),
  );
  // A cycle of held objects has no root gate, so fall back to all gates.
  const causes = (rootGates.length === 0 ? gates : rootGates).filter(
    ({ blocker }) =>
      !explainedIds.has(blocker.to) && !blocker.denied && !isStackRollingOut(blocker),
  );
  return [...Map.groupBy(causes, ({ blocker }) => blocker.to).values()].flatMap(
    ([first, ...more]) => {
      if (first === undefined) return [];
      const subject = listText([first.id], 1, more.length + 1);
      const text = `${subject} ${explainHeld(first.blocker, (id) => id)}`;
      return { text, patienceMs: findGatePatience(first.blocker) };
    },
  );
}

/** The prunes that are held or unfinished, or else why a removed child still exists. */
function findHeldPrunes(status: StackStatus): readonly Obstacle[] {
  const { orphans, children, lints, removed, reconciling, name } = status;
  const waitsForChildren = children?.rolledOut !== children?.total;
  const obstacles = orphans
    .filter(({ action, endsByItself }) => action !== "keep" && endsByItself !== true)
    // While children roll out, list only the prunes that wait for a user's confirmation.
    .filter((each) => each.confirm !== undefined || !waitsForChildren)
    .map(({ confirm, id, reason, terminating }) => ({
      text: `the prune of ${id} ${terminating === true ? "has not finished" : "is held"}: ${reason}`,
      patienceMs: confirm === undefined ? undefined : AT_ONCE_MS,
    }));
  const isRemovalHeld = removed === true && reconciling !== true && obstacles.length === 0;
  return isRemovalHeld ? [{ text: lints[0]?.what ?? `${name} is not removed yet` }] : obstacles;
}

function idsOf(entries: readonly { readonly id: string }[]): ReadonlySet<string> {
  return new Set(entries.map(({ id }) => id));
}

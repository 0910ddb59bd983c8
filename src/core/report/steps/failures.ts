import type { StackStatus } from "../../state/status/status-document.ts";
import {
  listAwaitedDependents,
  listFailedHooks,
  withoutReady,
} from "../../state/status/status-predicates.ts";
import { isUpAgain } from "../../state/verdict/concerns.ts";
import { isStalled } from "../../state/verdict/stuck-objects.ts";
import { nameAwaitedFix } from "../messages/awaited-fix.ts";
import { type NoteParts, noteText } from "../messages/incidents.ts";
import { type Advice, withCommand } from "./advice.ts";
import { adviseOnFix, findRepair } from "./repairs.ts";

/** What to do about a failed hook, a stall or a rollback. */
export function adviseOnFailure(stack: StackStatus): Advice | undefined {
  // The statuses of the objects may be out of date.
  if (stack.notEnforcing !== undefined) return undefined;
  return stack.rollback === undefined
    ? (adviseOnHook(stack) ?? adviseOnStall(stack))
    : (adviseOnDependentAhead(stack) ?? adviseOnHook(stack) ?? adviseOnRollback(stack));
}

function adviseOnHook(stack: StackStatus): Advice | undefined {
  const { name, objects, rollback } = stack;
  const [hookId] = listFailedHooks(stack);
  const hook = withoutReady(objects).find(({ id }) => id === hookId);
  if (hook === undefined) return undefined;
  const retry = {
    parts: [
      ...adviseOnFix(hook),
      ", or run the failed hook again",
      withCommand(`lockstep retry ${name}`),
    ],
    actions: [{ verb: "retry", stack: name }],
  } as const;
  const mayRollBack = rollback === undefined && adviseWithoutRollback(stack, []) === undefined;
  return mayRollBack ? offerRollback(retry, ". Or", name) : retry;
}

/** An object with an API error has that error's advice. One with a hot-fix may stall because of it. */
function adviseOnStall(stack: StackStatus): Advice | undefined {
  const { hotfixes = [], name, objects, refusals } = stack;
  const explainedIds = new Set([...refusals, ...hotfixes].map(({ id }) => id));
  const stalled = withoutReady(objects).find(
    (each) => isStalled(each) && !explainedIds.has(each.id),
  );
  if (stalled === undefined) return undefined;
  const fix = adviseOnFix(stalled);
  const parts = adviseWithoutRollback(stack, fix);
  if (parts !== undefined) return { parts };
  return offerRollback({ parts: fix }, findRepair(stalled) === undefined ? ", or" : ". Or", name);
}

function offerRollback({ actions = [], parts }: Advice, or: string, stack: string): Advice {
  return {
    parts: [...parts, `${or} roll back`, withCommand(`lockstep rollback ${stack}`)],
    actions: [...actions, { verb: "rollback", stack }],
  };
}

/** What to do about a stall that a rollback may not end, or not safely. */
export function adviseAgainstRollback(stack: StackStatus): string | undefined {
  const parts = adviseWithoutRollback(stack, ["push a fix"]);
  return parts && noteText({ parts });
}

function adviseWithoutRollback(stack: StackStatus, fix: NoteParts): NoteParts | undefined {
  const { faults = [], noGoodCommit, objects, rollbackObstacle } = stack;
  const excused = faults.filter(({ blame }) => blame !== "commit");
  const isExcused = withoutReady(objects).every(
    ({ id, phase }) => phase !== "Stalled" || excused.some((each) => each.id === id),
  );
  if (isExcused && excused.length > 0) {
    const { object } = excused.find((each) => each.object !== undefined) ?? {};
    const [repair] = withoutReady(objects).flatMap((each) => findRepair(each) ?? []);
    const isOpen = excused.some(({ blame, commit }) => blame === "unknown" && commit !== undefined);
    const mayHelp = isOpen && noGoodCommit !== true && rollbackObstacle === undefined;
    if (!mayHelp) return [adviseOnOtherCause(object, repair)];
    const lead =
      repair === undefined
        ? "read the logs of the failing pods. If they point to the release"
        : `${repair}. If the release is at fault`;
    return [`${lead}, run lockstep rollback ${stack.name}`];
  }
  if (noGoodCommit === true) return [...fix, ". There is no good commit to roll back to"];
  return rollbackObstacle === undefined
    ? undefined
    : [...fix, `. A rollback may do harm, because ${rollbackObstacle}`];
}

/** @param object What the evidence points to. */
function adviseOnOtherCause(object: string | undefined, repair: string | undefined): string {
  if (object !== undefined) return `look at ${object} first. A rollback is unlikely to help`;
  return (
    repair ??
    "read the logs and Events of the failing pods, and remove the cause. A rollback is unlikely to help"
  );
}

/** The dependent's stack goes back by itself only if its own `onFailure` allows it. */
function adviseOnDependentAhead(stack: StackStatus): Advice | undefined {
  const { parent } = stack;
  const [ahead] = listAwaitedDependents(stack);
  if (ahead === undefined) return undefined;
  const advice = `the rollback waits for the stack of ${ahead.id}. If that does not go back by itself, roll it back`;
  if (parent === undefined) return { parts: [advice] };
  const command = {
    lead: "run ",
    code: `lockstep rollback ${parent}`,
    words: "roll back the parent",
  };
  return { parts: [`${advice}, or `, command], actions: [{ verb: "rollback", stack: parent }] };
}

function adviseOnRollback(stack: StackStatus): Advice {
  const { needlessRollback, objects, revertPullRequest } = stack;
  const failing = withoutReady(objects).find((each) => isStalled(each) && !isUpAgain(each));
  if (failing) {
    return {
      parts: [`read the logs and Events of ${failing.id}, which fails despite the rollback`],
    };
  }
  if (needlessRollback) {
    const code = "lockstep resume --all --needless";
    return { parts: ["the earlier version failed too, so run ", { code }] };
  }
  const revert = revertPullRequest ? `, or merge the revert: ${revertPullRequest.url}` : "";
  return { parts: [`push a fix that changes ${nameAwaitedFix(stack)}${revert}`] };
}

import { parseObjectId } from "../../model/object/object-id.ts";
import { isInferred } from "../../rollout/graph/model/origin.ts";
import { REASONS } from "../../rollout/reasons.ts";
import { STACK_ORIGIN } from "../../rollout/verdict.ts";
import { findConfirmation } from "../../state/status/actions.ts";
import { OTHER_TEAM } from "../../state/status/other-team.ts";
import type { BlockerStatus, StackStatus } from "../../state/status/status-document.ts";
import {
  findContestedId,
  hasSkippedChange,
  isOpenDrift,
  isTipRejected,
  withoutReady,
} from "../../state/status/status-predicates.ts";
import { selectRelevantDrift } from "../../state/verdict/concerns.ts";
import { isStalled } from "../../state/verdict/stuck-objects.ts";
import { createObjectNamer } from "../../state/wording/objects.ts";
import { droppingAnnotation } from "../messages/calls.ts";
import { approveCommand, findOpenApproval, type NoteParts } from "../messages/incidents.ts";
import { type Advice, joinAdvice, withCommand } from "./advice.ts";
import { asClause } from "./repairs.ts";

/** What to do about a stack's validation errors and rejected declarations. */
export function adviseOnErrors({ children, problems }: StackStatus): string {
  return (
    adviseOnConfiguration([...problems, ...(children?.rejected ?? [])]) ??
    "correct the errors in Git, and push again"
  );
}

/** What to do if Git asks only for what the administrator has not allowed. */
export function adviseOnConfiguration(problems: StackStatus["problems"]): string | undefined {
  return problems.length > 0 && problems.every(({ needsConfiguration }) => needsConfiguration)
    ? "allow it in the agent's configuration, as the error says, or take it out of Git"
    : undefined;
}

/** What to do about an invalid commit, a suspension, a wait, a difference from Git, or a question to a user. */
export function adviseOnHolds(stack: StackStatus): Advice | undefined {
  const callers = adviseOnHeldCallers(stack);
  return joinAdvice([
    callers && { parts: callers },
    adviseOnHold(stack),
    adviseOnConfirmation(stack),
    adviseOnApproval(stack),
  ]);
}

function adviseOnHold(stack: StackStatus): Advice | undefined {
  if (isTipRejected(stack) && stack.tip !== "") return { parts: [adviseOnErrors(stack)] };
  const { name, suspended } = stack;
  if (suspended && suspended.manual !== true) {
    return adviseOnSuspension(name, suspended.inheritedFrom);
  }
  const unready = withoutReady(stack.objects);
  const hasOtherAdvice = stack.notEnforcing ?? stack.rollback ?? stack.approval;
  if (hasOtherAdvice || unready.some(isStalled)) return undefined;
  const blocker = unready.flatMap(({ blockers }) => blockers).find(adviseOnBlocker);
  const parts = blocker ? adviseOnBlocker(blocker) : adviseOnDifference(stack);
  return parts && { parts };
}

function adviseOnSuspension(name: string, inheritedFrom: string | undefined): Advice {
  return {
    parts:
      inheritedFrom === undefined
        ? [
            "when the reason for the suspension is gone, resume the stack",
            withCommand(`lockstep resume ${name}`),
          ]
        : ["ask the team of the suspended stack above to resume it"],
    actions: [{ verb: "resume", stack: inheritedFrom ?? name }],
  };
}

const CONFIRMATIONS = {
  prune: "to accept the loss, confirm the prune",
  reset: "to deploy this commit anyway, confirm the reset",
} as const;

/** The command is in the status already, beside the orphan or the error. */
function adviseOnConfirmation(stack: StackStatus): Advice | undefined {
  const { kind } = findConfirmation(stack) ?? {};
  return (
    kind && { parts: [CONFIRMATIONS[kind]], actions: [{ verb: "confirm", stack: stack.name }] }
  );
}

function adviseOnApproval(stack: StackStatus): Advice | undefined {
  const approver = findOpenApproval(stack)?.stack;
  // An approval that was given continues after the confirmation, and a missing one is the step after it.
  const isPruneOnly = withoutReady(stack.objects).every(({ action }) => action === "keep");
  if (approver === undefined || (isPruneOnly && findConfirmation(stack))) return undefined;
  return {
    parts:
      approver === OTHER_TEAM
        ? [`the changes must be approved on ${OTHER_TEAM}`]
        : [
            {
              lead: "to approve the changes, run: ",
              code: approveCommand(stack),
              words: "review the changes, and approve them",
            },
          ],
    actions: [{ verb: "sync", stack: approver }],
  };
}

/** What to do about the callers that a failed callee keeps on their old version. */
function adviseOnHeldCallers(stack: StackStatus): NoteParts | undefined {
  const [wait] = withoutReady(stack.objects).flatMap(({ id, blockers }) =>
    blockers
      .filter((each) => isInferred(each) && each.reason === "Stalled")
      .flatMap(({ to }) => (parseObjectId(to) === undefined ? [] : { caller: id, callee: to })),
  );
  if (wait === undefined) return undefined;
  const name = createObjectNamer(stack);
  return [
    `if ${name(wait.caller)} can be released without ${name(wait.callee)}, add `,
    { code: droppingAnnotation(wait.callee) },
    " to its annotations in Git",
  ];
}

function adviseOnDifference(status: StackStatus): NoteParts | undefined {
  const stack = { ...status, drift: selectRelevantDrift(status) };
  return (
    adviseOnRange(stack) ??
    adviseOnPrune(stack) ??
    adviseOnFight(stack) ??
    adviseOnFinalizer(stack) ??
    adviseOnZero(stack) ??
    adviseOnObservedDrift(stack) ??
    adviseOnSkip(stack)
  );
}

function adviseOnZero(stack: StackStatus): NoteParts | undefined {
  const drift = stack.drift.find((each) => each.leftAtZero === true && isOpenDrift(each));
  return (
    drift && [
      `scale ${createObjectNamer(stack)(drift.id)} up again. If it should run nothing, set replicas: 0 in Git`,
    ]
  );
}

function adviseOnSkip(stack: StackStatus): NoteParts | undefined {
  const skipped =
    withoutReady(stack.objects).find(hasSkippedChange) ??
    stack.drift.find((each) => each.action === "skipped" && isOpenDrift(each)) ??
    stack.orphans.find(
      ({ deferred, id }) =>
        deferred === true && stack.hotfixes?.some((each) => each.id === id) !== true,
    );
  return (
    skipped && [
      `${createObjectNamer(stack)(skipped.id)} differs from Git, but is skipped. To sync it, remove the label or annotation that skips it from the live object`,
    ]
  );
}

/** Waiting does not help if the version outside the range is the one that Git declares. */
function adviseOnRange({ objects }: StackStatus): NoteParts | undefined {
  const outOfRange = withoutReady(objects)
    .flatMap(({ blockers }) => blockers)
    .filter(({ reason }) => reason === "VersionOutOfRange");
  if (outOfRange.length === 0) return undefined;
  const declared = new Map(objects.map(({ id, version }) => [id, version.declared]));
  return outOfRange.some(({ have, to }) => declared.get(to) === have)
    ? ["change the dependency's version or the required range in Git. Waiting will not help"]
    : undefined;
}

function adviseOnPrune({ name, orphans }: StackStatus): NoteParts | undefined {
  const [dependent] = orphans.flatMap(({ why }) => (why?.code === "DependentStack" ? why : []));
  if (dependent !== undefined) {
    return [`remove ${name} from dependsOn of stack ${dependent.stack}, or declare it again`];
  }
  return orphans.some(({ confirm }) => confirm !== undefined)
    ? ["if the prune is a mistake, revert the commit that caused it"]
    : undefined;
}

/** An ordinary prune has the garbage collector's finalizer for a moment. */
export function adviseOnFinalizer({ orphans }: StackStatus): NoteParts | undefined {
  return orphans.some(({ why }) => why?.code === "Finalizers" && why.name !== "foregroundDeletion")
    ? [
        "if the deletion does not finish, check the finalizer's controller. Remove the finalizer by hand only if its cleanup is not needed",
      ]
    : undefined;
}

function adviseOnFight(stack: StackStatus): NoteParts | undefined {
  return findContestedId(stack) === undefined
    ? undefined
    : ["stop the other client, or accept its changes in ownership.allow"];
}

function adviseOnObservedDrift({
  drift,
  otherAgent,
  suspendedInGit,
}: StackStatus): NoteParts | undefined {
  // These override the configured mode.
  if ((otherAgent ?? suspendedInGit) !== undefined) return undefined;
  return drift.some(
    (each) => each.action === "observed" && each.mode === "observe" && isOpenDrift(each),
  )
    ? [
        "to keep the edit, make it in Git. To undo it, change the object back, or set its mode to enforce",
      ]
    : undefined;
}

function adviseOnBlocker({ note, origin, reason, to }: BlockerStatus): NoteParts | undefined {
  if (note !== undefined) return undefined;
  if (reason === "TargetNotFound") return [asClause(REASONS.TargetNotFound.nextStep)];
  const name = origin === STACK_ORIGIN ? parseObjectId(to)?.name : undefined;
  if (name === undefined || !["Stalled", "RolledBack", "Refused", "Unreadable"].includes(reason)) {
    return undefined;
  }
  return [
    `this stack continues once stack ${name} has rolled out. See what that one needs`,
    withCommand(`lockstep status ${name}`),
  ];
}

import { WINDOW_TRAILER } from "../../config/windows/calendar.ts";
import { countText, durationText, shortCommit } from "../../model/base/text.ts";
import { timeText } from "../../model/base/time.ts";
import { parseObjectId } from "../../model/object/object-id.ts";
import { describeAction, describeActor } from "../../state/status/actions.ts";
import { type ChildrenStatus, HOLDS, type Hold } from "../../state/status/children-status.ts";
import {
  type HotfixStatus,
  isCauseHotfixed,
  type RollbackStatus,
  type WindowHoldStatus,
} from "../../state/status/incident-status.ts";
import type { FaultStatus } from "../../state/status/judgement.ts";
import { type ChangedStack, nameChange } from "../../state/status/named-commit.ts";
import { OTHER_TEAM, stackText } from "../../state/status/other-team.ts";
import type { StackStatus } from "../../state/status/status-document.ts";
import { isTipRejected, withoutReady } from "../../state/status/status-predicates.ts";
import { createObjectNamer } from "../../state/wording/objects.ts";
import {
  explainUndone,
  findWaitingCommit,
  isFixHeldByWindow,
  nameAwaitedFix,
} from "./awaited-fix.ts";

interface CodePart {
  readonly code: string;
  /** The words that lead up to a command. */
  readonly lead?: string;
  /** What a page with buttons says instead of `lead` and the command. */
  readonly words?: string;
}

/** The page shows the name of a `stack` as a link. */
export type NoteParts = readonly (string | CodePart | { readonly stack: string })[];

/** What a command does, for which the page has a button. */
export interface StepAction {
  readonly verb: "sync" | "rollback" | "resume" | "retry" | "confirm";
  readonly stack: string;
}

/** A line below a stack's state. */
export interface IncidentNote {
  readonly label: "rollback" | "window" | "hot-fix" | "revert" | "hook" | "cause" | "action";
  /** Commands and commit trailers are `code` parts, which the status page formats as code. */
  readonly parts: NoteParts;
  readonly step?: StepAction;
  /** The object of a hot-fix. */
  readonly object?: string;
  /** A pull request to link to at the end of the note. */
  readonly pullRequest?: HotfixStatus["pullRequest"] | undefined;
}

/** The maximum number of hot-fixes that get a note. The stack's state counts all of them. */
const HOTFIXES_MAX = 20;
const CAUSES_MAX = 3;
const ACTION_NOTE_MS = 86_400_000;

/**
 * Explains a stack's rollback, leftover hooks, window, hot-fixes, revert pull request and
 * `onFailure` state.
 *
 * @param nowMs If given, each deadline also shows the time left.
 */
export function listIncidentNotes(stack: StackStatus, nowMs?: number): readonly IncidentNote[] {
  const { hotfixes = [], revertPullRequest, rollback, window } = stack;
  const nameOf = createObjectNamer(stack);
  const undone = explainUndone(stack);
  const notes: readonly (IncidentNote | undefined)[] = [
    undone === undefined ? undefined : { label: "cause", parts: [undone] },
    rollback && noteRollback(rollback, stack, isFixHeldByWindow(stack)),
    ...warnOfSecrets(rollback).map((text) => ({ label: "rollback", parts: [text] }) as const),
    ...listLeftoverHooks(stack).map(noteActiveHook),
    window
      ? noteWindow(window, stack, nowMs)
      : stack.closedWindow && {
          label: "window",
          parts: [explainClosedWindow(stack.closedWindow, nowMs)],
        },
    window && noteIgnoredOverride(window, stack.name),
    ...hotfixes.slice(0, HOTFIXES_MAX).map((each) => noteHotfix(each, nameOf(each.id), nowMs)),
    revertPullRequest && {
      label: "revert",
      parts: ["to restore the last good files in Git, merge "],
      pullRequest: revertPullRequest,
    },
    ...(stack.faults ?? []).slice(0, CAUSES_MAX).map((each) => noteFault(each, nameOf)),
    ...noteOnFailure(stack.onFailure, nowMs),
    noteLastAction(stack, nowMs),
  ];
  return notes.filter((each) => each !== undefined);
}

/** The page, which gives no time, lists all actions. */
function noteLastAction(
  { actions = [], rollback, suspended }: StackStatus,
  nowMs = Infinity,
): IncidentNote | undefined {
  const [action] = actions;
  if (action === undefined) return undefined;
  const isRecent = nowMs - Date.parse(action.at) < ACTION_NOTE_MS;
  const effect = action.verb === "rollback" ? rollback : action.verb === "suspend" && suspended;
  const isQuoted = effect && effect.reason === describeActor(action);
  return isRecent && !isQuoted ? { label: "action", parts: [describeAction(action)] } : undefined;
}

type Approval = NonNullable<StackStatus["approval"]>;

/** Only the newest commit can be approved, so an invalid one must be fixed first. */
export function findOpenApproval(stack: StackStatus): Approval | undefined {
  return isTipRejected(stack) ? undefined : stack.approval;
}

/** `waits for approval (2 changes)`. */
export function explainApproval({ changes }: Approval): string {
  return `waits for approval (${countText(changes, "change")})`;
}

/** It names the commit, so that it cannot approve a later change. */
export function approveCommand({
  approval,
  children,
  name,
  parent,
  revision,
}: StackStatus): string {
  const { stack = name } = approval ?? {};
  // The revision of a parent that is itself a child may be older than the changes of its children.
  const isExact = stack === name && !(children && parent) && /^[\da-f]{40}$/.test(revision);
  const commit = isExact ? ` --commit ${shortCommit(revision)}` : "";
  return `lockstep sync --stack ${stack}${commit}${approval?.prune ? " --prune" : ""}`;
}

/** A note as plain text, without its label. */
export function noteText({ parts, pullRequest }: Omit<IncidentNote, "label">): string {
  const text = parts
    .map((part) => {
      if (typeof part === "string") return part;
      return "stack" in part ? part.stack : `${part.lead ?? ""}${part.code}`;
    })
    .join("");
  return pullRequest === undefined
    ? text
    : `${text}pull request ${pullRequest.number}: ${pullRequest.url}`;
}

export function noteRollback(
  rollback: RollbackStatus,
  stack: StackStatus,
  hasChangeHeldByWindow = false,
): IncidentNote {
  const { automatic, inheritedFrom, reason, since } = rollback;
  const origin =
    inheritedFrom === undefined
      ? `${automatic === true ? "started automatically" : "requested"} at ${timeText(since)}`
      : `follows ${stackText(inheritedFrom)} above it`;
  const waiting = findWaitingCommit(stack);
  const end = [
    // The leader works out the cause after it has begun.
    (rollback.awaitedFix ?? inheritedFrom) === undefined
      ? ""
      : `. It ends${inheritedFrom === undefined ? "" : " here"} when Git changes ${nameAwaitedFix(stack)}`,
    isCauseHotfixed(rollback.awaitedFix, stack.hotfixes)
      ? ". During the hot-fix, only a change of a field that went back counts"
      : "",
    waiting === undefined ? "" : `. Commit ${shortCommit(waiting)} waits until then`,
  ].join("");
  return {
    label: "rollback",
    parts: [
      origin,
      reason === "" ? "" : ` (${reason})`,
      hasChangeHeldByWindow ? ". It ends when a held change of the stack is deployed" : end,
      inheritedFrom === OTHER_TEAM
        ? ""
        : {
            lead: ". To deploy the undone change again, run ",
            code: `lockstep resume ${inheritedFrom ?? stack.name}`,
            words: "",
          },
    ],
    ...(inheritedFrom !== undefined && { step: { verb: "resume", stack: inheritedFrom } }),
  };
}

/**
 * Warns that a rollback restores earlier values of Secrets. A child that inherits the rollback does
 * not warn, because its ancestor's list covers all children.
 */
export function warnOfSecrets(rollback: RollbackStatus | undefined): readonly string[] {
  if (rollback?.secrets === undefined || rollback.inheritedFrom !== undefined) return [];
  const ids = rollback.secrets.join(", ");
  return [`Secrets go back to earlier values, which may be revoked: ${ids}`];
}

/** The ids of the hook Jobs and Pods that have not finished. */
export function listActiveHooks({ objects, orphans }: StackStatus): readonly string[] {
  return [...withoutReady(objects), ...orphans].flatMap((each) => (each.activeHook ? each.id : []));
}

/** The active hooks that no rollout waits for, such as those of a commit that was rolled back. */
export function listLeftoverHooks(stack: StackStatus): readonly string[] {
  const objects = withoutReady(stack.objects).filter(({ phase }) => phase === "Done");
  return listActiveHooks({ ...stack, objects });
}

export function noteActiveHook(id: string): IncidentNote {
  const { kind = "", name, namespace } = parseObjectId(id) ?? {};
  return {
    label: "hook",
    parts: [
      `${id} is still active, and may yet do its work, such as a migration. A rollback does not stop it. To stop it, run `,
      { code: `kubectl delete ${kind.toLowerCase()} ${name} -n ${namespace}` },
    ],
  };
}

function noteWindow(
  { mayOverride, opensAt }: WindowHoldStatus,
  { children, name }: StackStatus,
  nowMs?: number,
): IncidentNote {
  const opening =
    opensAt === "" ? "none opens within a year" : `opens at ${deadlineText(opensAt, nowMs)}`;
  const override = [
    ". To deploy now, push a commit with the trailer ",
    { code: `${WINDOW_TRAILER}: ${name}` },
    ...(children ? [" for all held changes, or with a child's name for only that child"] : []),
  ];
  return {
    label: "window",
    parts: [`${opening}. Drift is still reverted`, ...(mayOverride ? override : [])],
  };
}

function noteIgnoredOverride(
  { ignoredOverride, inheritedFrom, mayOverride }: WindowHoldStatus,
  stackName: string,
): IncidentNote | undefined {
  if (ignoredOverride === undefined) return undefined;
  const stackWithWindow = inheritedFrom ?? stackName;
  const why = mayOverride
    ? `${stackText(stackWithWindow)} holds the commit for all its children. Name ${stackWithWindow} instead, which deploys every held change`
    : "a window that holds the commit lacks allowOverride";
  return {
    label: "window",
    parts: [{ code: `${WINDOW_TRAILER}: ${ignoredOverride}` }, ` has no effect, because ${why}`],
  };
}

export function noteHotfix(hotfix: HotfixStatus, objectName: string, nowMs?: number): IncidentNote {
  const { note, pullRequest, reason, state, until } = hotfix;
  const end = state === "merged" ? "its merged commit is applied" : deadlineText(until, nowMs);
  const advice = state === "merged" ? ". See" : ". To keep them, merge";
  return {
    label: "hot-fix",
    object: hotfix.id,
    parts: [
      `edits of ${objectName} stay live until ${end}`,
      reason === "" ? "" : ` (${reason})`,
      note === undefined ? "" : `; ${note}`,
      pullRequest === undefined ? "" : `${advice} `,
    ],
    pullRequest,
  };
}

function noteOnFailure(
  { actsAt, noRollback, noPullRequest }: StackStatus["onFailure"] = {},
  nowMs?: number,
): readonly IncidentNote[] {
  // The next step gives the time of a rollback.
  const revertsAt = noRollback && actsAt;
  const notes = [
    ["rollback", noRollback && `not started automatically, because ${noRollback}`],
    [
      "revert",
      revertsAt && `if the stall lasts, onFailure acts at ${deadlineText(revertsAt, nowMs)}`,
    ],
    ["revert", noPullRequest && `no pull request is open, because ${noPullRequest}`],
  ] as const;
  return notes.flatMap(([label, text]) => (text ? [{ label, parts: [text] }] : []));
}

const BLAME_TEXTS: Readonly<Record<FaultStatus["blame"], string>> = {
  commit: "fails because of a commit",
  other: "fails, and the evidence points to another cause",
  unknown: "fails, and the cause is not known",
};

/** `Deployment/shop/api fails, and the evidence points to another cause: its dependency … went down first`. */
export function explainFault(fault: FaultStatus, name = fault.id): string {
  const { blame, evidence, needsPerson, object = name } = fault;
  const request = needsPerson ? `. A person must look at ${object}` : "";
  return `${name} ${BLAME_TEXTS[blame]}: ${evidence}${request}`;
}

function noteFault(fault: FaultStatus, nameOf: (id: string) => string): IncidentNote {
  const name = parseObjectId(fault.id) === undefined ? fault.id : nameOf(fault.id);
  return { label: "cause", parts: [explainFault(fault, name)] };
}

/**
 * `rolled back to 1a2b3c4 from 5d6e7f8`. The commits are the same if only the inputs (settings,
 * variables or chart version) differ.
 */
export function explainRollback(rollback: RollbackStatus, isFinished: boolean): string {
  const { fromChange: from = rollback.from, toChange: to = rollback.to } = rollback;
  const verb = isFinished ? "rolled" : "rolling";
  return from === to
    ? `${verb} back to earlier inputs of ${shortCommit(to)}`
    : `${verb} back to ${shortCommit(to)} from ${shortCommit(from)}`;
}

/**
 * `5d6e7f8 waits for the deployment window at …`. Instead of a commit, it may name a change of
 * inputs, or an ancestor's change.
 */
export function explainWindow(
  { inheritedFrom, opensAt }: WindowHoldStatus,
  stack: ChangedStack & Pick<StackStatus, "tip">,
): string {
  const { revision, tip } = stack;
  const ownChange = tip === revision ? "a change of inputs" : nameChange(stack, tip);
  const subject =
    inheritedFrom === undefined ? ownChange : `a change from ${stackText(inheritedFrom)}`;
  return opensAt === ""
    ? `${subject} waits for a deployment window, but none opens within a year`
    : `${subject} waits for the deployment window at ${timeText(opensAt)}`;
}

/** `no rollout may begin until the deployment window opens at …`. */
export function explainClosedWindow(
  { opensAt }: Pick<WindowHoldStatus, "opensAt">,
  nowMs?: number,
): string {
  return opensAt === ""
    ? "no rollout may begin, and no deployment window opens within a year"
    : `no rollout may begin until the deployment window opens at ${deadlineText(opensAt, nowMs)}`;
}

/** `2 hot-fixes`. */
export function hotfixCountText(count: number): string {
  return count === 1 ? "1 hot-fix" : `${count} hot-fixes`;
}

const HOLD_TEXTS: Readonly<Record<Hold, string>> = {
  rollback: "rolled back",
  window: "waiting for a window",
  skip: "waiting for a skip to end",
  upgrade: "held after the agent's upgrade",
  hotfix: "hot-fixed",
  unenforced: "skipped or off",
};

/** The end of a parent's count of its children: `, 1 rolled back, 2 waiting for a window`. */
export function onHoldCountsSuffix({ onHold }: Pick<ChildrenStatus, "onHold">): string {
  return HOLDS.map((hold) =>
    onHold?.[hold] === undefined ? "" : `, ${onHold[hold]} ${HOLD_TEXTS[hold]}`,
  ).join("");
}

export function deadlineText(time: string, nowMs: number | undefined): string {
  const leftMs = Date.parse(time) - (nowMs ?? Number.NaN);
  return leftMs > 0 ? `${timeText(time)}, in ${durationText(leftMs)}` : timeText(time);
}

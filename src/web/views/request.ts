import { stackPath } from "../../agent/runtime/page-paths.ts";
import type { Action } from "../../core/config/access/verbs.ts";
import { countText } from "../../core/model/base/text.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { parseRollouts } from "../../core/state/records/rollout-history.ts";
import { findConfirmation } from "../../core/state/status/actions.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { isSettled, listFailedHooks } from "../../core/state/status/status-predicates.ts";
import { assess } from "../../core/state/verdict/assessment.ts";
import { EFFECTS } from "../../core/state/verdict/effects.ts";
import { icon } from "../html/icon.ts";
import type { ElementContent } from "../html/node.ts";
import { html } from "../html/tags.ts";

/**
 * What the visitor has just asked for. The address carries it, because the next page may come from
 * a replica whose status is older than the request.
 */
export interface SentRequest {
  readonly verb: string;
  readonly atMs: number;
}

interface Following {
  readonly title: string;
  /** Whether the status shows the request's effect. */
  readonly isShown: (status: StackStatus, request: SentRequest) => boolean;
}

/** A reload of a form's answer would send the form again, so only `fetch` has a page with its result. */
const FOLLOWED: ReadonlyMap<string, Following> = new Map<Action, Following>([
  [
    "rollback",
    {
      title: "Rollback requested",
      isShown: ({ rollback }, { atMs }) => isSince(rollback?.since, atMs),
    },
  ],
  [
    "sync",
    {
      title: "Sync requested",
      isShown: (status, request) => isRecorded(status, request) && status.approval === undefined,
    },
  ],
  [
    "suspend",
    {
      title: "Suspension requested",
      isShown: ({ suspended }) => suspended !== undefined && suspended.manual !== true,
    },
  ],
  [
    "resume",
    {
      title: "Resume requested",
      isShown: isRecorded,
    },
  ],
  ["restart", { title: "Restart requested", isShown: isRecorded }],
  ["hotfix", { title: "Hot-fix request sent", isShown: isRecorded }],
  [
    "retry",
    { title: "Retry requested", isShown: (status) => listFailedHooks(status).length === 0 },
  ],
  [
    "confirm",
    { title: "Confirmation sent", isShown: (status) => findConfirmation(status) === undefined },
  ],
]);

/** A pass that ends this long after a request has seen it. */
const PICK_UP_MS = 60_000;

function isRecorded({ actions = [] }: StackStatus, { atMs, verb }: SentRequest): boolean {
  return actions.some((each) => each.verb === verb && isSince(each.at, atMs));
}

function isRolledBack(status: StackStatus): boolean {
  const { reasons } = assess(status);
  return (
    reasons[0] === "RolledBack" &&
    reasons.every(
      (each) => EFFECTS[each].hold !== "prevents" && EFFECTS[each].rollout !== "incomplete",
    ) &&
    status.reconciling !== true
  );
}

function isSince(time: string | undefined, atMs: number): boolean {
  return Date.parse(time ?? "") >= atMs;
}

/** The page that follows a request, if the stack's state shows its effect. */
export function followPath(stack: string, { verb, atMs }: SentRequest): string | undefined {
  const query = `requested=${verb}&at=${Math.floor(atMs / 1000)}`;
  return FOLLOWED.has(verb) ? `${stackPath(stack)}?${query}` : undefined;
}

export function parseRequest(query: URLSearchParams): SentRequest | undefined {
  const [verb, at] = [query.get("requested") ?? "", query.get("at") ?? ""];
  return FOLLOWED.has(verb) && /^\d{1,10}$/.test(at)
    ? { verb, atMs: Number(at) * 1000 }
    : undefined;
}

/** `over`: something else has happened to the stack since. */
export function findStage(
  stack: PageStack,
  request: SentRequest,
): "pending" | "running" | "done" | "failed" | "over" {
  const { status } = stack;
  const { verb } = request;
  if (FOLLOWED.get(verb)?.isShown(status, request) !== true) {
    if (verb === "retry" && isLatestEvent(stack, request)) return "failed";
    return isOvertaken(stack, request) ? "over" : "pending";
  }
  // The status shows a rollback or a suspension only while it lasts.
  if (verb !== "rollback" && verb !== "suspend" && hasMovedOn(stack, request)) return "over";
  const isDone = verb === "rollback" ? isRolledBack(status) : status.inSync;
  return isDone || verb === "suspend" || verb === "hotfix" ? "done" : "running";
}

/** Whether the agent has seen the request, and no other action or commit has followed it. */
function isLatestEvent({ rollouts, status }: PageStack, { atMs, verb }: SentRequest): boolean {
  const [action] = status.actions ?? [];
  const records = parseRollouts(rollouts);
  const earlier = records.find(({ start }) => !isSince(start, atMs));
  return (
    action?.verb === verb && isSince(action.at, atMs) && earlier?.commit === records[0]?.commit
  );
}

/** Whether the stack is past the request's own rollout, which is the first to begin soon after it. */
function hasMovedOn({ lastPassAt, rollouts, status }: PageStack, { atMs }: SentRequest): boolean {
  const [newest, previous] = parseRollouts(rollouts);
  const isRunning = newest?.outcome === "in-progress";
  if (newest === undefined || !isSince(newest.start, atMs)) {
    return !isRunning && isSince(lastPassAt, atMs + PICK_UP_MS);
  }
  const isLater = isSince(previous?.start, atMs) || isSince(newest.start, atMs + PICK_UP_MS);
  return isLater || (!isRunning && newest.commit !== status.revision);
}

function isOvertaken(
  { lastPassAt, rollouts, status }: PageStack,
  { atMs, verb }: SentRequest,
): boolean {
  const [action] = status.actions ?? [];
  const { end } = parseRollouts(rollouts).findLast(({ start }) => isSince(start, atMs)) ?? {};
  // A hook may fail again at once, and then looks as it did before the retry.
  const hasActed = isSince(action?.at, atMs) && (action?.verb !== verb || verb === "retry");
  return hasActed || end !== undefined || isSince(lastPassAt, atMs + PICK_UP_MS);
}

const STAGE_STYLES = {
  pending: { tone: "moving", iconName: "rolling" },
  running: { tone: "moving", iconName: "rolling" },
  done: { tone: "good", iconName: "ready" },
  failed: { tone: "bad", iconName: "alert" },
} as const;

export function renderRequest(stack: PageStack, request: SentRequest): ElementContent {
  const stage = findStage(stack, request);
  if (stage === "over") return undefined;
  const texts = {
    pending: "Waiting for the agent to begin.",
    running: describeProgress(stack.status),
    done: "It is complete.",
    failed:
      stack.status.suspended?.manual === true
        ? "The failed hook runs again after the next approval."
        : "The hook still fails.",
  };
  const isApproval = request.verb === "sync" && stack.isManual === true;
  return html.p(
    {
      id: "request",
      class: "request",
      role: "status",
      "data-tone": STAGE_STYLES[stage].tone,
    },
    icon(STAGE_STYLES[stage].iconName),
    html.span(
      html.strong(isApproval ? "Approved" : FOLLOWED.get(request.verb)?.title, "."),
      " ",
      texts[stage],
    ),
  );
}

function describeProgress({ objects }: StackStatus): string {
  const count = objects.filter(isSettled).length;
  return count === objects.length
    ? "The agent has received it."
    : `${count} of ${countText(objects.length, "object")} ready so far.`;
}

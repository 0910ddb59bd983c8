import { stackPath } from "../../agent/runtime/page-paths.ts";
import type { Action } from "../../core/config/access/verbs.ts";
import { capitalize } from "../../core/model/base/sentences.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import { ROLLING_KINDS } from "../../core/model/object/kind-family.ts";
import type { StepAction } from "../../core/report/messages/incidents.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { hasRollbackTarget, parseRollouts } from "../../core/state/records/rollout-history.ts";
import { describeActor, findConfirmation, nameAction } from "../../core/state/status/actions.ts";
import { stackText } from "../../core/state/status/other-team.ts";
import type { ObjectStatus } from "../../core/state/status/status-document.ts";
import {
  isHeldByUpgrade,
  isTipRejected,
  listFailedHooks,
} from "../../core/state/status/status-predicates.ts";
import { ago, elementId, entryDetails, entryElement } from "../html/elements.ts";
import type { ElementContent, PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";
import { findMainAction } from "./main-action.ts";
import { stackLink } from "./route.ts";

const ACTION_LABELS: Readonly<Record<Action, string>> = {
  sync: "Sync",
  rollback: "Roll back",
  suspend: "Suspend",
  resume: "Resume",
  hotfix: "Hot-fix",
  restart: "Restart",
  retry: "Retry",
  confirm: "Confirm",
  fetch: "Fetch now",
};

/** The workloads whose pods a user can restart. */
export function listRestartable({ status }: PageStack): readonly ObjectStatus[] {
  return status.objects.filter(canRestart);
}

function canRestart({ appliedRevision, id, mode, skip }: ObjectStatus): boolean {
  const kind = id.slice(0, id.indexOf("/"));
  return ROLLING_KINDS.has(kind) && appliedRevision !== "" && (mode ?? skip) === undefined;
}

export function canHotfix({ appliedRevision }: ObjectStatus): boolean {
  return appliedRevision !== "";
}

/** A rollback undoes the newest recorded rollout, even if a later commit is held. */
export function canRollBack({ rollouts }: PageStack): boolean {
  const records = parseRollouts(rollouts);
  return !records[0]?.observed && hasRollbackTarget(records, records[0]?.commit ?? "");
}

export function renderFetchButton(stack: string, label = ACTION_LABELS.fetch): PageNode {
  return html.form(
    { method: "post", action: `/api${stackPath(stack)}/fetch` },
    html.button({ class: "button" }, label),
  );
}

/** The rollback that `resume` would end. It ends a suspension first. */
export function findResumedRollback({
  hasStoredRollback,
  status,
}: PageStack): PageStack["status"]["rollback"] {
  const isOwn = hasStoredRollback === true || status.rollback?.inheritedFrom === undefined;
  return isOwn && !hasOwnSuspension(status) ? status.rollback : undefined;
}

function hasOwnSuspension({ suspended }: PageStack["status"]): boolean {
  return suspended !== undefined && (suspended.manual ?? suspended.inheritedFrom) === undefined;
}

/** Says what an action does to this stack: a sync with `apply.manual` is its approval. */
export function labelOf(action: Action, stack: PageStack | undefined): string {
  const rollback = action === "resume" && stack && findResumedRollback(stack);
  if (rollback) return `Deploy ${shortCommit(rollback.fromChange ?? rollback.from)} again`;
  return action === "sync" && stack && needsApproval(stack) ? "Approve" : ACTION_LABELS[action];
}

function needsApproval({ isManual, status }: PageStack): boolean {
  return isManual === true || status.approval?.stack === status.name;
}

/**
 * The buttons of the actions that the visitor may take, and that would do something.
 * @param omitted Those that the page shows elsewhere.
 */
export function renderButtons(
  stack: PageStack,
  stacks: readonly PageStack[],
  omitted: ReadonlySet<string | undefined>,
): ElementContent {
  const { status, verbs = [] } = stack;
  if (verbs.length === 0) return undefined;
  const isSuspended = status.suspended !== undefined && status.suspended.manual !== true;
  const applies: Partial<Record<Action, boolean>> = {
    sync:
      !isSuspended &&
      !isTipRejected(status) &&
      (isHeldByUpgrade(status) || (needsApproval(stack) && mayNeedApproval(status, stacks))),
    rollback: canRollBack(stack),
    hotfix: status.hotfixes !== undefined || status.objects.some(canHotfix),
    resume: hasOwnSuspension(status) || findResumedRollback(stack) !== undefined,
    restart: !isSuspended && status.objects.some(canRestart),
    retry: listFailedHooks(status).length > 0,
    confirm: findConfirmation(status) !== undefined,
  };
  return html.div(
    { class: "actions" },
    (verbs.includes("fetch") || verbs.includes("sync")) && renderFetchButton(status.name),
    verbs
      .filter((verb) => verb !== "fetch" && !omitted.has(verb) && (applies[verb] ?? true))
      .map((verb) => formLink(stack, verb)),
    verbs.includes("sync") &&
      applies.sync === true &&
      renderPruneButton(status.name, [stack, ...stacks]),
  );
}

/** A parent also prunes its removed children. */
function renderPruneButton(name: string, stacks: readonly PageStack[]): ElementContent {
  const href = `${stackPath(name)}/sync?prune=true`;
  return (
    stacks.some(
      ({ status: { approval } }) => approval?.prune === true && approval.stack === name,
    ) && html.a({ class: "button", href }, "Approve and prune")
  );
}

/** A manual stack is suspended except during a sync. A parent may also approve for its children. */
function mayNeedApproval(
  { children, inSync, rollback, suspended }: PageStack["status"],
  stacks: readonly PageStack[],
): boolean {
  if (inSync || rollback !== undefined) return false;
  const behind = new Set(children?.notInSync.flatMap(({ name, below = [] }) => [name, ...below]));
  return (
    suspended !== undefined ||
    stacks.some(({ status }) => behind.has(status.name) && status.suspended?.manual === true)
  );
}

/** The buttons for one of the stack's objects. */
export function renderObjectButtons(stack: PageStack, object: ObjectStatus): ElementContent {
  const query = `?${new URLSearchParams({ object: object.id }).toString()}`;
  const links = (stack.verbs ?? [])
    .filter(
      (verb) =>
        (verb === "hotfix" && canHotfix(object)) || (verb === "restart" && canRestart(object)),
    )
    .map((verb) => formLink(stack, verb, query));
  return links.length === 0 ? undefined : html.div({ class: "actions" }, links);
}

/** The button for a next step, or who may take it. Without a login there are only the commands. */
export function renderStep(stack: PageStack, { verb, stack: name }: StepAction): ElementContent {
  if (stack.verbs === undefined) return undefined;
  const isOwn = name === stack.status.name;
  // `parent` is unset if the visitor may not see it.
  const other = name === stack.status.parent ? ["stack ", stackLink(name)] : stackText(name);
  return html.span(
    { class: "step" },
    isOwn && stack.verbs.includes(verb)
      ? formLink(stack, verb)
      : [
          " Ask someone who has the ",
          html.code(verb),
          isOwn ? " permission on this stack." : [" permission on ", other, "."],
        ],
  );
}

/** The button that ends the hot-fix of an object. */
export function renderEndButton({ status, verbs }: PageStack, object: string): ElementContent {
  const query = new URLSearchParams({ object, end: "true" });
  const href = `${stackPath(status.name)}/hotfix?${query.toString()}`;
  return (
    verbs?.includes("hotfix") === true &&
    html.span({ class: "step" }, html.a({ class: "button", href }, "End"))
  );
}

export function formLink(stack: PageStack, verb: Action, query = ""): PageNode {
  const href = `${stackPath(stack.status.name)}/${verb}${query}`;
  const style = verb === findMainAction(stack) ? "button primary" : "button";
  return html.a({ class: style, href }, labelOf(verb, stack));
}

/** Who acted on the stack, and why. */
export function renderActionHistory({ status: { actions = [], name } }: PageStack): ElementContent {
  const entries = actions.map((action) =>
    entryElement(
      { iconName: "clock", tone: "quiet" },
      html.p(html.strong(capitalize(nameAction(action))), ` ${describeActor(action)}`),
      entryDetails(html.span(ago(action.at))),
    ),
  );
  if (actions.length === 0) return undefined;
  return html.section(
    { id: elementId("actions", name), class: "findings" },
    html.h3("Actions"),
    html.ul({ class: "entries" }, entries),
  );
}

import type { ActionVerb } from "../../core/config/access/verbs.ts";
import {
  describeActor,
  findConfirmation,
  nameAction,
} from "../../core/report/documents/actions.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { ago, elementId, entryDetails, entryElement } from "../html/elements.ts";
import type { ElementContent } from "../html/node.ts";
import { html } from "../html/tags.ts";
import { stackPath } from "./route.ts";

export const ACTION_LABELS: Readonly<Record<ActionVerb, string>> = {
  sync: "Sync",
  rollback: "Roll back",
  suspend: "Suspend",
  resume: "Resume",
  hotfix: "Hot-fix",
  confirm: "Confirm",
};

/** Links to the forms of the actions that the visitor may take, and that would do something. */
export function renderButtons({ status, verbs = [] }: PageStack): ElementContent {
  const isSuspended = status.suspended !== undefined && status.suspended.manual !== true;
  const applies: Partial<Record<ActionVerb, boolean>> = {
    resume: isSuspended || status.rollback !== undefined,
    confirm: findConfirmation(status) !== undefined,
  };
  const buttons = verbs
    .filter((verb) => applies[verb] ?? true)
    .map((verb) =>
      html.a({ class: "button", href: `${stackPath(status.name)}/${verb}` }, ACTION_LABELS[verb]),
    );
  return buttons.length === 0 ? undefined : html.p({ class: "actions" }, buttons);
}

/** Who acted on the stack, and why. */
export function renderActionHistory({ status: { actions = [], name } }: PageStack): ElementContent {
  const entries = actions.map((action) =>
    entryElement(
      { iconName: "clock", tone: "quiet" },
      html.p(html.strong(nameAction(action)), ` ${describeActor(action)}`),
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

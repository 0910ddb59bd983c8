import type { ActionVerb } from "../../core/config/access/verbs.ts";
import {
  describeActor,
  findConfirmation,
  nameAction,
} from "../../core/report/documents/actions.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { elementId, entryDetails, entryElement, timeElement } from "../html/elements.ts";
import { type ElementContent, element } from "../html/node.ts";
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
      element(
        "a",
        { class: "button", href: `${stackPath(status.name)}/${verb}` },
        ACTION_LABELS[verb],
      ),
    );
  return buttons.length === 0 ? undefined : element("p", { class: "actions" }, buttons);
}

/** Who acted on the stack, and why. */
export function renderActionHistory({ status: { actions = [], name } }: PageStack): ElementContent {
  const entries = actions.map((action) =>
    entryElement(
      { iconName: "clock", tone: "quiet" },
      element("p", {}, element("strong", {}, nameAction(action)), ` ${describeActor(action)}`),
      entryDetails(element("span", {}, timeElement(action.at), " ago")),
    ),
  );
  if (actions.length === 0) return undefined;
  return element(
    "section",
    { id: elementId("actions", name), class: "findings" },
    element("h3", {}, "Actions"),
    element("ul", { class: "entries" }, entries),
  );
}

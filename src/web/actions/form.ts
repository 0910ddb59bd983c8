import type { Action } from "../../core/config/access/verbs.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import { parseRollouts } from "../../core/plan/inventory/rollout-history.ts";
import { isGoodRollout } from "../../core/report/documents/rollout-record.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import type { ActionRequest, ActionResult } from "../../ports/stack-actions.ts";
import { renderPlanText } from "../html/diff.ts";
import { hint } from "../html/elements.ts";
import { type ElementContent, element, type PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";
import type { WebResponse } from "../http/response.ts";
import type { Visit } from "../http/route-table.ts";
import { labelOf, listRestartable } from "../views/actions.ts";
import { renderHeader } from "../views/header.ts";
import { htmlReply } from "../views/reply.ts";
import { stackLink, stackPath } from "../views/route.ts";

const EFFECTS: Readonly<Record<Action, string>> = {
  sync: "Applies the newest commit now.",
  rollback: "Returns to an earlier commit, until a commit changes the stack or you resume it.",
  suspend: "Stops all writes to the stack and its children, including reverts of drift.",
  resume: "Ends the suspension or, if there is none, the rollback.",
  hotfix: "Lets manual edits of one object stay live for a while.",
  restart: "Replaces the pods of one workload. It applies no change from Git.",
  retry: "Runs the failed hooks and tests again, and no completed one.",
  fetch: "Looks for a new commit now.",
  confirm: "Allows the deletions or the older commit that Lockstep holds back.",
};

type FormValues = Partial<Pick<ActionRequest, "reason" | "to" | "until" | "object" | "for">>;

type Fields = (stack: PageStack | undefined, values: FormValues) => ElementContent;

/** The fields that a form has besides the reason. */
const FIELDS: Readonly<Partial<Record<Action, Fields>>> = {
  suspend: (_, { until }) => field("Until (such as 2h; empty for no end)", "until", until),
  hotfix: renderHotfixFields,
  restart: (stack, values) => objectField("Workload", stack ? listRestartable(stack) : [], values),
};

/** The page of an action: its plan or result, and the form that asks for it. */
export function showActionForm(
  visit: Visit,
  verb: Action,
  values: FormValues,
  result?: ActionResult,
): WebResponse {
  const { stack: name = "" } = visit.params;
  const stack = visit.visitor.read().stacks.find(({ status }) => status.name === name);
  const title = `${labelOf(verb, stack)} ${name}`;
  const path = `${stackPath(name)}/${verb}`;
  const { outcome = "planned", plan, message = "" } = result ?? {};
  const form = html.form(
    { method: "post", action: `/api${path}` },
    Object.entries({ plan, to: values.to }).map(
      ([key, value]) => value && html.input({ type: "hidden", name: key, value }),
    ),
    FIELDS[verb]?.(stack, values),
    field("Reason", "reason", values.reason),
    html.button({ class: "button primary" }, title),
  );
  return htmlReply(
    visit,
    { title },
    renderHeader({ trail: [stackLink(name)], title }),
    html.section(
      { class: "form" },
      hint(outcome === "done" ? "Done." : EFFECTS[verb]),
      verb === "rollback" && renderTargets(stack, path, values.to),
      outcome === "plan-changed" &&
        html.p(
          { class: "problem", role: "alert" },
          "Nothing was done, because the plan has changed. This is the new one.",
        ),
      message &&
        html.div(
          { class: plan || outcome === "done" ? "plan" : "problem" },
          renderPlanText(message),
        ),
      outcome !== "done" && outcome !== "refused" && form,
    ),
  );
}

function field(label: string, name: string, value: string | undefined): PageNode {
  return html.label(label, html.input({ name, value, maxlength: "500" }));
}

function objectField(
  label: string,
  objects: readonly { readonly id: string }[],
  values: FormValues,
): PageNode {
  const options = objects.map(({ id }) =>
    element("option", { value: id, selected: id === values.object ? "" : undefined }, id),
  );
  return html.label(label, element("select", { name: "object" }, options));
}

function renderHotfixFields(stack: PageStack | undefined, values: FormValues): ElementContent {
  return [
    objectField("Object", stack?.status.objects ?? [], values),
    field("For (up to 7d)", "for", values.for ?? "2h"),
    stack?.status.hotfixes &&
      html.label(
        { class: "check" },
        html.input({ type: "checkbox", name: "end", value: "true" }),
        "End its hot-fix instead, which reverts the edits",
      ),
  ];
}

/** Links to the plans for the other good commits. */
function renderTargets(
  stack: PageStack | undefined,
  path: string,
  to: string | undefined,
): ElementContent {
  const links = parseRollouts(stack?.rollouts)
    .filter((each) => isGoodRollout(each) && ![stack?.status.revision, to].includes(each.commit))
    .map(({ commit, subject }) =>
      html.li(html.a({ href: `${path}?to=${commit}` }, `${shortCommit(commit)} ${subject}`)),
    );
  // Without `to`, the first is the one that the plan shows.
  return links.length <= (to === undefined ? 1 : 0)
    ? undefined
    : html.details(html.summary("Choose the commit"), html.ul(links));
}

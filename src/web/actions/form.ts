import { stackPath } from "../../agent/runtime/page-paths.ts";
import type { Action } from "../../core/config/access/verbs.ts";
import { uniqueBy } from "../../core/model/base/collections.ts";
import { timeText } from "../../core/model/base/time.ts";
import type { PlanBlock } from "../../core/report/diff/plan-blocks.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { adviseAgainstRollback } from "../../core/report/steps/failures.ts";
import { parseRollouts } from "../../core/state/records/rollout-history.ts";
import { findConfirmation } from "../../core/state/status/actions.ts";
import { changeOf, nameRollout } from "../../core/state/status/named-commit.ts";
import { OTHER_TEAM } from "../../core/state/status/other-team.ts";
import { listFailedHooks } from "../../core/state/status/status-predicates.ts";
import type { ActionRequest, ActionResult } from "../../ports/stack-actions.ts";
import { hint } from "../html/elements.ts";
import { type ElementContent, element, joinWith, type PageNode } from "../html/node.ts";
import { renderPlanBlocks } from "../html/plan.ts";
import { sentence } from "../html/sentence.ts";
import { html } from "../html/tags.ts";
import type { WebResponse } from "../http/response.ts";
import type { Visit } from "../http/route-table.ts";
import { canHotfix, findResumedRollback, labelOf, listRestartable } from "../views/actions.ts";
import { commitLink } from "../views/forge-links.ts";
import { renderHeader } from "../views/header.ts";
import { htmlReply } from "../views/reply.ts";
import { stackLink } from "../views/route.ts";

const EFFECTS: Readonly<Record<Action, string>> = {
  sync: "Applies the newest commit now.",
  rollback:
    "Returns to an earlier commit, until Git changes what went back, or you resume the stack.",
  suspend: "Stops all writes to the stack and its children, including reverts of drift.",
  resume: "Ends the suspension or, if there is none, the rollback.",
  hotfix: "Lets manual edits of one object stay live for a while.",
  restart: "Replaces the pods of one workload. It applies no change from Git.",
  retry: "Runs the failed hooks and tests again, and no completed one.",
  fetch: "Looks for a new commit now.",
  confirm: "Allows the deletions or the older commit that Lockstep holds back.",
};

type FormValues = Partial<
  Pick<
    ActionRequest,
    "reason" | "to" | "until" | "object" | "for" | "end" | "prune" | "allowDowngrade"
  >
> & {
  /** The objects not to offer. */
  readonly denied?: readonly string[];
};

type Fields = (stack: PageStack | undefined, values: FormValues) => ElementContent;

/** The fields that a form has besides the reason. */
const FIELDS: Readonly<Partial<Record<Action, Fields>>> = {
  suspend: (_, { until }) => field("Until (such as 2h; empty for no end)", "until", until),
  rollback: renderDowngradeField,
  hotfix: renderHotfixFields,
  restart: (stack, values) => objectField("Workload", stack ? listRestartable(stack) : [], values),
  retry: renderFailedHooks,
};

/** The actions on one object must not read as if they were on the whole stack. */
const SUBMIT_LABELS: Readonly<Partial<Record<Action, string>>> = {
  hotfix: "Hot-fix the object",
  restart: "Restart the workload",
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
  const { effect, isRisky, title, warning } = describeAction(verb, name, stack);
  const path = `${stackPath(name)}/${verb}`;
  const { outcome = "planned", commit, consent, plan, message = "" } = result ?? {};
  const form = html.form(
    { method: "post", action: `/api${path}` },
    renderHiddenFields(plan, values),
    FIELDS[verb]?.(stack, values),
    field("Reason", "reason", values.reason),
    consent &&
      html.label({ class: "check" }, html.input({ type: "checkbox", required: "" }), consent),
    html.div(
      { class: "form-buttons" },
      html.button(
        { class: submitClassOf(isRisky, result) },
        submitLabelOf(verb, values, stack) ?? title,
      ),
      html.a({ class: "button", href: stackPath(name) }, "Cancel"),
    ),
  );
  return htmlReply(
    visit,
    { title },
    renderHeader({ trail: [stackLink(name)], title }),
    html.section(
      { class: "form" },
      outcome === "done"
        ? html.p({ class: "request", "data-tone": "good" }, html.strong("Done."))
        : hint(effect),
      warning,
      verb === "rollback" && renderTargets(stack, path, values.to, outcome === "refused"),
      outcome === "plan-changed" &&
        html.p(
          { class: "problem", role: "alert" },
          "Nothing was done, because the plan has changed. This is the new one.",
        ),
      message &&
        html.div(
          { class: plan || outcome === "done" ? "plan" : "problem" },
          renderPlanBlocks(blocksOf(result, name), name),
        ),
      renderDowngradeLink(result, path, values),
      ["done", "refused"].includes(outcome) ? renderWayBack(name, commit) : form,
    ),
  );
}

function renderHiddenFields(plan: string | undefined, { prune, to }: FormValues): ElementContent {
  return Object.entries({ plan, to, prune: prune?.toString() }).map(
    ([name, value]) => value && html.input({ type: "hidden", name, value }),
  );
}

/** A risky action has no main button, in its form either. */
function describeAction(
  verb: Action,
  name: string,
  stack: PageStack | undefined,
): Record<"title" | "effect", string> & { isRisky: boolean; warning?: ElementContent } {
  const label = labelOf(verb, stack);
  if (verb === "resume" && stack && findResumedRollback(stack)) {
    return {
      title: label,
      effect: "To deploy a fix instead, push it. That ends the rollback too.",
      isRisky: true,
    };
  }
  const advice = verb === "rollback" && stack ? adviseAgainstRollback(stack.status) : undefined;
  const warning = verb === "suspend" ? describeSuspensionInForce(stack) : advice;
  return {
    title: verb === "fetch" ? label : `${label} ${name}`,
    effect: EFFECTS[verb],
    isRisky: ["confirm", "resume", "retry"].includes(verb) || advice !== undefined,
    warning: warning && html.p({ class: "request", "data-tone": "held" }, sentence(warning)),
  };
}

function describeSuspensionInForce(stack: PageStack | undefined): string | undefined {
  const { suspended } = stack?.status ?? {};
  // A `manual` suspension only means that the stack waits for an approval.
  if (suspended === undefined || suspended.manual === true) return undefined;
  const { reason, until } = suspended;
  const end = until === "" ? "resumed" : timeText(until);
  return `already suspended until ${end}${reason === "" ? "" : `: ${reason}`}. To shorten that, you need the verb resume`;
}

/** A message without a plan is drawn line by line, without the stack's name in front. */
function blocksOf(result: ActionResult | undefined, name: string): readonly PlanBlock[] {
  const { blocks, message = "" } = result ?? {};
  const lines = message.split("\n");
  return (
    blocks ??
    lines.map((line) => ({
      text: line.startsWith(`${name}: `) ? line.slice(name.length + 2) : line,
    }))
  );
}

/** A line that is withheld from the visitor may be a warning too. */
function submitClassOf(isRisky: boolean, result: ActionResult | undefined): string {
  const { blocks = [], message = "" } = result ?? {};
  const hasWarning = blocks.some((each) => !("step" in each) && each.isWarning === true);
  return isRisky || hasWarning || message.includes(OTHER_TEAM) ? "button" : "button primary";
}

function submitLabelOf(
  verb: Action,
  { end, prune }: FormValues,
  stack: PageStack | undefined,
): string | undefined {
  if (verb === "confirm" && stack && deletesObjects(stack)) return "Delete the objects";
  if (prune === true) return "Approve and prune";
  return verb === "hotfix" && end === true ? "End the hot-fix" : SUBMIT_LABELS[verb];
}

function deletesObjects({ status }: PageStack): boolean {
  const isAsked = status.orphans.some(({ confirm }) => confirm !== undefined);
  return isAsked && findConfirmation(status)?.kind === "prune";
}

function renderWayBack(stack: string, commit: string | undefined): PageNode {
  const lead = commit === undefined ? "Go" : ["Follow ", commitLink(commit), ", or go"];
  return html.p(lead, " back to ", stackLink(stack), ".");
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
  const isChosen = objects.length === 1 || objects.some(({ id }) => id === values.object);
  const prompt = !isChosen && element("option", { value: "" }, "Choose one");
  return html.label(label, element("select", { name: "object", required: "" }, prompt, options));
}

function renderDowngradeLink(
  result: ActionResult | undefined,
  path: string,
  { to }: FormValues,
): ElementContent {
  if (result?.keepsData !== true) return undefined;
  const query = new URLSearchParams({ ...(to && { to }), allowDowngrade: "true" });
  return html.p(html.a({ href: `${path}?${query.toString()}` }, "Plan it with the downgrades"));
}

/** The plan's digest covers this field, so the form does nothing without it. */
function renderDowngradeField(_: unknown, { allowDowngrade }: FormValues): ElementContent {
  return (
    allowDowngrade === true &&
    html.label(
      { class: "check" },
      html.input({ type: "checkbox", name: "allowDowngrade", value: "true", required: "" }),
      "Downgrade workloads on their data, which may damage it",
    )
  );
}

function renderFailedHooks(stack: PageStack | undefined): ElementContent {
  const ids = (stack ? listFailedHooks(stack.status) : []).map((id) => html.code(id));
  return ids.length > 0 && html.p("Failed: ", joinWith(", ", ids));
}

function renderHotfixFields(stack: PageStack | undefined, values: FormValues): ElementContent {
  const objects = (stack?.status.objects ?? []).filter(
    (each) => canHotfix(each) && values.denied?.includes(each.id) !== true,
  );
  if (values.end === true) {
    return [
      html.input({ type: "hidden", name: "end", value: "true" }),
      html.input({ type: "hidden", name: "object", value: values.object }),
      html.p("Ending the hot-fix of ", html.code(values.object), " reverts its edits."),
    ];
  }
  return [
    objectField("Object", objects, values),
    field("For (up to 7d)", "for", values.for ?? "2h"),
    stack?.status.hotfixes &&
      html.label(
        { class: "check" },
        html.input({ type: "checkbox", name: "end", value: "true" }),
        "End its hot-fix instead, which reverts the edits",
      ),
  ];
}

/** Links to the plans for the other good commits. Without a plan, they are the only way on. */
function renderTargets(
  stack: PageStack | undefined,
  path: string,
  to: string | undefined,
  isRefused: boolean,
): ElementContent {
  const records = parseRollouts(stack?.rollouts);
  const excluded = [records[0]?.commit, stack?.status.rollback?.from, to];
  const good = records.filter(
    ({ commit, outcome }) => outcome === "succeeded" && !excluded.includes(commit),
  );
  const links = uniqueBy(good, ({ commit }) => commit).map((each) =>
    html.li(
      html.a(
        { href: `${path}?to=${each.commit}` },
        `${nameRollout(each)} ${changeOf(each).subject}`,
      ),
    ),
  );
  // Without `to`, the first is the one that the plan shows.
  return links.length <= (to === undefined && !isRefused ? 1 : 0)
    ? undefined
    : html.details(
        { open: isRefused ? "" : undefined },
        html.summary("Choose the commit"),
        html.ul(links),
      );
}

import { describeRef, followsBranch } from "../../core/config/git/ref.ts";
import { countText, shortCommit } from "../../core/model/base/text.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import type { ObjectStatus } from "../../core/state/status/status-document.ts";
import { elementId, hint, statusLink } from "../html/elements.ts";
import { icon } from "../html/icon.ts";
import { element, joinWithSpaces, type PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";
import { appearanceOf, type ObjectGroup, phasesOf } from "./appearance.ts";
import { renderCard } from "./card.ts";
import type { StackContext } from "./stack-context.ts";

/** If there are more ready objects than this, the page initially hides them. */
const SHOWN_READY_MAX = 60;

const GROUPS = [
  { group: "stalled", label: "Stalled", icon: "cross" },
  { group: "held", label: "Held", icon: "pause" },
  { group: "moving", label: "In progress", icon: "rolling" },
  { group: "ready", label: "Ready", icon: "ready" },
] as const;

/** A stack's objects, or why none can be shown. */
export function renderObjects(context: StackContext): PageNode | undefined {
  const { children, notEnforcing, objects, refusals } = context.stack.status;
  if (notEnforcing !== undefined) {
    return emptyNote(
      "Not syncing",
      "Lockstep cannot compare the cluster with Git, so the state of the objects is unknown and drift is not reverted. It keeps retrying.",
    );
  }
  // If the stack failed before its first pass, the list of errors (`refusals`) already explains why
  // there are no objects.
  if (context.stack.lastPassAt === "" && objects.length === 0 && refusals.length > 0) {
    return undefined;
  }
  if (objects.length === 0 && (children?.total ?? 0) > 0) return undefined;
  if (objects.length === 0 && context.stack.hasHiddenChildren === true) {
    return emptyNote("No objects of its own", "It declares child stacks that you may not see.");
  }
  return objects.length === 0 ? renderNoObjects(context.stack) : renderBoard(context);
}

/** Explains why the stack has no objects, and what to do. */
function renderNoObjects({ status, source, lastPassAt, isManual }: PageStack): PageNode {
  const when = isManual === true ? "after an approval" : "automatically";
  const pathText = source.path === "." ? "" : ` under ${source.path}`;
  if (lastPassAt === "") {
    return emptyNote(
      "Loading",
      `Lockstep is fetching ${describeRef(source)} of ${source.url} and listing the objects in the cluster. They appear here when both are done.`,
    );
  }
  if (status.window !== undefined && status.revision === "") {
    return emptyNote("No active commit yet", "The first rollout begins when the window opens.");
  }
  if (status.revision === "") {
    return emptyNote(
      "No active commit yet",
      status.tip === ""
        ? `No commit of ${describeRef(source)} of ${source.url} has been read yet.`
        : "The latest commit is not applied because of the errors above.",
    );
  }
  const advice = followsBranch(source)
    ? `Add a YAML file, commit it and push it to branch ${source.branch}; Lockstep applies it ${when}.`
    : "Check source.path in the configuration.";
  return emptyNote(
    "No objects",
    `Commit ${shortCommit(status.revision)} has no manifests${pathText}. ${advice}`,
  );
}

function emptyNote(title: string, text: string): PageNode {
  return html.section({ class: "empty" }, html.h3(title), html.p(text));
}

/** A row for each of a stack's objects, with a search box and a checkbox per group. */
function renderBoard(context: StackContext): PageNode {
  const { name: stackName, objects } = context.stack.status;
  // In a very large stack, only some objects get a card.
  const visibleObjects = objects.filter(({ id }) => context.cardIdOf(id) !== undefined);
  const hiddenCount = objects.length - visibleObjects.length;
  const readyCount = visibleObjects.filter((each) => appearanceOf(each).group === "ready").length;
  return html.section(
    { class: "objects" },
    html.div(
      { class: "toolbar" },
      html.h3("Objects"),
      renderGroupToggles(context.stack.status),
      renderFilter(stackName),
    ),
    html.ul(
      { id: elementId("board", stackName), class: "cards" },
      sortByUrgency(visibleObjects).map((object) => renderCard(object, context)),
    ),
    readyCount > 0 && html.p({ class: "hidden-ready hint" }, `${readyCount} ready, not shown`),
    hiddenCount > 0 && hint(`${countText(hiddenCount, "object")} not shown; see `, statusLink()),
  );
}

function renderGroupToggles({ approval, name: stackName, objects }: PageStack["status"]): PageNode {
  const labels: Partial<Record<ObjectGroup, string>> = approval ? { moving: "Waiting" } : {};
  const groups = Map.groupBy(objects, (object) => appearanceOf(object).group);
  function countOf(group: ObjectGroup): number {
    return groups.get(group)?.length ?? 0;
  }
  return element(
    "fieldset",
    { id: elementId("switches", stackName), class: "switches" },
    // The class `unseen` shows text to screen readers only.
    element("legend", { class: "unseen" }, "Show objects that are"),
    GROUPS.map(({ group, label, icon: iconName }) =>
      html.label(
        {
          class: "switch",
          title: phasesOf(group),
          "data-group": group,
          "data-count": String(countOf(group)),
        },
        html.input({
          type: "checkbox",
          class: `show-${group}`,
          checked: group !== "ready" || countOf(group) <= SHOWN_READY_MAX ? "" : undefined,
        }),
        icon(iconName),
        joinWithSpaces(html.span(labels[group] ?? label), element("b", {}, String(countOf(group)))),
      ),
    ),
  );
}

/** Renders the search box. It needs the script, and is hidden until the script runs. */
function renderFilter(stackName: string): PageNode {
  return html.div(
    { id: elementId("filter", stackName), class: "filter" },
    html.label(
      html.span({ class: "unseen" }, `Filter the objects of ${stackName}`),
      html.input({
        type: "search",
        placeholder: "Filter: name, kind, phase, version",
        autocomplete: "off",
        spellcheck: "false",
      }),
    ),
    element("output", { class: "matches", "data-script": "" }),
  );
}

/** Problems come first, in the order of the rollout. Of the ready objects, workloads come first. */
function sortByUrgency(objects: readonly ObjectStatus[]): readonly ObjectStatus[] {
  const groups = Map.groupBy(
    objects.toSorted((a, b) => a.tier - b.tier),
    (each) => {
      const { group } = appearanceOf(each);
      return group === "ready" && each.version.declared !== null ? "workload" : group;
    },
  );
  return (["stalled", "moving", "held", "workload", "ready"] as const).flatMap(
    (each) => groups.get(each) ?? [],
  );
}

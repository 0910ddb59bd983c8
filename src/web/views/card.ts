import { objectLogPath, objectPath } from "../../agent/runtime/page-paths.ts";
import { joinSentences } from "../../core/model/base/sentences.ts";
import { parseObjectId } from "../../core/model/object/object-id.ts";
import { diffLines } from "../../core/report/diff/lines.ts";
import { heldSentence } from "../../core/report/messages/blockers.ts";
import { explainInferredWait } from "../../core/report/messages/calls.ts";
import { explainUnmanagedPaths } from "../../core/report/messages/drift.ts";
import { explainMode } from "../../core/report/messages/stack-state.ts";
import { explainDisruptions } from "../../core/rollout/crashes/disruptions.ts";
import { describeOrigin, isInferred } from "../../core/rollout/graph/model/origin.ts";
import { reasonLabel } from "../../core/rollout/stall-reasons.ts";
import { STACK_ORIGIN } from "../../core/rollout/verdict.ts";
import { OTHER_TEAM } from "../../core/state/status/other-team.ts";
import type {
  BlockerStatus,
  ConditionStatus,
  ObjectStatus,
} from "../../core/state/status/status-document.ts";
import { describeVersion } from "../../core/state/wording/objects.ts";
import { renderDiff } from "../html/diff.ts";
import { ago, timeElement } from "../html/elements.ts";
import { type IconName, icon } from "../html/icon.ts";
import { type ElementContent, joinWith, joinWithSpaces, type PageNode } from "../html/node.ts";
import { sentence } from "../html/sentence.ts";
import { html } from "../html/tags.ts";
import { appearanceOf, stateLabelOf } from "./appearance.ts";
import { renderCause, renderEvent, withoutHeadFacts } from "./failures.ts";
import { commitLink } from "./forge-links.ts";
import { mayReadLogs } from "./kubectl.ts";
import { countReady, renderPodTree } from "./pods.ts";
import { type EdgeView, objectLink, type StackContext } from "./stack-context.ts";

/** The most entries in a card's "Depends on" or "Required by" list. */
const LISTED_EDGES_MAX = 12;
const BLOCKERS_MAX = 8;

const DIFF_LINES_MAX = 40;
/** The most pods of one owner on a card. */
const PODS_MAX = 3;
/** In a stack with more objects, a ready object shows its pods only on its own page. */
const OBJECTS_WITH_PODS_MAX = 200;

/** An object's card: its phase, versions and blockers, with details in a collapsed section. */
export function renderCard(object: ObjectStatus, context: StackContext): PageNode {
  const appearance = appearanceOf(object);
  const { name, where } = describeId(object.id, context);
  const version = describeVersion(object, context.stack.status.rollback !== undefined);
  const { inspect, status } = context.stack;
  const groups = inspect?.(object.id)?.groups ?? [];
  const readyCount = countReady(groups.flatMap(({ pods }) => pods));
  const hasTree = appearance.group !== "ready" || status.objects.length <= OBJECTS_WITH_PODS_MAX;
  const linkText = groups.length === 0 ? "Events and manifest" : "Pods, Events and manifest";
  const below = [
    hasTree &&
      renderPodTree(groups, PODS_MAX, ({ namespace, name: pod }) =>
        mayReadLogs(context.stack, namespace)
          ? objectLogPath(status.name, object.id, { namespace, pod })
          : undefined,
      ),
    html.a({ class: "card-link", href: objectPath(status.name, object.id) }, linkText),
  ];
  // A held object's own pods are not what holds it.
  const isExpanded =
    appearance.group === "stalled" || (appearance.group === "moving" && groups.length > 0);
  return html.li(
    {
      id: context.cardIdOf(object.id),
      class: "card",
      "data-group": appearance.group,
      // The text that the search box matches against.
      "data-text": `${object.id} ${appearance.label} ${object.phase} ${version}`.toLowerCase(),
    },
    html.details(
      html.summary(
        html.span({ class: "card-icon" }, icon(appearance.icon)),
        joinWithSpaces(
          cardLine(
            "card-line",
            html.span({ class: "card-name" }, name),
            html.span({ class: "card-phase" }, stateLabelOf(object)),
          ),
          cardLine(
            "card-line card-facts",
            html.span({ class: "card-where" }, where),
            version !== "" && html.span({ class: "card-version" }, version),
          ),
          readyCount && cardLine("card-pods", readyCount),
        ),
      ),
      !isExpanded && below,
      renderDetails(object, context),
    ),
    renderNotes(withoutHeadFacts(object, context), context),
    isExpanded && below,
  );
}

/** Splits an object id for display. An id that does not parse is used as the name. */
function describeId(id: string, context: StackContext): Record<"name" | "where", string> {
  const parsed = parseObjectId(id);
  if (parsed === undefined) return { name: id, where: "" };
  const [kind = parsed.kind] = context.name(id).split("/");
  return { name: parsed.name, where: parsed.namespace ? `${kind} in ${parsed.namespace}` : kind };
}

function cardLine(className: string, ...parts: readonly ElementContent[]): PageNode {
  return html.span({ class: className }, joinWithSpaces(...parts));
}

/** The notes that are visible while the card is collapsed. */
export function renderNotes(object: ObjectStatus, context: StackContext): ElementContent {
  const { blockers, conditions, cause, disruptions, takesOver = [], warning } = object;
  const modeText = explainMode(object);
  const unmanagedPathsText = explainUnmanagedPaths(object);
  const omittedCount = blockers.length - BLOCKERS_MAX;
  const list = html.ul(
    { class: "notes" },
    cause && note("cross", "bad", renderCause(object, context.stack)),
    blockers.slice(0, BLOCKERS_MAX).map((each) => renderBlocker(each, context)),
    omittedCount > 0 && note("alert", "quiet", `and ${omittedCount} more blockers`),
    modeText !== undefined && note("alert", "quiet", sentence(modeText)),
    conditions.map(renderCondition),
    warning && note("alert", "held", renderEvent(warning)),
    disruptions &&
      note(
        "alert",
        "quiet",
        sentence(explainDisruptions(disruptions)),
        smallDetails(ago(disruptions.lastAt)),
      ),
    takesOver.length > 0 && note("drift", "drift", `Taken over from ${takesOver.join(", ")}.`),
    unmanagedPathsText !== "" && note("drift", "drift", unmanagedPathsText),
  );
  return list.children.length > 0 && list;
}

function renderBlocker(blocker: BlockerStatus, context: StackContext): PageNode {
  const { reason, since, to } = blocker;
  const { cause } = context.failures.find(({ id }) => id === to) ?? {};
  // The blocker would repeat its target's error.
  const text =
    cause && reason === "Stalled"
      ? [
          "waits for ",
          objectLink(context, to),
          joinSentences([`, which ${reasonLabel(cause.reason)}`, explainInferredWait(blocker)]),
        ]
      : heldSentence(blocker, (id) => objectLink(context, id));
  return note("pause", "held", html.span({ title: reason }, sentence(text)), renderDuration(since));
}

function renderDuration(since: string): ElementContent {
  return since !== "" && smallDetails(["(for ", timeElement(since), ")"]);
}

function renderCondition({ type, since, message }: ConditionStatus): PageNode {
  const words = type.replaceAll(/\B[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
  const what = message === "" ? words : `${words}: ${message}`;
  const isDrift = type === "Drifted" || type === "Contested";
  const content = [sentence(what), renderDuration(since)];
  return isDrift ? note("drift", "drift", content) : note("alert", "quiet", content);
}

/** One line of a card's notes. `tone` selects the colour, where `quiet` is neutral. */
function note(iconName: IconName, tone: string, ...content: readonly ElementContent[]): PageNode {
  return html.li({ "data-tone": tone }, icon(iconName), html.span({ class: "note-text" }, content));
}

/** Secondary details after a sentence, separated by dots. */
function smallDetails(...parts: readonly ElementContent[]): ElementContent {
  return [" ", html.small(joinWith(" · ", parts))];
}

export function renderDetails(object: ObjectStatus, context: StackContext): PageNode {
  const { id, appliedRevision } = object;
  return html.dl(
    { class: "more" },
    definition("Object", html.code(id)),
    definition("Phase", appearanceOf(object).label),
    definition("Applied commit", appliedRevision === "" ? "never" : commitLink(appliedRevision)),
    diffDefinition(object),
    edgesDefinition(
      "Depends on",
      [...listStackTargets(object, context), ...context.targetsOf(id)],
      context,
    ),
    edgesDefinition("Required by", context.dependentsOf(id), context),
  );
}

/** Every object depends on the stacks of `dependsOn`. A blocker may name one that the list lacks. */
function listStackTargets(
  { blockers }: ObjectStatus,
  { stack }: StackContext,
): readonly EdgeView[] {
  const ids = new Set([
    ...(stack.dependsOn ?? []).map((name) => (name === OTHER_TEAM ? name : `Stack/${name}`)),
    ...blockers.filter(({ origin }) => origin === STACK_ORIGIN).map(({ to }) => to),
  ]);
  return [...ids].map((id) => ({ id, gate: "rolled-out", origin: STACK_ORIGIN }));
}

function diffDefinition({ diff }: ObjectStatus): ElementContent {
  if (diff === undefined || diff.fields.length === 0) return undefined;
  const lines = renderDiff(diffLines(diff.fields, DIFF_LINES_MAX));
  return [html.dt({ class: "wide" }, "Pending change"), html.dd({ class: "wide" }, lines)];
}

function definition(term: string, ...content: readonly ElementContent[]): ElementContent {
  return [html.dt(term), html.dd(content)];
}

/** Lists an object's dependencies or dependents, each with its gate and origin. */
function edgesDefinition(
  term: string,
  edges: readonly EdgeView[],
  context: StackContext,
): ElementContent {
  if (edges.length === 0) return definition(term, "nothing");
  const items = edges
    .slice(0, LISTED_EDGES_MAX)
    .map((edge) =>
      html.li(
        objectLink(context, edge.id),
        smallDetails(describeEffect(edge), describeOrigin(edge.origin)),
      ),
    );
  const omittedCount = edges.length - LISTED_EDGES_MAX;
  const more = omittedCount > 0 && html.li(`and ${omittedCount} more`);
  return [html.dt({ class: "wide" }, term), html.dd({ class: "wide" }, html.ul(items, more))];
}

function describeEffect(edge: EdgeView): string {
  if (!isInferred(edge)) return `gate ${edge.gate}`;
  return edge.informational === true ? "goes together" : "orders a release";
}

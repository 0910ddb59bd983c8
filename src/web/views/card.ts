import { parseObjectId } from "../../core/model/object/object-id.ts";
import { diffLines } from "../../core/report/diff/lines.ts";
import type {
  BlockerStatus,
  ConditionStatus,
  ObjectStatus,
} from "../../core/report/documents/status-document.ts";
import { explainCause, heldSentence } from "../../core/report/messages/blockers.ts";
import { explainUnmanagedPaths } from "../../core/report/messages/drift.ts";
import { describeVersion } from "../../core/report/messages/objects.ts";
import { explainMode } from "../../core/report/messages/stack-state.ts";
import { timeElement } from "../html/elements.ts";
import { type IconName, icon } from "../html/icon.ts";
import {
  type ElementContent,
  element,
  joinWith,
  joinWithSpaces,
  type PageNode,
} from "../html/node.ts";
import { appearanceOf } from "./appearance.ts";
import { commitLink } from "./forge-links.ts";
import { countReady, renderPodTree } from "./pods.ts";
import { objectPath } from "./route.ts";
import { type EdgeView, objectLink, type StackContext } from "./stack-context.ts";

/** The most entries in a card's "Depends on" or "Required by" list. */
const LISTED_EDGES_MAX = 12;
/** The most lines that are drawn from a card to its targets. */
const DRAWN_EDGES_MAX = 150;
const BLOCKERS_MAX = 8;

const DIFF_LINES_MAX = 40;
/** The most pods of one owner on a card. */
const PODS_MAX = 3;
/** In a stack with more objects, a ready object shows its pods only on its own page. */
const OBJECTS_WITH_PODS_MAX = 200;

/** An object's card: its phase, versions and blockers, with details in a collapsed section. */
export function renderCard(object: ObjectStatus, context: StackContext): PageNode {
  const appearance = appearanceOf(object);
  const { kind, name, namespace } = displayPartsOf(object.id, context);
  const version = describeVersion(object, context.stack.status.rollback !== undefined);
  const { inspect, status } = context.stack;
  const groups = inspect?.(object.id)?.groups ?? [];
  const readyCount = countReady(groups.flatMap(({ pods }) => pods));
  const hasTree = appearance.group !== "ready" || status.objects.length <= OBJECTS_WITH_PODS_MAX;
  const linkText = groups.length === 0 ? "Events and manifest" : "Pods, Events and manifest";
  const below = [
    hasTree ? renderPodTree(groups, PODS_MAX) : undefined,
    element("a", { class: "card-link", href: objectPath(status.name, object.id) }, linkText),
  ];
  // A held object's own pods are not what holds it.
  const isExpanded =
    appearance.group === "stalled" || (appearance.group === "moving" && groups.length > 0);
  return element(
    "li",
    {
      id: context.cardIdOf(object.id),
      class: "card",
      "data-group": appearance.group,
      // The text that the search box matches against.
      "data-text": `${object.id} ${appearance.label} ${object.phase} ${version}`.toLowerCase(),
      "data-targets": targetCardIds(object, context),
    },
    element(
      "details",
      {},
      element(
        "summary",
        {},
        element("span", { class: "card-icon" }, icon(appearance.icon)),
        joinWithSpaces(
          element(
            "span",
            { class: "card-line" },
            joinWithSpaces(
              element("span", { class: "card-name" }, name),
              element("span", { class: "card-phase" }, appearance.label),
            ),
          ),
          element(
            "span",
            { class: "card-line card-facts" },
            joinWithSpaces(
              element("span", {}, namespace === "" ? kind : `${kind} in ${namespace}`),
              version === "" ? undefined : element("span", { class: "card-version" }, version),
            ),
          ),
          readyCount && element("span", { class: "card-line card-facts" }, readyCount),
        ),
      ),
      isExpanded ? undefined : below,
      renderDetails(object, context),
    ),
    renderNotes(object, context),
    isExpanded ? below : undefined,
  );
}

/** Splits an object id for display. An id that does not parse is used as the name. */
function displayPartsOf(
  id: string,
  context: StackContext,
): { readonly kind: string; readonly name: string; readonly namespace: string } {
  const parsed = parseObjectId(id);
  if (parsed === undefined) return { kind: "", name: id, namespace: "" };
  const [kind = parsed.kind] = context.name(id).split("/");
  return { kind, name: parsed.name, namespace: parsed.namespace };
}

/** The card ids of the object's targets, separated by spaces. The script draws lines to them. */
function targetCardIds({ id, blockers }: ObjectStatus, context: StackContext): string | undefined {
  const targets = [...context.targetsOf(id), ...blockers.map(({ to }) => ({ id: to }))];
  const cardIds = new Set(targets.flatMap((each) => context.cardIdOf(each.id) ?? []));
  return cardIds.size === 0 ? undefined : [...cardIds].slice(0, DRAWN_EDGES_MAX).join(" ");
}

/** The notes that are visible while the card is collapsed. */
export function renderNotes(object: ObjectStatus, context: StackContext): ElementContent {
  const { blockers, conditions, cause, takesOver = [], warning } = object;
  const modeText = explainMode(object);
  const unmanagedPathsText = explainUnmanagedPaths(object);
  const notes = [
    ...(cause === undefined ? [] : [note("cross", "bad", explainCause(cause))]),
    ...blockers.slice(0, BLOCKERS_MAX).map((each) => renderBlocker(each, context)),
    ...omittedCountNote(blockers.length - BLOCKERS_MAX, "blockers"),
    ...(modeText === undefined ? [] : [note("alert", "quiet", modeText)]),
    ...conditions.map(renderCondition),
    ...(warning === undefined ? [] : [renderWarning(warning)]),
    ...(takesOver.length === 0
      ? []
      : [note("drift", "drift", `taken over from ${takesOver.join(", ")}`)]),
    ...(unmanagedPathsText === "" ? [] : [note("drift", "drift", unmanagedPathsText)]),
  ];
  return notes.length === 0 ? undefined : element("ul", { class: "notes" }, notes);
}

function renderBlocker(blocker: BlockerStatus, context: StackContext): PageNode {
  const { reason, since } = blocker;
  const sentence = heldSentence(blocker, (id) => objectLink(context, id));
  return note("pause", "held", [...sentence, smallDetails([reason, ...ageOf(since)])]);
}

function renderCondition({ type, since, message }: ConditionStatus): PageNode {
  const what = message === "" ? type : `${type}: ${message}`;
  const isDrift = type === "Drifted" || type === "Contested";
  const appearance: readonly [IconName, string] = isDrift ? ["drift", "drift"] : ["alert", "quiet"];
  return note(appearance[0], appearance[1], [what, smallDetails(ageOf(since))]);
}

function renderWarning({ at, reason, message }: NonNullable<ObjectStatus["warning"]>): PageNode {
  return note(
    "alert",
    "held",
    reason && `${reason}: `,
    message,
    smallDetails(at === "" ? [] : [[timeElement(at), " ago"]]),
  );
}

function ageOf(since: string): readonly ElementContent[] {
  return since === "" ? [] : [timeElement(since)];
}

/** One line of a card's notes. `tone` selects the colour, where `quiet` is neutral. */
function note(iconName: IconName, tone: string, ...content: readonly ElementContent[]): PageNode {
  return element(
    "li",
    { "data-tone": tone },
    icon(iconName),
    element("span", { class: "note-text" }, content),
  );
}

function omittedCountNote(count: number, what: string): readonly PageNode[] {
  return count <= 0 ? [] : [note("alert", "quiet", `and ${count} more ${what}`)];
}

/** Secondary details after a sentence, separated by dots. */
function smallDetails(parts: readonly ElementContent[]): ElementContent {
  if (parts.length === 0) return undefined;
  return [" ", element("small", {}, joinWith(" · ", parts))];
}

export function renderDetails(
  object: ObjectStatus,
  context: StackContext,
  diffLinesMax = DIFF_LINES_MAX,
): PageNode {
  const { id, appliedRevision } = object;
  return element(
    "dl",
    { class: "more" },
    definition("Object", element("code", {}, id)),
    definition("Phase", appearanceOf(object).label),
    definition(
      "Applied commit",
      appliedRevision === "" ? "never" : commitLink(context.stack, appliedRevision),
    ),
    diffDefinition(object, diffLinesMax),
    edgesDefinition("Depends on", context.targetsOf(id), context),
    edgesDefinition("Required by", context.dependentsOf(id), context),
  );
}

function diffDefinition({ diff }: ObjectStatus, linesMax: number): ElementContent {
  if (diff === undefined || diff.fields.length === 0) return undefined;
  const lines = diffLines(diff.fields, linesMax).map((line) =>
    element("code", { "data-sign": line.charAt(0) }, line),
  );
  return [
    element("dt", { class: "wide" }, "Pending change"),
    element("dd", { class: "wide diff" }, lines),
  ];
}

function definition(term: string, ...content: readonly ElementContent[]): ElementContent {
  return [element("dt", {}, term), element("dd", {}, content)];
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
    .map(({ id, gate, origin }) =>
      element("li", {}, objectLink(context, id), smallDetails([gate, origin])),
    );
  const omittedCount = edges.length - LISTED_EDGES_MAX;
  const more = omittedCount <= 0 ? undefined : element("li", {}, `and ${omittedCount} more`);
  return [
    element("dt", { class: "wide" }, term),
    element("dd", { class: "wide" }, element("ul", {}, items, more)),
  ];
}

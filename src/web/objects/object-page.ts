import { objectPath } from "../../agent/runtime/page-paths.ts";
import { Memos } from "../../core/model/base/memoize.ts";
import { diffLines } from "../../core/report/diff/lines.ts";
import type { Inspection } from "../../core/report/inspection.ts";
import { withoutListedConditions } from "../../core/state/wording/objects.ts";
import { renderDiff, renderText } from "../html/diff.ts";
import { ago, entryDetails, entryElement, hint } from "../html/elements.ts";
import { type ElementContent, element, joinWithSpaces } from "../html/node.ts";
import { uncut } from "../html/sentence.ts";
import { html } from "../html/tags.ts";
import type { Visit } from "../http/route-table.ts";
import { appearanceOf } from "../views/appearance.ts";
import { renderDetails, renderNotes } from "../views/card.ts";
import { renderObjectDrift } from "../views/findings.ts";
import { renderObjectIncidents } from "../views/incidents.ts";
import type { PageResponse } from "../views/reply.ts";
import { createStackContext, findIncomingEdges } from "../views/stack-context.ts";
import {
  explainManifestDenial,
  explainReadError,
  type FoundObject,
  findObject,
  notFound,
  showTab,
  titledSection,
} from "./frame.ts";
import { renderAligned } from "./manifests.ts";
import { renderPods } from "./pod-table.ts";

const EVENTS_MAX = 20;
/** Kubernetes does not merge Events whose messages differ, as by the name of a refused pod. */
const ALIKE_EVENTS_MAX = 3;
const DIFF_LINES_MAX = 1_999;

/** Shows one object: its state, pods and Events, or its manifests. */
export async function showObject(visit: Visit): Promise<PageResponse> {
  const found = await findObject(visit);
  if (found === undefined) return notFound(visit);
  return visit.query.get("tab") === "manifest"
    ? showTab(visit, found, "Manifest", renderManifests(visit, found))
    : showTab(visit, found, "Summary", await renderSummary(visit, found));
}

async function renderSummary(visit: Visit, found: FoundObject): Promise<ElementContent> {
  const { stack, object, inspection } = found;
  const { stacks } = visit.visitor.read();
  const incoming = findIncomingEdges(stack, stacks, new Memos());
  const ids = new Set(stack.status.objects.map(({ id }) => id));
  const context = {
    ...createStackContext(stack, incoming),
    hrefOf: (id: string) => (ids.has(id) ? objectPath(stack.status.name, id) : undefined),
  };
  const [pods, events] = await Promise.all([
    renderPods(visit, found),
    inspection && renderEvents(inspection),
  ]);
  const notes = renderNotes(withoutListedConditions(object, stack.status), context);
  const { diff, ...withoutDiff } = object;
  const pending = diffLines(diff?.fields ?? [], DIFF_LINES_MAX);
  return html.div(
    { class: "object" },
    notes && html.div({ class: "card", "data-group": appearanceOf(object).group }, notes),
    renderObjectIncidents(stack, object, stacks),
    pending.length > 0 && titledSection("Pending change", renderDiff(pending)),
    renderObjectDrift(context, object.id),
    pods,
    html.div(
      { class: "halves" },
      events,
      titledSection(
        "Details",
        renderDetails(withoutDiff, context),
        !found.mayReadManifest && explainManifestDenial(visit, object.id),
      ),
    ),
  );
}

async function renderEvents(inspection: Inspection): Promise<ElementContent> {
  try {
    const warnings = await inspection.readWarnings();
    const alike = Map.groupBy(warnings, ({ about, reason }) => `${about} ${reason}`);
    const shown = new Set([...alike.values()].flatMap((each) => each.slice(0, ALIKE_EVENTS_MAX)));
    const entries = warnings
      .filter((each) => shown.has(each))
      .slice(0, EVENTS_MAX)
      .map(({ about, at, message, reason }) =>
        entryElement(
          { iconName: "alert", tone: "held" },
          html.p(joinWithSpaces(html.span({ class: "tag" }, reason), uncut(message))),
          entryDetails(html.span(about), html.span(ago(at))),
        ),
      );
    return titledSection(
      "Warning Events",
      entries.length === 0 ? hint("None.") : html.ul({ class: "entries" }, entries),
    );
  } catch (error) {
    return titledSection("Warning Events", hint(explainReadError(error, "list events")));
  }
}

function renderManifests(
  visit: Visit,
  { object, inspection, mayReadManifest }: FoundObject,
): ElementContent {
  if (!mayReadManifest) return explainManifestDenial(visit, object.id);
  const { git, live, diff } = inspection?.readManifests() ?? {};
  const missing =
    git === undefined ? "Git's manifest is not loaded." : "It does not exist, or cannot be read.";
  const sections = Object.entries({ "In Git": git, "In the cluster": live }).map(([title, text]) =>
    titledSection(title, text === undefined ? hint(missing) : renderText(text)),
  );
  return html.div(
    { class: "object" },
    diff && renderDifferences(diff),
    git !== undefined && live !== undefined
      ? titledSection(
          "Manifests",
          hint("Bold rows differ. Grey fields, such as defaults, are only in the cluster."),
          renderAligned(git, live),
        )
      : html.div({ class: "halves" }, sections),
  );
}

function renderDifferences(diff: readonly string[]): ElementContent {
  const legend = html.p(
    { class: "legend" },
    joinWithSpaces(element("del", {}, "- in the cluster"), element("ins", {}, "+ in Git")),
  );
  return titledSection(
    "Differences",
    diff.length === 0 ? html.p("None in the values that are shown.") : [legend, renderDiff(diff)],
    hint("Only the fields that Git sets are compared. Masked values are not."),
  );
}

import { stackPath } from "../../agent/runtime/page-paths.ts";
import {
  type FleetCluster,
  type FleetDocument,
  type ShownState,
  stateOfCluster,
} from "../../core/report/fleet/fleet.ts";
import {
  ALL_STACKS,
  type FleetCell,
  type FleetTable,
  nameShownState,
  summarizeFleet,
  tabulateFleet,
} from "../../core/report/fleet/tables.ts";
import type { PageDocument } from "../../core/report/page-document.ts";
import { ago, elementId, hint } from "../html/elements.ts";
import { type ElementContent, joinWith, joinWithSpaces, type PageNode } from "../html/node.ts";
import { sentence } from "../html/sentence.ts";
import { html } from "../html/tags.ts";
import { badge, badgeLabel, GROUP_STYLES } from "./badge.ts";
import { renderHeader } from "./header.ts";
import { withTimeLeft } from "./promotion.ts";

/** The most rows of a table. `lockstep fleet` has all. */
const ROWS_MAX = 1_000;

/** The page of the agent, and of `lockstep fleet --serve`. */
export function renderFleetSection({ lookup, stacks }: PageDocument): ElementContent {
  if (lookup?.fleet?.document.clusters.length === 0 && lookup.fleet.errors.length === 0) {
    const cause =
      stacks.length > 0 && stacks.every(({ readFleet }) => readFleet === undefined)
        ? "None of your stacks reports to a fleet."
        : "No report was found.";
    const advice = [" A stack reports once it sets ", html.code("reports.status: true"), "."];
    return renderHeader({ title: "Fleet", sentence: [cause, advice] });
  }
  return lookup?.fleet === undefined
    ? renderHeader({ title: "Fleet", sentence: "Reading the reports…" })
    : renderFleet(lookup.fleet.document, lookup.fleet.errors);
}

function renderFleet(document: FleetDocument, errors: readonly string[]): ElementContent {
  const clusters = new Map(document.clusters.map((each) => [each.name, each]));
  const failures = errors.map((each) => `The reports cannot be read: ${each}`);
  const tables = tabulateFleet(document).map((each) => renderTable(each, clusters));
  return [
    renderHeader({
      title: "Fleet",
      sentence: clusters.size > 0 && sentence(summarizeFleet(document)),
    }),
    failures.length > 0 &&
      html.section(
        { class: "faults" },
        failures.map((each) => html.p(each)),
      ),
    tables.slice(0, -1),
    // The last table is the long one.
    clusters.size > 0 && renderClusters(clusters),
    tables.at(-1),
  ];
}

type Clusters = ReadonlyMap<string, FleetCluster>;

function renderClusters(clusters: Clusters): PageNode {
  const shown = [...clusters.values()].map((each) => ({ ...each, state: stateOfCluster(each) }));
  const rows = shown.map(({ name, reportedAt, stacks, state }) => [
    clusterLink(name, clusters),
    stateBadge(state),
    state === "unknown"
      ? "–"
      : `${stacks.filter(({ verdict }) => verdict === "in-sync").length} of ${stacks.length}`,
    reportedAt === undefined ? "–" : ago(reportedAt),
  ]);
  const columns = ["Cluster", "State", "Stacks in sync", "Last report"];
  const note = "Each cluster reports through Git, so a change can take some minutes to show here.";
  return renderSection({ title: "Clusters", columns }, rows, hint(note));
}

function renderTable(table: FleetTable, clusters: Clusters): PageNode {
  const { columns, rows, title } = table;
  const cells = rows
    .slice(0, ROWS_MAX)
    .map(([first, ...others]) => [
      nameRow(first?.text, columns[0]),
      ...others.map((cell, index) =>
        cell.clusters === undefined
          ? renderCell(cell, columns[index + 1])
          : renderClusterLinks(cell, clusters, title === "Problems" ? first?.text : undefined),
      ),
    ]);
  const more = rows.length - cells.length;
  return renderSection(
    table,
    cells,
    more > 0 && hint(`${more} more. `, html.code("lockstep fleet"), " shows all."),
  );
}

function nameRow(text: string | undefined, column: string | undefined): ElementContent {
  if (column === "Wave") return `Wave ${text}`;
  return text === ALL_STACKS ? "All stacks" : text;
}

/** On a phone, each row becomes a card, whose cells are labelled by `data-label`. */
function renderSection(
  { columns, title }: Omit<FleetTable, "rows">,
  rows: readonly (readonly ElementContent[])[],
  note: ElementContent,
): PageNode {
  const head = columns.map((each) => html.th({ scope: "col" }, each));
  const body = rows.slice(0, ROWS_MAX).map(([first, ...others]) =>
    html.tr(
      html.th({ scope: "row" }, first),
      others.map((cell, index) => html.td({ "data-label": columns[index + 1] }, html.div(cell))),
    ),
  );
  return html.section(
    { id: elementId("fleet", title), class: "listing fleet" },
    html.h3(title),
    html.table({ class: "table" }, html.thead(html.tr(head)), html.tbody(body)),
    note,
  );
}

function renderCell(cell: FleetCell, column: string | undefined): ElementContent {
  const { dueAt, pullRequestUrl, runs, state, text, url } = cell;
  if (column === "Cause") return sentence(text);
  if (column === "Promotion" && text !== "–") {
    const tone = state && STATE_STYLES[state].tone;
    return html.span(
      { "data-tone": tone },
      sentence("From ", withTimeLeft(text, { dueAt, url: pullRequestUrl })),
    );
  }
  if (state === undefined) return text;
  if (runs === undefined) return stateBadge(state);
  return joinWithSpaces(
    url === undefined ? runs.text : html.a({ href: url, rel: "noreferrer" }, runs.text),
    state !== "in-sync" && stateBadge(state),
    runs.drifted > 0 && badge({ iconName: "drift", tone: "drift" }, `${runs.drifted} drifted`),
  );
}

function renderClusterLinks(
  { clusters: names = [], text }: FleetCell,
  clusters: Clusters,
  stack: string | undefined,
): ElementContent {
  const links = joinWith(
    ", ",
    names.map((each) => clusterLink(each, clusters, stack)),
  );
  return text === names.join(", ") ? links : html.details(html.summary(text), links);
}

const STATE_STYLES = {
  ...GROUP_STYLES,
  unknown: { iconName: "alert", tone: "bad" },
} as const;

function stateBadge(state: ShownState): PageNode {
  return badge(STATE_STYLES[state], badgeLabel(nameShownState(state)));
}

/** A link to the cluster's status page, or to the page of one of its stacks. */
function clusterLink(name: string, clusters: Clusters, stack?: string): ElementContent {
  const { pageUrl, stacks = [] } = clusters.get(name) ?? {};
  if (pageUrl === undefined) return name;
  const path =
    stack !== undefined && stacks.some((each) => each.name === stack) ? stackPath(stack) : "/";
  return html.a({ href: pageUrl + path, rel: "noreferrer" }, name);
}

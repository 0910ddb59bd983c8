import { stackPath } from "../../agent/runtime/page-paths.ts";
import type { FleetCluster, FleetDocument, FleetState } from "../../core/report/fleet/fleet.ts";
import {
  type FleetCell,
  type FleetTable,
  listReportTimes,
  summarizeFleet,
  tabulateFleet,
} from "../../core/report/fleet/tables.ts";
import type { PageDocument } from "../../core/report/page-document.ts";
import { ago, elementId, hint } from "../html/elements.ts";
import { type ElementContent, joinWith, type PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";
import { GROUP_STYLES } from "./badge.ts";
import { renderHeader } from "./header.ts";
import { withTimeLeft } from "./promotion.ts";

/** The most rows of a table. `lockstep fleet` has all. */
const ROWS_MAX = 1_000;
/** The ages of more reports are folded. */
const AGES_MAX = 6;

/** The console's page. */
export function renderFleetSection({ lookup, stacks }: PageDocument): ElementContent {
  if (stacks.every(({ readFleet }) => readFleet === undefined)) {
    const sentence = [
      "None of your stacks reports to a fleet. That needs ",
      html.code("reports.status: true"),
      ".",
    ];
    return renderHeader({ title: "Fleet", sentence });
  }
  return lookup?.fleet === undefined
    ? renderHeader({ title: "Fleet", sentence: "Reading the reports…" })
    : renderFleet(lookup.fleet.document, lookup.fleet.errors);
}

/** The fleet, for the console and for `lockstep fleet --serve`. */
export function renderFleet(
  document: FleetDocument,
  errors: readonly string[] = [],
): ElementContent {
  const clusters = new Map(document.clusters.map((each) => [each.name, each]));
  const failures = errors.map((each) => `The reports cannot be read: ${each}`);
  const isUnread = clusters.size === 0 && errors.length > 0;
  return [
    renderHeader({ title: "Fleet", sentence: !isUnread && summarizeFleet(document) }),
    renderAges(document),
    failures.length > 0 &&
      html.section(
        { class: "faults" },
        failures.map((each) => html.p(each)),
      ),
    tabulateFleet(document).map((each) => renderTable(each, clusters)),
    renderConsoles(document.clusters),
  ];
}

function renderAges(document: FleetDocument): ElementContent {
  const ages = listReportTimes(document)
    .slice(0, ROWS_MAX)
    .map(({ at, name }) => html.span(`${name} `, ago(at)));
  if (ages.length === 0) return undefined;
  const line = hint(
    "Reported: ",
    joinWith(", ", ages),
    ". A change may take ",
    html.code("reports.every"),
    " to show here.",
  );
  return ages.length <= AGES_MAX
    ? line
    : html.details(html.summary("Oldest report: ", ages[0]), line);
}

type Clusters = ReadonlyMap<string, FleetCluster>;

/** On a phone, each row becomes a card, whose cells are labelled by `data-label`. */
function renderTable({ columns, rows, title }: FleetTable, clusters: Clusters): PageNode {
  const isMatrix = title === "Applications" && columns.slice(1).every((each) => clusters.has(each));
  const head = columns.map((each, index) =>
    html.th({ scope: "col" }, isMatrix && index > 0 ? clusterLink(each, clusters) : each),
  );
  const body = rows.slice(0, ROWS_MAX).map(([first, ...others]) =>
    html.tr(
      html.th({ scope: "row" }, columns[0] === "Wave" ? `Wave ${first?.text}` : first?.text),
      others.map((cell, index) =>
        html.td(
          { "data-label": columns[index + 1] },
          renderCell(cell, clusters, title === "Problems" ? first?.text : undefined),
        ),
      ),
    ),
  );
  return html.section(
    { id: elementId("fleet", title), class: "listing fleet" },
    html.h3(title),
    html.table({ class: "table" }, html.thead(html.tr(head)), html.tbody(body)),
    rows.length > ROWS_MAX && hint(`${rows.length - ROWS_MAX} more rows; lockstep fleet shows all`),
  );
}

function renderCell(cell: FleetCell, clusters: Clusters, stack: string | undefined): PageNode {
  const { dueAt, pullRequestUrl, state, text, url } = cell;
  if (cell.clusters !== undefined) {
    const links = joinWith(
      ", ",
      cell.clusters.map((each) => clusterLink(each, clusters, stack)),
    );
    const isListed = text === cell.clusters.join(", ");
    return isListed ? html.span(links) : html.details(html.summary(text), links);
  }
  return html.span(
    { "data-tone": state && toneOf(state) },
    url === undefined
      ? withTimeLeft(text, { dueAt, url: pullRequestUrl })
      : html.a({ href: url, rel: "noreferrer" }, text),
  );
}

function toneOf(state: FleetState): string {
  return state === "unknown" ? "bad" : GROUP_STYLES[state].tone;
}

/** A link to the cluster's console, or to the page of one of its stacks. */
function clusterLink(name: string, clusters: Clusters, stack?: string): ElementContent {
  const { pageUrl, stacks = [] } = clusters.get(name) ?? {};
  if (pageUrl === undefined) return name;
  const path =
    stack !== undefined && stacks.some((each) => each.name === stack) ? stackPath(stack) : "/";
  return html.a({ href: pageUrl + path, rel: "noreferrer" }, name);
}

function renderConsoles(clusters: readonly FleetCluster[]): ElementContent {
  const byName = new Map(clusters.map((each) => [each.name, each]));
  const linked = clusters.filter(({ pageUrl }) => pageUrl !== undefined);
  const links = joinWith(
    ", ",
    linked.map(({ name }) => clusterLink(name, byName)),
  );
  return [
    linked.length > 0 && hint("Consoles: ", links),
    linked.length < clusters.length &&
      hint("A cluster links to its console once it sets ", html.code("agent.pageUrl"), "."),
  ];
}

import { compareText, countText, shortCommit, truncate } from "../../model/base/text.ts";
import { STATE_NAMES } from "../../state/wording/state-names.ts";
import { commitPageUrl } from "../messages/forge-urls.ts";
import { markdownCode, markdownRow } from "../messages/markdown.ts";
import {
  compareStates,
  type FleetCluster,
  type FleetDocument,
  type FleetStack,
  SHOWN_STATES,
  type ShownState,
  stateOfCluster,
  stateOfStack,
  worstOf,
} from "./fleet.ts";
import { explainWave, type FleetWave } from "./waves.ts";

/** With more clusters, a column for each would be too wide, so those that agree share a row. */
const COLUMNS_MAX = 6;
const NAMES_MAX = 5;
const CAUSE_LENGTH_MAX = 300;
const VERSIONS_MAX = 3;
const VERSION_LENGTH_MAX = 40;

/** Heads the row of a problem of a whole cluster. */
export const ALL_STACKS = "(all)";

/** Its text is untrusted. */
export interface FleetCell {
  readonly text: string;
  readonly state?: ShownState;
  /** The versions in `text`, and the number of drifted objects, for a page that shows the state as a badge. */
  readonly runs?: { readonly text: string; readonly drifted: number };
  readonly url?: string | undefined;
  /** The clusters that `text` stands for. */
  readonly clusters?: readonly string[];
  /** A pull request whose address is part of `text`. */
  readonly pullRequestUrl?: string | undefined;
  /** RFC 3339: a time in `text` that is still to come. */
  readonly dueAt?: string | undefined;
}

/** What the terminal, Markdown and the page show. */
export interface FleetTable {
  readonly title: string;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly FleetCell[])[];
}

interface Placement {
  readonly cluster: string;
  readonly pageUrl: string | undefined;
  readonly stack: FleetStack;
}

/** The problems and the waves, if there are any, and then the applications. */
export function tabulateFleet({ clusters, waves = [] }: FleetDocument): readonly FleetTable[] {
  // A stale cluster is one problem, and not one for each of its stacks.
  const placements = clusters.flatMap(({ name, pageUrl, stacks }) =>
    stacks.flatMap((stack) =>
      stack.verdict === "unknown" ? [] : { cluster: name, pageUrl, stack },
    ),
  );
  const applications = [...Map.groupBy(placements, ({ stack }) => stack.name)]
    .map(([name, places]) => ({ name, places, state: stateOf(places) }))
    .toSorted((a, b) => compareStates(a.state, b.state) || compareText(a.name, b.name));
  const problems = {
    title: "Problems",
    columns: ["Stack", "State", "Clusters", "Cause"],
    rows: [
      ...listClusterProblems(clusters),
      ...applications.flatMap(({ name, places }) => listStackProblems(name, places)),
    ],
  };
  const isMatrix = clusters.length <= COLUMNS_MAX;
  const headings = isMatrix ? clusters.map(({ name }) => name) : ["Runs", "Clusters"];
  const rows = applications.flatMap(({ name, places }) =>
    isMatrix
      ? [[{ text: name }, ...clusters.map((each) => cellOfCluster(each, places))]]
      : listVariants(name, places),
  );
  const versions = { title: "Versions", columns: ["Stack", ...headings], rows };
  return [problems, tabulateWaves(waves), versions].filter((each) => each.rows.length > 0);
}

const PROMOTION_STATES: ReadonlyMap<string | undefined, ShownState> = new Map([
  ["held", "on-hold"],
  ["proposed", "approval"],
  ["promoted", "in-sync"],
  ["failed", "failing"],
  ["unknown", "unknown"],
]);

function tabulateWaves(waves: readonly FleetWave[]): FleetTable {
  const rows = waves.flatMap(({ branch, clusters, number, promotions }) => {
    const cells = promotions.map((each): FleetCell => {
      const state = PROMOTION_STATES.get(each.state);
      const text = explainWave(each, CAUSE_LENGTH_MAX);
      return { text, ...(state && { state }), pullRequestUrl: each.url, dueAt: each.dueAt };
    });
    const names = listClusters(clusters.map((cluster) => ({ cluster })));
    return (cells.length === 0 ? [{ text: "–" }] : cells).map((cell) => [
      { text: String(number) },
      { text: branch },
      names,
      cell,
    ]);
  });
  return { title: "Waves", columns: ["Wave", "Branch", "Clusters", "Promotion"], rows };
}

function stateOf(places: readonly Placement[]): ShownState {
  return worstOf(places.map(({ stack }) => stateOfStack(stack)));
}

function listClusterProblems(clusters: readonly FleetCluster[]): FleetTable["rows"] {
  const all = clusters.flatMap(({ name, problems }) =>
    problems.map((problem) => ({ cluster: name, problem })),
  );
  return [...Map.groupBy(all, ({ problem }) => problem)].map(([problem, places]) => [
    { text: ALL_STACKS },
    { text: nameShownState("unknown"), state: "unknown" },
    listClusters(places),
    { text: problem },
  ]);
}

function listStackProblems(name: string, places: readonly Placement[]): FleetTable["rows"] {
  const affected = places
    .filter(({ stack }) => stack.verdict !== "in-sync")
    .toSorted((a, b) => compareStates(stateOfStack(a.stack), stateOfStack(b.stack)));
  const groups = Map.groupBy(affected, ({ stack }) => `${stateOfStack(stack)} ${stack.cause}`);
  return [...groups.values()].map((group) => {
    const state = stateOf(group);
    const cause = { text: truncate(group[0]?.stack.cause ?? "", CAUSE_LENGTH_MAX) };
    return [{ text: name }, { text: nameShownState(state), state }, listClusters(group), cause];
  });
}

function cellOfCluster({ name, problems }: FleetCluster, places: readonly Placement[]): FleetCell {
  const place = places.find(({ cluster }) => cluster === name);
  if (place !== undefined) return cellOf(place);
  return problems.length > 0
    ? { text: nameShownState("unknown"), state: "unknown" }
    : { text: "–" };
}

/** One row for each different cell: the most urgent first, and then the most common. */
function listVariants(name: string, places: readonly Placement[]): FleetTable["rows"] {
  const cells = places.map((place) => ({ cluster: place.cluster, cell: cellOf(place) }));
  return [...Map.groupBy(cells, ({ cell }) => cell.text).values()]
    .flatMap((group) => (group[0] === undefined ? [] : [{ cell: group[0].cell, group }]))
    .toSorted(
      (a, b) => compareStates(a.cell.state, b.cell.state) || b.group.length - a.group.length,
    )
    .map(({ cell, group }) => [{ text: name }, cell, listClusters(group)]);
}

/** `1.3.0 → 1.4.0 (failing)`. A stack without versions shows its commit. */
function cellOf({ pageUrl, stack }: Placement): FleetCell & { readonly state: ShownState } {
  const { commit, commitUrl, drifted, versions } = stack;
  const state = stateOfStack(stack);
  // A Job that has finished runs no version, and is not waiting for one.
  const serving = versions.filter(({ id }) => !/^(?:Cron)?Job\.batch\//.test(id));
  const changes = serving.map(({ running, wanted }) => {
    const isWanted = wanted === null || (running.length === 1 && running[0] === wanted);
    const text = truncate(running.join(" + "), VERSION_LENGTH_MAX) || "none";
    return {
      isWanted,
      text: isWanted ? text : `${text} → ${truncate(wanted, VERSION_LENGTH_MAX)}`,
    };
  });
  const pendingFirst = changes.toSorted((a, b) => Number(a.isWanted) - Number(b.isWanted));
  const texts = [...new Set(pendingFirst.map(({ text }) => text))];
  const more = texts.splice(VERSIONS_MAX).length;
  const runs = texts.join(", ") + (more > 0 ? ` and ${more} more` : "");
  const notes = [
    ...(state === "in-sync" ? [] : [nameShownState(state)]),
    ...(drifted > 0 ? [`${drifted} drifted`] : []),
  ];
  const suffix = notes.length === 0 ? "" : ` (${notes.join(", ")})`;
  const url = (pageUrl && commitPageUrl(pageUrl, commit)) ?? commitUrl;
  const text = runs || shortCommit(commit) || "none";
  return { text: text + suffix, runs: { text, drifted }, state, url };
}

function listClusters(places: readonly Pick<Placement, "cluster">[]): FleetCell {
  const names = places.map(({ cluster }) => cluster).toSorted(compareText);
  if (names.length <= NAMES_MAX) return { text: names.join(", "), clusters: names };
  return { text: `${names.length} clusters: ${names[0]}, ${names[1]}, …`, clusters: names };
}

/** When each cluster last reported, the oldest first. */
export function listReportTimes({
  clusters,
}: FleetDocument): readonly Readonly<Record<"name" | "at", string>>[] {
  return clusters
    .flatMap(({ name, reportedAt: at }) => (at === undefined ? [] : { name, at }))
    .toSorted((a, b) => Date.parse(a.at) - Date.parse(b.at));
}

/** `3 clusters: 1 failing, 2 in sync`. */
export function summarizeFleet({ clusters }: FleetDocument): string {
  if (clusters.length === 0) {
    return "No report matches. An agent writes one with reports.status: true, on a branch under lockstep/.";
  }
  const byState = Map.groupBy(clusters, stateOfCluster);
  const counts = SHOWN_STATES.flatMap((state) => {
    const count = byState.get(state)?.length;
    return count === undefined ? [] : [`${count} ${nameShownState(state)}`];
  });
  return `${countText(clusters.length, "cluster")}: ${counts.join(", ")}`;
}

export function renderFleetMarkdown(document: FleetDocument): string {
  const tables = tabulateFleet(document).map(({ title, columns, rows }) => {
    const cells = [
      columns.map(markdownCode),
      columns.map(() => "---"),
      ...rows.map((row) => row.map(({ text }) => markdownCode(text))),
    ];
    return `## ${title}\n\n${cells.map(markdownRow).join("\n")}\n\n`;
  });
  return `${tables.join("")}${summarizeFleet(document)}\n`;
}

export function nameShownState(state: ShownState): string {
  return state === "unknown" ? state : STATE_NAMES[state];
}

import type { TreeEntry } from "../../manifests/files/source-tree.ts";
import { matchesGlob } from "../../model/base/glob.ts";
import { compareText, durationText } from "../../model/base/text.ts";
import { STACK_GROUPS } from "../../state/verdict/effects.ts";
import { webUrl } from "../messages/forge-urls.ts";
import { type BranchReport, isStale, type ReportedStack, type StatusFile } from "./status-file.ts";
import { type FleetWave, listWaves } from "./waves.ts";

/** The most urgent first. `unknown` stands for a report that is missing, stale or unreadable. */
const FLEET_STATES = ["unknown", ...STACK_GROUPS] as const;
type FleetState = (typeof FLEET_STATES)[number];

/** For people, `held` is a state of its own. In JSON it is `progressing`, with the field `held`. */
export type ShownState = FleetState | "held";
export const SHOWN_STATES = FLEET_STATES.flatMap((each): readonly ShownState[] =>
  each === "progressing" ? [each, "held"] : [each],
);

/** An empty list selects everything. Clusters and the stack may be patterns. */
export interface FleetFilter {
  readonly clusters: readonly string[];
  readonly labels: readonly (readonly [key: string, value: string])[];
  readonly stack: string | undefined;
}

export interface FleetStack extends Omit<ReportedStack, "approval" | "paths" | "verdict"> {
  readonly verdict: FleetState;
}

export interface FleetCluster {
  readonly name: string;
  readonly labels: StatusFile["labels"];
  /** Its status page. */
  readonly pageUrl?: string;
  /** RFC 3339: when the oldest of its readable reports was written. */
  readonly reportedAt?: string;
  /** The number of its first wave. */
  readonly wave?: number;
  /** The most urgent state of its reports and selected stacks. */
  readonly state: FleetState;
  /** Why the state of some of its stacks is unknown. */
  readonly problems: readonly string[];
  readonly stacks: readonly FleetStack[];
  /** Only with `--wait`. */
  readonly runsCommit?: boolean;
}

/** The output of `lockstep fleet`. Clusters are in the order of their waves, and then the most urgent first. */
export interface FleetDocument {
  /** Absent unless a cluster promotes. */
  readonly waves?: readonly FleetWave[];
  readonly clusters: readonly FleetCluster[];
}

/** The reports of each selected cluster. A cluster that the filter names exactly may have none. */
function selectClusters(
  reports: readonly BranchReport[],
  { clusters, labels }: FleetFilter,
): ReadonlyMap<string, readonly BranchReport[]> {
  const named = clusters.filter((each) => !/[*?[{]/.test(each)).map((name) => [name, []] as const);
  const found = [...Map.groupBy(reports, ({ cluster }) => cluster)];
  const selected = [...new Map<string, readonly BranchReport[]>([...named, ...found])].filter(
    ([name, own]) => {
      // A cluster whose labels cannot be read stays, so that a filter cannot hide its failure.
      const known = labelsOf(own);
      return (
        (clusters.length === 0 || clusters.some((pattern) => matchesGlob(pattern, name))) &&
        (known === undefined || labels.every(([key, value]) => known[key] === value))
      );
    },
  );
  return new Map(selected);
}

function labelsOf(reports: readonly BranchReport[]): StatusFile["labels"] | undefined {
  return reports.find((each) => each.kind === "valid")?.file.labels;
}

/** The stacks that match the pattern, and their descendants. */
function selectStacks({ stacks }: StatusFile, pattern?: string): readonly ReportedStack[] {
  if (pattern === undefined) return stacks;
  const names = new Set(
    stacks.map(({ name }) => name).filter((each) => matchesGlob(pattern, each)),
  );
  // The loop also visits the names that it adds.
  for (const name of names) {
    for (const each of stacks) if (each.parent === name) names.add(each.name);
  }
  return stacks.filter(({ name }) => names.has(name));
}

/** Leaves out the clusters that are known to have no selected stack. */
export function describeFleet(
  reports: readonly BranchReport[],
  filter: FleetFilter,
  nowMs: number,
): FleetDocument {
  const clusters = [...selectClusters(reports, filter)].map(([name, own]): FleetCluster => {
    const problems =
      own.length === 0 ? ["it has no report"] : own.flatMap((each) => problemOf(each, nowMs) ?? []);
    const stacks = own.flatMap((each) =>
      each.kind === "valid" ? describeStacks(each.file, filter, nowMs) : [],
    );
    const state = problems.length > 0 ? "unknown" : worstOf(stacks.map(({ verdict }) => verdict));
    const [pageUrl] = own.flatMap(
      (each) => (each.kind === "valid" && webUrl(each.file.pageUrl ?? "")) || [],
    );
    const link = pageUrl && { pageUrl: pageUrl.replace(/\/$/, "") };
    const [reportedAt] = own
      .flatMap((each) => (each.kind === "valid" ? each.file.writtenAt : []))
      .toSorted((a, b) => Date.parse(a) - Date.parse(b));
    const age = reportedAt && { reportedAt };
    return { name, labels: labelsOf(own) ?? {}, ...link, ...age, state, problems, stacks };
  });
  const shown = clusters.filter(({ problems, stacks }) => problems.length + stacks.length > 0);
  const names = new Set(shown.map(({ name }) => name));
  const waves = listWaves(
    reports.flatMap((each) => (each.kind === "valid" ? each.file : [])),
    (file) => names.has(file.cluster) && selectStacks(file, filter.stack).length > 0,
    nowMs,
  );
  const placed = shown.map((cluster): FleetCluster => {
    const wave = waves.find((each) => each.clusters.includes(cluster.name));
    return { ...cluster, ...(wave && { wave: wave.number }) };
  });
  return { ...(waves.length > 0 && { waves }), clusters: placed.toSorted(compareClusters) };
}

function compareClusters(a: FleetCluster, b: FleetCluster): number {
  const last = Number.MAX_SAFE_INTEGER;
  return (
    (a.wave ?? last) - (b.wave ?? last) ||
    compareStates(a.state, b.state) ||
    compareText(a.name, b.name)
  );
}

function problemOf(report: BranchReport, nowMs: number): string | undefined {
  const subject = `the report of ${report.stack}`;
  if (report.kind !== "valid") return `${subject} ${report.message}`;
  if (!isStale(report.file, nowMs)) return undefined;
  const age = durationText(nowMs - Date.parse(report.file.writtenAt));
  return `${subject} is stale: it was written ${age} ago`;
}

function describeStacks(file: StatusFile, filter: FleetFilter, nowMs: number): FleetStack[] {
  const isUnknown = isStale(file, nowMs);
  return selectStacks(file, filter.stack).map((reported) => {
    const { approval, commitUrl = "", paths: _, ...stack } = reported;
    const url = webUrl(commitUrl);
    const verdict = approval === true && stack.verdict === "on-hold" ? "approval" : stack.verdict;
    return { ...stack, ...(url && { commitUrl: url }), verdict: isUnknown ? "unknown" : verdict };
  });
}

export function compareStates(a: ShownState, b: ShownState): number {
  return SHOWN_STATES.indexOf(a) - SHOWN_STATES.indexOf(b);
}

export function worstOf<State extends ShownState>(states: readonly State[]): State | "in-sync" {
  return states.toSorted(compareStates)[0] ?? "in-sync";
}

export function stateOfStack({ held, verdict }: FleetStack): ShownState {
  return held === true && verdict === "progressing" ? "held" : verdict;
}

export function stateOfCluster({ stacks, state }: FleetCluster): ShownState {
  return state === "progressing" ? worstOf(stacks.map(stateOfStack)) : state;
}

/** Whether any cluster has seen the revert of a commit. Later waves may never fetch the commit. */
export function isUndone(reports: readonly BranchReport[], commit: string): boolean {
  const commits = reports.flatMap((each) => (each.kind === "valid" ? each.file.commits : []));
  return commits.some((each) => each.commit === commit && each.undone);
}

/** Whether a later tree has put back any file that a commit changed, added or removed. */
export function revertsFile(
  trees: Readonly<Record<"before" | "after" | "later", readonly TreeEntry[]>>,
): boolean {
  const [before, after, later] = [trees.before, trees.after, trees.later].map(
    (tree) => new Map(tree.map(({ path, oid }) => [path, oid])),
  );
  return [...trees.before, ...trees.after].some(
    ({ path }) => before?.get(path) !== after?.get(path) && before?.get(path) === later?.get(path),
  );
}

/**
 * Whether the selected stacks of a report are healthy on a commit or a descendant of it. A child
 * stays at the last commit that touched it, so its top-level stack may vouch for it.
 *
 * @param includes Whether a commit is the wanted one, or a descendant that keeps its change.
 */
export async function runsCommit(
  file: StatusFile,
  pattern: string | undefined,
  includes: (commit: string) => Promise<boolean>,
): Promise<boolean> {
  const stacks = selectStacks(file, pattern);
  if (stacks.length === 0) return true;
  const active = file.commits.find(({ commit }) => commit === file.stacks[0]?.commit);
  if (stacks.some(({ unhealthy }) => unhealthy)) return false;
  if (active?.healthy !== undefined) return includes(active.commit);
  if (pattern === undefined) return false;
  for (const { commit } of stacks) if (!(await includes(commit))) return false;
  return true;
}

import type { AgentProcess } from "./agent-process.ts";
import type { BenchCluster, Scenario } from "./cluster.ts";

/** The rows of the platform: each row's name in `--rows`, and its title. */
export const PLATFORM_ROWS = {
  sync: "First sync, until all are in sync",
  "sync-cpu": "  CPU",
  "sync-helm": "  Helm processes",
  discovery: "  Discovery requests",
  unreadable: "  Objects held as Unreadable",
  block: "  Longest block of the event loop",
  "revert-busy": "  Slowest revert in another stack",
  anonymous: "Anonymous memory at the peak",
  rest: "Anonymous memory at rest",
  commit: "One value of the largest chart, commit to applied",
  "commit-cpu": "  CPU",
  "commit-helm": "  Helm processes",
  "after-commit": "CPU in the minute after that",
  "restart-revert": "Restart to an edit in that chart reverted",
  "restart-cpu": "  CPU until quiet",
  "restart-helm": "  Helm processes",
  "new-api-revert": "The same after an unrelated CRD was installed",
  "new-api-cpu": "  CPU until quiet",
  "new-api-helm": "  Helm processes",
  "upgrade-writes": "Writes after an upgrade from the baseline",
  "half-core-leases": "Leases lost in a first sync at half a core",
};

/** The rows of the workloads with small objects. */
export const SMALL_ROWS = {
  sync: "Process start to all created",
  "sync-cpu": "CPU per object in that time",
  idle: "Idle: share of a core",
  "idle-requests": "Idle: requests a minute",
  "status-writes": "Five status writes a second: share of a core",
  revert: "Edit to reverted, median",
  commit: "Commit of one file to applied, median",
  "commit-cpu": "CPU for such a commit, median",
  memory: "Peak resident memory",
  anonymous: "Peak anonymous memory, with child processes",
  "restart-revert": "Restart to an edit reverted",
  "standby-memory": "Anonymous memory of a standby, relative",
  "former-leader-memory": "The same of a former leader, relative to a standby",
  "stop-revert": "Leader's shutdown to an edit reverted",
  "kill-revert": "Leader's kill to an edit reverted",
};

/** The rows of `applications:N`. */
export const APPLICATION_ROWS = {
  tree: "Commit to all in sync",
  "tree-cpu": "  CPU",
  block: PLATFORM_ROWS.block,
  "revert-busy": PLATFORM_ROWS["revert-busy"],
  anonymous: PLATFORM_ROWS.anonymous,
};

export type ApplicationRow = keyof typeof APPLICATION_ROWS;
export type PlatformRow = keyof typeof PLATFORM_ROWS;
export type SmallRow = keyof typeof SMALL_ROWS;

/** The result of one measurement. */
export interface Figure {
  /** The number that `targets.ts` compares with a performance target. */
  readonly value: number;
  readonly text: string;
  /** What is behind the figure, such as requests by verb and resource. It is logged, and not in the table. */
  readonly details?: string;
}

export interface Run extends Scenario {
  readonly rows: ReadonlySet<string>;
  readonly report: (row: SmallRow, figure: Figure) => void;
}

export interface ActiveRun extends Run {
  readonly cluster: BenchCluster;
  readonly agent: AgentProcess;
}

export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(2)} s`;
}

export function mebibytes(value: number): Figure {
  return { value, text: `${Math.round(value)} MiB` };
}

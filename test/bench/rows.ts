import type { AgentProcess } from "./agent-process.ts";
import type { BenchCluster, Scenario } from "./cluster.ts";

/** The rows of the result table: each row's name in `--rows`, and its title. */
export const ROWS = {
  idle: "Idle: share of a core",
  "idle-requests": "Idle: requests a minute",
  status: "CPU at 5 status updates a second",
  "status-rollout": "The same in mid-rollout",
  revert: "Edit to reverted, median",
  "revert-busy": "The same while all releases render, relative",
  "revert-checked": "The same while each child has a check, relative",
  commit: "Commit of one file to applied, median",
  "commit-cpu": "CPU for such a commit, median",
  stored: "Stored for such a commit, at most",
  // The baseline for a first sync: the same objects are applied directly, without the agent.
  raw: "Raw applies on 16 connections",
  sync: "Process start to all created",
  "sync-cpu": "CPU per object in that time",
  "no-preflight": "The same without preflight",
  memory: "Peak resident memory",
  anonymous: "Peak anonymous memory, with child processes",
  "count-sync": "Work for each folder in a first sync",
  "count-commit": "Work for a commit of one file",
  "count-rest": "Work at rest, after that commit",
  restart: "Requests after a restart",
  "restart-revert": "Restart to an edit reverted",
  "standby-memory": "Anonymous memory of a standby, relative",
  "stop-revert": "Leader's shutdown to an edit reverted",
  "kill-revert": "Leader's kill to an edit reverted",
};

export type Row = keyof typeof ROWS;

/** The result of one measurement. */
export interface Figure {
  /** The number that `targets.ts` compares with a performance target. */
  readonly value: number;
  readonly text: string;
  /** The requests behind the figure, by verb and resource. */
  readonly requests?: string;
}

export interface Run extends Scenario {
  readonly rows: ReadonlySet<string>;
  /** How long each status row and `count-rest` last. */
  readonly statusMs: number;
  readonly report: (row: Row, figure: Figure) => void;
}

export interface ActiveRun extends Run {
  readonly cluster: BenchCluster;
  readonly agent: AgentProcess;
}

export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(2)} s`;
}

import { execFileSync } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import pLimit from "p-limit";
import { textAt } from "../../src/core/model/object/json.ts";
import { commitFiles, git } from "../support/git/git-repository.ts";
import type { AgentProcess } from "./agent-process.ts";
import { BenchCluster, CONFIG_MAPS, type Scenario } from "./cluster.ts";
import { median } from "./median.ts";
import { watchObjects } from "./watch-objects.ts";
import { fileOf, NAMESPACE, OBJECTS_PER_FILE, range } from "./workload.ts";

/** The rows of the result table: each row's name in `--rows`, and its title. */
export const ROWS = {
  status: "CPU at 5 status updates a second",
  revert: "Edit to reverted, median",
  commit: "Commit of one file to applied, median",
  raw: "Raw applies on 16 connections",
  sync: "Process start to all created",
  "no-preflight": "The same without preflight",
  memory: "Peak resident memory",
  restart: "Requests after a restart",
};

type Row = keyof typeof ROWS;

interface Run extends Scenario {
  readonly rows: ReadonlySet<string>;
  readonly report: (row: Row, figure: string) => void;
}

interface ActiveRun extends Run {
  readonly cluster: BenchCluster;
  readonly agent: AgentProcess;
}

const SAMPLES = 11;
/** One minute of updates, so that every sample includes one scheduled poll of the repository. */
const STATUS_UPDATES = 300;
const STATUS_INTERVAL_MS = 200;

/** Measures the selected rows at one size. */
export async function measureScenario(run: Run): Promise<void> {
  const { rows, size, report } = run;
  let rawMs: number | undefined;
  if (rows.has("raw")) {
    rawMs = await BenchCluster.use(async (cluster) => cluster.applyRaw(size.files));
    report("raw", seconds(rawMs));
  }
  if (rows.has("no-preflight")) {
    await BenchCluster.use(async (cluster) =>
      measureFirstSync(run, cluster, "no-preflight", rawMs),
    );
  }
  const needsSynced = ["status", "revert", "commit", "memory", "restart"].some((row) =>
    rows.has(row),
  );
  if (!needsSynced && !rows.has("sync")) return;
  await BenchCluster.use(async (cluster) => {
    const agent = await measureFirstSync(run, cluster, "sync", rawMs);
    if (!needsSynced) return;
    await pLimit(8).map(range(size.files), async (file) => cluster.writeStatus(file, "ready"));
    await agent.untilInSync(size.stacks);
    const steps = { status: measureStatusLoad, revert: measureReverts, commit: measureCommits };
    for (const row of ["status", "revert", "commit"] as const) {
      if (!rows.has(row)) continue;
      await agent.untilIdle(500);
      await agent.restartProfile();
      report(row, await steps[row]({ ...run, cluster, agent }));
      await agent.restartProfile(row);
    }
    report("memory", `${Math.round((await agent.usage()).peakMiB)} MiB`);
    await agent.stop();
    if (rows.has("restart")) report("restart", await measureRestart(run, cluster));
  });
}

async function measureFirstSync(
  run: Run,
  cluster: BenchCluster,
  row: Row,
  rawMs: number | undefined,
): Promise<AgentProcess> {
  const readCreateTimes = await cluster.recordRequests(
    (line) => line.includes('"code":201') && /"requestURI":"[^"]*\/app-(?![^"]*dryRun)/.test(line),
  );
  const agent = await cluster.startAgent(run, row === "sync");
  // The times come from the audit log, because frequent polling would slow down the agent but not the raw applies.
  await agent.until(
    async () => (await readCreateTimes()).length >= run.size.files * OBJECTS_PER_FILE,
    500,
  );
  const timesMs = (await readCreateTimes()).toSorted((a, b) => a - b);
  const [firstMs, elapsedMs] = [timesMs[0], timesMs[timesMs.length - 1]].map(
    (atMs) => atMs - agent.startedAtMs,
  );
  const { cpuMs } = await agent.usage();
  await agent.restartProfile(row);
  const ratio = rawMs === undefined ? "" : `, ${(elapsedMs / rawMs).toFixed(1)} x raw`;
  run.report(
    row,
    `${seconds(elapsedMs)}${ratio} (first after ${seconds(firstMs)}, CPU ${seconds(cpuMs)})`,
  );
  return agent;
}

async function measureStatusLoad({ cluster, agent, size }: ActiveRun): Promise<string> {
  const before = await agent.usage();
  const start = performance.now();
  for (const update of range(STATUS_UPDATES)) {
    await cluster.writeStatus(update % size.files, `update ${update}`);
    await delay(Math.max(0, start + (update + 1) * STATUS_INTERVAL_MS - performance.now()));
  }
  const cpuMs = (await agent.usage()).cpuMs - before.cpuMs;
  return `${((100 * cpuMs) / (performance.now() - start)).toFixed(1)}% (CPU ${seconds(cpuMs)})`;
}

/**
 * Measures the time from an edit to its revert. Each edit targets another object, because repeated
 * edits are backed off as a fight.
 */
async function measureReverts(activeRun: ActiveRun): Promise<string> {
  return measureLatency(activeRun, async (file, sample) => {
    const name = `app-${file}-${1 + (sample % 7)}`;
    const target = { apiVersion: "v1", kind: "ConfigMap", namespace: NAMESPACE, name };
    const patch = { merge: { data: { mode: "edited" } } };
    return {
      awaited: `${name} initial`,
      trigger: async () => activeRun.cluster.admin.patch(target, patch, { as: "kubectl-edit" }),
    };
  });
}

/**
 * Measures the time from a commit to its apply. The commit is written beforehand, so timing starts
 * when the branch moves.
 */
async function measureCommits(activeRun: ActiveRun): Promise<string> {
  const { repository, size } = activeRun;
  return measureLatency(activeRun, async (file, sample) => {
    const files = Object.fromEntries([fileOf(size, file, `commit-${sample}`)]);
    const commit = await commitFiles(repository, { files, branch: "next", from: "main^0" });
    return {
      awaited: `app-${file}-0 commit-${sample}`,
      trigger: async () => git(repository, ["update-ref", "refs/heads/main", commit]),
    };
  });
}

interface Change {
  /** The watch event to wait for: a ConfigMap's name and its `mode`. */
  readonly awaited: string;
  readonly trigger: () => Promise<unknown>;
}

/**
 * Measures the median time until the agent reacts to a change. The CPU time is counted until the
 * agent is idle again.
 */
async function measureLatency(
  { cluster, agent, size }: ActiveRun,
  prepare: (file: number, sample: number) => Promise<Change>,
): Promise<string> {
  const list = await cluster.admin.request({ method: "GET", path: `${CONFIG_MAPS}?limit=1` });
  const path = `${CONFIG_MAPS}?watch=true&resourceVersion=${textAt(list.body, "metadata", "resourceVersion")}`;
  const events = new EventEmitter();
  const stop = await watchObjects(cluster.address, path, ({ object }) => {
    const event = `${textAt(object, "metadata", "name")} ${textAt(object, "data", "mode")}`;
    events.emit(event, performance.now());
  });
  const wallMs: number[] = [];
  const cpuMs: number[] = [];
  try {
    for (const sample of range(SAMPLES)) {
      const change = await prepare(Math.floor((sample * size.files) / SAMPLES), sample);
      const before = await agent.usage();
      const arrival = once(events, change.awaited);
      const start = performance.now();
      await change.trigger();
      const [end] = await agent.whileAlive(arrival);
      wallMs.push(end - start);
      await agent.untilIdle(150);
      cpuMs.push((await agent.usage()).cpuMs - before.cpuMs);
    }
  } finally {
    stop();
  }
  return `${Math.round(median(wallMs))} ms (CPU ${Math.round(median(cpuMs))} ms)`;
}

async function measureRestart(run: Run, cluster: BenchCluster): Promise<string> {
  const readRequestTimes = await cluster.recordRequests(() => true);
  const agent = await cluster.startAgent(run, true);
  await agent.untilInSync(run.size.stacks);
  const elapsedMs = performance.now() - agent.startedAtMs;
  await agent.untilIdle(500);
  const { cpuMs, peakMiB } = await agent.usage();
  await agent.restartProfile("restart");
  return `${(await readRequestTimes()).length} in ${seconds(elapsedMs)} (CPU ${seconds(cpuMs)}, ${Math.round(peakMiB)} MiB)`;
}

export function measureVersion(main: string): string {
  const samples = range(SAMPLES).map(() => [timeNode("-e", "0"), timeNode(main, "--version")]);
  const [bareMs, cliMs] = [0, 1].map((column) => median(samples.map((each) => each[column])));
  return `lockstep --version: ${Math.round(cliMs)} ms, ${(cliMs / bareMs).toFixed(1)} x bare node (${Math.round(bareMs)} ms)`;
}

function timeNode(...args: string[]): number {
  const start = performance.now();
  execFileSync(process.execPath, args);
  return performance.now() - start;
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(2)} s`;
}

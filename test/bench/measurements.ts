import { execFileSync } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { copyFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import pLimit from "p-limit";
import { WATCH_TIMES } from "../../src/adapters/kubernetes/watch/watch-stream.ts";
import { groupBy } from "../../src/core/model/base/group-by.ts";
import { textAt } from "../../src/core/model/object/json.ts";
import { commitFiles, git } from "../support/git/git-repository.ts";
import type { AgentProcess } from "./agent-process.ts";
import { BenchCluster, type LoggedRequest, type Scenario } from "./cluster.ts";
import { median } from "./median.ts";
import { watchObjects } from "./watch-objects.ts";
import { countStacks, fileOf, namespaceOf, OBJECTS_PER_FILE, range } from "./workload.ts";

/** The rows of the result table: each row's name in `--rows`, and its title. */
export const ROWS = {
  idle: "Idle: share of a core",
  "idle-requests": "Idle: requests a minute",
  status: "CPU at 5 status updates a second",
  revert: "Edit to reverted, median",
  commit: "Commit of one file to applied, median",
  stored: "Stored for such a commit, at most",
  // The baseline for a first sync: the same objects are applied directly, without the agent.
  raw: "Raw applies on 16 connections",
  sync: "Process start to all created",
  "sync-cpu": "CPU per object in that time",
  "no-preflight": "The same without preflight",
  memory: "Peak resident memory",
  restart: "Requests after a restart",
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

interface Run extends Scenario {
  readonly rows: ReadonlySet<string>;
  readonly report: (row: Row, figure: Figure) => void;
}

interface ActiveRun extends Run {
  readonly cluster: BenchCluster;
  readonly agent: AgentProcess;
}

const CONFIG_MAPS = "/api/v1/configmaps";
const SECRETS = "/api/v1/secrets";
const SAMPLES = 11;
/** One minute, so that the measurement includes one scheduled poll of the repository. */
const IDLE_MS = 60_000;
/**
 * The wait before idle use is measured. V8 compacts its heap once within 100 seconds of a first sync,
 * and that work must not count as idle use.
 */
const SETTLE_MS = 110_000;
/** One minute of updates, so that the measurement includes one scheduled poll of the repository. */
const STATUS_UPDATES = 300;
const STATUS_INTERVAL_MS = 200;

/** Measures the selected rows at one size. */
export async function measureScenario(run: Run): Promise<void> {
  const { rows, size, report } = run;
  let rawMs: number | undefined;
  if (rows.has("raw")) {
    rawMs = await BenchCluster.use(async (cluster) => cluster.applyRaw(size));
    report("raw", { value: rawMs, text: seconds(rawMs) });
  }
  if (rows.has("no-preflight")) {
    await BenchCluster.use(async (cluster) =>
      measureFirstSync(run, cluster, "no-preflight", rawMs),
    );
  }
  const measuresIdle = rows.has("idle") || rows.has("idle-requests");
  const needsSyncedAgent =
    measuresIdle ||
    ["status", "revert", "commit", "stored", "memory", "restart"].some((row) => rows.has(row));
  if (!needsSyncedAgent && !rows.has("sync") && !rows.has("sync-cpu")) return;
  await BenchCluster.use(async (cluster) => {
    const readRequests = await cluster.recordRequests();
    const agent = await measureFirstSync(run, cluster, "sync", rawMs);
    if (!needsSyncedAgent) return;
    await pLimit(8).map(range(size.files), async (file) =>
      cluster.writeStatus(size, file, "ready"),
    );
    await agent.untilInSync(countStacks(size));
    if (measuresIdle) await measureIdle({ ...run, cluster, agent }, await readRequests());
    const steps = {
      status: measureStatusLoad,
      revert: measureReverts,
      commit: measureCommits,
      stored: measureStoredBytes,
    };
    for (const row of ["status", "revert", "commit", "stored"] as const) {
      if (!rows.has(row)) continue;
      await agent.untilIdle(500);
      await agent.restartProfile();
      const readRowRequests = await cluster.recordRequests();
      const figure = await steps[row]({ ...run, cluster, agent });
      report(row, { ...figure, requests: describeRequests(await readRowRequests()) });
      await agent.restartProfile(row);
    }
    const { peakMiB } = await agent.usage();
    report("memory", { value: peakMiB, text: `${Math.round(peakMiB)} MiB` });
    await agent.stop();
    if (rows.has("restart")) report("restart", await measureRestart(run, cluster));
    if (run.profilePrefix !== undefined) {
      await copyFile(cluster.address.auditLog, `${run.profilePrefix}-audit.log`);
    }
  });
}

async function measureFirstSync(
  run: Run,
  cluster: BenchCluster,
  row: Row,
  rawMs: number | undefined,
): Promise<AgentProcess> {
  const objects = run.size.files * OBJECTS_PER_FILE;
  const readRequests = await cluster.recordRequests();
  async function readCreateTimes(): Promise<readonly number[]> {
    return (await readRequests()).filter((each) => each.isCreateOfApp).map(({ atMs }) => atMs);
  }
  // The second argument turns preflight (dry runs before the writes) on or off.
  const agent = await cluster.startAgent(run, row === "sync");
  // The times come from the audit log. Polling often enough to time the creates would slow down the
  // agent, and make the comparison with the raw applies unfair.
  await agent.until(async () => (await readCreateTimes()).length >= objects, 500);
  const { cpuMs } = await agent.usage();
  const timesMs = (await readCreateTimes()).toSorted((a, b) => a - b);
  const [firstMs, elapsedMs] = [timesMs[0], timesMs[timesMs.length - 1]].map(
    (atMs) => atMs - agent.startedAtMs,
  );
  await agent.restartProfile(row);
  const ratio = rawMs === undefined ? "" : `, ${(elapsedMs / rawMs).toFixed(1)} x raw`;
  run.report(row, {
    value: elapsedMs,
    text: `${seconds(elapsedMs)}${ratio} (first after ${seconds(firstMs)}, CPU ${seconds(cpuMs)})`,
    requests: describeRequests(await readRequests()),
  });
  const perObjectMs = cpuMs / objects;
  const text = `${perObjectMs.toFixed(2)} ms`;
  if (row === "sync") run.report("sync-cpu", { value: perObjectMs, text });
  return agent;
}

/**
 * Measures the CPU use and the requests of an idle agent. A watch is renewed about every five
 * minutes. A one-minute measurement would miss that, so the average rate of renewals is added.
 */
async function measureIdle(
  { cluster, agent, report }: ActiveRun,
  earlierRequests: readonly LoggedRequest[],
): Promise<void> {
  await agent.untilIdle(2_000);
  await delay(SETTLE_MS);
  await agent.restartProfile();
  const readRequests = await cluster.recordRequests();
  report("idle", await measureCpuShare(agent, async () => delay(IDLE_MS)));
  const requests = (await readRequests()).filter((each) => !isWatch(each));
  const watches = earlierRequests.filter(isWatch).length;
  // Jitter shortens a watch by up to a tenth, so it lasts 0.95 times `watchSeconds` on average.
  const value = Math.round(requests.length + (watches * 60) / (WATCH_TIMES.watchSeconds * 0.95));
  const text = `${value} (${watches} watches)`;
  report("idle-requests", { value, text, requests: describeRequests(requests) });
  await agent.restartProfile("idle");
}

function isWatch({ verbAndResource }: LoggedRequest): boolean {
  return verbAndResource.startsWith("watch ");
}

async function measureStatusLoad({ cluster, agent, size }: ActiveRun): Promise<Figure> {
  return measureCpuShare(agent, async () => {
    const start = performance.now();
    for (const update of range(STATUS_UPDATES)) {
      await cluster.writeStatus(size, update % size.files, `update ${update}`);
      await delay(Math.max(0, start + (update + 1) * STATUS_INTERVAL_MS - performance.now()));
    }
  });
}

async function measureCpuShare(agent: AgentProcess, work: () => Promise<void>): Promise<Figure> {
  const before = await agent.usage();
  const start = performance.now();
  await work();
  const cpuMs = (await agent.usage()).cpuMs - before.cpuMs;
  const value = (100 * cpuMs) / (performance.now() - start);
  return { value, text: `${value.toFixed(1)}% (CPU ${seconds(cpuMs)})` };
}

/** Counts the requests by verb and resource, and omits groups below 0.5% of the total. */
function describeRequests(requests: readonly LoggedRequest[]): string {
  return [...groupBy(requests, ({ verbAndResource }) => verbAndResource)]
    .toSorted(([, a], [, b]) => b.length - a.length)
    .filter(([, group]) => group.length * 200 >= requests.length)
    .map(([verbAndResource, group]) => `${group.length} ${verbAndResource}`)
    .join(", ");
}

/**
 * Measures the time from an edit to its revert. Each edit targets a different object, because the
 * agent treats repeated edits as a fight and delays their reverts.
 */
async function measureReverts(activeRun: ActiveRun): Promise<Figure> {
  return measureLatency(activeRun, async (file, sample) => {
    // Each file has ConfigMaps 0 to 8. Skip 0, which `measureCommits` changes, and 8, which the
    // file's Deployment uses.
    const name = `app-${file}-${1 + (sample % 7)}`;
    const namespace = namespaceOf(activeRun.size, file);
    const target = { apiVersion: "v1", kind: "ConfigMap", namespace, name };
    const patch = { merge: { data: { mode: "edited" } } };
    return {
      awaitedEvent: `${name} initial`,
      trigger: async () =>
        activeRun.cluster.admin.patch(target, patch, { fieldManager: "kubectl-edit" }),
    };
  });
}

/**
 * Measures the time from a commit to its apply. The commit is written beforehand, so timing starts
 * when the branch moves.
 */
async function measureCommits(activeRun: ActiveRun): Promise<Figure> {
  const { repository, size } = activeRun;
  return measureLatency(activeRun, async (file, sample) => {
    const files = Object.fromEntries([fileOf(size, file, `commit-${sample}`)]);
    const commit = await commitFiles(repository, { files, branch: "next", from: "main^0" });
    return {
      awaitedEvent: `app-${file}-0 commit-${sample}`,
      trigger: async () => git(repository, ["update-ref", "refs/heads/main", commit]),
    };
  });
}

/**
 * Measures the most bytes that one commit writes to the Secrets with revisions. Each write counts
 * in full, because etcd stores a whole new version.
 */
async function measureStoredBytes({
  cluster,
  agent,
  repository,
  size,
}: ActiveRun): Promise<Figure> {
  const list = await cluster.admin.request({ method: "GET", path: `${SECRETS}?limit=1` });
  const path = `${SECRETS}?watch=true&resourceVersion=${textAt(list.body, "metadata", "resourceVersion")}`;
  const bytes = range(SAMPLES).map(() => 0);
  let sample = 0;
  const stop = await watchObjects(cluster.address, path, ({ type, object }) => {
    if (type !== "DELETED") bytes[sample] += JSON.stringify(object).length;
  });
  try {
    for (; sample < SAMPLES; sample += 1) {
      const file = Math.floor((sample * size.files) / SAMPLES);
      const files = Object.fromEntries([fileOf(size, file, `stored-${sample}`)]);
      await commitFiles(repository, { files });
      const target = {
        apiVersion: "v1",
        kind: "ConfigMap",
        namespace: namespaceOf(size, file),
        name: `app-${file}-0`,
      };
      const mode = `stored-${sample}`;
      await agent.until(
        async () => textAt(await cluster.admin.get(target), "data", "mode") === mode,
        100,
      );
      await agent.untilIdle(500);
    }
  } finally {
    stop();
  }
  const value = Math.max(...bytes) / 1_000;
  return { value, text: `${Math.round(value)} kB` };
}

interface Change {
  /** The watch event to wait for: a ConfigMap's name and its `mode`. */
  readonly awaitedEvent: string;
  readonly trigger: () => Promise<unknown>;
}

/**
 * Measures the median time until the agent reacts to a change. The CPU time is counted until the
 * agent is idle again.
 */
async function measureLatency(
  { cluster, agent, size }: ActiveRun,
  prepare: (file: number, sample: number) => Promise<Change>,
): Promise<Figure> {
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
      const arrival = once(events, change.awaitedEvent);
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
  const value = median(wallMs);
  return { value, text: `${Math.round(value)} ms (CPU ${Math.round(median(cpuMs))} ms)` };
}

async function measureRestart(run: Run, cluster: BenchCluster): Promise<Figure> {
  const readRequests = await cluster.recordRequests();
  const agent = await cluster.startAgent(run, /* preflight */ true);
  await agent.untilInSync(countStacks(run.size));
  const elapsedMs = performance.now() - agent.startedAtMs;
  await agent.untilIdle(1_500);
  const { cpuMs, peakMiB } = await agent.usage();
  await agent.restartProfile("restart");
  const requests = await readRequests();
  return {
    value: requests.length,
    text: `${requests.length} in ${seconds(elapsedMs)} (CPU ${seconds(cpuMs)}, ${Math.round(peakMiB)} MiB)`,
    requests: describeRequests(requests),
  };
}

/** Compares the start-up time of `lockstep --version` with that of Node alone. */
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

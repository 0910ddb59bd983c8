import { execFileSync } from "node:child_process";
import { copyFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import pLimit from "p-limit";
import { WATCH_TIMES } from "../../src/adapters/kubernetes/watch/watch-stream.ts";
import { groupBy } from "../../src/core/model/base/group-by.ts";
import { textAt } from "../../src/core/model/object/json.ts";
import { commitFiles } from "../support/git/git-repository.ts";
import type { AgentProcess } from "./agent-process.ts";
import { measureCheckedReverts } from "./checked-reverts.ts";
import { BenchCluster, type LoggedRequest } from "./cluster.ts";
import { COUNT_ROWS, isWatch, measureCounts } from "./counts.ts";
import {
  describeProcesses,
  measureBusyReverts,
  measureCommits,
  measureRestartRevert,
  measureReverts,
  SAMPLES,
} from "./latencies.ts";
import { median } from "./median.ts";
import { type ActiveRun, type Figure, type Row, type Run, seconds } from "./rows.ts";
import { measureTakeovers, TAKEOVER_ROWS } from "./takeovers.ts";
import { watchObjects } from "./watch-objects.ts";
import { countObjects, countStacks, fileOf, namespaceOf, range } from "./workload.ts";

const FIRST_SYNC_ROWS = new Set(["raw", "no-preflight", "sync", "sync-cpu"]);
const SECRETS = "/api/v1/secrets";
/** One minute, so that the measurement includes one scheduled poll of the repository. */
const IDLE_MS = 60_000;
/**
 * The wait before idle use or status writes are measured. V8 compacts its heap once within 100 seconds
 * of a burst of work, such as a first sync, and that must not count as their cost.
 */
const SETTLE_MS = 110_000;
const STATUS_INTERVAL_MS = 200;

/** Measures the selected rows at one size. */
export async function measureScenario(run: Run): Promise<void> {
  const { rows, size, report } = run;
  let rawMs: number | undefined;
  if (rows.has("raw") && size.shape !== "charts") {
    rawMs = await BenchCluster.use(async (cluster) => cluster.applyRaw(size));
    report("raw", { value: rawMs, text: seconds(rawMs) });
  }
  if (rows.has("no-preflight")) {
    await BenchCluster.use(async (cluster) =>
      measureFirstSync(run, cluster, "no-preflight", rawMs),
    );
  }
  if (rows.has("revert-checked") && size.shape === "children") {
    report("revert-checked", await measureCheckedReverts(run));
  }
  if ([...rows].every((row) => ["raw", "no-preflight", "revert-checked"].includes(row))) return;
  await BenchCluster.use(async (cluster) => {
    const readRequests = await cluster.recordRequests();
    const agent = await measureFirstSync(run, cluster, "sync", rawMs);
    if ([...rows].every((row) => FIRST_SYNC_ROWS.has(row))) return;
    const activeRun = { ...run, cluster, agent };
    if (rows.has("status-rollout")) {
      await writeStatuses(activeRun, false);
      await delay(SETTLE_MS);
      await measureRow(activeRun, "status-rollout", async () => measureStatus(activeRun, false));
    }
    await writeStatuses(activeRun, true);
    await agent.untilInSync(countStacks(size));
    if (COUNT_ROWS.some((row) => rows.has(row))) await measureCounts(activeRun, readRequests);
    if (["idle", "idle-requests", "status"].some((row) => rows.has(row))) await delay(SETTLE_MS);
    if (rows.has("idle") || rows.has("idle-requests")) {
      await measureIdle(activeRun, await readRequests());
    }
    await measureChanges(activeRun);
    const leader = TAKEOVER_ROWS.some((row) => rows.has(row))
      ? await measureTakeovers(activeRun)
      : agent;
    await leader.stop();
    if (rows.has("restart")) report("restart", await measureRestart(run, cluster));
    if (rows.has("restart-revert")) {
      report("restart-revert", await measureRestartRevert(run, cluster));
    }
    if (run.profilePrefix !== undefined) {
      await copyFile(cluster.address.auditLog, `${run.profilePrefix}-audit.log`);
    }
  });
}

async function writeStatuses({ cluster, size }: ActiveRun, isRolledOut: boolean): Promise<void> {
  await pLimit(8).map(range(size.files), async (file) =>
    cluster.writeStatus(size, file, "ready", isRolledOut),
  );
}

/** Measures the rows that need a synced agent, and then its peak memory. */
async function measureChanges(run: ActiveRun): Promise<void> {
  const { rows, agent, report } = run;
  if (rows.has("status")) await measureRow(run, "status", async () => measureStatus(run, true));
  if (rows.has("revert")) await measureRow(run, "revert", measureReverts);
  if (rows.has("commit") || rows.has("commit-cpu")) await measureRow(run, "commit", measureCommits);
  if (rows.has("stored")) await measureRow(run, "stored", measureStoredBytes);
  if (rows.has("revert-busy") && run.size.shape === "charts") {
    await measureRow(run, "revert-busy", measureBusyReverts);
  }
  const { peakMiB } = await agent.usage();
  report("memory", { value: peakMiB, text: `${Math.round(peakMiB)} MiB` });
  const value = agent.memory.peakMiB;
  report("anonymous", { value, text: `${Math.round(value)} MiB` });
}

async function measureRow(
  run: ActiveRun,
  row: Row,
  measure: (run: ActiveRun) => Promise<Figure>,
): Promise<void> {
  await run.agent.untilIdle(500);
  await run.agent.restartProfile();
  const readRequests = await run.cluster.recordRequests();
  const figure = await measure(run);
  run.report(row, { ...figure, requests: describeRequests(await readRequests()) });
  await run.agent.restartProfile(row);
}

async function measureFirstSync(
  run: Run,
  cluster: BenchCluster,
  row: Row,
  rawMs: number | undefined,
): Promise<AgentProcess> {
  const objects = countObjects(run.size);
  const readRequests = await cluster.recordRequests();
  async function readCreateTimes(): Promise<readonly number[]> {
    return (await readRequests()).filter((each) => each.isCreateOfApp).map(({ atMs }) => atMs);
  }
  // The second argument turns preflight (dry runs before the writes) on or off.
  const agent = await cluster.startAgent(run, row === "sync");
  // The times come from the audit log. Polling often enough to time the creates would slow down the
  // agent, and make the comparison with the raw applies unfair.
  await agent.until(async () => (await readCreateTimes()).length >= objects, 500);
  const { cpuMs, childCpuMs, processes } = await agent.usage();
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
  const text = `${perObjectMs.toFixed(2)} ms${describeProcesses(processes, childCpuMs)}`;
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

async function measureStatus(run: ActiveRun, isRolledOut: boolean): Promise<Figure> {
  const { cluster, agent, size, statusMs } = run;
  return measureCpuShare(agent, async () => {
    const start = performance.now();
    for (const update of range(statusMs / STATUS_INTERVAL_MS)) {
      await cluster.writeStatus(size, update % size.files, `update ${update}`, isRolledOut);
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

async function measureRestart(run: Run, cluster: BenchCluster): Promise<Figure> {
  const readRequests = await cluster.recordRequests();
  const agent = await cluster.startAgent(run, /* preflight */ true);
  await agent.untilInSync(countStacks(run.size));
  const elapsedMs = performance.now() - agent.startedAtMs;
  await agent.untilIdle(1_500);
  const { cpuMs, peakMiB } = await agent.usage();
  await agent.restartProfile("restart");
  const requests = await readRequests();
  await agent.stop();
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

import { copyFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import pLimit from "p-limit";
import { WATCH_TIMES } from "../../src/adapters/kubernetes/watch/watch-stream.ts";
import type { AgentProcess } from "./agent-process.ts";
import { BenchCluster, describeRequests, type LoggedRequest } from "./cluster.ts";
import {
  describeProcesses,
  measureCommits,
  measureRestartRevert,
  measureReverts,
} from "./latencies.ts";
import {
  type ActiveRun,
  type Figure,
  mebibytes,
  type Run,
  type SmallRow,
  seconds,
} from "./rows.ts";
import { measureTakeovers, TAKEOVER_ROWS } from "./takeovers.ts";
import { countObjects, countStacks, range } from "./workload.ts";

const FIRST_SYNC_ROWS = new Set(["sync", "sync-cpu"]);
/** One minute, so that the measurement includes one scheduled poll of the repository. */
const IDLE_MS = 60_000;
/**
 * The wait before idle use is measured. V8 compacts its heap once within 100 seconds
 * of a burst of work, such as a first sync, and that must not count as its cost.
 */
const SETTLE_MS = 110_000;
const STATUS_WRITES = 100;

/** Measures the selected rows at one size. */
export async function measureScenario(run: Run): Promise<void> {
  const { rows, size, report } = run;
  await BenchCluster.use(async (cluster) => {
    const readRequests = await cluster.recordRequests();
    const agent = await measureFirstSync(run, cluster);
    if ([...rows].every((row) => FIRST_SYNC_ROWS.has(row))) return;
    const activeRun = { ...run, cluster, agent };
    await pLimit(8).map(range(size.files), async (file) => cluster.writeStatus(size, file));
    await agent.untilInSync(countStacks(size));
    const measuresIdle = rows.has("idle") || rows.has("idle-requests");
    if (measuresIdle || rows.has("status-writes")) await delay(SETTLE_MS);
    if (measuresIdle) await measureIdle(activeRun, await readRequests());
    await measureChanges(activeRun);
    const leader = TAKEOVER_ROWS.some((row) => rows.has(row))
      ? await measureTakeovers(activeRun)
      : agent;
    await leader.stop();
    if (rows.has("restart-revert")) {
      report("restart-revert", await measureRestartRevert(run, cluster));
    }
    if (run.profilePrefix !== undefined) {
      await copyFile(cluster.address.auditLog, `${run.profilePrefix}-audit.log`);
    }
  });
}

/** Measures the rows that need a synced agent, and then its peak memory. */
async function measureChanges(run: ActiveRun): Promise<void> {
  const { rows, agent, report } = run;
  if (rows.has("status-writes")) await measureRow(run, "status-writes", measureStatusWrites);
  if (rows.has("revert")) await measureRow(run, "revert", measureReverts);
  if (rows.has("commit") || rows.has("commit-cpu")) await measureRow(run, "commit", measureCommits);
  report("memory", mebibytes((await agent.usage()).peakMiB));
  report("anonymous", mebibytes(agent.memory.peakMiB));
}

async function measureRow(
  run: ActiveRun,
  row: SmallRow,
  measure: (run: ActiveRun) => Promise<Figure>,
): Promise<void> {
  await run.agent.untilIdle(500);
  await run.agent.restartProfile();
  const readRequests = await run.cluster.recordRequests();
  const figure = await measure(run);
  run.report(row, { ...figure, details: describeRequests(await readRequests()) });
  await run.agent.restartProfile(row);
}

async function measureFirstSync(run: Run, cluster: BenchCluster): Promise<AgentProcess> {
  const objects = countObjects(run.size);
  const readRequests = await cluster.recordRequests();
  async function readCreateTimes(): Promise<readonly number[]> {
    return (await readRequests()).filter((each) => each.isCreateOfApp).map(({ atMs }) => atMs);
  }
  const agent = await cluster.startAgent(run);
  // The times come from the audit log. Polling often enough to time the creates would slow down the agent.
  await agent.until(async () => (await readCreateTimes()).length >= objects, 500);
  const { cpuMs, childCpuMs, processes } = await agent.usage();
  const timesMs = (await readCreateTimes()).toSorted((a, b) => a - b);
  const [firstMs, elapsedMs] = [timesMs[0], timesMs[timesMs.length - 1]].map(
    (atMs) => atMs - agent.startedAtMs,
  );
  await agent.restartProfile("sync");
  run.report("sync", {
    value: elapsedMs,
    text: `${seconds(elapsedMs)} (first after ${seconds(firstMs)}, CPU ${seconds(cpuMs)})`,
    details: describeRequests(await readRequests()),
  });
  const perObjectMs = cpuMs / objects;
  const text = `${perObjectMs.toFixed(2)} ms${describeProcesses(processes, childCpuMs)}`;
  run.report("sync-cpu", { value: perObjectMs, text });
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
  report("idle-requests", { value, text, details: describeRequests(requests) });
  await agent.restartProfile("idle");
}

/** Each write changes only the time of a condition, in the next Deployment. */
async function measureStatusWrites({ agent, cluster, size }: ActiveRun): Promise<Figure> {
  return measureCpuShare(agent, async () => {
    for (const index of range(STATUS_WRITES)) {
      await Promise.all([cluster.writeStatus(size, index % size.files), delay(200)]);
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

function isWatch({ verbAndResource }: LoggedRequest): boolean {
  return verbAndResource.startsWith("watch ");
}

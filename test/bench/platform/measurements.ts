import { EventEmitter, once } from "node:events";
import { copyFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parse } from "yaml";
import { textAt } from "../../../src/core/model/object/json.ts";
import { commitFiles, git } from "../../support/git/git-repository.ts";
import { crdText } from "../../support/helm/generated-crds.ts";
import type { AgentOptions, AgentProcess } from "../agent-process.ts";
import { type BenchCluster, describeRequests } from "../cluster.ts";
import { describeProcesses } from "../latencies.ts";
import { median } from "../median.ts";
import { type Figure, mebibytes, type PlatformRow, seconds } from "../rows.ts";
import { watchObjects } from "../watch-objects.ts";
import { range } from "../workload.ts";
import { withCpuLimit } from "./cpu-limit.ts";
import { countUnreadable, editOtherStack } from "./observers.ts";
import {
  countStacks,
  largestFileOf,
  MODE_ANNOTATION,
  type Platform,
  platformStacksOf,
} from "./releases.ts";
import { describeDiscovery, describeLeases, describeWrites } from "./requests.ts";
import { withPlatformCluster } from "./surroundings.ts";

/** The agent is quiet once it has been idle for this long. */
const QUIET_MS = 2_000;
/** The time from a quiet agent to its memory at rest. */
const REST_SECONDS = 45;

export interface PlatformRun extends Pick<AgentOptions, "main" | "profilePrefix"> {
  readonly platform: Platform;
  readonly repository: string;
  readonly rows: ReadonlySet<string>;
  /** The build that takes over at the end, for `upgrade-writes`. */
  readonly upgradeTo: string | undefined;
  readonly report: (row: PlatformRow, figure: Figure) => void;
}

interface ActiveRun extends PlatformRun {
  readonly cluster: BenchCluster;
}

/** Measures the selected rows. All but `half-core-leases` share one cluster. */
export async function measurePlatform(run: PlatformRun): Promise<void> {
  const { platform, rows, report } = run;
  function wants(...names: readonly PlatformRow[]): boolean {
    return names.some((row) => rows.has(row));
  }
  if (wants("half-core-leases")) {
    report("half-core-leases", await measureHalfCore(run));
    if (rows.size === 1) return;
  }
  await withPlatformCluster(platform, async (cluster) => {
    const active = { ...run, cluster };
    try {
      const agent = await measureFirstSync(active);
      if (wants("rest")) report("rest", await measureRest(agent));
      const isCommitted = wants("commit", "commit-cpu", "commit-helm", "after-commit");
      if (isCommitted) await measureCommit(active, agent);
      if (wants("after-commit")) report("after-commit", await measureMinute(agent));
      report("anonymous", mebibytes(agent.memory.peakMiB));
      await agent.stop();
      // The commit has stored a revision with the current APIs, which `restart` meets. For `new-api`, it is outdated.
      for (const name of ["restart", "new-api"] as const) {
        if (!wants(`${name}-revert`, `${name}-cpu`, `${name}-helm`)) continue;
        if (name === "new-api") await addUnrelatedApi(cluster);
        await measureRestart(active, name, isCommitted ? "committed" : "initial");
      }
      if (wants("upgrade-writes") && run.upgradeTo !== undefined) {
        report("upgrade-writes", await measureUpgrade(active, run.upgradeTo));
      }
    } finally {
      await keepLogs(active);
    }
  });
}

export async function keepLogs({
  cluster,
  profilePrefix,
}: Pick<ActiveRun, "cluster" | "profilePrefix">): Promise<void> {
  if (profilePrefix === undefined) return;
  for (const name of ["audit.log", "agent.log"]) {
    await copyFile(join(cluster.address.folder, name), `${profilePrefix}-${name}`);
  }
}

async function startAgent(run: ActiveRun, cgroupFile?: string): Promise<AgentProcess> {
  const { main, profilePrefix, platform, repository } = run;
  return run.cluster.runStacks(
    { main, profilePrefix, cgroupFile },
    platformStacksOf(platform, repository),
  );
}

/** Waits until all stacks are in sync at the same time. */
async function untilInSync({ platform }: PlatformRun, agent: AgentProcess): Promise<void> {
  await agent.until(async () => (await agent.listInSync()).length === countStacks(platform), 500);
}

async function measureFirstSync(run: ActiveRun): Promise<AgentProcess> {
  const { cluster, platform, report } = run;
  const readRequests = await cluster.recordRequests();
  const agent = await startAgent(run);
  // Loading the program blocks it too, but before it has a Lease or probes.
  await agent.untilServing();
  await agent.usage({ watchesBlocks: true });
  const progress = { inSync: [] as readonly string[], endMs: 0 };
  const [reverts] = await Promise.all([
    editOtherStack(cluster, agent, {
      mayStart: () => progress.inSync.includes("other"),
      mustEnd: () => progress.inSync.some((name) => name.startsWith(platform.largest.name)),
    }),
    agent.until(async () => {
      progress.inSync = await agent.listInSync();
      progress.endMs = performance.now();
      return progress.inSync.length === countStacks(platform);
    }, 500),
  ]);
  await agent.untilIdle(QUIET_MS);
  const { cpuMs, childCpuMs, processes, block } = await agent.usage({ watchesBlocks: false });
  await agent.restartProfile("sync");
  const requests = await readRequests();
  const value = progress.endMs - agent.startedAtMs;
  report("sync", { value, text: seconds(value), details: describeRequests(requests) });
  report("sync-cpu", describeCpu(cpuMs, childCpuMs));
  report("sync-helm", countHelm(processes, childCpuMs));
  report("block", {
    value: block.wallMs,
    text: `${Math.round(block.wallMs)} ms (CPU ${Math.round(block.cpuMs)} ms, after ${seconds(block.atMs)})`,
  });
  report("revert-busy", reverts);
  report("discovery", describeDiscovery(requests));
  report("unreadable", countUnreadable(agent.readLog()));
  return agent;
}

/** The median of the last five seconds, so that one poll of Git does not count. */
async function measureRest(agent: AgentProcess): Promise<Figure> {
  const samples: number[] = [];
  for (const _ of range(REST_SECONDS)) {
    await delay(1_000);
    samples.push(agent.memory.currentMiB);
  }
  const { heapMiB } = await agent.usage();
  await agent.restartProfile("rest");
  const { value, text } = mebibytes(median(samples.slice(-5)));
  return { value, text: `${text} (heap ${Math.round(heapMiB)} MiB)` };
}

async function measureCommit(run: ActiveRun, agent: AgentProcess): Promise<void> {
  const { cluster, report } = run;
  const readRequests = await cluster.recordRequests();
  const before = await agent.usage();
  const value = await timeCommit(run, agent, "committed");
  const after = await agent.usage();
  await agent.restartProfile("commit");
  const childCpuMs = after.childCpuMs - before.childCpuMs;
  const details = describeRequests(await readRequests());
  report("commit", { value, text: seconds(value), details });
  report("commit-cpu", describeCpu(after.cpuMs - before.cpuMs, childCpuMs));
  report("commit-helm", countHelm(after.processes.slice(before.processes.length), childCpuMs));
}

async function measureMinute(agent: AgentProcess): Promise<Figure> {
  const before = await agent.usage();
  await delay(60_000);
  const after = await agent.usage();
  await agent.restartProfile("after-commit");
  return describeCpu(after.cpuMs - before.cpuMs, after.childCpuMs - before.childCpuMs);
}

/** Returns the time from a commit to its apply, once the agent is quiet again. */
async function timeCommit(run: ActiveRun, agent: AgentProcess, mode: string): Promise<number> {
  const { platform, repository } = run;
  const files = largestFileOf(platform, mode);
  const commit = await commitFiles(repository, { files, branch: "next", from: "main^0" });
  const elapsedMs = await withOperatorMode(run, mode, async (arrival) => {
    const start = performance.now();
    await git(repository, ["update-ref", "refs/heads/main", commit]);
    return (await agent.whileAlive(arrival)) - start;
  });
  await untilInSync(run, agent);
  await agent.untilIdle(QUIET_MS);
  return elapsedMs;
}

/** Installs a CRD that no chart asks for. */
async function addUnrelatedApi({ admin }: BenchCluster): Promise<void> {
  const text = crdText({ group: "unrelated.example.com", kind: "Widget", bytes: 0 });
  await admin.create(parse(text));
}

/** Edits the largest release while no agent runs, and starts one with an empty work directory. */
async function measureRestart(
  run: ActiveRun,
  name: "restart" | "new-api",
  modeInGit: string,
): Promise<void> {
  const { cluster, platform, report } = run;
  const namespace = platform.largest.name;
  const metadata = { annotations: { [MODE_ANNOTATION]: "edited" } };
  await cluster.admin.patch(
    { apiVersion: "apps/v1", kind: "Deployment", namespace, name: `${namespace}-operator` },
    { merge: { spec: { template: { metadata } } } },
    { fieldManager: `edit-before-${name}` },
  );
  const readRequests = await cluster.recordRequests();
  await withOperatorMode(run, modeInGit, async (arrival) => {
    const agent = await startAgent(run);
    const value = (await agent.whileAlive(arrival)) - agent.startedAtMs;
    await untilSettled(run, agent);
    const { cpuMs, childCpuMs, processes } = await agent.usage();
    await agent.restartProfile(name);
    const details = describeRequests(await readRequests());
    report(`${name}-revert`, { value, text: seconds(value), details });
    report(`${name}-cpu`, describeCpu(cpuMs, childCpuMs));
    report(`${name}-helm`, countHelm(processes, childCpuMs));
    await agent.stop();
  });
}

/** A restarted agent may show a stored status, so this also waits for a pass of each stack. */
async function untilSettled(run: ActiveRun, agent: AgentProcess): Promise<void> {
  await agent.untilInSync(countStacks(run.platform));
  await untilInSync(run, agent);
  await agent.untilIdle(QUIET_MS);
}

async function measureUpgrade(run: ActiveRun, main: string): Promise<Figure> {
  const readRequests = await run.cluster.recordRequests();
  const agent = await startAgent({ ...run, main, profilePrefix: undefined });
  await untilSettled(run, agent);
  const { cpuMs, childCpuMs, processes } = await agent.usage();
  await agent.stop();
  const figure = describeWrites(await readRequests());
  const helm = countHelm(processes, childCpuMs).value;
  return { ...figure, text: `${figure.text} (CPU ${seconds(cpuMs)}, ${helm} Helm processes)` };
}

async function measureHalfCore(run: PlatformRun): Promise<Figure> {
  return withCpuLimit(0.5, async (cgroupFile) =>
    withPlatformCluster(run.platform, async (cluster) => {
      const readRequests = await cluster.recordRequests();
      const agent = await startAgent({ ...run, cluster, profilePrefix: undefined }, cgroupFile);
      await untilInSync(run, agent);
      const endMs = performance.now();
      const { value, text } = describeLeases(await readRequests(), endMs);
      return { value, text: `${text}; in sync after ${seconds(endMs - agent.startedAtMs)}` };
    }),
  );
}

/** Runs `work` with the time at which a Deployment of the largest release first has this mode. */
async function withOperatorMode<Result>(
  { cluster, platform }: ActiveRun,
  mode: string,
  work: (arrival: Promise<number>) => Promise<Result>,
): Promise<Result> {
  const events = new EventEmitter();
  const arrival = once(events, mode).then(() => performance.now());
  const path = `/apis/apps/v1/namespaces/${platform.largest.name}/deployments?watch=true`;
  const stop = await watchObjects(cluster.address, path, ({ object }) => {
    events.emit(
      textAt(object, "spec", "template", "metadata", "annotations", MODE_ANNOTATION) ?? "",
    );
  });
  try {
    return await work(arrival);
  } finally {
    stop();
  }
}

function describeCpu(cpuMs: number, childCpuMs: number): Figure {
  return { value: cpuMs, text: `${seconds(cpuMs)} (${seconds(childCpuMs)} in programs)` };
}

function countHelm(processes: readonly string[], childCpuMs: number): Figure {
  const value = processes.filter((each) => each.startsWith("helm ")).length;
  return { value, text: String(value), details: describeProcesses(processes, childCpuMs).trim() };
}

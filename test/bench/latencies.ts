import { EventEmitter, once } from "node:events";
import { textAt } from "../../src/core/model/object/json.ts";
import { commitFiles, git } from "../support/git/git-repository.ts";
import type { AgentProcess } from "./agent-process.ts";
import type { BenchCluster } from "./cluster.ts";
import { median } from "./median.ts";
import { type ActiveRun, type Figure, type Run, seconds } from "./rows.ts";
import { watchObjects } from "./watch-objects.ts";
import { fileOf, namespaceOf, range } from "./workload.ts";

const SAMPLES = 11;
const CONFIG_MAPS = "/api/v1/configmaps";

interface Change {
  /** The watch event to wait for: a ConfigMap's name and its `mode`. */
  readonly awaitedEvent: string;
  readonly trigger: () => Promise<unknown>;
}

interface Sample {
  readonly wallMs: number;
  readonly cpuMs: number;
  readonly childCpuMs: number;
  readonly processes: readonly string[];
}

/**
 * Measures the time from an edit to its revert. Each edit targets a different object, because the
 * agent treats repeated edits as a fight and delays their reverts.
 */
export async function measureReverts(run: ActiveRun): Promise<Figure> {
  return describeLatency(
    await takeSamples(run, async (file, sample) => {
      // Skip ConfigMap 0, which `measureCommits` changes, and the last, which the Deployment uses.
      const index = run.size.shape === "charts" ? 1 : 1 + (sample % 7);
      return editOf(run.cluster, namespaceOf(run.size, file), `app-${file}-${index}`);
    }),
  );
}

export function editOf({ admin }: BenchCluster, namespace: string, name: string): Change {
  const target = { apiVersion: "v1", kind: "ConfigMap", namespace, name };
  const patch = { merge: { data: { mode: "edited" } } };
  return {
    awaitedEvent: `${name} initial`,
    trigger: async () => admin.patch(target, patch, { fieldManager: "kubectl-edit" }),
  };
}

/** Measures the time from a commit to its apply, and reports its CPU time as another row. */
export async function measureCommits(run: ActiveRun): Promise<Figure> {
  const samples = await takeSamples(run, async (file, sample) => ({
    awaitedEvent: `app-${file}-0 commit-${sample}`,
    trigger: await prepareCommit(run, file, `commit-${sample}`),
  }));
  const value = median(samples.map(({ cpuMs }) => cpuMs));
  const { processes = [], childCpuMs = 0 } = samples.find(({ cpuMs }) => cpuMs === value) ?? {};
  const text = `${Math.round(value)} ms${describeProcesses(processes, childCpuMs)}`;
  run.report("commit-cpu", { value, text });
  return describeLatency(samples);
}

/** Writes a commit beforehand, so that timing can start when the returned function moves the branch. */
async function prepareCommit(
  { repository, size }: Run,
  file: number,
  mode: string,
): Promise<() => Promise<unknown>> {
  const files = Object.fromEntries([fileOf(size, file, mode)]);
  const commit = await commitFiles(repository, { files, branch: "next", from: "main^0" });
  return async () => git(repository, ["update-ref", "refs/heads/main", commit]);
}

/** Edits an object of the last folder while no agent runs, and starts one with an empty work directory. */
export async function measureRestartRevert(run: Run, cluster: BenchCluster): Promise<Figure> {
  const file = run.size.files - 1;
  const edit = editOf(cluster, namespaceOf(run.size, file), `app-${file}-1`);
  await edit.trigger();
  return withEvents(cluster, async (events) => {
    const arrival = once(events, edit.awaitedEvent);
    const agent = await cluster.startAgent(run);
    const [end] = await agent.whileAlive(arrival);
    const { cpuMs, childCpuMs, processes } = await agent.usage();
    await agent.restartProfile("restart-revert");
    const value = end - agent.startedAtMs;
    const text = `${seconds(value)} (CPU ${seconds(cpuMs)})`;
    return { value, text: text + describeProcesses(processes, childCpuMs) };
  });
}

/** Times the agent's reaction to several changes. CPU time is counted until it is idle again. */
async function takeSamples(
  run: ActiveRun,
  prepare: (file: number, sample: number) => Promise<Change>,
): Promise<readonly Sample[]> {
  const { cluster, agent, size } = run;
  return withEvents(cluster, async (events) => {
    const samples: Sample[] = [];
    for (const sample of range(SAMPLES)) {
      const change = await prepare(Math.floor((sample * size.files) / SAMPLES), sample);
      const before = await agent.usage();
      const wallMs = await timeChange(agent, events, change);
      await agent.untilIdle(150);
      const after = await agent.usage();
      samples.push({
        wallMs,
        cpuMs: after.cpuMs - before.cpuMs,
        childCpuMs: after.childCpuMs - before.childCpuMs,
        processes: after.processes.slice(before.processes.length),
      });
    }
    return samples;
  });
}

export async function timeChange(
  agent: AgentProcess,
  events: EventEmitter,
  change: Change,
): Promise<number> {
  const arrival = once(events, change.awaitedEvent);
  const start = performance.now();
  await change.trigger();
  const [end] = await agent.whileAlive(arrival);
  return end - start;
}

/** Runs `work` with an emitter of the time of each change to a ConfigMap. See `Change.awaitedEvent`. */
export async function withEvents<Result>(
  cluster: BenchCluster,
  work: (events: EventEmitter) => Promise<Result>,
  collection = CONFIG_MAPS,
): Promise<Result> {
  const list = await cluster.admin.request({ method: "GET", path: `${collection}?limit=1` });
  const path = `${collection}?watch=true&resourceVersion=${textAt(list.body, "metadata", "resourceVersion")}`;
  const events = new EventEmitter().setMaxListeners(0);
  const stop = await watchObjects(cluster.address, path, ({ object }) => {
    const event = `${textAt(object, "metadata", "name")} ${textAt(object, "data", "mode")}`;
    events.emit(event, performance.now());
  });
  try {
    return await work(events);
  } finally {
    stop();
  }
}

function describeLatency(samples: readonly Sample[]): Figure {
  const value = median(samples.map(({ wallMs }) => wallMs));
  const cpuMs = median(samples.map((each) => each.cpuMs));
  return { value, text: `${Math.round(value)} ms (CPU ${Math.round(cpuMs)} ms)` };
}

/** A suffix such as ` (0.31 s in 3 helm template)`. Empty if no process was started. */
export function describeProcesses(processes: readonly string[], cpuMs: number): string {
  const counts = [...Map.groupBy(processes, (each) => each)].map(
    ([name, group]) => `${group.length} ${name}`,
  );
  return counts.length === 0 ? "" : ` (${seconds(cpuMs)} in ${counts.join(", ")})`;
}

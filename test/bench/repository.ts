import { randomBytes } from "node:crypto";
import { EventEmitter, once } from "node:events";
import { writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { textAt } from "../../src/core/model/object/json.ts";
import { makeServedFixture } from "../support/git/git-fixture.ts";
import { commitFiles, git } from "../support/git/git-repository.ts";
import { freePorts } from "../support/real/free-ports.ts";
import { gitlabHeaders, sendWebhook } from "../support/web/webhook-request.ts";
import type { AgentProcess } from "./agent-process.ts";
import { BenchCluster } from "./cluster.ts";
import { median } from "./median.ts";
import { renderTable } from "./render-table.ts";
import { watchObjects } from "./watch-objects.ts";
import { range } from "./workload.ts";

const MAIN = join(import.meta.dirname, "../../dist/main.js");
const FILE_BYTES = 512 * 1024;
const MANIFESTS = 20;
const BRANCHES = ["main", "staging", "production"];
const COMMITS = 21;
const IDLE_MS = 30_000;
const HOOK_SECRET = "a-secret-for-the-benchmark";

const { values } = parseArgs({
  options: {
    sizes: { type: "string", default: "0,50,500" },
    runs: { type: "string", default: "3" },
    baseline: { type: "string" },
  },
});
const runs = range(Number(values.runs));
const fixture = await makeServedFixture();
let stackCount = 0;

interface Repository {
  readonly folder: string;
  readonly url: string;
}

function manifestOf(index: number, mode: string): [string, string] {
  const metadata = { name: `app-${index}` };
  const object = { apiVersion: "v1", kind: "ConfigMap", metadata, data: { mode } };
  return [`app/${index}.yaml`, JSON.stringify(object)];
}

/** Three branches with a few manifests, beside `mib` MiB of incompressible files. */
async function createRepository(mib: number): Promise<Repository> {
  const repository = await fixture.makeRepository();
  const { folder } = repository;
  // The server then sends the files as it stores them, and leaves the cores to the agent.
  await git(folder, ["config", "fastimport.unpackLimit", "0"]);
  await git(folder, ["config", "pack.compression", "0"]);
  await git(folder, ["config", "pack.window", "0"]);
  for (let start = 0; start < mib * 2; start += 100) {
    const names = range(Math.min(100, mib * 2 - start)).map(
      (index) => `media/${start + index}.bin`,
    );
    const files = Object.fromEntries(names.map((name) => [name, randomBytes(FILE_BYTES)]));
    await commitFiles(folder, { files });
  }
  for (const branch of BRANCHES) {
    const files = Object.fromEntries(range(MANIFESTS).map((index) => manifestOf(index, branch)));
    await commitFiles(folder, { branch, files, ...(branch !== "main" && { from: "main^0" }) });
  }
  return repository;
}

function stackOf({ url }: Repository, branch: string) {
  stackCount += 1;
  const name = `stack-${stackCount}`;
  const source = { url, branch, path: "app", caFile: fixture.server.caFile };
  return { name, namespace: name, createNamespace: true, source };
}

async function measureFirstSync(
  cluster: BenchCluster,
  repository: Repository,
  branches: readonly string[],
): Promise<{ readonly seconds: number; readonly mib: number }> {
  const stacks = branches.map((branch) => stackOf(repository, branch));
  const readRequests = await cluster.recordRequests();
  const agent = await cluster.runStacks({ main: MAIN, profilePrefix: undefined }, stacks);
  await agent.untilInSync(stacks.length);
  await agent.stop();
  const creates = (await readRequests()).filter((each) => each.isCreateOfApp);
  const endMs = Math.max(...creates.map(({ atMs }) => atMs));
  return { seconds: (endMs - agent.startedAtMs) / 1000, mib: agent.memory.peakMiB };
}

async function measureSizes(cluster: BenchCluster): Promise<string[][]> {
  const rows = [["Other files", "Filter", "Branches", "First sync", "Peak anonymous memory"]];
  for (const mib of values.sizes.split(",").filter(Boolean).map(Number)) {
    const repository = await createRepository(mib);
    for (const hasFilter of [true, false]) {
      await git(repository.folder, ["config", "uploadpack.allowFilter", String(hasFilter)]);
      for (const branches of [BRANCHES.slice(0, 1), BRANCHES]) {
        const results = [];
        for (const _ of runs) results.push(await measureFirstSync(cluster, repository, branches));
        rows.push([
          `${mib} MiB`,
          hasFilter ? "yes" : "no",
          String(branches.length),
          `${median(results.map(({ seconds }) => seconds)).toFixed(2)} s`,
          `${Math.round(Math.max(...results.map((each) => each.mib)))} MiB`,
        ]);
      }
    }
  }
  return rows;
}

/** The median time from a webhook to the apply of its commit. */
async function measureCommits(
  cluster: BenchCluster,
  run: { agent: AgentProcess; folder: string; namespace: string; port: number },
): Promise<number> {
  const events = new EventEmitter();
  const path = `/api/v1/namespaces/${run.namespace}/configmaps?watch=true`;
  const stop = await watchObjects(cluster.address, path, ({ object }) => {
    events.emit(textAt(object, "data", "mode") ?? "");
  });
  const timesMs = [];
  for (const sample of range(COMMITS)) {
    const mode = `commit-${sample}`;
    const files = Object.fromEntries([manifestOf(sample % MANIFESTS, mode)]);
    // The branch moves last, or a scheduled poll could apply the commit before it is awaited.
    const commit = await commitFiles(run.folder, { files, branch: "next", from: "main^0" });
    // Webhooks that follow each other closely are delayed.
    await delay(1_200);
    const applied = once(events, mode);
    await git(run.folder, ["update-ref", "refs/heads/main", commit]);
    const start = performance.now();
    await sendWebhook(run.port, { headers: gitlabHeaders(HOOK_SECRET), body: "{}" });
    await run.agent.whileAlive(applied);
    timesMs.push(performance.now() - start);
  }
  stop();
  return median(timesMs);
}

/** The milliseconds from a commit to its apply, and the CPU time of an idle poll. */
async function measureSmall(cluster: BenchCluster, main: string): Promise<readonly number[]> {
  const repository = await createRepository(0);
  await git(repository.folder, ["config", "uploadpack.allowFilter", "true"]);
  const [port] = await freePorts(1);
  const secretFile = join(fixture.root, "hook-secret");
  await writeFile(secretFile, HOOK_SECRET);
  const [program, stack] = [{ main, profilePrefix: undefined }, stackOf(repository, "main")];
  const hooks = { listen: `127.0.0.1:${port}`, secretFile };
  const agent = await cluster.runStacks(program, [stack], { hooks });
  await agent.untilInSync(1);
  const commitMs = await measureCommits(cluster, { ...repository, ...stack, agent, port });
  await agent.stop();
  const polling = await cluster.runStacks(program, [{ ...stack, schedule: "* * * * * *" }]);
  await polling.untilInSync(1);
  await polling.untilIdle(2_000);
  const before = await polling.usage();
  await delay(IDLE_MS);
  const idleMs = ((await polling.usage()).cpuMs - before.cpuMs) / (IDLE_MS / 1000);
  await polling.stop();
  return [commitMs, idleMs];
}

async function compareWithBaseline(cluster: BenchCluster, baseline: string): Promise<string[][]> {
  const results: (readonly number[])[][] = [[], []];
  for (const _ of runs) {
    for (const [index, main] of [MAIN, resolve(baseline)].entries()) {
      results[index].push(await measureSmall(cluster, main));
    }
  }
  const rows = ["Commit to applied", "Idle CPU for each poll"].map((title, row) => {
    const [ours, theirs] = results.map((each) => median(each.map((figures) => figures[row])));
    return [title, `${ours.toFixed(1)} ms`, `${theirs.toFixed(1)} ms`, (ours / theirs).toFixed(2)];
  });
  return [["Small repository", "This build", "Baseline", "Ratio"], ...rows];
}

try {
  await BenchCluster.use(async (cluster) => {
    process.stdout.write(renderTable(await measureSizes(cluster)));
    if (values.baseline === undefined) return;
    process.stdout.write(`\n${renderTable(await compareWithBaseline(cluster, values.baseline))}`);
  });
} finally {
  await fixture.close();
}

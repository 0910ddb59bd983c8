import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { HistoryBranch } from "../../src/agent/publish/history-branch.ts";
import { makeServedFixture, type ServedFixture } from "../support/git/git-fixture.ts";
import { commitFiles, git } from "../support/git/git-repository.ts";
import { freePorts } from "../support/real/free-ports.ts";
import { rolloutRecords } from "../support/rollout/records.ts";
import { median } from "./median.ts";
import { renderTable } from "./render-table.ts";

const MAIN = join(import.meta.dirname, "../../dist/main.js");
const SIZES = [100, 10_000];
const RUNS = 7;
const ROLLOUTS_PER_COMMIT = 50;
const LINKS = { source: { url: "https://github.com/team/shop" } };
const MANIFEST = "{ apiVersion: v1, kind: ConfigMap, metadata: { name: a } }";

/** The measured operations on one stack, by the name of their row. */
type Operations = ReadonlyMap<string, () => Promise<unknown>>;

async function lockstep(folder: string, args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, [MAIN, ...args], { cwd: folder })).stdout;
}

/** Creates a repository whose report branch has `size` rollouts. @returns its URL. */
async function createRepositoryWithHistory(fixture: ServedFixture, size: number): Promise<string> {
  const { folder, url } = await fixture.makeRepository();
  await commitFiles(folder, { files: { "a.yaml": MANIFEST } });
  const history = openHistory(fixture, folder, size);
  const records = rolloutRecords(size);
  for (let end = size; end > 0; end -= ROLLOUTS_PER_COMMIT) {
    await history.append(records.slice(end - ROLLOUTS_PER_COMMIT, end), LINKS);
  }
  await git(folder, ["gc", "--quiet"]);
  return url;
}

function openHistory(fixture: ServedFixture, url: string, size: number): HistoryBranch {
  const stack = `s${size}`;
  const branch = fixture.openReportBranch(url, { reportBranch: `lockstep/demo/${stack}` });
  return new HistoryBranch(branch, { path: "drift-reports", cluster: "demo", stack });
}

function listOperations(fixture: ServedFixture, url: string, size: number): Operations {
  const folder = join(fixture.root, "client");
  const history = openHistory(fixture, url, size);
  const extendedRecords = rolloutRecords(size + RUNS + 1);
  let appendCount = 0;
  async function list(limit: number): Promise<void> {
    const text = await lockstep(folder, ["history", `s${size}`, "-o=json", `--limit=${limit}`]);
    const count = text.match(/"trigger"/g)?.length ?? 0;
    if (limit > 20 && count < limit) throw new Error(`too few rollouts: ${text}`);
  }
  return new Map<string, () => Promise<unknown>>([
    ["history", async () => list(20)],
    [
      "history --limit 100, no clone",
      async () => {
        await rm(join(folder, ".lockstep", "stacks", `s${size}`), { recursive: true, force: true });
        await list(100);
      },
    ],
    ["history --limit 100", async () => list(100)],
    [
      "record one more",
      async () => {
        appendCount += 1;
        const start = new Date().toISOString();
        const record = { ...extendedRecords[RUNS + 1 - appendCount], start, end: start };
        if ((await history.append([record], LINKS)) === undefined) throw new Error("no commit");
      },
    ],
  ]);
}

/**
 * Times each operation. The sizes alternate, so that other load on the machine affects both alike.
 * The first run is a warm-up and is not counted.
 */
async function measure(bySize: readonly Operations[]): Promise<readonly (readonly string[])[]> {
  const rows: string[][] = [];
  for (const name of bySize[0].keys()) {
    const timesMs = bySize.map((): number[] => []);
    for (let run = 0; run <= RUNS; run += 1) {
      for (const [index, operations] of bySize.entries()) {
        const startMs = performance.now();
        await operations.get(name)?.();
        if (run > 0) timesMs[index].push(performance.now() - startMs);
      }
    }
    const [smallMs, largeMs] = timesMs.map((each) => median(each));
    rows.push([name, smallMs.toFixed(0), largeMs.toFixed(0), (largeMs / smallMs).toFixed(2)]);
  }
  return rows;
}

async function runBenchmark(fixture: ServedFixture): Promise<void> {
  const folder = join(fixture.root, "client");
  const urls = await Promise.all(
    SIZES.map(async (size) => createRepositoryWithHistory(fixture, size)),
  );
  const [port] = await freePorts(1);
  const config = {
    cluster: { name: "demo", connect: "embedded", embedded: { listen: `127.0.0.1:${port}` } },
    stacks: SIZES.map((size, index) => ({
      name: `s${size}`,
      namespace: `s${size}`,
      createNamespace: true,
      source: { url: urls[index], caFile: fixture.server.caFile },
      reports: { history: true },
    })),
  };
  await mkdir(folder);
  await writeFile(join(folder, "agent.config.yaml"), JSON.stringify(config));
  const cluster = spawn(process.execPath, [MAIN, "cluster"], { cwd: folder });
  try {
    await Promise.race([cluster.stdout, cluster.stderr].map(async (each) => once(each, "data")));
    await lockstep(folder, ["sync"]);
    const rows = await measure(
      SIZES.map((size, index) => listOperations(fixture, urls[index], size)),
    );
    const headings = ["", ...SIZES.map((size) => `${size} ms`), "ratio"];
    process.stdout.write(renderTable([headings, ...rows]));
  } finally {
    cluster.kill();
  }
}

const servedFixture = await makeServedFixture();
try {
  await runBenchmark(servedFixture);
} finally {
  await servedFixture.close();
}

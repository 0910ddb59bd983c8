// Measures `lockstep fleet` against generated report branches, behind Git's HTTPS server on loopback.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { renderStatusFile, statusFilePath } from "../../src/core/report/fleet/status-file.ts";
import { spawnLockstep } from "../support/cli/run-lockstep.ts";
import { git, makeRepository } from "../support/git/git-repository.ts";
import { startGitServer } from "../support/git/git-server.ts";
import { statusFile } from "../support/git/status-branches.ts";
import { median } from "./median.ts";
import { range } from "./workload.ts";

const STACKS = 200;
const RUNS = 3;
const CASES = [
  { label: "50 clusters", clusters: 50, commits: 1 },
  { label: "500 clusters", clusters: 500, commits: 1 },
  { label: "1 cluster", clusters: 1, commits: 1 },
  { label: "1 cluster, a year of hourly commits", clusters: 1, commits: 365 * 24 },
];
const PRINT_PEAK = `--import=data:text/javascript,${encodeURIComponent(
  "process.on('exit', () => console.error(process.getBuiltinModule('fs').readFileSync('/proc/self/status', 'utf8')))",
)}`;

function reportOf(cluster: number, hour: number) {
  const commit = (hour + 1).toString(16).padStart(40, "0");
  const children = range(STACKS - 1).map((app) => {
    const version = `1.${app}.${(app + cluster) % 3}`;
    const id = `Deployment.apps/app-${app}/app-${app}`;
    return { name: `app-${app}`, versions: [{ id, running: [version], wanted: version }] };
  });
  return statusFile(`cluster-${cluster}`, commit, {}, children);
}

async function generate(repository: string, { clusters, commits }): Promise<void> {
  await makeRepository(repository);
  const stream = range(clusters).flatMap((cluster) =>
    range(commits).map((hour) => {
      const file = reportOf(cluster, hour);
      const text = renderStatusFile(file);
      const header = `commit refs/heads/lockstep/${file.cluster}/apps\ncommitter a <a@example.org> ${1_700_000_000 + hour * 3_600} +0000\ndata 0\n`;
      return Buffer.from(
        `${header}M 644 inline ${statusFilePath(file)}\ndata ${text.length}\n${text}\n`,
      );
    }),
  );
  await git(repository, ["fast-import", "--quiet"], Buffer.concat(stream));
}

const root = await mkdtemp(join(tmpdir(), "bench-fleet-"));
const server = await startGitServer({ root });
try {
  for (const [index, each] of CASES.entries()) await generate(join(root, `${index}.git`), each);
  const samples = CASES.map(() => ({ ms: [], peakMiB: [] }));
  const env = { NODE_EXTRA_CA_CERTS: server.caFile, NODE_OPTIONS: PRINT_PEAK };
  for (const index of range(RUNS * CASES.length).map((run) => run % CASES.length)) {
    const start = performance.now();
    const args = ["fleet", `${server.url}/${index}.git`];
    const { code, stderr } = await spawnLockstep(args, { folder: root, env }).exited;
    if (code !== 0) throw new Error(`fleet exited with ${code}: ${stderr}`);
    samples[index].ms.push(performance.now() - start);
    samples[index].peakMiB.push(Number(/VmHWM:\s*(\d+)/.exec(stderr)[1]) / 1024);
  }
  for (const [index, { ms, peakMiB }] of samples.entries()) {
    // The cases come in pairs, and the second is compared with the first.
    const ratio = median(ms) / median(samples[index - (index % 2)].ms);
    const figures = `${Math.round(median(ms))} ms (${ratio.toFixed(1)} x), ${Math.round(Math.max(...peakMiB))} MiB`;
    process.stdout.write(`${CASES[index].label}: ${figures}\n`);
  }
} finally {
  await server.close();
  await rm(root, { recursive: true });
}

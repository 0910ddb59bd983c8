import { execFile } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs, promisify } from "node:util";
import { commitFiles, makeRepository } from "../support/git/git-repository.ts";
import { BenchCluster } from "./cluster.ts";
import { median } from "./median.ts";
import { renderTable } from "./render-table.ts";
import { compare } from "./targets.ts";
import { filesOf, namespaceOf, parseSize, range } from "./workload.ts";

const COMMANDS = ["status", "validate", "plan"];
const TARGET = { ratioMax: 0.5 };
/** Each build has a stack of its own, so that it reads state in its own format. */
const SIZE = parseSize("children:2x10");
/** Prints the user and system time of a command with its child processes, or its output if it fails. */
const TIMED = `TIMEFORMAT='%U %S'; time output=$("$@" 2>&1) || { echo "$output" >&2; exit 1; }`;

const { values } = parseArgs({
  options: {
    baseline: { type: "string" },
    runs: { type: "string", default: "11" },
    main: { type: "string", default: join(import.meta.dirname, "../../dist/main.js") },
  },
});
const mains = [values.main, values.baseline].flatMap((each) => (each ? resolve(each) : []));
const folder = await mkdtemp(join(tmpdir(), "lockstep-bench-"));

/** Has an agent of the build sync a stack, and returns the configuration file for its commands. */
async function syncStack(cluster: BenchCluster, url: string, build: number): Promise<string> {
  const name = namespaceOf(SIZE, build);
  const source = { url, path: `apps/${name}` };
  const stacks = [{ name, namespace: name, createNamespace: true, source }];
  const program = { main: mains[build], profilePrefix: undefined };
  const agent = await cluster.runStacks(program, stacks, { name });
  // This fails until the agent has created the Deployment.
  async function rollOut(): Promise<boolean> {
    return cluster.writeStatus(SIZE, build).then(
      () => true,
      () => false,
    );
  }
  await agent.until(rollOut, 250);
  await agent.untilInSync(1);
  await agent.untilIdle(1_000);
  const { kubeconfig } = cluster.address;
  const config = {
    cluster: { name: "bench", connect: "kubeconfig", kubeconfig },
    agent: { name, workDir: name },
    stacks,
  };
  const file = join(folder, `${name}.yaml`);
  await writeFile(file, JSON.stringify(config));
  return file;
}

async function measureCpuMs(main: string, args: readonly string[]): Promise<number> {
  const { stderr } = await promisify(execFile)(
    "bash",
    ["-c", TIMED, "bash", process.execPath, main, ...args],
    // oxlint-disable-next-line node/no-process-env -- the commands need Git
    { cwd: folder, env: { PATH: process.env["PATH"], HOME: folder }, timeout: 60_000 },
  );
  const [user, system] = stderr.split(" ").map(Number);
  return (user + system) * 1000;
}

/** Measures the builds in turn. The first run of a command fills caches, and is shown apart. */
async function compareCommand(command: string, configs: readonly string[]): Promise<string[]> {
  const samples = mains.map((): number[] => []);
  for (const _ of range(Number(values.runs) + 1)) {
    for (const [build, main] of mains.entries()) {
      samples[build].push(await measureCpuMs(main, [command, "--config", configs[build]]));
    }
  }
  const [figure, baseline] = samples
    .map((each) => median(each.slice(1)))
    .map((value) => ({ value, text: `${value.toFixed(0)} ms` }));
  const first = `${samples[0][0].toFixed(0)} ms`;
  return [command, first, figure.text, baseline?.text ?? "", ...compare(figure, baseline, TARGET)];
}

try {
  const repository = await makeRepository(await mkdtemp(join(folder, "repository-")));
  await commitFiles(repository, { files: filesOf(SIZE, "") });
  await BenchCluster.use(async (cluster) => {
    const configs = [];
    for (const build of mains.keys()) configs.push(await syncStack(cluster, repository, build));
    const rows = [["CPU time", "First run", "This build", "Baseline", "Ratio", "At most", ""]];
    for (const command of COMMANDS) rows.push(await compareCommand(command, configs));
    process.stdout.write(renderTable(rows));
  });
} finally {
  await rm(folder, { recursive: true, force: true });
}

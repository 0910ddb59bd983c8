import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { parseDocument } from "yaml";
import { lockstep, type RunningLockstep, spawnLockstep } from "../cli/run-lockstep.ts";
import { type GitServer, startGitServer } from "../git/git-server.ts";
import { freePorts } from "../real/free-ports.ts";
import { pathWith } from "../real/programs.ts";
import { startControlPlane } from "../real/start-control-plane.ts";
import { writeKubeconfig } from "../real/write-kubeconfig.ts";
import { eventually } from "../runner/eventually.ts";
import type { History, Step } from "./history.ts";
import { Player, type Site } from "./player.ts";
import { newDifferences, type StepResult } from "./results.ts";

/** A step is over after this many polls of Git without a write. A wrong result gets more time. */
const QUIET_POLLS = { expected: 2, unexpected: 25 };
const STEP_TIMEOUT_MS = 90_000;

/** Plays a history under Lockstep, on a control plane of its own. The caller must close it. */
export async function openReplay(history: History, recorded: readonly StepResult[]) {
  const folder = await mkdtemp(join(tmpdir(), "lockstep-history-"));
  /** The seconds in which the agent has polled Git. Several stacks may poll in each. */
  const polls = new Set<number>();
  const server = await startServer(folder, () => polls.add(Math.floor(Date.now() / 1_000)));
  const controlPlane = await startControlPlane();
  const cluster = controlPlane.address;
  const site: Site = { cluster, folder, gitUrl: server.url, chartsUrl: `${server.url}/charts` };
  const player = new Player(site, history);
  const [user = cluster] = cluster.spareUsers;
  const env = {
    KUBECONFIG: await writeKubeconfig(join(folder, "kubeconfig"), { ...cluster, ...user }),
    NODE_EXTRA_CA_CERTS: server.caFile,
    SSL_CERT_FILE: server.caFile,
    PATH: pathWith("helm", "kustomize"),
  };
  const played: StepResult[] = [];
  let agent: RunningLockstep | undefined;
  let commandOutput = "";
  let newestCommit = "";

  async function command(args: readonly string[]): Promise<void> {
    const { stdout, stderr } = await lockstep(args, { folder, env });
    commandOutput += `$ lockstep ${args.join(" ")}\n${stdout}${stderr}`;
  }

  async function start(): Promise<RunningLockstep> {
    for (const name of ["lockstep-system", history.tool === "flux" ? "flux-system" : "argocd"]) {
      await player.client.create({ apiVersion: "v1", kind: "Namespace", metadata: { name } });
    }
    await writeFile(join(folder, "roots.yaml"), player.withAddresses(history.roots));
    const root = history.path === undefined ? ["-f", "roots.yaml"] : ["--path", history.path];
    const url = `${server.url}/fleet.git`;
    await command(["init", url, "--from", history.tool, "--stack", "fleet", ...root]);
    await configure(join(folder, "agent.config.yaml"), server, history);
    return spawnLockstep(["run"], { folder, env, timeoutMs: 0 });
  }

  function differencesOf(result: StepResult): readonly string[] {
    return newDifferences(recorded, [...played, result]).toSorted();
  }

  async function settle(step: Step, isExpected: (result: StepResult) => boolean) {
    let quiet = { writes: -1, sincePoll: 0 };
    async function check() {
      const now = await player.observe(step);
      if (now.writes !== quiet.writes || now.state.isBusy) {
        quiet = { writes: now.writes, sincePoll: polls.size };
      }
      const needed = QUIET_POLLS[isExpected(now.result) ? "expected" : "unexpected"];
      return polls.size - quiet.sincePoll >= needed && now;
    }
    return eventually(`the end of "${step.name}"`, check, { timeoutMs: STEP_TIMEOUT_MS });
  }

  return {
    /** Plays the next step, and returns the differences from the tool that begin with it. */
    async play(step: Step): Promise<readonly string[]> {
      const commit = await player.begin(step);
      newestCommit = commit ?? newestCommit;
      agent ??= await start();
      const commands = [...syncCommandsOf(step), ...step.lockstep];
      if (commit !== undefined && step.kubectl.length + commands.length > 0) {
        await settle(step, () => true);
      }
      for (const args of step.kubectl) await player.kubectl(args);
      for (const args of commands) {
        await command(args.map((each) => each.replace("$COMMIT", newestCommit)));
      }
      const { state, result } = await settle(step, (each) =>
        isDeepStrictEqual(differencesOf(each), announcedBy(step)),
      );
      const differences = differencesOf(result);
      player.end(state);
      played.push(result);
      return differences;
    },
    output: () => `${commandOutput}${agent?.output() ?? ""}`,
    async close(): Promise<void> {
      agent?.signal("SIGKILL");
      await agent?.exited;
      await Promise.all([player.client.close(), server.close(), controlPlane.stop()]);
      await rm(folder, { recursive: true, force: true });
    },
  };
}

export function announcedBy({ announced }: Step): readonly string[] {
  return Object.values(announced).flat().toSorted();
}

function syncCommandsOf({ sync }: Step): readonly (readonly string[])[] {
  if (sync === undefined) return [];
  return [["sync", sync.application, "--timeout", "10s", ...(sync.prune ? ["--prune"] : [])]];
}

/** Serves the repositories, and the charts below `/charts`. */
async function startServer(folder: string, onPoll: () => void): Promise<GitServer> {
  await mkdir(join(folder, "git"));
  const server = await startGitServer({ root: join(folder, "git") });
  server.intercept = async ({ url = "" }, response) => {
    if (url.includes("/info/refs")) onPoll();
    if (!url.startsWith("/charts/")) return false;
    const bytes = await readFile(join(folder, "charts", basename(url))).catch(() => undefined);
    response.writeHead(bytes === undefined ? 404 : 200).end(bytes);
    return true;
  };
  return server;
}

/** Makes the configuration that `init` wrote enforce, poll every second, and allow the servers. */
async function configure(path: string, server: GitServer, { steps }: History): Promise<void> {
  const config = parseDocument(await readFile(path, "utf8"));
  const [page, probes] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  config.set("agent", { page, probes });
  config.setIn(["stacks", 0, "mode"], "enforce");
  config.setIn(["stacks", 0, "schedule"], "* * * * * *");
  config.setIn(["stacks", 0, "source", "allowHosts"], [new URL(server.url).host]);
  const urls = steps.map(({ repository }) => `${server.url}/${repository}.git`);
  config.setIn(["stacks", 0, "children", "allow", "repositories"], [...new Set(urls)]);
  await writeFile(path, String(config));
}

import { rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { expect } from "vitest";
import { textAt } from "../../../src/core/model/object/json.ts";
import { readStatus } from "../../../src/core/state/records/stored-status.ts";
import { admin, realCluster } from "../cluster/real-cluster.ts";
import { startGitServer } from "../git/git-server.ts";
import { kubectl } from "../kubectl/kubectl.ts";
import { freePorts } from "../real/free-ports.ts";
import { pathWith } from "../real/programs.ts";
import { writeKubeconfig } from "../real/write-kubeconfig.ts";
import { eventually } from "../runner/eventually.ts";
import { startRoundRobin } from "../web/round-robin.ts";
import { lockstep, type RunningLockstep, spawnLockstep } from "./run-lockstep.ts";
import { type ConfigChange, openWorkspace, type Workspace } from "./workspace.ts";

type AgentChange = ConfigChange & { readonly env?: Readonly<Record<string, string>> };

/**
 * An agent with the roles that `lockstep install` generates, and a Git server that can fail. Like a
 * rescheduled pod, each start has an empty work directory. Two replicas are behind a round-robin proxy
 * at `workspace.pageUrl`. The caller must close it.
 */
export async function openInstalledAgent(
  change: AgentChange | ((workspace: Workspace) => Promise<AgentChange>),
  { hasTwoReplicas = false } = {},
) {
  const workspace = await openWorkspace();
  const { source, stack, ...extras } =
    typeof change === "function" ? await change(workspace) : change;
  const { folder, namespace, agentNamespace } = workspace;
  const server = await startGitServer({ root: folder, token: "t0ken" });
  const workDir = join(folder, "work");
  const kubeconfig = join(folder, "agent.kubeconfig");
  const env = {
    GIT_TOKEN: "t0ken",
    NODE_EXTRA_CA_CERTS: server.caFile,
    PATH: pathWith("helm"),
    ...extras.env,
  };
  const config = {
    agent: { workDir, ...extras.agent },
    source: { url: `${server.url}/repository.git`, tokenEnv: "GIT_TOKEN", ...source },
    stack: { schedule: "* * * * * *", ...stack },
  };
  const ports = hasTwoReplicas ? await freePorts(4) : [];
  const pagePorts = ports.slice(0, 2);
  const replicas = hasTwoReplicas
    ? pagePorts.map((port, index) => ({
        workDir: join(workDir, String(index)),
        page: `127.0.0.1:${port}`,
        probes: `127.0.0.1:${ports[index + 2]}`,
        pageUrl: workspace.pageUrl,
      }))
    : [{}];
  const files = ["installed.yaml", "installed-second.yaml"].slice(0, replicas.length);
  for (const [index, file] of files.entries()) {
    const agent = { ...config.agent, ...replicas[index] };
    await workspace.configure({ ...config, agent, cluster: { kubeconfig } });
    await rename(join(folder, "agent.config.yaml"), join(folder, file));
  }
  await workspace.configure(config);
  const proxy = hasTwoReplicas
    ? await startRoundRobin(pagePorts, Number(new URL(workspace.pageUrl).port))
    : undefined;
  let agents: readonly RunningLockstep[] = [];

  function output(): string {
    return agents.map((each) => each.output()).join("");
  }

  async function stop(signal: "SIGTERM" | "SIGKILL" = "SIGTERM"): Promise<void> {
    for (const each of agents) each.signal(signal);
    await Promise.all(agents.map(async ({ exited }) => exited));
  }
  async function run(commandLine: string) {
    return lockstep(commandLine.split(" "), { folder, env });
  }
  async function until(what: string, check: () => Promise<boolean>): Promise<void> {
    await eventually(what, check, { timeoutMs: 40_000 }).catch(async (error) => {
      throw new Error(`${error.message}\n${output().slice(-4000)}`);
    });
  }
  async function statusOf(name = "shop") {
    // Tests poll this, and starting kubectl each time would occupy half a core.
    const address = { apiVersion: "v1", kind: "ConfigMap", namespace: agentNamespace };
    const state = await admin().find({ ...address, name: `lockstep-${name}` });
    return readStatus(textAt(state, "data", "status.json") ?? "");
  }
  return {
    workspace,
    env,
    kubeconfig,
    run,
    stop,
    until,
    statusOf,
    output,
    /** With two replicas: their own pages, without the proxy. */
    replicaUrls: pagePorts.map((port) => `http://127.0.0.1:${port}`),
    standbyUrl(): string | undefined {
      const index = agents.findIndex((each) => each.output().includes("is on standby"));
      return pagePorts[index] && `http://127.0.0.1:${pagePorts[index]}`;
    },
    /** Grants the roles that `lockstep install` generates, and returns the agent's token. */
    async install(): Promise<string> {
      const roles = await run("install");
      expect(roles).toMatchObject({ code: 0 });
      expect(await kubectl(["apply", "-f", "-"], { input: roles.stdout })).toMatchObject({
        code: 0,
      });
      const token = (
        await kubectl(["-n", agentNamespace, "create", "token", "lockstep"])
      ).stdout.trim();
      await writeKubeconfig(kubeconfig, { ...realCluster(), token });
      return token;
    },
    async restart(): Promise<void> {
      await stop();
      await rm(workDir, { recursive: true, force: true });
      agents = files.map((file) =>
        spawnLockstep(["run", "--config", file], { folder, env, timeoutMs: 0 }),
      );
    },
    setGitDown(isDown: boolean): void {
      server.intercept = (_, response) => isDown && Boolean(response.writeHead(503).end());
    },
    waitUntilInSync: async (revision: string) =>
      until("the commit is rolled out", async () => {
        const status = await statusOf();
        return status?.inSync === true && status.revision === revision;
      }),
    /** Runs kubectl in the stack's namespace, and returns its output. */
    kubectl: async (...args: string[]) => (await kubectl(["-n", namespace, ...args])).stdout,
    async close(): Promise<void> {
      await stop("SIGKILL");
      proxy?.close();
      await server.close();
      await workspace.close();
    },
  };
}

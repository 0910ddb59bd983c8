// One commit adds Argo CD Applications of one ConfigMap each to a running agent.

import { join } from "node:path";
import { stringify } from "yaml";
import { commitFiles, git } from "../support/git/git-repository.ts";
import type { AgentOptions, AgentProcess } from "./agent-process.ts";
import { BenchCluster, describeRequests } from "./cluster.ts";
import { withEvents } from "./latencies.ts";
import { keepLogs } from "./platform/measurements.ts";
import { editOtherStack } from "./platform/observers.ts";
import { otherStackFiles } from "./platform/releases.ts";
import { type ApplicationRow, type Figure, mebibytes, seconds } from "./rows.ts";
import { namespaceObject, range } from "./workload.ts";

const NAMESPACE = "shop";
/** The parent and the child `other`. */
const OTHER_STACKS = 2;

interface ApplicationsRun extends Pick<AgentOptions, "main" | "profilePrefix"> {
  readonly count: number;
  readonly repository: string;
  readonly report: (row: ApplicationRow, figure: Figure) => void;
}

/** The files of the first commit, which has no Application. */
export const FIRST_FILES = { "apps/README.md": "", ...otherStackFiles() };

export async function measureApplications(run: ApplicationsRun): Promise<void> {
  const { count, main, profilePrefix, repository } = run;
  const children = {
    from: ["argocd"],
    folders: ["/plain/*"],
    limit: { stacks: count + OTHER_STACKS },
  };
  const stacks = [{ name: "all", source: { url: repository, path: "apps" }, children }];
  const auditPolicy = join(import.meta.dirname, "platform/audit-policy.yaml");
  await BenchCluster.use(
    async (cluster) => {
      await cluster.admin.create(namespaceObject(NAMESPACE));
      const agent = await cluster.runStacks({ main, profilePrefix }, stacks);
      await agent.untilInSync(OTHER_STACKS);
      await measureCommit(run, cluster, agent);
      await keepLogs({ cluster, profilePrefix });
    },
    { hasControllers: false, auditPolicy },
  );
}

async function measureCommit(
  { count, report, repository }: ApplicationsRun,
  cluster: BenchCluster,
  agent: AgentProcess,
): Promise<void> {
  const files = Object.fromEntries(range(count).flatMap((index) => filesOf(index, repository)));
  const commit = await commitFiles(repository, { files, branch: "next", from: "main^0" });
  await agent.untilIdle(500);
  await agent.restartProfile();
  const readRequests = await cluster.recordRequests();
  const before = await agent.usage({ watchesBlocks: true });
  const startMs = performance.now();
  await git(repository, ["update-ref", "refs/heads/main", commit]);
  let hasEnded = false;
  const [reverts, [firstMs, lastMs, inSyncMs]] = await Promise.all([
    editOtherStack(cluster, agent, { mayStart: () => true, mustEnd: () => hasEnded }),
    timeRollout(count, commit, cluster, agent).finally(() => {
      hasEnded = true;
    }),
  ]);
  await agent.untilIdle(500);
  const { block, cpuMs } = await agent.usage({ watchesBlocks: false });
  await agent.restartProfile("tree");
  report("tree", {
    value: inSyncMs - startMs,
    text: `${seconds(inSyncMs - startMs)} (applies from ${seconds(firstMs - startMs)} to ${seconds(lastMs - startMs)})`,
    details: describeRequests(await readRequests()),
  });
  report("tree-cpu", { value: cpuMs - before.cpuMs, text: seconds(cpuMs - before.cpuMs) });
  const blockAtMs = agent.startedAtMs + block.atMs - startMs;
  report("block", {
    value: block.wallMs,
    text: `${Math.round(block.wallMs)} ms (CPU ${Math.round(block.cpuMs)} ms, after ${seconds(blockAtMs)})`,
  });
  report("revert-busy", reverts);
  report("anonymous", mebibytes(agent.memory.peakMiB));
}

/** The times of the first apply, of the last, and at which all stacks are in sync. */
async function timeRollout(
  count: number,
  commit: string,
  cluster: BenchCluster,
  agent: AgentProcess,
): Promise<readonly number[]> {
  const timesMs: number[] = [];
  await withEvents(
    cluster,
    async (events) => {
      for (const index of range(count)) {
        events.once(`app-${index} initial`, (atMs: number) => timesMs.push(atMs));
      }
      await agent.until(async () => timesMs.length === count, 50);
    },
    `/api/v1/namespaces/${NAMESPACE}/configmaps`,
  );
  // To poll `/metrics` would cost the agent more with each stack.
  await agent.until(
    async () => agent.readLog().includes(`all: in sync at ${commit.slice(0, 7)}`),
    100,
  );
  const inSyncMs = performance.now();
  await agent.untilShownInSync(count + OTHER_STACKS);
  return [timesMs[0], timesMs[count - 1], inSyncMs];
}

function filesOf(index: number, repoURL: string): readonly (readonly [string, string])[] {
  const name = `app-${index}`;
  const application = {
    apiVersion: "argoproj.io/v1alpha1",
    kind: "Application",
    metadata: { name, namespace: "argocd" },
    spec: {
      project: "default",
      source: { repoURL, targetRevision: "HEAD", path: `content/${name}` },
      destination: { name: "in-cluster", namespace: NAMESPACE },
      syncPolicy: { automated: { prune: true, selfHeal: true } },
    },
  };
  const data = { mode: "initial" };
  const configMap = { apiVersion: "v1", kind: "ConfigMap", metadata: { name }, data };
  return [
    [`apps/${name}.yaml`, stringify(application)],
    [`content/${name}/map.yaml`, stringify(configMap)],
  ];
}

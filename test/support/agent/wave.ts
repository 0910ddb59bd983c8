import { TreeChanges } from "../../../src/core/manifests/files/footprint.ts";
import { SourceError } from "../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import type { Notification } from "../../../src/core/report/documents/notification.ts";
import {
  type BranchReport,
  parseStatusFile,
  statusFilePath,
} from "../../../src/core/report/fleet/status-file.ts";
import { runParent } from "./child-stacks.ts";
import { FakeForge } from "./fake-forge.ts";
import { runFakeManager } from "./fake-manager.ts";
import { FakeReportBranch } from "./fake-report-branch.ts";
import { withStatus } from "./server-side-apply.ts";
import { rollOut, workload } from "./workload-parent.ts";

export const WAVE_APPS = ["web", "mail"] as const;
const LOCATION = { cluster: "demo", stack: "prod" };
export const STATUS_PATH = statusFilePath(LOCATION);

/** The file of an application at a version. One that ends in 9 never gets ready. */
export function release(app: string, version: string): Record<string, string> {
  return { [`apps/${app}/app.yaml`]: workload(app, version) };
}

/**
 * Runs an agent with the parent `prod` and the children of `WAVE_APPS`, on a clock of its own. Its
 * cluster is named `demo`.
 * @param options.reportsOf The report branch that `promote.clusters` reads.
 */
export async function runWaveAgent(
  settings: JsonObject,
  options: {
    readonly clockOffsetMs?: number;
    readonly reportsOf?: FakeReportBranch;
    readonly reportBranch?: FakeReportBranch;
  } = {},
) {
  const manager = runFakeManager();
  const { clock, cluster, hooks } = manager;
  await clock.advance(options.clockOffsetMs ?? 0);
  const source = manager.repository("prod");
  source.relation = "ancestor";
  const { reportBranch = new FakeReportBranch() } = options;
  const forge = new FakeForge(source);
  const history: string[] = [];
  const promoted: string[] = [];
  const notifications: Notification[] = [];
  /** The applications whose pods are not ready. */
  const crashing = new Set<string>();
  hooks.promotion = {
    contains: async () => false,
    previewMerge: async (_, commit) => ({
      commits: new Set(
        history
          .slice(history.indexOf(promoted.at(-1) ?? "") + 1, history.indexOf(commit) + 1)
          .toReversed(),
      ),
      base: promoted.at(-1),
    }),
    async findNeighbors(commits, tips) {
      const neighbors = new Map<string, Map<string, TreeChanges>>();
      for (const commit of commits) {
        const count = tips.filter((each) => history.indexOf(each) > history.indexOf(commit)).length;
        const changes = new Map<string, TreeChanges>();
        for (const tip of count === 0 ? [] : tips.slice(count - 1, count + 1)) {
          const tree = await source.readTree(commit);
          changes.set(tip, new TreeChanges(tree, await source.readTree(tip)));
        }
        neighbors.set(commit, changes);
      }
      return neighbors;
    },
    async fastForward(_, commit, mayPush) {
      if (source.error !== undefined) throw source.error;
      return mayPush() && promoted.push(commit) > 0;
    },
    close: async () => undefined,
  };
  async function send(each: Notification): Promise<boolean> {
    return notifications.push(each) > 0;
  }
  hooks.portsOf = ({ parent }) => ({
    reportBranch,
    ...(parent === undefined && { proposals: { forge, branch: forge } }),
    receivers: [{ send, close: async () => undefined }],
    fleetReader: { read: async () => readReports(reportBranch), close: async () => undefined },
    statusReader: {
      read: async () => readReports(options.reportsOf),
      close: async () => undefined,
    },
  });
  const files = Object.assign({}, ...WAVE_APPS.map((app) => release(app, "1.0.0")));
  const agent = await runParent(
    files,
    { gates: { progressDeadline: "20s" }, ...settings },
    manager,
  );
  history.push(agent.firstCommit);
  return {
    ...agent,
    source,
    reportBranch,
    forge,
    promoted,
    notifications,
    crashing,
    promotion: () => agent.statusOf("prod")?.promotion,
    /** Unless `isFetched`, the agent does not see the commit before `fetch`. */
    commit(changes: Parameters<typeof agent.commit>[0], isFetched = true): string {
      const { tip } = source;
      const commit = agent.commit(changes, `change ${history.length}`);
      history.push(commit);
      if (!isFetched) source.tip = tip;
      return commit;
    },
    fetch(): void {
      if (source.tip !== history.at(-1)) agent.commit({}, `change ${history.length - 1}`);
    },
    /** Stops the stacks for a second. Unlike `restart`, it makes no commit. */
    async bounce(whileStopped?: () => unknown): Promise<void> {
      agent.manager.setStacks([]);
      await clock.advance(1_000);
      whileStopped?.();
      agent.declare({ prod: agent.prod });
    },
    setGitDown(isDown: boolean): void {
      source.error = isDown ? new SourceError("unreachable", "Git is down") : undefined;
      reportBranch.error = source.error;
    },
    /** Acts as the StatefulSet controller, and lets time pass. */
    async step(byMs = 1_000): Promise<void> {
      for (const live of [...cluster.objects.values()].filter(
        ({ kind }) => kind === "StatefulSet",
      )) {
        const text = JSON.stringify(live);
        if (![...crashing].some((app) => text.includes(`example/${app}:`))) rollOut(cluster, live);
        else if (text.includes('"readyReplicas":1')) cluster.put(withStatus(live, { replicas: 1 }));
      }
      await clock.advance(byMs);
    },
  };
}

export type WaveAgent = Awaited<ReturnType<typeof runWaveAgent>>;

export function readReports(branch: FakeReportBranch | undefined): readonly BranchReport[] {
  if (branch?.error !== undefined) throw branch.error;
  const text = branch?.files.get(STATUS_PATH);
  if (text === undefined) return [];
  const parsed = parseStatusFile(Buffer.from(text), LOCATION);
  return [{ branch: "lockstep/demo/prod", ...LOCATION, ...parsed }];
}

export async function runSeconds(seconds: number, ...agents: readonly WaveAgent[]): Promise<void> {
  for (let second = 0; second < seconds; second += 1) {
    for (const agent of agents) await agent.step();
  }
}

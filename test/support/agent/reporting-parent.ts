import { OutputPool } from "../../../src/agent/publish/children/outputs.ts";
import { KnownCredentials } from "../../../src/core/model/masking/known-credentials.ts";
import { OutputMask } from "../../../src/core/model/masking/output-mask.ts";
import { type JsonObject, listAt, valueAt } from "../../../src/core/model/object/json.ts";
import type { Notification } from "../../../src/core/report/documents/notification.ts";
import { keyFrom } from "../plan/snapshot-builder.ts";
import { runParent } from "./child-stacks.ts";
import { FakeForge } from "./fake-forge.ts";
import { type FakeManager, runFakeManager } from "./fake-manager.ts";
import { FakePullRequests } from "./fake-pull-requests.ts";
import { FakeReportBranch } from "./fake-report-branch.ts";
import { editObject } from "./server-side-apply.ts";

export const PULL_REQUEST = {
  forge: "gitea",
  api: "https://git.example/api/v1",
  repository: "team/prod",
  tokenFile: "/token",
};

const CHILDREN = {
  folders: ["/apps/*"],
  from: ["lockstep"],
  allow: { repositories: ["https://git.example/team/*"] },
};

/**
 * Runs the parent `prod` with a report branch, a forge and a notification receiver, wired as in
 * `main.ts`. `prepare` runs before any stack starts.
 */
export async function runReportingParent(
  files: Parameters<typeof runParent>[0],
  settings: JsonObject = {},
  prepare: (agent: FakeManager) => void = () => undefined,
) {
  const firstReplica = runFakeManager();
  const forge = new FakeForge(firstReplica.repository("prod"));
  const reportBranch = new FakeReportBranch();
  const notifications: Notification[] = [];
  const receiver = { send: (each) => void notifications.push(each), close: async () => undefined };
  /** What each entry of `settings.notifications` receives. */
  const inboxes = listAt(settings, "notifications").map((each) => {
    const received: Notification[] = [];
    async function send(notification: Notification): Promise<boolean> {
      return received.push(notification) > 0;
    }
    return { ...receiver, stacks: listAt(each, "stacks").map(String), received, send };
  });
  const childPullRequests = new FakePullRequests({
    url: "https://git.example/team/prod",
    branch: "main",
  });
  const isPerChild = valueAt(settings, "reports", "pullRequest", "perChild") === true;
  function connectOutputs({ clock, hooks, registry }: FakeManager): void {
    const pool = new OutputPool(clock, new OutputMask(new KnownCredentials()));
    hooks.portsOf = (stack) => ({
      proposals: stack.parent === undefined ? { forge, branch: forge } : undefined,
      pullRequests: isPerChild ? childPullRequests : undefined,
      ...pool.join(stack, registry.children.tree.byName.get("prod") ?? stack, () => ({
        reportBranch,
        receivers: [receiver, ...inboxes],
      })),
    });
  }
  connectOutputs(firstReplica);
  prepare(firstReplica);
  const reports = { pullRequest: PULL_REQUEST, safeNames: ["x"] };
  const agent = await runParent(files, { reports, children: CHILDREN, ...settings }, firstReplica);
  return {
    ...agent,
    forge,
    reportBranch,
    notifications,
    inboxes,
    childPullRequests,
    /** Changes `data.x` of a ConfigMap, given as `namespace/name`, as a user would. */
    edit: (id: string, x: string): void => {
      const live = agent.cluster.objects.get(keyFrom(`ConfigMap/${id}`)) ?? {};
      agent.cluster.put(editObject(live, "kubectl-edit", { data: { x } }));
    },
    /** Starts another replica. It cannot acquire the Leases that `foreignLeases` names. */
    async startReplica(foreignLeases: readonly string[] = []): Promise<FakeManager> {
      const replica = runFakeManager(firstReplica.world);
      connectOutputs(replica);
      for (const name of foreignLeases) replica.foreignLeases.add(name);
      await replica.install({ prod: agent.prod });
      return replica;
    },
  };
}

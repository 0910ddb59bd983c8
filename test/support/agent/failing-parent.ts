import { ClusterError } from "../../../src/core/model/base/errors.ts";
import { type JsonObject, textAt } from "../../../src/core/model/object/json.ts";
import type { Notification } from "../../../src/core/report/documents/notification.ts";
import type { ExternalPort } from "../../../src/ports/external-port.ts";
import { keyFrom } from "../plan/snapshot-builder.ts";
import { CHART_RENDERER } from "./chart-renderer.ts";
import { runParent } from "./child-stacks.ts";
import { runFakeManager } from "./fake-manager.ts";
import { FakePullRequests } from "./fake-pull-requests.ts";
import { PLAIN_RENDERERS } from "./plain-renderers.ts";

const FORGE = { forge: "gitea", tokenFile: "/token" };

/**
 * Runs the parent `prod` with automatic rollbacks and revert pull requests (`onFailure`). The cluster
 * rejects a ConfigMap whose `data.x` is in the returned set `rejected`.
 */
export async function runFailingParent(
  files: Parameters<typeof runParent>[0],
  settings: JsonObject = {},
  chartRenderer = CHART_RENDERER,
  ports: { external?: ExternalPort } = {},
) {
  const manager = runFakeManager();
  const { cluster, hooks } = manager;
  const forge = new FakePullRequests({ url: "https://git.example/team/prod", branch: "main" });
  const rejected = new Set(["bad", "worse", "2.0.0"]);
  const originalApply = cluster.apply.bind(cluster);
  cluster.apply = async (request) => {
    if (!rejected.has(textAt(request.body, "data", "x") ?? "")) return originalApply(request);
    throw new ClusterError("invalid", "x is not allowed");
  };
  const notifications: Notification[] = [];
  const receiver = {
    send: async (each: Notification) => notifications.push(each) > 0,
    close: async () => undefined,
  };
  hooks.portsOf = () => ({ pullRequests: forge, receivers: [receiver], ...ports });
  hooks.renderers = [...PLAIN_RENDERERS, chartRenderer];
  const onFailure = { pullRequest: true, rollback: true, after: "30s" };
  const agent = await runParent(
    files,
    { onFailure, reports: { pullRequest: FORGE, safeNames: ["x", "w"] }, ...settings },
    manager,
  );
  return {
    ...agent,
    forge,
    rejected,
    notifications,
    /**
     * Commits, and waits for longer than `onFailure.after`, so that a stalled rollout counts as
     * failed.
     */
    async pushAndWait(changes: Parameters<typeof agent.push>[0]): Promise<string> {
      const commit = await agent.push(changes);
      await agent.clock.advance(40_000);
      return commit;
    },
    pulls: () => [...forge.branches.values()].flatMap(({ pulls }) => pulls),
    /** The file changes on the branch of the newest pull request. */
    proposed: () => Object.fromEntries([...forge.branches.values()].at(-1)?.branchTip?.files ?? []),
    /** The live `data.x` of a ConfigMap, given as `namespace/name`. */
    valueOf: (id: string) => textAt(cluster.objects.get(keyFrom(`ConfigMap/${id}`)), "data", "x"),
  };
}

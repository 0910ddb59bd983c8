import { type TestContext, test } from "vitest";
import { lockstep, spawnLockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace } from "../../support/cli/workspace.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { versionedDeployment } from "../../support/manifests/versioned-deployment.ts";
import { eventually } from "../../support/runner/eventually.ts";

const SLOW_START = { "test.lockstep.dev/ready-after": "2s" };

/** Opens a workspace with two stacks in one repository. `shop` depends on `infra`. */
async function openTwoStacks({ onTestFinished }: TestContext) {
  const workspace = await openWorkspace();
  onTestFinished(async () => workspace.close());
  const { namespace } = workspace;
  await workspace.configure({
    source: { path: "shop" },
    stack: { dependsOn: ["infra"] },
    extraStacks: [{ name: "infra", namespace, source: { url: "repository.git", path: "infra" } }],
  });
  return {
    workspace,
    run: async (...args: string[]) => lockstep(args, workspace),
    deployment: async (name: string) =>
      admin().get({ apiVersion: "apps/v1", kind: "Deployment", namespace, name }),
  };
}

describeReal("stacks[].dependsOn", () => {
  test.concurrent("one `sync` installs a CRD and a Namespace, then the stack that needs them", async (context) => {
    const { expect } = context;
    const { workspace, run } = await openTwoStacks(context);
    const [group, namespace] = [`${workspace.namespace}.example.com`, `${workspace.namespace}-new`];
    await workspace.commit({
      "infra/namespace.yaml": `{ apiVersion: v1, kind: Namespace, metadata: { name: ${namespace} } }`,
      "infra/crd.yaml": JSON.stringify({
        apiVersion: "apiextensions.k8s.io/v1",
        kind: "CustomResourceDefinition",
        metadata: { name: `notes.${group}` },
        spec: {
          group,
          scope: "Namespaced",
          names: { kind: "Note", plural: "notes" },
          versions: [
            {
              name: "v1",
              served: true,
              storage: true,
              schema: { openAPIV3Schema: { type: "object" } },
            },
          ],
        },
      }),
      "shop/note.yaml": `{ apiVersion: ${group}/v1, kind: Note, metadata: { name: a, namespace: ${namespace} } }`,
      "shop/map.yaml": `{ apiVersion: v1, kind: ConfigMap, metadata: { name: a, namespace: ${namespace} } }`,
    });
    const plan = await run("plan");
    expect(plan.stdout.match(/after Stack\/infra/g), plan.stdout).toHaveLength(2);
    expect(await run("sync", "shop")).toMatchObject({
      code: 1,
      stdout: expect.stringContaining("no agent is syncing it"),
    });
    const sync = await run("sync", "--timeout", "30s");
    expect(sync.code, sync.stdout).toBe(0);
  });

  test.concurrent("after a commit to both stacks, `sync` of the dependent stack waits until another agent has rolled out its dependency", async (context) => {
    const { expect } = context;
    const { workspace, run, deployment } = await openTwoStacks(context);
    async function commit(version: string): Promise<string> {
      return workspace.commit({
        "infra/db.yaml": versionedDeployment("db", version, { pod: SLOW_START }),
        "shop/web.yaml": versionedDeployment("web", version),
      });
    }
    const firstCommit = await commit("1.0.0");
    const agent = spawnLockstep(["run", "infra"], workspace);
    context.onTestFinished(async () => {
      agent.signal("SIGKILL");
      await agent.exited;
    });
    expect(await run("wait", "infra", "--commit", firstCommit)).toMatchObject({ code: 0 });

    // Pausing the agent leaves its stored status at "in sync" for the first commit.
    agent.signal("SIGSTOP");
    await commit("1.1.0");
    const sync = spawnLockstep(["sync", "shop"], workspace);
    context.onTestFinished(() => sync.signal("SIGKILL"));
    await eventually("shop is held", () => sync.output().includes("Stack/infra"));
    agent.signal("SIGCONT");
    await eventually("web is created", async () => deployment("web"));
    expect(await deployment("db")).toMatchObject({
      metadata: { labels: { "app.kubernetes.io/version": "1.1.0" } },
      status: { replicas: 1, updatedReplicas: 1, readyReplicas: 1 },
    });
    expect(await sync.exited).toMatchObject({ code: 0 });
  });

  test.concurrent("a downgrade runs in reverse order instead of blocking both stacks when web waits for db's version (`@lockstep`)", async (context) => {
    const { workspace, run } = await openTwoStacks(context);
    const { expect } = context;
    for (const version of ["2.0.0", "1.0.0"]) {
      await workspace.commit({
        "infra/db.yaml": versionedDeployment("db", version),
        "shop/web.yaml": versionedDeployment("web", version, {
          deployment: { "lockstep.dev/after": "Deployment.apps/db@lockstep" },
        }),
      });
      const sync = await run("sync", "--timeout", "60s");
      expect(sync.code, sync.stdout).toBe(0);
    }
  });
});

import { expect, test } from "vitest";
import { openGiteaAgent } from "../../support/cli/gitea-agent.ts";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace } from "../../support/cli/workspace.ts";
import { auditMark, auditSince, isFinalPodDelete } from "../../support/cluster/audit-log.ts";
import { describeReal } from "../../support/cluster/real-cluster.ts";
import { useGitea } from "../../support/forge/use-gitea.ts";
import { runKubectl } from "../../support/kubectl/user-command.ts";
import { deployment } from "../../support/manifests/kube-manifests.ts";
import { fromSecret, secret } from "../../support/plan/restart-fixture.ts";
import { eventually } from "../../support/runner/eventually.ts";

const [A, B] = ["sha-9f2c1de", "sha-04be7aa"];

function app(name: string, tag: string, after?: string, container = {}): string {
  const annotations = after ? { "lockstep.dev/after": `Deployment.apps/${after}@lockstep` } : {};
  const pod = { containers: [{ name, image: `${name}:${tag}`, ...container }] };
  return JSON.stringify(deployment(name, { metadata: { annotations }, pod }));
}

function shop(tag: string) {
  const spec = { restartPolicy: "Never", containers: [{ name: "migrate", image: `api:${tag}` }] };
  const annotations = { "helm.sh/hook": "pre-install,pre-upgrade" };
  const metadata = { annotations: { "test.lockstep.dev/completes-after": "2s" } };
  return {
    "db.json": app("db", tag),
    "api.json": app("api", tag, "db", { envFrom: [fromSecret("login")] }),
    "migrate.json": JSON.stringify({
      apiVersion: "batch/v1",
      kind: "Job",
      metadata: { name: "migrate", annotations },
      spec: { template: { metadata, spec } },
    }),
  };
}

/** Four-part versions. */
function tools(build: number) {
  return {
    "queue.json": app("queue", `1.4.0.${build}`),
    "worker.json": app("worker", `1.4.0.${build}`, "queue"),
  };
}

/** The writes of workloads, and the deletions of their pods, since a mark. */
async function eventsSince(mark, namespace: string): Promise<readonly string[]> {
  const events = (await auditSince(mark, { namespace, isWrite: true })).flatMap((entry) => {
    const { name, resource, subresource, verb } = entry;
    const isApply =
      verb === "patch" && subresource === "" && entry.userAgent.startsWith("lockstep");
    if (isApply && ["deployments", "jobs"].includes(resource)) return `${name} written`;
    const [owner] = name.split("-");
    return isFinalPodDelete(entry) && owner !== "migrate" ? `${owner} pod gone` : [];
  });
  return events.filter((each, index) => each !== events[index - 1]);
}

describeReal("Tags that are not semver", () => {
  const gitea = useGitea();

  test("a restarted agent restarts and holds nothing, and then reverts a release in order", async () => {
    const login = secret("login", { a: "one" });
    login.metadata.labels = { "lockstep.dev/watched-by": "lockstep" };
    const files = { ...shop(A), ...tools(17), "login.json": JSON.stringify(login) };
    const agent = await openGiteaAgent(gitea(), { files });
    const { namespace } = agent;
    await agent.commit(shop(B));
    await agent.stop();

    const restart = await auditMark();
    await agent.start();
    await agent.commit({ "README.md": "unrelated" });
    expect(await eventsSince(restart, namespace)).toEqual([]);

    const revert = await auditMark();
    await agent.commit(shop(A));
    expect(await eventsSince(revert, namespace)).toEqual([
      "migrate written",
      "api written",
      "api pod gone",
      "db written",
      "db pod gone",
    ]);

    const release = await auditMark();
    await agent.commit(tools(18));
    expect(await eventsSince(release, namespace)).toEqual([
      "migrate written",
      "queue written",
      "queue pod gone",
      "worker written",
      "worker pod gone",
    ]);
  });

  test("the first commit after a take-over is a revert, and the next reverts that", async ({
    onTestFinished,
  }) => {
    const workspace = await openWorkspace();
    onTestFinished(async () => workspace.close());
    const { namespace } = workspace;
    for (const tag of [A, B]) {
      for (const [name, input] of [
        ["db", app("db", tag)],
        ["api", app("api", tag, "db")],
      ]) {
        await runKubectl(["-n", namespace, "apply", "--server-side", "-f", "-"], { input });
        await runKubectl(["-n", namespace, "rollout", "status", `deployment/${name}`]);
      }
      // Two ReplicaSets of the same second have no order.
      const second = Math.floor(Date.now() / 1000);
      await eventually("the next second has begun", () => Date.now() >= (second + 1) * 1000);
    }
    async function sync(tag: string): Promise<readonly string[]> {
      await workspace.commit({ "db.json": app("db", tag), "api.json": app("api", tag, "db") });
      const mark = await auditMark();
      expect(await lockstep(["sync"], workspace)).toMatchObject({ code: 0 });
      return (await eventsSince(mark, namespace)).filter((each) => each.endsWith("gone"));
    }
    await sync(B);
    expect(await sync(A)).toEqual(["api pod gone", "db pod gone"]);
    expect(await sync(B)).toEqual(["db pod gone", "api pod gone"]);
  });

  test("plan and sync follow a revert through dependsOn, and plan says what the gate cannot see", async ({
    onTestFinished,
  }) => {
    const workspace = await openWorkspace();
    onTestFinished(async () => workspace.close());
    const { namespace } = workspace;
    await workspace.configure({
      source: { path: "shop" },
      stack: { dependsOn: ["infra"] },
      extraStacks: [{ name: "infra", namespace, source: { url: "repository.git", path: "infra" } }],
    });
    async function commit(tag: string): Promise<void> {
      await workspace.commit({
        "infra/db.json": app("db", tag),
        "shop/api.json": app("api", tag, "db"),
        "shop/web.json": app("web", tag, "api"),
      });
    }
    for (const tag of [A, B]) {
      await commit(tag);
      expect(await lockstep(["sync"], workspace)).toMatchObject({ code: 0 });
    }
    await commit(A);

    const plan = await lockstep(["plan"], workspace);
    expect(plan.stdout.match(/compares\s+nothing/g)).toHaveLength(2);
    expect(plan.stdout.match(/\d\. change \S+/g).map((each) => each.replace(/ .*\//, " "))).toEqual(
      ["1. web", "2. api", "3. db"],
    );
    const markdown = await lockstep(["plan", "-o", "markdown"], workspace);
    expect(markdown.stdout).toMatch(
      /Warning.*compares nothing.*lockstep.dev\/version.*db@rolled-out/,
    );
    expect(markdown.stdout).toMatch(/\| 1 \| \S+\/web`.*\n\| 2 \| \S+\/api`/);
    const mark = await auditMark();
    const sync = await lockstep(["sync"], workspace);
    expect(sync).toMatchObject({ code: 0 });
    expect(await eventsSince(mark, namespace)).toEqual(
      ["web", "api", "db"].flatMap((name) => [`${name} written`, `${name} pod gone`]),
    );
  });
});

import { expect, onTestFinished, test } from "vitest";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace } from "../../support/cli/workspace.ts";
import { describeReal } from "../../support/cluster/real-cluster.ts";
import type { GiteaFixture } from "../../support/forge/forge-fixture.ts";
import { useGitea } from "../../support/forge/use-gitea.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import { eventually } from "../../support/runner/eventually.ts";
import { openGiteaStack } from "../../support/stack/gitea-stack.ts";

const KEY = "lockstep.dev/hotfix";
/** The image, and the number of pod templates so far. */
const RUNNING = "jsonpath={..image}#{.metadata.annotations.deployment\\.kubernetes\\.io/revision}";

function deployment(name: string, tag: string, metadata = ""): string {
  return `apiVersion: apps/v1
kind: Deployment
metadata: { name: ${name}${metadata} }
spec:
  replicas: 1
  selector: { matchLabels: { app: ${name} } }
  template:
    metadata: { labels: { app: ${name} } }
    spec:
      containers:
        - name: main
          image: ${name}:${tag}
          envFrom: [{ secretRef: { name: ${name}, optional: true } }]
`;
}

function kubectlIn(namespace: string) {
  return async (line: string, input = ""): Promise<string> => {
    const result = await kubectl(["-n", namespace, ...line.split(" ")], { input });
    if (result.code !== 0) throw new Error(`kubectl ${line}: ${result.stderr}`);
    return result.stdout;
  };
}

/** A running stack whose Deployments have had the tags 1 and 2. */
async function openShop(forge: GiteaFixture) {
  const shop = await openGiteaStack(forge);
  const { stack } = shop;
  const messages: string[] = [];
  const names = ["web", "api", "worker"];
  const run = kubectlIn(stack.namespace);
  await run("create secret generic web --from-literal=A=1");
  await run("label secret web lockstep.dev/watched-by=lockstep");
  for (const tag of ["1", "2"]) {
    await shop.commit(
      Object.fromEntries(names.map((each) => [`${each}.yaml`, deployment(each, tag)])),
    );
    await stack.sync();
  }
  Object.assign(stack.stack.setup.ports, {
    receivers: [{ send: ({ event }) => messages.push(event), close: async () => undefined }],
  });
  stack.start();
  const workspace = await openWorkspace();
  onTestFinished(async () => workspace.close());
  const { name, namespace, agentNamespace } = stack;
  // The command must not need this repository.
  const source = { url: "missing.git" };
  await workspace.configure({
    agent: { namespace: agentNamespace },
    source,
    stack: { name, namespace },
  });
  return {
    ...shop,
    messages,
    run,
    workspace,
    hotfix: async (line: string) => lockstep(["hotfix", ...line.split(" ")], workspace),
    running: async (each: string) => run(`get deploy/${each} -o ${RUNNING}`),
    opened: async () =>
      (await stack.until("it has a pull request", ({ hotfixes }) => !!hotfixes?.[0]?.pullRequest))
        .hotfixes?.[0]?.pullRequest?.number ?? 0,
    ended: async (why: string) =>
      stack.until(
        `the hot-fix is ${why}`,
        (status) => status.inSync && status.endedHotfixes?.at(-1)?.why === why,
      ),
    async arrive(commit: string) {
      stack.stack.source.fetchTrigger.fire();
      await stack.until("the commit is active", ({ revision }) => revision === commit);
    },
  };
}

describeReal("hot-fixes with Gitea and kubectl", () => {
  const fixture = useGitea();

  test("one is merged, one is closed and one expires, with no extra restart or message", async () => {
    const shop = await openShop(fixture());
    const { hotfix, messages, repository, run, running, stack } = shop;
    function takeMessages(): readonly string[] {
      return messages.splice(0).filter((event) => event !== "rolled-out");
    }

    await run('patch secret web -p {"stringData":{"A":"0"}}');
    await eventually("it has a restart mark", async () => (await running("web")) === "web:2#3");
    const started = await hotfix("deploy/web --for 2h --reason INC-43");
    expect(started).toMatchObject({ code: 0, stdout: expect.stringContaining("stay live until") });
    await run("rollout undo deploy/web --to-revision=1");
    const merged = await shop.opened();
    expect(await shop.diffOf(merged)).toEqual(["web.yaml +1 -1"]);
    await run("scale deploy/web --replicas=2");
    await eventually("it follows", async () => (await shop.diffOf(merged))[0] === "web.yaml +2 -2");
    await shop.arrive(await shop.commit({ "README.md": "unrelated" }));
    expect(stack.stack.status.inSync).toBe(false);
    expect(await running("web")).toBe("web:1#4");
    await run('patch secret web -p {"stringData":{"A":"2"}}');
    await eventually("its Secret restarts it", async () => (await running("web")) === "web:1#5");
    await fixture().merge(repository, merged);
    await shop.arrive(await shop.ownerClient.tipOf(repository, "main"));
    await shop.ended("merged");
    expect(await running("web")).toBe("web:1#5");
    expect(takeMessages()).toEqual(["hotfix", "hotfix-ended"]);

    await run(`annotate deploy/api ${KEY}=1h`);
    await run("rollout undo deploy/api");
    const closed = await shop.opened();
    expect(await running("api")).toBe("api:1#3");
    await shop.ownerClient.request("PATCH", `/repos/${repository}/pulls/${closed}`, {
      state: "closed",
    });
    await shop.ended("closed");
    expect(await running("api")).toBe("api:2#4");
    expect(takeMessages()).toEqual(["hotfix", "hotfix-ended"]);

    await run("apply -f -", deployment("worker", "3", `, annotations: { ${KEY}: 1h }`));
    const expired = await shop.opened();
    expect(await running("worker")).toBe("worker:3#3");
    expect((await hotfix("deploy/worker --for 2s")).stdout).toContain("extended");
    await shop.ended("expired");
    expect(await running("worker")).toBe("worker:2#4");
    await stack.stack.hotfixes.pullRequests.settle();
    expect(await fixture().commentsOf(repository, expired)).toEqual([
      expect.stringContaining("expired"),
    ]);
    expect(takeMessages()).toEqual(["hotfix", "hotfix-ended"]);
    expect((await shop.listPullRequests()).map(({ state }) => state)).toEqual([
      "closed",
      "closed",
      "closed",
    ]);

    await run(`annotate rs -l app=api --overwrite ${KEY}=3h`);
    await run("rollout undo deploy/api");
    await eventually("the undo is reverted", async () => (await running("api")) === "api:2#6");
    expect(stack.stack.status.hotfixes).toBeUndefined();
  }, 120_000);
});

import { expect, onTestFinished, test } from "vitest";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace } from "../../support/cli/workspace.ts";
import { describeReal } from "../../support/cluster/real-cluster.ts";
import type { GiteaFixture } from "../../support/forge/forge-fixture.ts";
import { useGitea } from "../../support/forge/use-gitea.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import { eventually } from "../../support/runner/eventually.ts";
import { resumeShortlyBefore } from "../../support/stack/deadline.ts";
import { openGiteaStack } from "../../support/stack/gitea-stack.ts";
import { movableClock } from "../../support/time/movable-clock.ts";

const HOTFIX_ANNOTATION = "lockstep.dev/hotfix";
/**
 * A kubectl output format that prints `<image>#<Deployment revision>`. Each rollout adds 1 to the revision.
 */
const IMAGE_AND_REVISION =
  "jsonpath={..image}#{.metadata.annotations.deployment\\.kubernetes\\.io/revision}";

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

/**
 * Starts a stack whose Deployments have rolled out the image tag 1, then 2. `messages` collects the
 * event names of its notifications.
 */
async function openShop(forge: GiteaFixture) {
  const messages: string[] = [];
  const clock = movableClock();
  const shop = await openGiteaStack(forge, {
    clock,
    receivers: [
      { send: async ({ event }) => messages.push(event) > 0, close: async () => undefined },
    ],
  });
  const { stack } = shop;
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
  stack.start();
  const workspace = await openWorkspace();
  onTestFinished(async () => workspace.close());
  const { name, namespace, agentNamespace } = stack;
  // The repository does not exist, to prove that `lockstep hotfix` does not read Git.
  const source = { url: "missing.git" };
  await workspace.configure({
    agent: { namespace: agentNamespace },
    source,
    stack: { name, namespace },
  });
  return {
    ...shop,
    clock,
    messages,
    run,
    workspace,
    hotfix: async (line: string) => lockstep(["hotfix", ...line.split(" ")], workspace),
    running: async (workload: string) => run(`get deploy/${workload} -o ${IMAGE_AND_REVISION}`),
    untilPullRequestNumber: async () =>
      (
        await stack.until(
          "the hot-fix has a pull request",
          ({ hotfixes }) => !!hotfixes?.[0]?.pullRequest,
        )
      ).hotfixes?.[0]?.pullRequest?.number ?? 0,
    untilHotfixEnded: async (why: string) =>
      stack.until(
        `the hot-fix is ${why}`,
        (status) => status.inSync && status.endedHotfixes?.at(-1)?.why === why,
      ),
    async fetchUntilActive(commit: string) {
      stack.reconciler.source.fetchTrigger.fire();
      await stack.until("the commit is active", ({ revision }) => revision === commit);
    },
  };
}

describeReal("hot-fixes with Gitea and kubectl", () => {
  const fixture = useGitea();

  test("a hot-fix ends when its pull request is merged or closed, or when it expires, with no extra restart or notification", async () => {
    const shop = await openShop(fixture());
    const { hotfix, messages, repository, run, running, stack } = shop;
    function takeMessages(): readonly string[] {
      return messages.splice(0).filter((event) => event !== "rolled-out");
    }

    await run('patch secret web -p {"stringData":{"A":"0"}}');
    await eventually(
      "the Secret change has restarted web",
      async () => (await running("web")) === "web:2#3",
    );
    const started = await hotfix("deploy/web --for 2h --reason INC-43");
    expect(`${started.code} ${started.stdout}${started.stderr}`).toMatch(/^0 .*stay live until/s);
    await run("rollout undo deploy/web --to-revision=1");
    const mergedPullNumber = await shop.untilPullRequestNumber();
    expect(await shop.diffOf(mergedPullNumber)).toEqual(["web.yaml +1 -1"]);
    await run("scale deploy/web --replicas=2");
    await eventually(
      "the pull request includes the scaling",
      async () => (await shop.diffOf(mergedPullNumber))[0] === "web.yaml +2 -2",
    );
    await shop.fetchUntilActive(await shop.commit({ "README.md": "unrelated" }));
    expect(stack.reconciler.status.inSync).toBe(false);
    expect(await running("web")).toBe("web:1#4");
    await run('patch secret web -p {"stringData":{"A":"2"}}');
    await eventually(
      "a Secret change restarts web with the hot-fix's image",
      async () => (await running("web")) === "web:1#5",
    );
    await fixture().merge(repository, mergedPullNumber);
    await shop.fetchUntilActive(await shop.ownerClient.tipOf(repository, "main"));
    await shop.untilHotfixEnded("merged");
    expect(await running("web")).toBe("web:1#5");
    expect(takeMessages()).toEqual(["hotfix", "hotfix-ended"]);

    await run(`annotate deploy/api ${HOTFIX_ANNOTATION}=1h`);
    await run("rollout undo deploy/api");
    const closedPullNumber = await shop.untilPullRequestNumber();
    expect(await running("api")).toBe("api:1#3");
    await shop.ownerClient.request("PATCH", `/repos/${repository}/pulls/${closedPullNumber}`, {
      state: "closed",
    });
    await shop.untilHotfixEnded("closed");
    expect(await running("api")).toBe("api:2#4");
    expect(takeMessages()).toEqual(["hotfix", "hotfix-ended"]);

    await run(
      "apply -f -",
      deployment("worker", "3", `, annotations: { ${HOTFIX_ANNOTATION}: 1h }`),
    );
    const expiredPullNumber = await shop.untilPullRequestNumber();
    expect(await running("worker")).toBe("worker:3#3");
    await eventually("the hot-fix is announced", async () => messages.includes("hotfix"));
    const extended = JSON.parse((await hotfix("deploy/worker --for 5m -o json")).stdout);
    expect(extended).toMatchObject({ result: "extended" });
    await eventually(
      "the new expiry is announced",
      () => messages.filter((event) => event === "hotfix").length === 2,
    );
    await resumeShortlyBefore(stack, shop.clock, extended.hotfix.until);
    await shop.untilHotfixEnded("expired");
    expect(await running("worker")).toBe("worker:2#4");
    await stack.reconciler.hotfixes.pullRequests.settle();
    expect(await fixture().commentsOf(repository, expiredPullNumber)).toEqual([
      expect.stringContaining("expired"),
    ]);
    // The second message announces the new expiry.
    expect(takeMessages()).toEqual(["hotfix", "hotfix", "hotfix-ended"]);
    expect((await shop.listPullRequests()).map(({ state }) => state)).toEqual([
      "closed",
      "closed",
      "closed",
    ]);

    // `rollout undo` copies annotations from the old ReplicaSet, which must not start a hot-fix.
    await run(`annotate rs -l app=api --overwrite ${HOTFIX_ANNOTATION}=3h`);
    await run("rollout undo deploy/api");
    await eventually("the undo is reverted", async () => (await running("api")) === "api:2#6");
    expect(stack.reconciler.status.hotfixes).toBeUndefined();
  }, 240_000);
});

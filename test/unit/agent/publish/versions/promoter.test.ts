import { expect, test } from "vitest";
import { stackDocument } from "../../../../support/agent/child-stacks.ts";
import { withStatus } from "../../../../support/agent/server-side-apply.ts";
import { runParentWithStatefulSets, workload } from "../../../../support/agent/workload-parent.ts";

function release(app: string, tag: string, environment = "staging") {
  return { [`apps/${app}/${environment}/a.yaml`]: workload(app, tag) };
}

function idle(environment: string, tag: string) {
  const { spec } = JSON.parse(workload("report", tag));
  const job = { jobTemplate: { spec: { template: spec.template } }, schedule: "0 3 * * *" };
  const cronJob = {
    apiVersion: "batch/v1",
    kind: "CronJob",
    metadata: { name: "report" },
    spec: job,
  };
  return {
    [`apps/web/${environment}/b.yaml`]: JSON.stringify(cronJob),
    [`apps/web/${environment}/c.yaml`]: workload("spare", tag).replace(
      '"replicas": 1',
      '"replicas": 0',
    ),
  };
}

function cache(tag: string, environment: string) {
  return { [`apps/web/${environment}/b.yaml`]: workload("cache", tag) };
}

/** `web` and `mail` run here. Their production folders belong to another cluster. */
async function start(
  files = {},
  promote = { to: "/apps/{name}/production", after: "20s" },
  ports = {},
) {
  const agent = await runParentWithStatefulSets(
    {
      ...release("web", "1.0.0"),
      ...release("web", "1.0.0", "production"),
      ...release("mail", "1.0.0"),
      ...release("mail", "1.0.0", "production"),
      ...files,
    },
    {
      children: { folders: ["/apps/*/staging"], nameFrom: "wildcard", from: ["lockstep"] },
      promote,
      onFailure: {},
    },
    undefined,
    ports,
  );
  await agent.wait(25_000);
  function branchOf(app: string) {
    return [...agent.forge.branches].find(([name]) => name.includes(`/${app}.promote`))?.[1];
  }
  return {
    ...agent,
    /** The state and the new tag of each of an application's pull requests. */
    pullsOf: (app: string) =>
      (branchOf(app)?.pulls ?? []).map(({ state, title }) => `${state} ${title.split(" ").at(-1)}`),
    eventsOf: (event: string) => agent.notifications.filter((each) => each.event === event),
    async finish(app: string, state: "merged" | "closed") {
      const branch = branchOf(app);
      if (state === "merged") agent.commit(Object.fromEntries(branch.branchTip.files));
      branch.editPullRequest(branch.pulls.length, { state });
      await agent.wait(35_000);
    },
  };
}

test("without a forge, the status names no time for a promotion", async () => {
  const promote = { to: "/apps/{name}/production", after: "1h" };
  const agent = await start({}, promote, { pullRequests: undefined });
  expect(agent.statusOf("web")?.versionPromotion).toEqual({
    to: "/apps/web/production",
    state: "waiting",
    waits: "reports.pullRequest is not set",
  });
});

test("versions are proposed once they have been healthy for long enough, whatever another application does", async () => {
  const agent = await start();
  agent.commit({ ...release("web", "1.1.0"), ...release("mail", "1.0.9") });
  await agent.wait(15_000);
  expect(agent.pullsOf("web")).toEqual([]);
  expect(agent.statusOf("web")?.versionPromotion?.dueAt).toBeDefined();
  await agent.wait(40_000);
  expect(agent.pullsOf("web")).toEqual(["open 1.1.0"]);
  expect(agent.pullsOf("mail")).toEqual([]);
  expect(agent.eventsOf("promotion-proposed")).toMatchObject([
    { stack: "web", details: ["image example/web: 1.0.0 → 1.1.0"] },
  ]);
});

test("one pull request follows the newest proved versions, also across a restart and a bad release", async () => {
  const agent = await start();
  await agent.deploy(release("web", "1.1.0"));
  await agent.restart();
  await agent.deploy(release("web", "1.1.9"));
  expect(agent.pullsOf("web")).toEqual(["open 1.1.0"]);
  await agent.deploy(release("web", "1.2.0"));
  expect(agent.pullsOf("web")).toEqual(["open 1.2.0"]);
  expect(agent.eventsOf("promotion-proposed")).toHaveLength(2);
  await agent.finish("web", "merged");
  expect(agent.eventsOf("promoted")).toHaveLength(1);
  expect(agent.statusOf("web")?.versionPromotion?.state).toBe("promoted");
});

test("versions that Git takes back are withdrawn at once, and offered again if they return", async () => {
  const agent = await start();
  await agent.deploy(release("web", "1.1.0"));
  await agent.push(release("web", "1.0.0"));
  expect(agent.pullsOf("web")).toMatchObject([expect.stringMatching(/^closed/)]);
  await agent.deploy(release("web", "1.1.0"));
  expect(agent.pullsOf("web").at(-1)).toBe("open 1.1.0");
});

test.each(["merged", "closed"] as const)(
  "versions that were %s are not offered again while the target lacks them, but later ones are",
  async (state) => {
    const agent = await start();
    await agent.deploy(release("web", "1.1.0"));
    await agent.finish("web", state);
    await agent.restart(release("web", "1.0.0", "production"));
    await agent.deploy({ "apps/web/staging/a.yaml": workload("web", "1.1.0", { team: "a" }) });
    expect(agent.pullsOf("web")).toEqual([`${state} 1.1.0`]);
    await agent.deploy(release("web", "1.2.0"));
    expect(agent.pullsOf("web")).toEqual([`${state} 1.1.0`, "open 1.2.0"]);
  },
);

test("an open pull request is rebuilt when the target's files change, and not for other commits", async () => {
  const agent = await start();
  await agent.deploy(release("web", "1.1.0"));
  const writes = agent.forge.writes.length;
  await agent.deploy({ "README.md": "" });
  expect(agent.forge.writes).toHaveLength(writes);
  const path = "apps/web/production/a.yaml";
  await agent.deploy({ [path]: workload("web", "1.0.1", { team: "a" }) });
  const [{ branchTip }] = [...agent.forge.branches.values()].filter(({ pulls }) => pulls.length);
  expect(branchTip.files.get(path)).toBe(workload("web", "1.1.0", { team: "a" }));
});

test("a target that cannot be rendered is notified once, and gets its pull request after the repair", async () => {
  const agent = await start();
  const typo = "apps/web/production/b.yaml";
  await agent.deploy({ ...release("web", "1.1.0"), [typo]: "apiVersion: v1\nkind: [" });
  await agent.restart();
  await agent.wait(30_000);
  expect(agent.eventsOf("promotion-failed")).toMatchObject([
    { stack: "web", details: [expect.stringContaining(typo)] },
  ]);
  await agent.deploy({ [typo]: null });
  expect(agent.pullsOf("web")).toEqual(["open 1.1.0"]);
});

test("the pull request names the images that the target does not use", async () => {
  const agent = await start({ "apps/web/staging/b.yaml": workload("debug", "1.0.0") });
  await agent.deploy(release("web", "1.1.0"));
  expect(agent.pulls()[0].body).toContain("`image example/debug, which the target does not use`");
});

test("an image is proposed only once a pod has run it", async () => {
  const agent = await start({ ...idle("staging", "1.0.0"), ...idle("production", "1.0.0") });
  await agent.deploy({ ...release("web", "1.1.0"), ...idle("staging", "2.0.0") });
  expect(agent.pulls()[0].body).toContain("example/report 2.0.0, which no pod has run");
  await agent.finish("web", "merged");
  expect(agent.pullsOf("web")).toEqual(["merged 1.1.0"]);
  const live = [...agent.cluster.objects.values()].find(({ kind }) => kind === "CronJob");
  agent.cluster.put(withStatus(live, { lastSuccessfulTime: "2100-01-01T00:00:00Z" }));
  await agent.wait(310_000);
  expect(agent.statusOf("web").versionPromotion.offer.changes).toEqual([
    "image example/report: 1.0.0 → 2.0.0",
  ]);
});

test("a change that the target has taken back is marked when it returns beside another", async () => {
  const agent = await start({ ...cache("1.0.0", "staging"), ...cache("1.0.0", "production") });
  await agent.deploy(release("web", "1.1.0"));
  await agent.finish("web", "merged");
  await agent.restart(release("web", "1.0.0", "production"));
  await agent.deploy(cache("1.0.1", "staging"));
  expect(agent.pulls()[1].body.match(/^- .*$/gm)).toEqual([
    "- `image example/cache: 1.0.0 → 1.0.1`",
    expect.stringMatching(/web: 1.0.0 → 1.1.0` \*\*This was merged, and then taken back/),
  ]);
});

test("an application without a target is skipped in silence, and one without versions needs none", async () => {
  const agent = await start({
    ...release("beta", "1.0.0"),
    "apps/flags/staging/a.yaml": "{ apiVersion: v1, kind: ConfigMap, metadata: { name: flags } }",
  });
  expect(agent.statusOf("flags")?.versionPromotion?.state).toBe("waiting");
  expect(agent.statusOf("beta")?.versionPromotion?.state).toBe("skipped");
  expect(agent.eventsOf("promotion-failed")).toEqual([]);
});

test("a Stack document can promote to another child of the same agent", async () => {
  const promote = { to: "live", after: "0s" };
  const agent = await start({
    "clusters/prod/web.yaml": stackDocument("web", {
      source: { path: "apps/web/staging" },
      promote,
    }),
    "clusters/prod/live.yaml": stackDocument("live", { source: { path: "apps/web/production" } }),
  });
  agent.commit(release("web", "1.1.0"));
  await agent.wait();
  expect(agent.pulls().map(({ title }) => title)).toEqual([
    "Promote web to live: example/web 1.0.0 → 1.1.0",
  ]);
});

import { expect, test } from "vitest";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";

// The pod of a `workload` whose tag ends in 9 never becomes ready.
const WEB_FILE = "apps/web/web.yaml";

async function runWithHotfix() {
  const agent = await runParentWithStatefulSets({ [WEB_FILE]: workload("web", "1.0.0") });
  await agent.hotfix("web/web");
  await agent.setTag("web/web", "1.0.1");
  agent.notifications.length = 0;
  return agent;
}

test("environment variables that a hot-fix adds are proposed in their live order", async () => {
  const agent = await runParentWithStatefulSets({ [WEB_FILE]: workload("web", "1.0.0") });
  await agent.hotfix("web/web");
  const env = ["HOST", "DEBUG", "API_URL"].map((name) => ({ name, value: "on" }));
  const containers = [{ name: "main", image: "example/web:1.0.0", env }];
  await agent.edit("web/web", { spec: { template: { spec: { containers } } } });
  expect(JSON.parse(agent.proposed()[WEB_FILE]).spec.template.spec.containers).toEqual(containers);
});

test("a commit that rolls out during a hot-fix gets one `rolled-out` notification", async () => {
  const agent = await runWithHotfix();
  const commit = await agent.deploy({ "apps/web/a.yaml": configMapText("a", "1") });
  await agent.hotfix("web/web", "end");
  expect(agent.notifications.filter(({ event }) => event === "rolled-out")).toMatchObject([
    { stack: "prod", commit },
  ]);
  expect(agent.notifications[0]?.event).toBe("rolled-out");
});

test("the history lists no version change for an image that a hot-fix keeps", async () => {
  const agent = await runWithHotfix();
  const commit = await agent.deploy({ [WEB_FILE]: workload("web", "1.0.0", { team: "shop" }) });
  expect(agent.stackOf("web")?.rollouts.records[0]).toMatchObject({ commit, versions: [] });
});

test("waiting for a dependency that is rolling out is not reported as blocked", async () => {
  const dependentSpec = {
    source: { path: "later" },
    dependsOn: ["web"],
    gates: { progressDeadline: "20s" },
  };
  const files = {
    [WEB_FILE]: workload("web", "1.0.0"),
    "clusters/prod/later.yaml": stackDocument("later", dependentSpec),
    "later/b.yaml": configMapText("b", "1"),
  };
  const agent = await runParentWithStatefulSets(files, { gates: { progressDeadline: "10m" } });
  await agent.deploy({
    [WEB_FILE]: workload("web", "1.0.9"),
    "later/b.yaml": configMapText("b", "2"),
  });
  expect(agent.valueOf("shop/b")).toBe("1");
  // The only notification is that of the first commit.
  expect(agent.notifications.map(({ event }) => event)).toEqual(["rolled-out"]);
});

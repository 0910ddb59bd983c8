import { assert, expect, test } from "vitest";
import { ClusterError, SourceError } from "../../../../src/core/model/base/errors.ts";
import { parseRollouts } from "../../../../src/core/state/records/rollout-history.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { stateText } from "../../../support/agent/pins.ts";

/** Runs `prod` with the child `web`. From then on, each fetch of the parent lasts until `endFetch`. */
async function runWithSlowFetches() {
  const agent = await runParent({ "apps/web/a.yaml": configMapText("a", "1") });
  const repository = agent.repository("prod");
  const fetches: (() => void)[] = [];
  repository.findTip = async () => {
    const { tip } = repository;
    return new Promise((resolve) => {
      fetches.push(() => resolve(tip));
    });
  };
  async function endFetch(): Promise<void> {
    fetches.shift()?.();
    await agent.clock.advance(1_000);
  }
  return { ...agent, endFetch, web: agent.stackOf("web") };
}

test("a child reports a parent whose fetch hangs, and recovers when it ends", async () => {
  const { clock, endFetch, web } = await runWithSlowFetches();
  web?.source.fetchTrigger.fire();
  await clock.advance(119_000);
  expect(web?.status.refusals).toEqual([]);
  await clock.advance(2_000);
  expect(web?.status.refusals).toMatchObject([{ code: "held-by-parent" }]);
  await endFetch();
  await endFetch();
  expect(web?.status).toMatchObject({ refusals: [], inSync: true });
});

test("after a restart without Git, the children are listed and held, and none is removed", async () => {
  const agent = await runParent({ "apps/web/a.yaml": configMapText("a", "1") });
  await agent.push({ "apps/new/a.yaml": configMapText("a", "1") });
  agent.repository("prod").error = new SourceError("unreachable", "down");
  await agent.restart();
  await agent.clock.advance(60_000);
  expect([agent.statusOf("prod")?.children?.total, agent.deletes()]).toEqual([2, []]);
  for (const name of ["web", "new"]) {
    expect(agent.statusOf(name)).toMatchObject({
      inSync: false,
      refusals: [{ code: "held-by-parent" }],
    });
  }
});

test("a parent's rollout is stored before its child's first write, even if the parent cannot plan", async () => {
  const agent = await runParent({
    "clusters/prod/own.yaml": configMapText("own", "1"),
    "apps/web/a.yaml": configMapText("a", "1"),
  });
  const parentCommitsAtWrite: (string | undefined)[] = [];
  agent.cluster.onRequest = (line) => {
    if (line !== "apply ConfigMap/web/a") return;
    parentCommitsAtWrite.push(
      parseRollouts(stateText(agent.cluster, "prod", "rollouts"))[0]?.commit,
    );
  };
  const planning = agent.stackOf("prod")?.planning;
  assert(planning !== undefined);
  planning.plan = async () => {
    throw new ClusterError("unreachable", "down");
  };
  const commit = await agent.push({ "apps/web/a.yaml": configMapText("a", "2") });
  expect(parentCommitsAtWrite).toEqual([commit]);
});

test("a child writes nothing until its parent can store its rollout", async () => {
  const agent = await runParent({ "apps/web/a.yaml": configMapText("a", "1") });
  const requests: string[] = [];
  agent.cluster.onRequest = (line) => {
    requests.push(line);
    if (line === "apply ConfigMap/agents/lockstep-prod") {
      throw new ClusterError("unreachable", "down");
    }
  };
  await agent.push({ "apps/web/a.yaml": configMapText("a", "2") });
  expect(requests).not.toContain("apply ConfigMap/web/a");
  expect(agent.statusOf("web")).toMatchObject({ refusals: [{ code: "unreachable" }] });
  agent.cluster.onRequest = (line) => void requests.push(line);
  await agent.clock.advance(10_000);
  expect(requests).toContain("apply ConfigMap/web/a");
});

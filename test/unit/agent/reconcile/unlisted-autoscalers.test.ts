import { expect, test } from "vitest";
import { valueAt } from "../../../../src/core/model/object/json.ts";
import { live } from "../../../support/agent/child-removal.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { elasticId, elasticObject } from "../../../support/rollout/elastic-objects.ts";

const AUTOSCALER = "ElasticsearchAutoscaler.autoscaling.k8s.elastic.co";
const ID = elasticId("Elasticsearch", "shop", "main");

function specOf(count: number, zone = "a") {
  return { nodeSets: [{ name: "hot", count, config: { zone } }] };
}

function fileOf(count: number, zone?: string) {
  const object = elasticObject("Elasticsearch", { name: "main" }, specOf(count, zone));
  return { "clusters/prod/es.yaml": JSON.stringify(object) };
}

async function runWithout(kind: string) {
  const manager = runFakeManager();
  manager.cluster.unlistableKinds.add(kind);
  const agent = await runParent(fileOf(3), {}, manager);
  return {
    ...agent,
    nodeSets: () => ({ nodeSets: valueAt(live(agent, ID), "spec", "nodeSets") }),
    async edit(fieldManager: string, count: number, zone?: string): Promise<void> {
      agent.cluster.put(editObject(live(agent, ID), fieldManager, { spec: specOf(count, zone) }));
      await agent.clock.advance(10_000);
    },
  };
}

test("a raised count stays through commits, restarts and reverts of the same list", async () => {
  const agent = await runWithout(AUTOSCALER);
  await agent.edit("elastic-operator", 7);
  expect(agent.nodeSets()).toEqual(specOf(7));
  expect(JSON.stringify(agent.statusOf("prod"))).toContain("list ElasticsearchAutoscaler");
  await agent.restart(fileOf(4, "b"));
  await agent.clock.advance(10_000);
  expect(agent.nodeSets()).toEqual(specOf(7, "b"));
  await agent.edit("kubectl-edit", 7, "edited");
  expect(agent.nodeSets()).toEqual(specOf(7, "b"));
});

test("Git lowers its own count, and raises any", async () => {
  const agent = await runWithout(AUTOSCALER);
  await agent.push(fileOf(2));
  expect(agent.nodeSets()).toEqual(specOf(2));
  await agent.edit("elastic-operator", 7);
  await agent.push(fileOf(9));
  expect(agent.nodeSets()).toEqual(specOf(9));
});

test.each([
  ["a lowered count", AUTOSCALER, 1],
  [
    "a raised count, if only another kind cannot be listed",
    "HorizontalPodAutoscaler.autoscaling",
    7,
  ],
])("%s is reverted", async (_, kind, count) => {
  const agent = await runWithout(kind);
  await agent.edit("kubectl-edit", count);
  expect(agent.nodeSets()).toEqual(specOf(3));
});

test("the count returns to Git's once the list shows that there is no autoscaler", async () => {
  const agent = await runWithout(AUTOSCALER);
  await agent.edit("kubectl-edit", 7);
  agent.cluster.unlistableKinds.clear();
  await agent.clock.advance(60_000);
  expect(agent.nodeSets()).toEqual(specOf(3));
});

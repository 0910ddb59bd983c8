import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import type { Renderer } from "../../../../src/ports/renderer.ts";
import { countByteWork } from "../../../support/agent/byte-work.ts";
import { CHART_RENDERER } from "../../../support/agent/chart-renderer.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { FLUX_PARENT, FLUX_SOURCES, helmRelease } from "../../../support/agent/flux-inputs.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { largeCrd } from "../../../support/manifests/large-crd.ts";

/** Counts the work from a commit that changes one value until all stacks are at rest. */
async function countCommit(filesOf: (x: string) => Record<string, string>, settings: JsonObject) {
  let renders = 0;
  const renderer: Renderer = {
    ...CHART_RENDERER,
    async prepare(...args) {
      const job = await CHART_RENDERER.prepare(...args);
      async function run(): ReturnType<typeof job.run> {
        renders += 1;
        return job.run();
      }
      return { ...job, chartKey: job.key, run };
    },
  };
  const manager = runFakeManager();
  manager.hooks.renderers = [renderer, ...PLAIN_RENDERERS];
  const { clock, cluster, passes } = manager;
  const agent = await runParent(filesOf("old"), settings, manager);
  // The fake cluster has no controller that establishes a CRD.
  const conditions = ["NamesAccepted", "Established"].map((type) => ({ type, status: "True" }));
  for (const object of cluster.objects.values()) {
    if (object["kind"] === "CustomResourceDefinition") {
      cluster.put({ ...object, status: { conditions } });
    }
  }
  await clock.advance(10_000);
  renders = cluster.requests.length = passes.length = 0;
  const byteWork = await countByteWork("changed-value", async () =>
    agent.push(filesOf("changed-value")),
  );
  expect(agent.statusOf("prod")?.inSync).toBe(true);
  const stateWrites = cluster.requests.filter((line) => line.startsWith("apply ConfigMap/agents/"));
  return {
    passes: passes.length,
    requests: cluster.requests.length,
    stateWrites: stateWrites.length,
    renders,
    ...byteWork,
  };
}

test("the cost of a commit to one object", async () => {
  const counts = await countCommit((x) => ({ "clusters/prod/a.yaml": configMapText("a", x) }), {
    children: undefined,
  });
  expect(counts).toEqual({
    passes: 3,
    requests: 6,
    stateWrites: 3,
    renders: 0,
    parses: 0,
    serializations: 4,
    copies: 1,
    digests: 7,
    compressions: 1,
  });
});

test("the passes and state writes of a commit to a large CRD", async () => {
  const counts = await countCommit(
    (x) => ({ "clusters/prod/crd.yaml": JSON.stringify(largeCrd("test.example", x)) }),
    { children: undefined },
  );
  expect(counts).toMatchObject({ passes: 3, requests: 6, stateWrites: 3 });
});

function releaseFilesOf(x: string): Record<string, string> {
  return { ...FLUX_SOURCES, "clusters/prod/db.yaml": helmRelease("db", { values: { x } }) };
}

test("the cost of a commit to a HelmRelease's values, with that of its parent", async () => {
  expect(await countCommit(releaseFilesOf, FLUX_PARENT)).toEqual({
    passes: 7,
    requests: 18,
    stateWrites: 5,
    renders: 1,
    parses: 2,
    serializations: 24,
    copies: 11,
    digests: 23,
    compressions: 4,
  });
});

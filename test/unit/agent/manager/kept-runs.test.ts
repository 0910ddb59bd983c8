import { hash } from "node:crypto";
import { expect, test } from "vitest";
import type { Renderer } from "../../../../src/ports/renderer.ts";
import { CHART_RENDERER } from "../../../support/agent/chart-renderer.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { FLUX_PARENT, FLUX_SOURCES, helmRelease } from "../../../support/agent/flux-inputs.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { digest } from "../../../support/plan/snapshot-builder.ts";

/** It does not compress, so it is stored in a Secret of its own. */
const LARGE_TEXT = hash("shake256", "", { outputEncoding: "hex", outputLength: 150_000 });

const LARGE_CHART: Renderer = {
  ...CHART_RENDERER,
  async prepare(...args) {
    const job = await CHART_RENDERER.prepare(...args);
    async function run(): ReturnType<typeof job.run> {
      const [file] = await job.run();
      return [file, { ...file, path: "large.yaml", text: configMapText("large", LARGE_TEXT) }];
    }
    return { ...job, chartKey: job.key, run };
  },
};

function filesOf(x: string) {
  return { ...FLUX_SOURCES, "clusters/prod/db.yaml": helmRelease("db", { values: { x } }) };
}

test("new values of a HelmRelease do not have an unchanged manifest read or stored again", async () => {
  const manager = runFakeManager();
  let digests = 0;
  function countingDigest(text: string): string {
    if (text.includes(LARGE_TEXT)) digests += 1;
    return digest(text);
  }
  manager.hooks.renderers = [LARGE_CHART, ...PLAIN_RENDERERS];
  manager.hooks.portsOf = () => ({ digest: countingDigest });
  const { clock, cluster } = manager;
  const agent = await runParent(filesOf("old"), FLUX_PARENT, manager);
  await clock.advance(10_000);
  const largeParts = [...cluster.objects]
    .filter(([key, object]) => key.includes(".revisions.") && JSON.stringify(object).length > 1e5)
    .map(([key]) => key);
  expect(largeParts).not.toEqual([]);
  digests = cluster.requests.length = 0;
  await agent.push(filesOf("new"));
  expect(cluster.requests.filter((line) => largeParts.some((key) => line.endsWith(key)))).toEqual(
    [],
  );
  expect(digests).toBe(0);
});

import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import type { Release, Renderer } from "../../../../../src/ports/renderer.ts";
import { CHART_RENDERER } from "../../../../support/agent/chart-renderer.ts";
import { runParent } from "../../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../../support/agent/fake-manager.ts";
import { FLUX_PARENT, FLUX_SOURCES, helmRelease } from "../../../../support/agent/flux-inputs.ts";
import { PLAIN_RENDERERS } from "../../../../support/agent/plain-renderers.ts";
import { applyObject } from "../../../../support/agent/server-side-apply.ts";
import { configMapManifest } from "../../../../support/manifests/kube-manifests.ts";

/** Helm's record of revision 3 of the release `db`. */
function recordOf(release: JsonObject): JsonObject {
  const labels = { owner: "helm", name: "db", status: "deployed", version: "3" };
  return applyObject(
    undefined,
    {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "sh.helm.release.v1.db.v3", namespace: "shop", labels },
      data: { release: btoa(gzipSync(JSON.stringify(release)).toString("base64")) },
    },
    "helm",
  );
}

function releaseFile(spec: JsonObject): Record<string, string> {
  return { "clusters/prod/db.yaml": helmRelease("db", spec) };
}

test.each([
  [{}, 3],
  [{ apply_method: "csa" }, 3],
  [{ apply_method: "ssa" }, undefined],
])(
  "after a take-over from the record %j and a restart, a HelmRelease's upgrade has the client-side revision %s",
  async (record, clientSideRevision) => {
    const rendered: (Release | undefined)[] = [];
    const renderer: Renderer = {
      ...CHART_RENDERER,
      async prepare(...args) {
        const job = await CHART_RENDERER.prepare(...args);
        async function run(release?: Release): ReturnType<typeof job.run> {
          rendered.push(release);
          return job.run(release);
        }
        return { ...job, chartKey: job.key, run };
      },
    };
    const manager = runFakeManager();
    manager.hooks.renderers = [renderer, ...PLAIN_RENDERERS];
    const installed = configMapManifest(
      "db",
      { x: "default" },
      {
        namespace: "shop",
        annotations: {
          "meta.helm.sh/release-name": "db",
          "meta.helm.sh/release-namespace": "shop",
        },
      },
    );
    manager.cluster.put(recordOf(record));
    manager.cluster.put(applyObject(undefined, installed, "helm"));
    const agent = await runParent({ ...FLUX_SOURCES, ...releaseFile({}) }, FLUX_PARENT, manager);
    manager.cluster.remove("Secret/shop/sh.helm.release.v1.db.v3");
    await agent.restart(releaseFile({ values: { x: "new" } }));
    expect(agent.statusOf("shop-db-helm")?.inSync).toBe(true);
    expect(rendered.findLast((each) => each?.revision === 4)).toMatchObject({ clientSideRevision });
  },
);

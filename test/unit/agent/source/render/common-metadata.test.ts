import { expect, test } from "vitest";
import { CommonMetadataCache } from "../../../../../src/core/manifests/inputs/common-metadata.ts";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import { runParent, stackDocument } from "../../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { keyFrom } from "../../../../support/plan/snapshot-builder.ts";

function declareWeb(commonMetadata: JsonObject) {
  const spec = { source: { path: "web" }, namespace: "shop", commonMetadata };
  return { "clusters/prod/web.yaml": stackDocument("web", spec) };
}

test("a child's objects get its commonMetadata, which its state ConfigMap does not store", async () => {
  const parent = await runParent({
    ...declareWeb({ labels: { team: "shop" }, annotations: { owner: "first-owner" } }),
    "web/a.yaml": configMapText("a", "1"),
  });
  function live(id: string) {
    return parent.cluster.objects.get(keyFrom(id));
  }
  const firstMetadata = { labels: { team: "shop" }, annotations: { owner: "first-owner" } };
  expect(objectAt(live("ConfigMap/shop/a"), "metadata")).toMatchObject(firstMetadata);
  expect(JSON.stringify(live("ConfigMap/agents/lockstep-web")?.["data"])).not.toContain(
    "first-owner",
  );
  // With an invalid declaration, the settings come from the stored inputs.
  await parent.restart(declareWeb({ labels: 1 }));
  parent.cluster.objects.delete(keyFrom("ConfigMap/shop/a"));
  await parent.restart();
  expect(objectAt(live("ConfigMap/shop/a"), "metadata")).toMatchObject(firstMetadata);
  await parent.push(declareWeb({ labels: { team: "store" } }));
  expect(live("ConfigMap/shop/a")).toHaveProperty("metadata.labels.team", "store");
  expect(live("ConfigMap/shop/a")).not.toHaveProperty("metadata.annotations.owner");
});

test("a chart's crds/ get no commonMetadata, and unchanged objects and settings return the cached result", () => {
  const objects = [true, false].map((isChartCrd) => ({
    ...manifest("ConfigMap/shop/a"),
    rendering: { generated: [], isSensitive: false, isInRelease: true, isChartCrd },
  }));
  const cache = new CommonMetadataCache();
  const settings = { commonMetadata: { labels: { team: "shop" } }, helm: {} };
  const result = cache.addTo(objects, settings);
  expect(result.map(({ body }) => objectAt(body, "metadata", "labels")?.["team"])).toEqual([
    undefined,
    "shop",
  ]);
  expect(cache.addTo(objects, structuredClone(settings))).toBe(result);
});

import { expect, test } from "vitest";
import { type JsonObject, numberAt, textAt } from "../../../../src/core/model/object/json.ts";
import {
  type ControllerFixture,
  namesOf,
  openControllerFixture,
} from "../../../../test/support/embedded/controller-fixture.ts";
import { imageTagPatch } from "../../../../test/support/manifests/workload-manifests.ts";
import { PODS } from "../../../src/kinds/model/collections.ts";

function elastic(kind: string, groupPrefix: string, spec: JsonObject): JsonObject {
  return {
    apiVersion: `${groupPrefix}.k8s.elastic.co/v1`,
    kind,
    metadata: { name: "main", namespace: "shop" },
    spec: { version: "8.19.2", ...spec },
  };
}

const ELASTICSEARCH = {
  apiVersion: "elasticsearch.k8s.elastic.co/v1",
  kind: "Elasticsearch",
  name: "main",
};

function summarizeElasticsearch(cluster: ControllerFixture): string {
  const status = ["phase", "health", "version"].map((key) =>
    textAt(cluster.get(ELASTICSEARCH), "status", key),
  );
  const nodes = numberAt(cluster.get(ELASTICSEARCH), "status", "availableNodes");
  return `${nodes} nodes, ${status.join(" ")}`;
}

test("Elasticsearch reports a new version once all pods run it, and Kibana waits for Elasticsearch", () => {
  const cluster = openControllerFixture();
  const elasticsearchRef = { name: "main" };
  cluster.create(
    elastic("Elasticsearch", "elasticsearch", { nodeSets: [{ name: "default", count: 2 }] }),
    elastic("Kibana", "kibana", { count: 1, elasticsearchRef }),
    elastic("ApmServer", "apm", { count: 1, elasticsearchRef }),
  );
  const samples: string[] = [];
  function sampleStatusFor(seconds: number): void {
    for (let second = 0; second < seconds; second += 1) {
      cluster.timers.advance(1_000);
      const line = summarizeElasticsearch(cluster);
      if (samples.at(-1) !== line) samples.push(line);
    }
  }
  sampleStatusFor(1);
  expect(namesOf(cluster.list(PODS))).toEqual(["main-es-default-0", "main-es-default-1"]);
  sampleStatusFor(5);
  expect(namesOf(cluster.list(PODS)).map((each) => each.slice(0, 8))).toEqual([
    "main-apm",
    "main-es-",
    "main-es-",
    "main-kb-",
  ]);
  cluster.patch(ELASTICSEARCH, { spec: { version: "8.19.3" } });
  sampleStatusFor(8);
  expect(samples).toEqual([
    "1 nodes, ApplyingChanges yellow ",
    "2 nodes, Ready green 8.19.2",
    "1 nodes, ApplyingChanges yellow 8.19.2",
    "2 nodes, ApplyingChanges green 8.19.2",
    "1 nodes, ApplyingChanges yellow 8.19.2",
    "2 nodes, Ready green 8.19.3",
  ]);
  cluster.patch(ELASTICSEARCH, { spec: { nodeSets: [{ name: "other", count: 1 }] } });
  cluster.timers.advance(5_000);
  expect(namesOf(cluster.list(PODS))).toContain("main-es-other-0");
  expect(namesOf(cluster.list(PODS))).not.toContain("main-es-default-0");
  cluster.remove(ELASTICSEARCH);
  cluster.timers.advance(3_000);
  // The pods of Kibana and the APM server remain.
  expect(cluster.list(PODS)).toHaveLength(2);
  expect(cluster.internalErrors).toEqual([]);
});

test("the Elastic operator reverts changes to its Deployment", () => {
  const cluster = openControllerFixture();
  cluster.create(elastic("Kibana", "kibana", { count: 1 }));
  cluster.timers.advance(3_000);
  const deployment = { apiVersion: "apps/v1", kind: "Deployment", name: "main-kb" };
  cluster.patch(deployment, imageTagPatch("kibana", "9"));
  cluster.timers.advance(1_000);
  expect(
    textAt(cluster.get(deployment), "spec", "template", "spec", "containers", 0, "image"),
  ).toBe("docker.elastic.co/kibana/kibana:8.19.2");
});

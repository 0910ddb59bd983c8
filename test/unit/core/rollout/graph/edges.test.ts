import { describe, expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import { findLiveEdges } from "../../../../../src/core/rollout/graph/edges.ts";
import { formatEdge, manifest } from "../../../../support/plan/graph-builders.ts";

const ES = "Elasticsearch.elasticsearch.k8s.elastic.co/es";
const KB = "Kibana.kibana.k8s.elastic.co/kb";

/** The edges of a live Kibana that refers to `es`, when Git has `manifests`. */
function liveEdges(manifests: readonly Manifest[]): string[] {
  const live = manifest("Kibana/n/kb", {
    spec: "{elasticsearchRef: {name: es}}",
    after: "ConfigMap/x",
  });
  return findLiveEdges([live], { manifests, associations: [] }).map(formatEdge);
}

describe("findLiveEdges", () => {
  const edge = "Kibana/n/kb → Elasticsearch/n/es [lockstep] association:spec.elasticsearchRef";
  test.each<[string, Manifest[], string[]]>([
    ["finds the edge of an orphan", [], [edge]],
    [
      "finds the edge of an object whose reference Git removed",
      [manifest("Kibana/n/kb"), manifest("Elasticsearch/n/es")],
      [edge],
    ],
    ["omits an edge that Git disables", [manifest("Kibana/n/kb", { after: `${ES}@none` })], []],
    ["omits an edge that Git reverses", [manifest("Elasticsearch/n/es", { after: KB })], []],
  ])("%s", (_, manifests, edges) => {
    expect(liveEdges(manifests)).toEqual(edges);
  });

  test("an invalid reference on a live object creates no edge", () => {
    const live = manifest("Kibana/n/kb", { spec: "{elasticsearchRef: {namespace: n}}" });
    expect(findLiveEdges([live], { manifests: [], associations: [] })).toEqual([]);
  });
});

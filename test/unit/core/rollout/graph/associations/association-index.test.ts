import { describe, expect, test } from "vitest";
import type { Association } from "../../../../../../src/core/rollout/graph/associations/association-index.ts";
import {
  formatEdge,
  graphOf,
  manifest,
  withElasticGroup,
} from "../../../../../support/plan/graph-builders.ts";
import { parseTable } from "../../../../../support/runner/parse-table.ts";

describe("each ECK association creates exactly one edge", () => {
  // Columns: dependent's kind, its spec, target's kind, gate and edge options, reference field.
  const rows = parseTable(`
    Kibana                  | {elasticsearchRef: {name: t}}                          | Elasticsearch    | lockstep               | spec.elasticsearchRef
    Kibana                  | {enterpriseSearchRef: {name: t}}                       | EnterpriseSearch | lockstep               | spec.enterpriseSearchRef
    Kibana                  | {packageRegistryRef: {name: t}}                        | PackageRegistry  | lockstep               | spec.packageRegistryRef
    Kibana                  | {monitoring: {metrics: {elasticsearchRefs: [{name: t}]}}} | Elasticsearch | lockstep informational | spec.monitoring.metrics.elasticsearchRefs[]
    Kibana                  | {monitoring: {logs: {elasticsearchRefs: [{name: t}]}}} | Elasticsearch    | lockstep informational | spec.monitoring.logs.elasticsearchRefs[]
    ApmServer               | {elasticsearchRef: {name: t}}                          | Elasticsearch    | lockstep               | spec.elasticsearchRef
    ApmServer               | {kibanaRef: {name: t}}                                 | Kibana           | lockstep               | spec.kibanaRef
    EnterpriseSearch        | {elasticsearchRef: {name: t}}                          | Elasticsearch    | lockstep               | spec.elasticsearchRef
    Beat                    | {elasticsearchRef: {name: t}}                          | Elasticsearch    | lockstep               | spec.elasticsearchRef
    Beat                    | {kibanaRef: {name: t}}                                 | Kibana           | lockstep               | spec.kibanaRef
    Beat                    | {monitoring: {metrics: {elasticsearchRefs: [{name: t}]}}} | Elasticsearch | lockstep informational | spec.monitoring.metrics.elasticsearchRefs[]
    Beat                    | {monitoring: {logs: {elasticsearchRefs: [{name: t}]}}} | Elasticsearch    | lockstep informational | spec.monitoring.logs.elasticsearchRefs[]
    Agent                   | {elasticsearchRefs: [{name: t, outputName: default}]}  | Elasticsearch    | lockstep               | spec.elasticsearchRefs[]
    Agent                   | {kibanaRef: {name: t}}                                 | Kibana           | lockstep               | spec.kibanaRef
    Agent                   | {fleetServerRef: {name: t}}                            | Agent            | lockstep               | spec.fleetServerRef
    ElasticMapsServer       | {elasticsearchRef: {name: t}}                          | Elasticsearch    | lockstep               | spec.elasticsearchRef
    Logstash                | {elasticsearchRefs: [{name: t, clusterName: main}]}    | Elasticsearch    | lockstep               | spec.elasticsearchRefs[]
    Logstash                | {monitoring: {metrics: {elasticsearchRefs: [{name: t}]}}} | Elasticsearch | lockstep informational | spec.monitoring.metrics.elasticsearchRefs[]
    Logstash                | {monitoring: {logs: {elasticsearchRefs: [{name: t}]}}} | Elasticsearch    | lockstep informational | spec.monitoring.logs.elasticsearchRefs[]
    Elasticsearch           | {monitoring: {metrics: {elasticsearchRefs: [{name: t}]}}} | Elasticsearch | lockstep informational | spec.monitoring.metrics.elasticsearchRefs[]
    Elasticsearch           | {monitoring: {logs: {elasticsearchRefs: [{name: t}]}}} | Elasticsearch    | lockstep informational | spec.monitoring.logs.elasticsearchRefs[]
    Elasticsearch           | {remoteClusters: [{name: far, elasticsearchRef: {name: t}}]} | Elasticsearch | lockstep informational | spec.remoteClusters[].elasticsearchRef
    ElasticsearchAutoscaler | {elasticsearchRef: {name: t}}                          | Elasticsearch    | lockstep informational | spec.elasticsearchRef
    StackConfigPolicy       | {resourceSelector: {matchLabels: {app: t}}}            | Elasticsearch    | lockstep informational | spec.resourceSelector
    StackConfigPolicy       | {resourceSelector: {matchLabels: {app: t}}}            | Kibana           | lockstep informational | spec.resourceSelector
    AutoOpsAgentPolicy      | {resourceSelector: {matchLabels: {app: t}}, namespaceSelector: {}} | Elasticsearch | lockstep informational | spec.resourceSelector
  `);
  test.each(rows)("a %s with %s depends on the %s [%s] through %s", (...row) => {
    const [kind, spec, target, gateAndOptions, field] = row;
    const dependent = manifest(`${kind}/shop/d`, { spec: spec ?? "" });
    const graph = graphOf([dependent, manifest(`${target}/shop/t`, { labels: { app: "t" } })]);
    expect(graph.edges.map(formatEdge)).toEqual([
      `${kind}/shop/d → ${target}/shop/t [${gateAndOptions}] association:${field}`,
    ]);
    expect([...graph.refused]).toEqual([]);
  });

  test("PackageRegistry refers to nothing", () => {
    const spec = "{elasticsearchRef: {name: t}, kibanaRef: {name: t}}";
    expect(graphOf([manifest("PackageRegistry/shop/d", { spec })]).edges).toEqual([]);
  });
});

describe("a configured association on a Kibana", () => {
  const baseAssociation: Association = {
    kind: withElasticGroup("Kibana"),
    field: "spec.elasticsearchRef",
    target: withElasticGroup("Elasticsearch"),
    gate: "lockstep",
    compare: "full",
    informational: false,
    unknownVersion: "hold",
    trust: "status",
    enabled: true,
  };
  const edgeOptions = { compare: "minor", unknownVersion: "allow", trust: "pods" } as const;
  const logs = "spec.monitoring.logs.elasticsearchRefs[]";
  const database = { field: "spec.db", target: "Database.example.org" };
  // Columns: title, overrides of `baseAssociation`, the Kibana's spec, and its edges.
  test.each<[string, Partial<Association>, string, string]>([
    [
      "replaces the built-in one",
      edgeOptions,
      "{elasticsearchRef: {name: t}}",
      // The gate is followed by the values of `compare`, `unknownVersion` and `trust`.
      "Elasticsearch/shop/t [lockstep minor allow pods]",
    ],
    ["can disable the built-in one", { enabled: false }, "{elasticsearchRef: {name: t}}", ""],
    ["does not validate a disabled reference", { enabled: false }, "{elasticsearchRef: t}", ""],
    ["keeps the built-in one's validation", { gate: "ready" }, "{elasticsearchRef: t}", "rejected"],
    [
      "can turn a monitoring reference into a gate",
      { field: logs },
      "{monitoring: {logs: {elasticsearchRefs: [{name: t}]}}}",
      "Elasticsearch/shop/t [lockstep]",
    ],
    [
      "adds a range",
      { ...database, gate: ">=3 <5" },
      "{db: {name: t}}",
      "Database.example.org/shop/t [>=3 <5]",
    ],
    [
      "adds a list of names",
      { ...database, field: "spec.dbs[]", gate: "ready" },
      "{dbs: [a, b]}",
      "Database.example.org/shop/a [ready], Database.example.org/shop/b [ready]",
    ],
    [
      "can target a cluster-scoped kind",
      { field: "spec.class", target: "Class.example.org" },
      "{class: fast}",
      "Class.example.org/fast [lockstep]",
    ],
  ])("%s", (...row) => {
    const [, entry, spec, expected] = row;
    const associations = [{ ...baseAssociation, ...entry }];
    // The Class in Git shows that its kind is cluster-scoped.
    const manifests = [manifest("Kibana/shop/kb", { spec }), manifest("Class.example.org/slow")];
    const graph = graphOf(manifests, { associations });
    const targets = graph.edges.map((edge) =>
      formatEdge(edge).replace(/^.* → | association.*$/g, ""),
    );
    expect([...targets, ...(graph.refused.size > 0 ? ["rejected"] : [])].join(", ")).toBe(expected);
  });
});

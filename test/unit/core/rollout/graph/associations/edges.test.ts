import { describe, expect, test } from "vitest";
import { indexAssociations } from "../../../../../../src/core/rollout/graph/associations/association-index.ts";
import { findAssociationEdges } from "../../../../../../src/core/rollout/graph/associations/edges.ts";
import { indexObjects } from "../../../../../../src/core/rollout/graph/model/object-set.ts";
import {
  formatEdge,
  graphObject,
  graphOf,
  manifest,
  withoutElasticGroups,
} from "../../../../../support/plan/graph-builders.ts";
import { parseTable } from "../../../../../support/runner/parse-table.ts";

/** The edges and errors of a Kibana in `shop`, when Git also has the Secret `cert`. */
function readKibana(spec: string): { readonly edges: string[]; readonly problems: string[] } {
  const objects = indexObjects([graphObject("Secret/shop/cert")]);
  const kibana = graphObject("Kibana/shop/kb", { extraFields: `{spec: ${spec}}` });
  const { edges, problems } = findAssociationEdges(kibana, indexAssociations([]), objects);
  return {
    edges: edges.map((edge) => formatEdge(edge).replace("Kibana/shop/kb → ", "")),
    problems: problems.map(({ where, what }) => `${where} ${withoutElasticGroups(what)}`),
  };
}

describe("findAssociationEdges, targets", () => {
  // Columns: title, the Kibana's spec, and its edges as `<target> [<gate and edge options>]`.
  const rows = parseTable(`
    its own namespace by default      | {elasticsearchRef: {name: es}}                         | Elasticsearch/shop/es [lockstep]
    empty namespace                   | {elasticsearchRef: {name: es, namespace: ""}}          | Elasticsearch/shop/es [lockstep]
    another namespace                 | {elasticsearchRef: {name: es, namespace: data}}        | Elasticsearch/data/es [lockstep]
    a Service of the target           | {elasticsearchRef: {name: es, serviceName: ingest}}    | Elasticsearch/shop/es [lockstep]
    secretName                        | {elasticsearchRef: {secretName: cloud}}                | Secret/shop/cloud [lockstep external]
    secretName for monitoring         | {monitoring: {logs: {elasticsearchRefs: [{secretName: cloud}]}}} | Secret/shop/cloud [lockstep informational external]
    a client certificate in Git       | {elasticsearchRef: {name: es, clientCertificateSecretName: cert}} | Elasticsearch/shop/es [lockstep], Secret/shop/cert [exists]
    a client certificate not in Git   | {elasticsearchRef: {name: es, clientCertificateSecretName: other}} | Elasticsearch/shop/es [lockstep]
    an empty reference                | {elasticsearchRef: {}}                                 |
    null                              | {elasticsearchRef: null, monitoring: {logs: {elasticsearchRefs: null}}} |
    no reference                      | {count: 1}                                             |
    no spec                           | null                                                   |
  `);
  test.each(rows)("%s: %s → %s", (_, spec, expected) => {
    const { edges, problems } = readKibana(spec ?? "");
    expect(edges.map((edge) => edge.replace(/ (association|structure):.*/, "")).join(", ")).toBe(
      expected,
    );
    expect(problems).toEqual([]);
  });

  test("the same target twice gives one edge", () => {
    const spec =
      "{monitoring: {metrics: {elasticsearchRefs: [{name: m}]}, logs: {elasticsearchRefs: [{name: m}]}}}";
    expect(graphOf([manifest("Kibana/shop/kb", { spec })]).edges.map(formatEdge)).toEqual([
      "Kibana/shop/kb → Elasticsearch/shop/m [lockstep informational] association:spec.monitoring.logs.elasticsearchRefs[], association:spec.monitoring.metrics.elasticsearchRefs[]",
    ]);
  });

  test("a gated reference wins over a monitoring reference to the same target", () => {
    const spec =
      "{elasticsearchRef: {name: es}, monitoring: {logs: {elasticsearchRefs: [{name: es}]}}}";
    expect(graphOf([manifest("Kibana/shop/kb", { spec })]).edges.map(formatEdge)).toEqual([
      "Kibana/shop/kb → Elasticsearch/shop/es [lockstep] association:spec.elasticsearchRef",
    ]);
  });

  test("a target that is not in Git still gets an edge", () => {
    const graph = graphOf([manifest("Kibana/shop/kb", { spec: "{elasticsearchRef: {name: es}}" })]);
    expect(graph.edges.map(formatEdge)).toEqual([
      "Kibana/shop/kb → Elasticsearch/shop/es [lockstep] association:spec.elasticsearchRef",
    ]);
    expect([...graph.tiers.values()]).toEqual([0]);
  });
});

describe("an invalid reference creates no edge, and its error names the path", () => {
  const rows = parseTable(`
    {elasticsearchRef: {name: es, secretName: s}}          | spec.elasticsearchRef.secretName is set together with name
    {elasticsearchRef: {secretName: s, namespace: n}}      | spec.elasticsearchRef.namespace is set together with secretName
    {elasticsearchRef: {secretName: s, serviceName: x}}    | spec.elasticsearchRef.serviceName is set together with secretName
    {elasticsearchRef: {serviceName: x}}                   | spec.elasticsearchRef.serviceName is set without name
    {elasticsearchRef: {namespace: n}}                     | spec.elasticsearchRef.namespace is set without name
    {elasticsearchRef: {clientCertificateSecretName: c}}   | spec.elasticsearchRef.clientCertificateSecretName is set without name
    {elasticsearchRef: {secretName: s, clientCertificateSecretName: c}} | spec.elasticsearchRef.clientCertificateSecretName is set without name
    {elasticsearchRef: {name: es, secretName: s, namespace: n}} | spec.elasticsearchRef.secretName is set together with name, spec.elasticsearchRef.namespace is set together with secretName
    {elasticsearchRef: es}                                 | spec.elasticsearchRef is not a reference
    {elasticsearchRef: [{name: es}]}                       | spec.elasticsearchRef is not a reference
    {elasticsearchRef: {name: 5}}                          | spec.elasticsearchRef.name is not a string
    {packageRegistryRef: {secretName: s}}                  | spec.packageRegistryRef.secretName is not a field of this reference
    {monitoring: {logs: {elasticsearchRefs: {name: es}}}}  | spec.monitoring.logs.elasticsearchRefs is not a list
    {monitoring: {logs: {elasticsearchRefs: [{}, {namespace: n}]}}} | spec.monitoring.logs.elasticsearchRefs[1].namespace is set without name
    {monitoring: true}                                     | spec.monitoring is not an object
    text                                                   | spec is not an object
  `);
  test.each(rows)("%s → %s", (spec, expected) => {
    const { edges, problems } = readKibana(spec ?? "");
    expect(
      problems.map((problem) => problem.replace("stack.yaml:1:1 Kibana/shop/kb: ", "")).join(", "),
    ).toBe(expected);
    expect(edges).toEqual([]);
  });

  test("an ElasticsearchAutoscaler's reference accepts a name but no namespace", () => {
    const spec = "{elasticsearchRef: {name: es, namespace: data}}";
    const { refused } = graphOf([manifest("ElasticsearchAutoscaler/shop/a", { spec })]);
    expect([...refused.values()].flat().map(({ what }) => withoutElasticGroups(what))).toEqual([
      "ElasticsearchAutoscaler/shop/a: spec.elasticsearchRef.namespace is not a field of this reference",
    ]);
  });

  test("the object is rejected with its location, and its dependents keep their edges", () => {
    const graph = graphOf([
      manifest("Kibana/shop/kb", { spec: "{elasticsearchRef: {namespace: n}}" }),
      manifest("ApmServer/shop/apm", { spec: "{kibanaRef: {name: kb}}" }),
    ]);
    const refused = [...graph.refused].map(
      ([key, [first]]) => `${withoutElasticGroups(key)} at ${first?.where}`,
    );
    expect(refused).toEqual(["Kibana/shop/kb at stack.yaml:1:1"]);
    expect(graph.edges.map(formatEdge)).toEqual([
      "ApmServer/shop/apm → Kibana/shop/kb [lockstep] association:spec.kibanaRef",
    ]);
  });
});

describe("findAssociationEdges, label selectors", () => {
  const objects = [
    manifest("Elasticsearch/a/hot", { labels: { app: "es", zone: "1" } }),
    manifest("Elasticsearch/b/cold", { labels: { app: "es" } }),
    manifest("Namespace/a", { labels: { team: "x" } }),
  ];
  // Columns: the spec of an AutoOpsAgentPolicy, and the Elasticsearch objects that it selects.
  const rows = parseTable(`
    {resourceSelector: {matchLabels: {app: es, zone: "1"}}}                                       | a/hot
    {resourceSelector: {}}                                                                        | a/hot, b/cold
    {resourceSelector: {matchExpressions: [{key: zone, operator: In, values: ["1"]}]}}            | a/hot
    {resourceSelector: {matchExpressions: [{key: zone, operator: In, values: ["1", "2"]}]}}       | a/hot
    {resourceSelector: {matchExpressions: [{key: zone, operator: NotIn, values: ["1"]}]}}         | b/cold
    {resourceSelector: {matchExpressions: [{key: zone, operator: Exists}]}}                       | a/hot
    {resourceSelector: {matchExpressions: [{key: zone, operator: DoesNotExist}]}}                 | b/cold
    {resourceSelector: {matchExpressions: [{key: zone, operator: Like}]}}                         |
    {resourceSelector: {matchLabels: {app: 1}}}                                                   |
    {resourceSelector: {}, namespaceSelector: {matchLabels: {team: x}}}                           | a/hot
    {resourceSelector: {}, namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: b}}}    | b/cold
    {resourceSelector: all}                                                                       | rejected
  `);
  test.each(rows)("%s → %s", (spec, expected) => {
    const { edges, refused } = graphOf([
      ...objects,
      manifest("AutoOpsAgentPolicy/ops/p", { spec: spec ?? "" }),
    ]);
    const policyEdges = edges.filter(({ dependent }) => dependent.name === "p");
    const targets = policyEdges.map(({ target }) => `${target.namespace}/${target.name}`);
    expect([...targets, ...(refused.size > 0 ? ["rejected"] : [])].join(", ")).toBe(expected);
  });
});

import type { JsonObject } from "../../../src/core/model/object/json.ts";
import type { ObjectAddress } from "../cluster/kube-client.ts";

/** The API versions that the test CRDs of the Elastic kinds serve. */
const API_VERSIONS = {
  Elasticsearch: "elasticsearch.k8s.elastic.co/v1",
  Kibana: "kibana.k8s.elastic.co/v1",
  ApmServer: "apm.k8s.elastic.co/v1",
  EnterpriseSearch: "enterprisesearch.k8s.elastic.co/v1",
  Beat: "beat.k8s.elastic.co/v1beta1",
  Agent: "agent.k8s.elastic.co/v1alpha1",
  ElasticMapsServer: "maps.k8s.elastic.co/v1alpha1",
  Logstash: "logstash.k8s.elastic.co/v1alpha1",
  PackageRegistry: "packageregistry.k8s.elastic.co/v1alpha1",
  ElasticsearchAutoscaler: "autoscaling.k8s.elastic.co/v1alpha1",
  StackConfigPolicy: "stackconfigpolicy.k8s.elastic.co/v1alpha1",
  AutoOpsAgentPolicy: "autoops.k8s.elastic.co/v1alpha1",
} as const;

type ElasticKind = keyof typeof API_VERSIONS;

/** The address of an Elastic object, for the test's own requests. */
export function elasticTarget(kind: ElasticKind, namespace: string, name: string): ObjectAddress {
  return { apiVersion: API_VERSIONS[kind], kind, namespace, name };
}

/** The id of an Elastic object, as the status and the graph show it. */
export function elasticId(kind: ElasticKind, namespace: string, name: string): string {
  return `${kind}.${API_VERSIONS[kind].split("/")[0] ?? ""}/${namespace}/${name}`;
}

/** The manifest of an Elastic object. */
export function elasticObject(
  kind: ElasticKind,
  metadata: { readonly name: string } & JsonObject,
  spec: JsonObject = {},
): JsonObject {
  return { apiVersion: API_VERSIONS[kind], kind, metadata, spec };
}

import {
  isJsonObject,
  type JsonObject,
  listAt,
  numberAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import type { Collection } from "../../store/object-store.ts";

/** An Elastic product that the operator supports. */
export interface ElasticProduct extends Collection {
  readonly kind: string;
  /**
   * The product's abbreviation in the names of the objects that the operator creates, such as `es` in
   * `main-es-http`.
   */
  readonly suffix: string;
  /** Value of the label `common.k8s.elastic.co/type`, and name of the container. */
  readonly type: string;
  /** The pod label that holds the resource's name. */
  readonly nameLabel: string;
  readonly image: string;
  readonly port: number;
  readonly workload: "StatefulSet" | "Deployment";
}

export const ELASTIC_PRODUCTS: readonly ElasticProduct[] = [
  {
    group: "elasticsearch.k8s.elastic.co",
    plural: "elasticsearches",
    kind: "Elasticsearch",
    suffix: "es",
    type: "elasticsearch",
    nameLabel: "elasticsearch.k8s.elastic.co/cluster-name",
    image: "docker.elastic.co/elasticsearch/elasticsearch",
    port: 9200,
    workload: "StatefulSet",
  },
  {
    group: "kibana.k8s.elastic.co",
    plural: "kibanas",
    kind: "Kibana",
    suffix: "kb",
    type: "kibana",
    nameLabel: "kibana.k8s.elastic.co/name",
    image: "docker.elastic.co/kibana/kibana",
    port: 5601,
    workload: "Deployment",
  },
  {
    group: "apm.k8s.elastic.co",
    plural: "apmservers",
    kind: "ApmServer",
    suffix: "apm",
    type: "apm-server",
    nameLabel: "apm.k8s.elastic.co/name",
    image: "docker.elastic.co/apm/apm-server",
    port: 8200,
    workload: "Deployment",
  },
];

/** The name and replica count of one StatefulSet or Deployment of an Elastic resource. */
export interface PodSet {
  readonly name: string;
  readonly count: number;
}

/** Elasticsearch has one workload for each node set. The other products have exactly one. */
export function podSetsOf(object: JsonObject, product: ElasticProduct): readonly PodSet[] {
  const { name } = idOf(object);
  const count = numberAt(object, "spec", "count") ?? 1;
  if (product.workload === "Deployment") {
    return [{ name: product.suffix === "apm" ? `${name}-apm-server` : `${name}-kb`, count }];
  }
  const nodeSets = listAt(object, "spec", "nodeSets").filter(isJsonObject);
  if (nodeSets.length === 0) return [{ name: `${name}-es-default`, count }];
  return nodeSets.map((each) => ({
    name: `${name}-es-${textAt(each, "name") ?? "default"}`,
    count: numberAt(each, "count") ?? 1,
  }));
}

/** The labels that all pods of an Elastic resource have. */
export function elasticLabels(object: JsonObject, product: ElasticProduct): JsonObject {
  return {
    "common.k8s.elastic.co/type": product.type,
    [product.nameLabel]: idOf(object).name,
  };
}

export function elasticImage(object: JsonObject, product: ElasticProduct): string {
  const version = textAt(object, "spec", "version") ?? "latest";
  return textAt(object, "spec", "image") ?? `${product.image}:${version}`;
}

const STRING_SCHEMA = { type: "string" };
const COUNT_SCHEMA = { type: "integer", format: "int32", minimum: 0 };
const GENERATION_SCHEMA = { type: "integer", format: "int64" };
const PRESERVE_UNKNOWN_FIELDS = { "x-kubernetes-preserve-unknown-fields": true };

const REFERENCE_SCHEMA = {
  type: "object",
  properties: {
    name: STRING_SCHEMA,
    namespace: STRING_SCHEMA,
    secretName: STRING_SCHEMA,
    serviceName: STRING_SCHEMA,
  },
};

/**
 * Minimal CRDs for the operator's kinds. They declare the fields that it reads, and preserve all
 * others.
 */
export const ELASTIC_CRDS: readonly JsonObject[] = ELASTIC_PRODUCTS.map(crdOf);

function crdOf(product: ElasticProduct): JsonObject {
  const { group, plural, kind, suffix, workload } = product;
  const isElasticsearch = workload === "StatefulSet";
  const scale = {
    specReplicasPath: ".spec.count",
    statusReplicasPath: ".status.count",
    labelSelectorPath: ".status.selector",
  };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: {
      name: `${plural}.${group}`,
      labels: { "app.kubernetes.io/name": "elastic-operator" },
    },
    spec: {
      group,
      scope: "Namespaced",
      names: {
        categories: ["elastic"],
        kind,
        listKind: `${kind}List`,
        plural,
        shortNames: [suffix],
        singular: kind.toLowerCase(),
      },
      versions: [
        {
          name: "v1",
          served: true,
          storage: true,
          subresources: isElasticsearch ? { status: {} } : { status: {}, scale },
          additionalPrinterColumns: columns(isElasticsearch),
          schema: {
            openAPIV3Schema: {
              type: "object",
              properties: {
                apiVersion: STRING_SCHEMA,
                kind: STRING_SCHEMA,
                metadata: { type: "object" },
                spec: specSchema(isElasticsearch),
                status: statusSchema(),
              },
            },
          },
        },
      ],
    },
  };
}

function specSchema(isElasticsearch: boolean): JsonObject {
  const nodeSet = {
    type: "object",
    ...PRESERVE_UNKNOWN_FIELDS,
    required: ["name"],
    properties: { name: { ...STRING_SCHEMA, minLength: 1, maxLength: 23 }, count: COUNT_SCHEMA },
  };
  const productProperties: JsonObject = isElasticsearch
    ? { nodeSets: { type: "array", minItems: 1, items: nodeSet } }
    : { elasticsearchRef: REFERENCE_SCHEMA, kibanaRef: REFERENCE_SCHEMA };
  return {
    type: "object",
    ...PRESERVE_UNKNOWN_FIELDS,
    required: ["version"],
    properties: {
      version: STRING_SCHEMA,
      image: STRING_SCHEMA,
      count: COUNT_SCHEMA,
      ...productProperties,
    },
  };
}

function statusSchema(): JsonObject {
  return {
    type: "object",
    ...PRESERVE_UNKNOWN_FIELDS,
    properties: {
      availableNodes: { type: "integer", format: "int32" },
      count: { type: "integer", format: "int32" },
      health: STRING_SCHEMA,
      phase: STRING_SCHEMA,
      version: STRING_SCHEMA,
      selector: STRING_SCHEMA,
      observedGeneration: GENERATION_SCHEMA,
    },
  };
}

function column(name: string, jsonPath: string, type = "string"): JsonObject {
  return { name, type, jsonPath };
}

function columns(isElasticsearch: boolean): readonly JsonObject[] {
  return [
    column("health", ".status.health"),
    column("nodes", ".status.availableNodes", "integer"),
    column("version", ".status.version"),
    ...(isElasticsearch ? [column("phase", ".status.phase")] : []),
    column("age", ".metadata.creationTimestamp", "date"),
  ];
}

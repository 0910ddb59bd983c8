import { parse } from "yaml";
import type { Manifest } from "../../../src/core/manifests/manifest.ts";
import { isJsonObject, type Json, type JsonObject } from "../../../src/core/model/object/json.ts";
import {
  type ObjectId,
  objectKey,
  parseObjectId,
} from "../../../src/core/model/object/object-id.ts";
import { buildGraph } from "../../../src/core/rollout/graph/graph.ts";
import type { GraphInput } from "../../../src/core/rollout/graph/input.ts";
import { type Edge, formatGate, type Graph } from "../../../src/core/rollout/graph/model/edge.ts";
import type { GraphObject } from "../../../src/core/rollout/graph/model/object-set.ts";

/** Parses an id such as `Deployment.apps/shop/db`. Elastic kinds may omit their group. */
export function idFrom(text: string): ObjectId {
  const id = parseObjectId(withElasticGroup(text));
  if (id === undefined) throw new Error(`no id: ${text}`);
  return id;
}

/** Parses YAML as a JSON object. */
export function yaml(text: string): JsonObject {
  const value: unknown = parse(text);
  if (!isJsonObject(value)) throw new Error(`no object: ${text}`);
  return value;
}

/**
 * The optional parts of a test manifest. `after` is the value of the annotation
 * `lockstep.dev/after`.
 */
export interface ManifestOptions {
  readonly after?: string;
  readonly annotations?: Readonly<Record<string, Json>>;
  readonly labels?: Readonly<Record<string, string>>;
  /** The spec, as YAML. */
  readonly spec?: string;
  /** Other top-level fields, as YAML. */
  readonly extraFields?: string;
}

/** A manifest with this object id, located at `stack.yaml:1:1`. */
export function manifest(idText: string, options: ManifestOptions = {}): Manifest {
  const id = idFrom(idText);
  const apiVersion = id.group === "" ? "v1" : `${id.group}/v1`;
  const after = options.after === undefined ? {} : { "lockstep.dev/after": options.after };
  const metadata = {
    name: id.name,
    ...(id.namespace === "" ? {} : { namespace: id.namespace }),
    labels: options.labels ?? {},
    annotations: { ...after, ...options.annotations },
  };
  const spec = options.spec === undefined ? {} : { spec: yaml(options.spec) };
  const rest = options.extraFields === undefined ? {} : yaml(options.extraFields);
  const body = { apiVersion, kind: id.kind, metadata, ...spec, ...rest };
  return { id, apiVersion, body, location: { file: "stack.yaml", line: 1, column: 1 } };
}

/** Like `manifest`, but returns a graph object. */
export function graphObject(idText: string, options: ManifestOptions = {}): GraphObject {
  const { id, body } = manifest(idText, options);
  return { id, body, where: "stack.yaml:1:1" };
}

export function graphOf(manifests: readonly Manifest[], input: Partial<GraphInput> = {}): Graph {
  return buildGraph({ manifests, associations: [], ...input });
}

/** Formats an edge as `dependent → target [gate and non-default options] origin`. */
export function formatEdge(edge: Edge): string {
  const flags = [
    formatGate(edge.gate),
    ...(edge.informational ? ["informational"] : []),
    ...(edge.externalKind !== "" ? ["external"] : []),
    ...(edge.compare === "full" ? [] : [edge.compare]),
    ...(edge.unknownVersion === "hold" ? [] : [edge.unknownVersion]),
    ...(edge.trust === "status" ? [] : [edge.trust]),
  ];
  const endpoints = `${withoutElasticGroups(objectKey(edge.dependent))} → ${withoutElasticGroups(objectKey(edge.target))}`;
  return `${endpoints} [${flags.join(" ")}] ${edge.origin}`;
}

/** Adds the API group to the id of an Elastic kind, such as `Kibana/shop/kb`. */
export function withElasticGroup(text: string): string {
  const [kind = "", ...rest] = text.split("/");
  const group = ELASTIC_GROUPS.get(kind);
  return [group === undefined ? kind : `${kind}.${group}.k8s.elastic.co`, ...rest].join("/");
}

const ELASTIC_GROUPS = new Map([
  ["Elasticsearch", "elasticsearch"],
  ["Kibana", "kibana"],
  ["EnterpriseSearch", "enterprisesearch"],
  ["PackageRegistry", "packageregistry"],
  ["ApmServer", "apm"],
  ["Beat", "beat"],
  ["Agent", "agent"],
  ["ElasticMapsServer", "maps"],
  ["Logstash", "logstash"],
  ["ElasticsearchAutoscaler", "autoscaling"],
  ["StackConfigPolicy", "stackconfigpolicy"],
  ["AutoOpsAgentPolicy", "autoops"],
]);

/** Removes Elastic's API groups from a text. They repeat the kind and make tables hard to read. */
export function withoutElasticGroups(text: string): string {
  return text.replaceAll(/\.[a-z]+\.k8s\.elastic\.co/g, "");
}

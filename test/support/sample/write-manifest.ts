import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { workload } from "../manifests/workload-manifests.ts";
import { elasticObject } from "../rollout/elastic-objects.ts";
import type { DesiredState, Part } from "./scenario-generator.ts";

const GROUPS = {
  Deployment: "apps",
  StatefulSet: "apps",
  Elasticsearch: "elasticsearch.k8s.elastic.co",
  Kibana: "kibana.k8s.elastic.co",
  ApmServer: "apm.k8s.elastic.co",
} as const;

export function versionText(version: number): string {
  return `9.${version}.0`;
}

/**
 * A part's manifest in one commit. An edge is a reference field if the kinds have one, and
 * otherwise an annotation.
 */
export function writeManifest(
  parts: readonly Part[],
  index: number,
  wish: DesiredState,
): JsonObject {
  const part = parts[index];
  if (part === undefined) throw new Error(`no part ${index}`);
  const { after, references } = chooseEdges(
    part,
    wish.targets.flatMap((each) => parts[each] ?? []),
  );
  const annotations = after === "" ? {} : { "lockstep.dev/after": after };
  const metadata = { name: part.name, annotations };
  if (part.kind === "Deployment" || part.kind === "StatefulSet") {
    return { ...workload(part.kind, part.name, workloadSpec(part, wish)), metadata };
  }
  const version = versionText(wish.version);
  return elasticObject(part.kind, metadata, { version, count: wish.replicas, ...references });
}

function chooseEdges(
  part: Part,
  targets: readonly Part[],
): { readonly after: string; readonly references: JsonObject } {
  const references = new Map<string, Part>();
  for (const target of targets) {
    const field = referenceField(part, target);
    if (field !== undefined && !references.has(field)) references.set(field, target);
  }
  const referred = new Set(references.values());
  const others = targets.filter((target) => !referred.has(target));
  const fields = [...references].map(([field, { name }]) => [field, { name }] as const);
  return { after: others.map(edgeText).join(", "), references: Object.fromEntries(fields) };
}

function referenceField(from: Part, to: Part): string | undefined {
  const isElasticsearch = to.kind === "Elasticsearch";
  if (from.kind === "Kibana") return isElasticsearch ? "elasticsearchRef" : undefined;
  if (from.kind !== "ApmServer") return undefined;
  if (isElasticsearch) return "elasticsearchRef";
  return to.kind === "Kibana" ? "kibanaRef" : undefined;
}

function edgeText({ kind, name }: Part): string {
  return `${kind}.${GROUPS[kind]}/${name}@lockstep`;
}

function workloadSpec({ name }: Part, wish: DesiredState): JsonObject {
  return {
    replicas: wish.replicas,
    template: {
      metadata: {
        labels: { app: name },
        annotations: {
          "test.lockstep.dev/ready-after": `${wish.readyMs}ms`,
          "test.lockstep.dev/stops-after": `${wish.stopsMs}ms`,
        },
      },
      spec: { containers: [{ name, image: `${name}:${versionText(wish.version)}` }] },
    },
  };
}

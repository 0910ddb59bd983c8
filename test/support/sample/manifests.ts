import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { workload } from "../manifests/workload-manifests.ts";
import { elasticObject } from "../rollout/elastic-objects.ts";
import type { DesiredState, ScenarioObject } from "./scenario-generator.ts";

const GROUPS = {
  Deployment: "apps",
  StatefulSet: "apps",
  Elasticsearch: "elasticsearch.k8s.elastic.co",
  Kibana: "kibana.k8s.elastic.co",
  ApmServer: "apm.k8s.elastic.co",
} as const;

/** Scenarios store only a minor version. This is the full version for it. */
export function versionText(version: number): string {
  return `9.${version}.0`;
}

/**
 * An object's manifest in one commit. A dependency is written as a reference field, such as
 * `elasticsearchRef`, if the two kinds have one. Otherwise it goes into `lockstep.dev/after`.
 */
export function buildManifest(
  scenarioObjects: readonly ScenarioObject[],
  index: number,
  desired: DesiredState,
): JsonObject {
  const scenarioObject = scenarioObjects[index];
  if (scenarioObject === undefined) throw new Error(`no part ${index}`);
  const { after, references } = chooseEdges(
    scenarioObject,
    desired.targets.flatMap((each) => scenarioObjects[each] ?? []),
  );
  const annotations = after === "" ? {} : { "lockstep.dev/after": after };
  const metadata = { name: scenarioObject.name, annotations };
  if (scenarioObject.kind === "Deployment" || scenarioObject.kind === "StatefulSet") {
    return {
      ...workload(scenarioObject.kind, scenarioObject.name, workloadSpec(scenarioObject, desired)),
      metadata,
    };
  }
  const version = versionText(desired.version);
  return elasticObject(scenarioObject.kind, metadata, {
    version,
    count: desired.replicas,
    ...references,
  });
}

function chooseEdges(
  scenarioObject: ScenarioObject,
  targets: readonly ScenarioObject[],
): { readonly after: string; readonly references: JsonObject } {
  const references = new Map<string, ScenarioObject>();
  for (const target of targets) {
    const field = referenceField(scenarioObject, target);
    if (field !== undefined && !references.has(field)) references.set(field, target);
  }
  const referencedTargets = new Set(references.values());
  const annotatedTargets = targets.filter((target) => !referencedTargets.has(target));
  const fields = [...references].map(([field, { name }]) => [field, { name }] as const);
  return {
    after: annotatedTargets.map(afterAnnotationEntry).join(", "),
    references: Object.fromEntries(fields),
  };
}

function referenceField(dependent: ScenarioObject, target: ScenarioObject): string | undefined {
  const isElasticsearch = target.kind === "Elasticsearch";
  if (dependent.kind === "Kibana") return isElasticsearch ? "elasticsearchRef" : undefined;
  if (dependent.kind !== "ApmServer") return undefined;
  if (isElasticsearch) return "elasticsearchRef";
  return target.kind === "Kibana" ? "kibanaRef" : undefined;
}

function afterAnnotationEntry({ kind, name }: ScenarioObject): string {
  return `${kind}.${GROUPS[kind]}/${name}@lockstep`;
}

function workloadSpec({ name }: ScenarioObject, desired: DesiredState): JsonObject {
  return {
    replicas: desired.replicas,
    template: {
      metadata: {
        labels: { app: name },
        annotations: {
          "test.lockstep.dev/ready-after": `${desired.readyMs}ms`,
          "test.lockstep.dev/stops-after": `${desired.stopsMs}ms`,
        },
      },
      spec: { containers: [{ name, image: `${name}:${versionText(desired.version)}` }] },
    },
  };
}

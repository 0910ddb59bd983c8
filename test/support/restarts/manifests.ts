import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { WATCH_LABEL } from "../plan/restart-fixture.ts";
import type { ScenarioSource, ScenarioState, ScenarioWorkload } from "./scenario.ts";

/** The manifests that Git holds in this state. */
export function gitManifests({ sources, workloads }: ScenarioState): readonly JsonObject[] {
  const gitSources = [...sources.values()].filter(({ isInGit }) => isInGit);
  return [
    ...gitSources.map(sourceObject),
    ...[...workloads.values()].map((each) => workloadObject(each, sources)),
  ];
}

export function sourceObject({
  kind,
  name,
  content = 0,
  isLabelled,
  annotationCounter,
}: ScenarioSource): JsonObject {
  return {
    apiVersion: "v1",
    kind,
    metadata: {
      name,
      ...(isLabelled ? { labels: WATCH_LABEL } : {}),
      annotations: { note: `n${annotationCounter}` },
    },
    ...contentOf(kind, content),
  };
}

/**
 * The data fields for a content number, which determines the key and the value. Some ConfigMaps use
 * `binaryData`.
 */
export function contentOf(kind: ScenarioSource["kind"], content: number): JsonObject {
  const key = `key-${content % 2}`;
  const text = `value ${content}`;
  const bytes = Buffer.from(text).toString("base64");
  if (kind === "Secret") return { type: "Opaque", data: { [key]: bytes } };
  return content % 3 === 0 ? { binaryData: { [key]: bytes } } : { data: { [key]: text } };
}

function workloadObject(
  { kind, name, restartAnnotation, uses, imageTag, annotationCounter }: ScenarioWorkload,
  sources: ScenarioState["sources"],
): JsonObject {
  const envFrom = uses.map(({ source, isOptional }) => {
    const field = sources.get(source)?.kind === "ConfigMap" ? "configMapRef" : "secretRef";
    return { [field]: { name: source, optional: isOptional } };
  });
  return {
    apiVersion: "apps/v1",
    kind,
    metadata: {
      name,
      annotations: {
        note: `n${annotationCounter}`,
        ...(restartAnnotation === undefined ? {} : { "lockstep.dev/restart": restartAnnotation }),
      },
    },
    spec: {
      selector: { matchLabels: { app: name } },
      ...(kind === "StatefulSet" ? { serviceName: name } : {}),
      template: {
        metadata: { labels: { app: name } },
        spec: { containers: [{ name: "web", image: `web:1.0.${imageTag}`, envFrom }] },
      },
    },
  };
}

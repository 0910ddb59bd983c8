import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { SOURCE_WITH_CHARTS } from "./chart-renderer.ts";
import type { FakeManager } from "./fake-manager.ts";

/** The settings of a parent that reads Flux's objects, with the variables of the Secret `shop/vars`. */
export const FLUX_PARENT = {
  source: SOURCE_WITH_CHARTS,
  children: { from: ["flux"] },
  substitute: { from: [{ kind: "Secret", name: "vars", optional: true }] },
};

function fluxObject(apiVersion: string, kind: string, name: string, spec: JsonObject): string {
  return JSON.stringify({ apiVersion, kind, metadata: { name, namespace: "shop" }, spec });
}

export const FLUX_SOURCES = {
  "clusters/prod/git.yaml": fluxObject("source.toolkit.fluxcd.io/v1", "GitRepository", "git", {
    url: SOURCE_WITH_CHARTS.url,
    ref: { branch: "main" },
  }),
  "clusters/prod/oci.yaml": fluxObject("source.toolkit.fluxcd.io/v1", "HelmRepository", "oci", {
    type: "oci",
    url: "oci://registry.example/charts",
  }),
};

/**
 * A HelmRelease, which declares the stack `shop-<name>-helm`. `CHART_RENDERER` renders its chart as
 * the ConfigMap `<name>`.
 */
export function helmRelease(name: string, spec: JsonObject, version = "1.0.0"): string {
  const sourceRef = { kind: "HelmRepository", name: "oci" };
  return fluxObject("helm.toolkit.fluxcd.io/v2", "HelmRelease", name, {
    chart: { spec: { chart: "db", version, sourceRef } },
    ...spec,
  });
}

/** A Kustomization for the folder `<name>`, which declares the stack `shop-<name>`. */
export function kustomization(name: string, spec: JsonObject): string {
  return fluxObject("kustomize.toolkit.fluxcd.io/v1", "Kustomization", name, {
    path: name,
    prune: true,
    sourceRef: { kind: "GitRepository", name: "git" },
    ...spec,
  });
}

export function dataObject(
  kind: "ConfigMap" | "Secret",
  name: string,
  values: Readonly<Record<string, string>>,
): JsonObject {
  const data = Object.fromEntries(
    Object.entries(values).map(([key, value]) => [key, kind === "Secret" ? btoa(value) : value]),
  );
  return { apiVersion: "v1", kind, metadata: { name, namespace: "shop" }, data };
}

/** The texts in which no secret may appear: the log, each stack's status, and the state ConfigMaps. */
export function outputsOf(agent: FakeManager): Record<string, string> {
  const { warnings, infos } = agent.world.ports;
  const stateConfigMaps = [...agent.cluster.objects].filter(([key]) =>
    /ConfigMap.*agents/.test(key),
  );
  return {
    log: [...warnings, ...infos].join("\n"),
    ...Object.fromEntries(stateConfigMaps.map(([key, object]) => [key, JSON.stringify(object)])),
    ...Object.fromEntries(
      agent.registry.children.tree.stacks.map(({ name }) => [
        `status of ${name}`,
        JSON.stringify(agent.statusOf(name) ?? null),
      ]),
    ),
  };
}

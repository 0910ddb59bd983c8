import { stringify } from "yaml";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { fluxObject, kustomization } from "../stack/flux-objects.ts";
import { REPOSITORY_URL } from "./application-sets.ts";
import { application } from "./argocd-parent.ts";

export function yamlOf(...objects: readonly JsonObject[]): string {
  return objects.map((each) => stringify(each, { aliasDuplicateObjects: false })).join("---\n");
}

export function chartRepository(url = "oci://registry.example/charts"): JsonObject {
  return fluxObject("HelmRepository", "shop/charts", { type: "oci", url });
}

/** A HelmRelease in the namespace `shop` for the chart `<name>` of `chartRepository`. */
export function helmRelease(name: string, spec: JsonObject = {}, version = "1.0.0"): JsonObject {
  const sourceRef = { kind: "HelmRepository", name: "charts" };
  const chart = { spec: { chart: name, version, sourceRef } };
  return fluxObject("HelmRelease", `shop/${name}`, {
    ...(!spec["chartRef"] && { chart }),
    ...spec,
  });
}

/** A Flux repository with the Kustomizations `apps` and `sources`, and no file in `apps`. */
export function fluxFiles(apps: JsonObject = {}): Record<string, string> {
  return {
    "clusters/prod/all.yaml": yamlOf(
      fluxObject("GitRepository", "flux-system", { url: REPOSITORY_URL, ref: { branch: "main" } }),
      kustomization("apps", apps),
      kustomization("sources"),
    ),
    "sources/charts.yaml": yamlOf(chartRepository()),
  };
}

/**
 * An Argo CD Application for the chart `<name>`. With `helm.valueFiles`, it gets the Git repository
 * as a second source, which paths refer to as `$values`.
 */
export function chartApplication(name: string, helm: JsonObject, version = "1.0.0"): JsonObject {
  const source = { repoURL: "registry.example/charts", chart: name, targetRevision: version, helm };
  const values = { repoURL: REPOSITORY_URL, targetRevision: "HEAD", ref: "values" };
  const spec = helm["valueFiles"] ? { source: undefined, sources: [values, source] } : { source };
  const finalizers = ["resources-finalizer.argocd.argoproj.io"];
  return JSON.parse(application(name, spec, { finalizers }));
}

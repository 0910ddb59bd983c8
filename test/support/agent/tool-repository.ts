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

/** Installs the chart of its name from `chartRepository` in the namespace `shop`. */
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

/** An Application for the chart of its name. With `valueFiles`, the repository is its source `$values`. */
export function chartApplication(name: string, helm: JsonObject, version = "1.0.0"): JsonObject {
  const source = { repoURL: "registry.example/charts", chart: name, targetRevision: version, helm };
  const values = { repoURL: REPOSITORY_URL, targetRevision: "HEAD", ref: "values" };
  const spec = helm["valueFiles"] ? { source: undefined, sources: [values, source] } : { source };
  const finalizers = ["resources-finalizer.argocd.argoproj.io"];
  return JSON.parse(application(name, spec, { finalizers }));
}

import type { JsonObject } from "../../../src/core/model/object/json.ts";

export function fluxController(name: string, replicas: number): JsonObject {
  const labels = { "app.kubernetes.io/part-of": "flux" };
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name, namespace: "flux-system", labels },
    spec: { replicas },
  };
}

export function argoController(replicas: number): JsonObject {
  const labels = {
    "app.kubernetes.io/part-of": "argocd",
    "app.kubernetes.io/component": "application-controller",
  };
  return {
    apiVersion: "apps/v1",
    kind: "StatefulSet",
    metadata: { name: "gitops", namespace: "argocd", labels },
    spec: { replicas },
  };
}

export function kustomization(name: string, spec: JsonObject): JsonObject {
  return {
    apiVersion: "kustomize.toolkit.fluxcd.io/v1",
    kind: "Kustomization",
    metadata: { name, namespace: "flux-system" },
    spec: { prune: true, sourceRef: { kind: "GitRepository", name: "flux-system" }, ...spec },
  };
}

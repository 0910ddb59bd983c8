import type { JsonObject } from "../../../src/core/model/object/json.ts";

export function argoHook(events: string, deletePolicy = ""): JsonObject {
  return {
    "argocd.argoproj.io/hook": events,
    "argocd.argoproj.io/hook-delete-policy": deletePolicy,
  };
}

export function helmHook(events: string, deletePolicy = ""): JsonObject {
  return { "helm.sh/hook": events, "helm.sh/hook-delete-policy": deletePolicy };
}

export function syncWave(wave: number): JsonObject {
  return { "argocd.argoproj.io/sync-wave": String(wave) };
}

/** A hook Job. A name that ends with a dash becomes `generateName`. */
export function hookJob(
  name: string,
  annotations: JsonObject,
  {
    tag = "1",
    spec = {},
    pod = {},
  }: { readonly tag?: string; readonly spec?: JsonObject; readonly pod?: JsonObject } = {},
): JsonObject {
  const containers = [{ name: "main", image: `tools:${tag}` }];
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { [name.endsWith("-") ? "generateName" : "name"]: name, annotations },
    spec: {
      backoffLimit: 0,
      template: { spec: { restartPolicy: "Never", containers, ...pod } },
      ...spec,
    },
  };
}

/** A ServiceAccount, a Role and their RoleBinding, all named `runner`. */
export function runnerAccount(annotations: JsonObject = {}): readonly JsonObject[] {
  const metadata = { name: "runner", annotations };
  const apiGroup = "rbac.authorization.k8s.io";
  return [
    { apiVersion: "v1", kind: "ServiceAccount", metadata },
    { apiVersion: `${apiGroup}/v1`, kind: "Role", metadata },
    {
      apiVersion: `${apiGroup}/v1`,
      kind: "RoleBinding",
      metadata,
      roleRef: { apiGroup, kind: "Role", name: "runner" },
      subjects: [{ kind: "ServiceAccount", name: "runner" }],
    },
  ];
}

import type { JsonObject } from "../../../src/core/model/object/json.ts";

export const REPOSITORY_URL = "https://git.example/team/prod";

/** An ApplicationSet's Git generator. `folders`, `list`, `matrix` and `merge` build generators too. */
export function git(fields: JsonObject): JsonObject {
  return { git: { repoURL: REPOSITORY_URL, revision: "HEAD", ...fields } };
}

export function folders(path: string, fields: JsonObject = {}): JsonObject {
  return git({ directories: [{ path }], ...fields });
}

export function list(...elements: readonly JsonObject[]): JsonObject {
  return { list: { elements } };
}

export function matrix(...generators: readonly JsonObject[]): JsonObject {
  return { matrix: { generators } };
}

export function merge(
  mergeKeys: readonly string[],
  ...generators: readonly JsonObject[]
): JsonObject {
  return { merge: { mergeKeys, generators } };
}

/** The template of an Application that syncs a folder of the repository to the namespace `shop`. */
export function templateFor(name: string, path: string, spec: JsonObject = {}): JsonObject {
  return {
    metadata: { name },
    spec: {
      project: "default",
      source: { repoURL: REPOSITORY_URL, targetRevision: "HEAD", path },
      destination: { name: "in-cluster", namespace: "shop" },
      syncPolicy: { automated: { prune: true, selfHeal: true } },
      ...spec,
    },
  };
}

/** The ApplicationSet `apps`, by default with an Application for each folder of `apps`. */
export function applicationSet(spec: JsonObject = {}): string {
  return JSON.stringify({
    apiVersion: "argoproj.io/v1alpha1",
    kind: "ApplicationSet",
    metadata: { name: "apps", namespace: "argocd" },
    spec: {
      generators: [folders("apps/*")],
      template: templateFor("{{path.basename}}", "{{path}}"),
      ...spec,
    },
  });
}

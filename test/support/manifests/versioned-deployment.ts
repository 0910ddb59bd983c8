import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { template, workload } from "./workload-manifests.ts";

/**
 * The JSON of a Deployment without a namespace, whose image tag and version label are `version`.
 */
export function versionedDeployment(
  name: string,
  version: string,
  annotations: { readonly deployment?: JsonObject; readonly pod?: JsonObject } = {},
): string {
  const labels = { app: name, "app.kubernetes.io/version": version };
  return JSON.stringify({
    ...workload("Deployment", name, {
      template: {
        ...template(name, version),
        metadata: { labels, annotations: annotations.pod ?? {} },
      },
    }),
    metadata: { name, labels, annotations: annotations.deployment ?? {} },
  });
}

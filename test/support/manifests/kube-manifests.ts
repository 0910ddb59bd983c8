import { stringify } from "yaml";
import { type JsonObject, objectAt, textAt } from "../../../src/core/model/object/json.ts";
import { type ObjectAddress, objectAddressOf } from "../cluster/kube-client.ts";
import type { Files } from "../git/git-repository.ts";

/** Manifests as files of a repository, one YAML file for each object: `deployment-web.yaml`. */
export function manifestFiles(...objects: readonly JsonObject[]): Files {
  return Object.fromEntries(
    objects.map((object) => [fileNameOf(object), stringify(object, { version: "1.1" })]),
  );
}

function fileNameOf(object: JsonObject): string {
  const { kind, name } = objectAddressOf(object);
  return `${kind}-${name.replaceAll(":", "-")}.yaml`.toLowerCase();
}

/** The API address of a manifest in this namespace. */
export function addressIn(namespace: string, object: JsonObject): ObjectAddress {
  return { ...objectAddressOf(object), namespace };
}

/**
 * A Deployment with one replica of `web:1.0.0`. The second argument adds metadata, spec and pod
 * fields.
 */
export function deployment(
  name: string,
  overrides: {
    readonly metadata?: JsonObject;
    readonly spec?: JsonObject;
    readonly pod?: JsonObject;
  } = {},
): JsonObject {
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name, ...overrides.metadata },
    spec: {
      replicas: 1,
      selector: { matchLabels: { app: name } },
      template: {
        metadata: { labels: { app: name } },
        spec: { containers: [{ name: "web", image: "web:1.0.0" }], ...overrides.pod },
      },
      ...overrides.spec,
    },
  };
}

/** A Service on port 80 that selects `app: <name>`. */
export function service(
  name: string,
  spec: JsonObject = {},
  metadata: JsonObject = {},
): JsonObject {
  return {
    apiVersion: "v1",
    kind: "Service",
    metadata: { name, ...metadata },
    spec: { selector: { app: name }, ports: [{ port: 80 }], ...spec },
  };
}

export function configMapManifest(
  name: string,
  data: JsonObject,
  metadata: JsonObject = {},
): JsonObject {
  return { apiVersion: "v1", kind: "ConfigMap", metadata: { name, ...metadata }, data };
}

/** The manifest with more labels or annotations. */
export function withMetadata(
  object: JsonObject,
  extraMetadata: { readonly labels?: JsonObject; readonly annotations?: JsonObject },
): JsonObject {
  const metadata = objectAt(object, "metadata");
  const mergedEntries = Object.entries(extraMetadata).map(
    ([field, additions]): [string, JsonObject] => [
      field,
      { ...objectAt(metadata, field), ...additions },
    ],
  );
  return { ...object, metadata: { ...metadata, ...Object.fromEntries(mergedEntries) } };
}

/** `Deployment.apps/shop/web`: the object's id as the status shows it. */
export function idIn(namespace: string, object: JsonObject): string {
  const { kind, name } = objectAddressOf(object);
  const apiVersion = textAt(object, "apiVersion") ?? "";
  const group = apiVersion.includes("/") ? `.${apiVersion.split("/")[0] ?? ""}` : "";
  return [`${kind}${group}`, namespace, name].filter((part) => part !== "").join("/");
}

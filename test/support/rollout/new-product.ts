import { randomBytes } from "node:crypto";
import { onTestFinished } from "vitest";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import type { ObjectAddress } from "../cluster/kube-client.ts";
import { admin } from "../cluster/real-cluster.ts";
import type { Files } from "../git/git-repository.ts";
import { configMapManifest, manifestFiles } from "../manifests/kube-manifests.ts";
import { elasticObject, elasticTarget } from "./elastic-objects.ts";

/**
 * An application that is new to the cluster: one commit adds its CRDs, namespace and objects.
 */
export interface NewProduct {
  readonly files: Files;
  /** The API group of its custom kinds. */
  readonly group: string;
  readonly namespace: string;
  readonly database: ObjectAddress;
  /** Has a lockstep edge to the database. */
  readonly app: ObjectAddress;
  readonly es: ObjectAddress;
  /** Refers to Elasticsearch. */
  readonly kibana: ObjectAddress;
}

/**
 * Builds a product with a unique API group and namespace. Its CRDs are deleted when the test ends.
 */
export function createNewProduct(version: string): NewProduct {
  const suffix = randomBytes(4).toString("hex");
  const group = `p${suffix}.test.lockstep.dev`;
  const namespace = `product-${suffix}`;
  onTestFinished(async () => {
    await Promise.all(
      ["databases", "apps"].map(async (plural) => admin().delete(crdTarget(`${plural}.${group}`))),
    );
  });
  const apiVersion = `${group}/v1`;
  const after = { "lockstep.dev/after": `Database.${group}/db@lockstep` };
  const kibana = { version, elasticsearchRef: { name: "logs" } };
  const files = manifestFiles(
    crd(group, { kind: "Database", plural: "databases" }),
    crd(group, { kind: "App", plural: "apps" }),
    { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } },
    configMapManifest("settings", { a: "1" }, { namespace }),
    { apiVersion, kind: "Database", metadata: { name: "db", namespace }, spec: { version } },
    {
      apiVersion,
      kind: "App",
      metadata: { name: "web", namespace, annotations: after },
      spec: { version },
    },
    elasticObject("Elasticsearch", { name: "logs", namespace }, { version }),
    elasticObject("Kibana", { name: "ui", namespace }, kibana),
  );
  return {
    files,
    group,
    namespace,
    database: { apiVersion, kind: "Database", namespace, name: "db" },
    app: { apiVersion, kind: "App", namespace, name: "web" },
    es: elasticTarget("Elasticsearch", namespace, "logs"),
    kibana: elasticTarget("Kibana", namespace, "ui"),
  };
}

function crdTarget(name: string): ObjectAddress {
  return { apiVersion: "apiextensions.k8s.io/v1", kind: "CustomResourceDefinition", name };
}

/** A CRD with the desired version in `spec.version` and the running one in `status.version`. */
function crd(group: string, names: { readonly kind: string; readonly plural: string }): JsonObject {
  const { apiVersion, kind, name } = crdTarget(`${names.plural}.${group}`);
  const anyObject = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
  const version = { type: "string" };
  const observedGeneration = { type: "integer", format: "int64" };
  const properties = {
    spec: { ...anyObject, properties: { version } },
    status: { ...anyObject, properties: { version, observedGeneration } },
  };
  const schema = { openAPIV3Schema: { type: "object", properties } };
  const crdVersion = {
    name: "v1",
    served: true,
    storage: true,
    subresources: { status: {} },
    schema,
  };
  return {
    apiVersion,
    kind,
    metadata: { name },
    spec: { group, scope: "Namespaced", names: { ...names }, versions: [crdVersion] },
  };
}

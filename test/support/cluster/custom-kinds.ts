import { randomBytes } from "node:crypto";
import { type JsonObject, listAt, textAt } from "../../../src/core/model/object/json.ts";
import { eventually } from "../runner/eventually.ts";
import { type ObjectAddress } from "./kube-client.ts";
import { admin } from "./real-cluster.ts";

/** Builds a manifest of a custom kind. */
type ResourceBuilder = (name: string, spec: JsonObject, metadata?: JsonObject) => JsonObject;

const ANY_OBJECT: JsonObject = { type: "object", "x-kubernetes-preserve-unknown-fields": true };

/** An API group that no other test uses. */
export function freshGroup(): string {
  return `g${randomBytes(4).toString("hex")}.example.org`;
}

/**
 * Installs the CRD of a namespaced kind, by default with any spec, unless it exists. Its status, if any, has
 * only conditions.
 */
export async function serveKind(
  kind: string,
  group: string,
  { hasStatus = false, spec: specSchema = ANY_OBJECT } = {},
): Promise<ResourceBuilder> {
  const plural = `${kind.toLowerCase()}s`;
  const status = {
    type: "object",
    properties: { conditions: { type: "array", items: ANY_OBJECT } },
  };
  const version = {
    name: "v1alpha1",
    served: true,
    storage: true,
    subresources: hasStatus ? { status: {} } : {},
    schema: {
      openAPIV3Schema: {
        type: "object",
        properties: hasStatus ? { spec: specSchema, status } : { spec: specSchema },
      },
    },
  };
  await admin().request({
    method: "POST",
    path: "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
    body: {
      apiVersion: "apiextensions.k8s.io/v1",
      kind: "CustomResourceDefinition",
      metadata: { name: `${plural}.${group}` },
      spec: { group, scope: "Namespaced", names: { kind, plural }, versions: [version] },
    },
  });
  const apiVersion = `${group}/v1alpha1`;
  await eventually(`${kind} is served`, async () => {
    const { body } = await admin().request({ method: "GET", path: `/apis/${apiVersion}` });
    return listAt(body, "resources").some((each) => textAt(each, "name") === plural);
  });
  return (name, spec, metadata = {}) => ({
    apiVersion,
    kind,
    metadata: { name, ...metadata },
    spec,
  });
}

/** Reports a resource as ready, as its operator would. */
export async function reportReady(target: ObjectAddress): Promise<JsonObject> {
  await eventually(`${target.name} exists`, async () => admin().find(target));
  const status = { conditions: [{ type: "Ready", status: "True" }] };
  return admin().patch(
    target,
    { merge: { status } },
    { fieldManager: "manager", subresource: "status" },
  );
}

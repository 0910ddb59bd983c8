import { type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";
import { parseKind } from "../../../src/core/model/object/object-id.ts";
import { admin } from "../cluster/real-cluster.ts";
import { addressIn, configMapManifest, withMetadata } from "../manifests/kube-manifests.ts";
import { eventually } from "../runner/eventually.ts";
import type { TestStack } from "../stack/test-stack.ts";
import { parseState } from "./health-states.ts";

export const ANY_OBJECT_SCHEMA = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
export const THING_KIND = "Thing.health.test.lockstep.dev";

export function customResource(groupKind: string, name: string, spec: JsonObject): JsonObject {
  const { kind, group } = parseKind(groupKind);
  return { apiVersion: `${group}/v1alpha1`, kind, metadata: { name }, spec };
}

export function dependentConfigMap(name: string, target: string): JsonObject {
  return withMetadata(configMapManifest(name, { a: "1" }), {
    annotations: { "lockstep.dev/after": target },
  });
}

export async function findLive(
  stack: TestStack,
  objects: readonly JsonObject[],
): Promise<readonly JsonObject[]> {
  const found = await Promise.all(
    objects.map(async (each) => admin().find(addressIn(stack.namespace, each))),
  );
  return found.filter((each) => each !== undefined);
}

/**
 * Writes a status as the operator would. `state` has the form
 * `verdict | conditions as Type=Status:Reason | status fields`. The verdict is ignored.
 */
export async function writeStatus(
  stack: TestStack,
  target: JsonObject,
  state: string,
): Promise<void> {
  const { status } = parseState(THING_KIND, state).object;
  await admin().patch(
    addressIn(stack.namespace, target),
    { merge: { status } },
    { fieldManager: "operator", subresource: "status" },
  );
}

/**
 * Installs a CRD with this status schema, and waits until it is served. It is never deleted,
 * because concurrent tests may use the kind.
 */
export async function installCrd(groupKind: string, status: JsonObject): Promise<void> {
  const { kind, group } = parseKind(groupKind);
  const plural = `${kind.toLowerCase()}${kind.endsWith("s") ? "es" : "s"}`;
  const schema = {
    openAPIV3Schema: { type: "object", properties: { spec: ANY_OBJECT_SCHEMA, status } },
  };
  const versions = [
    { name: "v1alpha1", served: true, storage: true, schema, subresources: { status: {} } },
  ];
  await admin().apply(
    {
      apiVersion: "apiextensions.k8s.io/v1",
      kind: "CustomResourceDefinition",
      metadata: {
        name: `${plural}.${group}`,
        annotations: { "api-approved.kubernetes.io": "unapproved, a stand-in" },
      },
      spec: { group, scope: "Namespaced", names: { kind, plural }, versions },
    },
    { fieldManager: "guest", force: true },
  );
  await eventually(`${kind} is served`, async () =>
    admin().list({ apiVersion: `${group}/v1alpha1`, kind, namespace: "default" }),
  );
}

/** Applies a workload as an operator does: in `owner`'s namespace, and controlled by `owner`. */
export async function applyOwnedWorkload(owner: JsonObject, workload: JsonObject): Promise<void> {
  const { apiVersion = "", kind = "" } = owner;
  const { name = "", namespace = "", uid = "" } = objectAt(owner, "metadata") ?? {};
  const ownerReferences = [{ apiVersion, kind, name, uid, controller: true }];
  await admin().apply(
    { ...workload, metadata: { ...objectAt(workload, "metadata"), namespace, ownerReferences } },
    { fieldManager: "manager" },
  );
}

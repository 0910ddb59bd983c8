import { type JsonObject, textAt } from "../../../src/core/model/object/json.ts";
import { admin } from "./real-cluster.ts";

/** The pods whose `app` label has this value. */
export async function podsOf(namespace: string, app: string): Promise<readonly JsonObject[]> {
  return admin().list({ apiVersion: "v1", kind: "Pod", namespace }, `app=${app}`);
}

export function nameOf(object: JsonObject): string {
  return textAt(object, "metadata", "name") ?? "";
}

export function imageOf(pod: JsonObject): string {
  return textAt(pod, "spec", "containers", 0, "image") ?? "";
}

/** Marks a running pod as ready, as the kubelet does. */
export async function makeReady(namespace: string, pod: JsonObject): Promise<void> {
  const conditions = ["Initialized", "ContainersReady", "Ready"].map((type) => ({
    type,
    status: "True",
    lastTransitionTime: new Date().toISOString(),
  }));
  await admin().patch(
    { apiVersion: "v1", kind: "Pod", namespace, name: nameOf(pod) },
    { strategic: { status: { conditions } } },
    { fieldManager: "kubelet", subresource: "status" },
  );
}

import { type JsonObject, listAt, objectAt, textAt } from "../../../src/core/model/object/json.ts";
import type { KubeClient } from "../cluster/kube-client.ts";
import { AGENT_NAMESPACE, NAMESPACE } from "./shop.ts";

const NAMESPACED_KINDS = [
  { apiVersion: "v1", kind: "ConfigMap" },
  { apiVersion: "v1", kind: "Secret" },
  { apiVersion: "coordination.k8s.io/v1", kind: "Lease" },
  { apiVersion: "apps/v1", kind: "Deployment" },
  { apiVersion: "apps/v1", kind: "ReplicaSet" },
  { apiVersion: "batch/v1", kind: "Job" },
  { apiVersion: "v1", kind: "Pod" },
];

/** The objects of one namespace, or else the node, the shop's and the agent's namespaces, and their objects. */
export async function listObjects(cluster: KubeClient, only?: string): Promise<JsonObject[]> {
  const objects: JsonObject[] = [];
  if (only === undefined) {
    objects.push(await cluster.get({ apiVersion: "v1", kind: "Node", name: "fake" }));
    for (const name of [AGENT_NAMESPACE, NAMESPACE]) {
      objects.push(await cluster.get({ apiVersion: "v1", kind: "Namespace", name }));
    }
  }
  for (const namespace of only === undefined ? [AGENT_NAMESPACE, NAMESPACE] : [only]) {
    for (const type of NAMESPACED_KINDS) {
      const items = await cluster.list({ ...type, namespace });
      objects.push(...items.map((each) => ({ ...type, ...each })));
    }
  }
  return objects.filter((each) => keyOf(each) !== "ConfigMap/kube-root-ca.crt");
}

export function keyOf(object: JsonObject): string {
  return `${textAt(object, "kind")}/${textAt(object, "metadata", "name")}`;
}

/** The value of each ConfigMap and the image of each Deployment, by `Kind/name`. */
export function summarize(objects: readonly JsonObject[]): Record<string, string> {
  const entries = objects.map((each) => {
    const [container] = listAt(objectAt(each, "spec", "template"), "spec", "containers");
    return [keyOf(each), textAt(each, "data", "value") ?? textAt(container, "image")];
  });
  return Object.fromEntries(entries.filter(([key]) => /^(ConfigMap|Deployment)\//.test(key ?? "")));
}

/** Changes the value of one of the shop's ConfigMaps, as `kubectl edit` would. */
export async function editValue(cluster: KubeClient, name: string, value: string): Promise<void> {
  const address = { apiVersion: "v1", kind: "ConfigMap", namespace: NAMESPACE, name };
  await cluster.patch(address, { merge: { data: { value } } }, { fieldManager: "kubectl-edit" });
}

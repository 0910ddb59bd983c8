import {
  isJsonObject,
  type JsonObject,
  listAt,
  objectAt,
  valueAt,
} from "../../../src/core/model/object/json.ts";
import type { DriftStatus, StackStatus } from "../../../src/core/state/status/status-document.ts";
import type { ObjectAddress } from "../cluster/kube-client.ts";
import { admin } from "../cluster/real-cluster.ts";
import { AUTOSCALING } from "../cluster/server-features.ts";
import { addressIn, deployment, manifestFiles } from "../manifests/kube-manifests.ts";
import { passUntil } from "../stack/stack-helpers.ts";
import type { TestStack } from "../stack/test-stack.ts";

/** The HorizontalPodAutoscaler controller's field manager, which writes through `scale`. */
const HPA_MANAGER = "kube-controller-manager";

/** The Deployment `web`. Changing `image` causes a rollout; changing the label `tier` does not. */
export function web(
  overrides: { image?: string; replicas?: number; tier?: string } = {},
): JsonObject {
  return deployment("web", {
    metadata: { labels: { tier: overrides.tier ?? "a" } },
    spec: { replicas: overrides.replicas ?? 2 },
    pod: { containers: [{ name: "web", image: overrides.image ?? "web:1.0.0" }] },
  });
}

export function autoscaler(): JsonObject {
  return {
    apiVersion: AUTOSCALING,
    kind: "HorizontalPodAutoscaler",
    metadata: { name: "web" },
    spec: {
      scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: "web" },
      minReplicas: 1,
      maxReplicas: 9,
    },
  };
}

/**
 * Syncs a stack with `web()` and `autoscaler()`. It writes the autoscaler's status itself, because
 * the controller would take 15 s to do so.
 */
export async function syncWithAutoscaler(stack: TestStack): Promise<void> {
  await stack.commit(manifestFiles(web(), autoscaler()));
  await passUntil(stack, "both objects are applied", ({ objects }) =>
    objects.every(({ appliedRevision }) => appliedRevision !== ""),
  );
  const conditions = [
    { type: "AbleToScale", status: "True", lastTransitionTime: new Date().toISOString() },
  ];
  await admin().patch(
    addressIn(stack.namespace, autoscaler()),
    { merge: { status: { conditions } } },
    { fieldManager: HPA_MANAGER, subresource: "status" },
  );
  await passUntilInSync(stack);
}

/** Scales as the HorizontalPodAutoscaler controller does. */
export async function scale(target: ObjectAddress, replicas: number): Promise<void> {
  const patch = { merge: { spec: { replicas } } };
  await admin().patch(target, patch, { fieldManager: HPA_MANAGER, subresource: "scale" });
}

export async function replicasOf(target: ObjectAddress): Promise<unknown> {
  return valueAt(await admin().get(target), "spec", "replicas");
}

export async function replicaSetsOf({
  namespace = "",
}: ObjectAddress): Promise<readonly JsonObject[]> {
  return admin().list({ apiVersion: "apps/v1", kind: "ReplicaSet", namespace });
}

export async function passUntilInSync(stack: TestStack): Promise<StackStatus> {
  return passUntil(stack, "it is in sync", ({ inSync }) => inSync);
}

export function formatDriftStatus({
  class: driftClass,
  path,
  live,
  manager,
  action,
}: DriftStatus): string {
  return `${driftClass} ${path} = ${JSON.stringify(live)} by ${manager}: ${action}`;
}

/** The webhook configuration with only its first webhook, which gets this CA bundle. */
export function withCaBundle(webhook: JsonObject, caBundle: string): JsonObject {
  const [first] = listAt(webhook, "webhooks");
  const clientConfig = { ...objectAt(first, "clientConfig"), caBundle };
  return { ...webhook, webhooks: [{ ...(isJsonObject(first) ? first : {}), clientConfig }] };
}

/** Grants everything that a stack with a Deployment needs, except access to autoscalers. */
export async function grantAllButAutoscalers(user: string): Promise<void> {
  const coreResources = ["configmaps", "events", "namespaces", "pods", "services"];
  const rules = [
    { apiGroups: [""], resources: coreResources, verbs: ["*"] },
    { apiGroups: ["apps"], resources: ["*"], verbs: ["*"] },
    { apiGroups: ["coordination.k8s.io", "events.k8s.io"], resources: ["*"], verbs: ["*"] },
  ];
  const metadata = { name: `no-autoscalers-${user.replaceAll(":", "-")}` };
  const rbac = "rbac.authorization.k8s.io";
  await admin().create({ apiVersion: `${rbac}/v1`, kind: "ClusterRole", metadata, rules });
  await admin().create({
    apiVersion: `${rbac}/v1`,
    kind: "ClusterRoleBinding",
    metadata,
    roleRef: { apiGroup: rbac, kind: "ClusterRole", name: metadata.name },
    subjects: [{ apiGroup: rbac, kind: "User", name: user }],
  });
}

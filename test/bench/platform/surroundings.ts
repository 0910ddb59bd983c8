// What a platform's cluster has beside the agent: objects that no stack manages, and an operator.

import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import pLimit from "p-limit";
import { isJsonObject, listAt, numberAt } from "../../../src/core/model/object/json.ts";
import { type KubeClient, objectAddressOf } from "../../support/cluster/kube-client.ts";
import { deployment } from "../../support/manifests/kube-manifests.ts";
import { BenchCluster } from "../cluster.ts";
import { namespaceObject, range } from "../workload.ts";
import type { Platform } from "./releases.ts";

const DEPLOYMENTS = 100;
const PODS_EACH = 5;
const SECRETS_AND_CONFIG_MAPS = 1_000;
const DATA_BYTES = 4_000;
const START_MS_MAX = 5 * 60_000;

/** Runs `work` against a new cluster with controllers, once its unmanaged pods are ready. */
export async function withPlatformCluster<Result>(
  platform: Platform,
  work: (cluster: BenchCluster) => Promise<Result>,
): Promise<Result> {
  const auditPolicy = join(import.meta.dirname, "audit-policy.yaml");
  return BenchCluster.use(
    async (cluster) => {
      const labels = { "kubernetes.io/os": "linux" };
      const node = { apiVersion: "v1", kind: "Node", name: "fake" };
      await cluster.admin.patch(node, { merge: { metadata: { labels } } });
      await createUnmanaged(cluster.admin, platform);
      const stop = new AbortController();
      const operator = playOperator(cluster.admin, stop.signal);
      const [result] = await Promise.all([work(cluster).finally(() => stop.abort()), operator]);
      return result;
    },
    { hasControllers: true, auditPolicy },
  );
}

/** Every other object is in the namespace of a release. */
async function createUnmanaged(admin: KubeClient, { releases }: Platform): Promise<void> {
  const groups = [releases.map(({ name }) => name), range(10).map((index) => `unmanaged-${index}`)];
  function metadataOf(index: number): { name: string; namespace: string } {
    const group = groups[index % 2];
    return { name: `unmanaged-${index}`, namespace: group[Math.floor(index / 2) % group.length] };
  }
  const workloads = range(DEPLOYMENTS).map((index) =>
    deployment(`unmanaged-${index}`, {
      metadata: metadataOf(index),
      spec: { replicas: PODS_EACH },
    }),
  );
  const data = range(SECRETS_AND_CONFIG_MAPS).map((index) => ({
    apiVersion: "v1",
    kind: index < SECRETS_AND_CONFIG_MAPS / 2 ? "Secret" : "ConfigMap",
    metadata: metadataOf(index),
    data: { value: randomBytes(DATA_BYTES * 0.75).toString("base64") },
  }));
  for (const objects of [groups.flat().map(namespaceObject), [...workloads, ...data]]) {
    await pLimit(8).map(objects, async (object) => admin.create(object));
  }
  const deadline = performance.now() + START_MS_MAX;
  while (performance.now() < deadline) {
    const live = await admin.list({ apiVersion: "apps/v1", kind: "Deployment" });
    if (live.every((each) => numberAt(each, "status", "availableReplicas") === PODS_EACH)) return;
    await delay(500);
  }
  throw new Error("the unmanaged pods did not become ready in time");
}

/** Reports each Prometheus and Alertmanager as available, as their operator would. */
async function playOperator(admin: KubeClient, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    for (const plural of ["prometheuses", "alertmanagers"]) {
      // The response is a 404 without items until the CRD is installed.
      const path = `/apis/monitoring.coreos.com/v1/${plural}`;
      const { body } = await admin.request({ method: "GET", path });
      for (const server of listAt(body, "items").filter(isJsonObject)) {
        const observedGeneration = numberAt(server, "metadata", "generation") ?? 0;
        const [condition] = listAt(server, "status", "conditions");
        if (numberAt(condition, "observedGeneration") === observedGeneration) continue;
        const conditions = ["Available", "Reconciled"].map((type) => ({
          type,
          status: "True",
          observedGeneration,
          lastTransitionTime: new Date().toISOString(),
        }));
        const replicas = { replicas: 1, updatedReplicas: 1, availableReplicas: 1 };
        const status = { ...replicas, unavailableReplicas: 0, paused: false, conditions };
        const options = { fieldManager: "PrometheusOperator", subresource: "status" };
        await admin.patch(objectAddressOf(server), { merge: { status } }, options);
      }
    }
    await delay(500);
  }
}

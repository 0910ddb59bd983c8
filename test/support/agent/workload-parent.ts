import { type JsonObject, objectAt, textAt } from "../../../src/core/model/object/json.ts";
import { generationOf, idOf, uidOf } from "../../../src/core/model/object/live-object.ts";
import { keyFrom } from "../plan/snapshot-builder.ts";
import { runFailingParent } from "./failing-parent.ts";
import type { FakeCluster } from "./fake-cluster.ts";
import { editObject, withStatus } from "./server-side-apply.ts";

function podTemplate(name: string, tag: string): JsonObject {
  const containers = [{ name: "main", image: `example/${name}:${tag}` }];
  return { metadata: { labels: { app: name } }, spec: { containers } };
}

/** A StatefulSet whose pod never becomes ready if the tag ends in 9. */
export function workload(name: string, tag: string, annotations: JsonObject = {}): string {
  const selector = { matchLabels: { app: name } };
  const spec = { replicas: 1, selector, template: podTemplate(name, tag) };
  const metadata = { name, annotations };
  return JSON.stringify({ apiVersion: "apps/v1", kind: "StatefulSet", metadata, spec }, null, 2);
}

function tagOf(live: JsonObject | undefined): string {
  return /"image":"[^:]+:([^"]+)/.exec(JSON.stringify(live?.["spec"] ?? {}))?.[1] ?? "";
}

/** Acts as the StatefulSet controller: writes the pod and the status for the current template. */
export function rollOut(cluster: FakeCluster, live: JsonObject): void {
  const { name, namespace } = idOf(live);
  const revision = `${name}-${tagOf(live)}`;
  const isReady = !revision.endsWith("9");
  const replicas = objectAt(live, "spec")?.["replicas"] === 0 ? 0 : 1;
  const status = {
    observedGeneration: generationOf(live) ?? 1,
    updateRevision: revision,
    currentRevision: isReady ? revision : "",
    replicas,
    updatedReplicas: replicas,
    readyReplicas: isReady ? replicas : 0,
    availableReplicas: isReady ? replicas : 0,
  };
  if (JSON.stringify(live["status"]) === JSON.stringify(status)) return;
  const updated = withStatus(live, status);
  const owner = { apiVersion: "apps/v1", kind: "StatefulSet", name, uid: uidOf(live) };
  const metadata = {
    name: `${name}-0`,
    namespace,
    uid: revision,
    resourceVersion: textAt(updated, "metadata", "resourceVersion") ?? "",
    labels: { app: name, "controller-revision-hash": revision },
    ownerReferences: [{ ...owner, controller: true }],
  };
  const spec = objectAt(live, "spec", "template", "spec") ?? {};
  const pod = { apiVersion: "v1", kind: "Pod", metadata, spec, status: { phase: "Running" } };
  if (replicas === 0) cluster.remove(keyFrom(`Pod/${namespace}/${name}-0`));
  else cluster.put(pod);
  cluster.put(updated);
}

/**
 * Like `runFailingParent`, with a fake controller that rolls out the StatefulSets of `workload` while
 * the returned `wait` runs. The returned functions take ids as `namespace/name`.
 */
export async function runParentWithStatefulSets(
  ...[files, settings, ...rest]: Parameters<typeof runFailingParent>
) {
  const gates = { progressDeadline: "30s" };
  const agent = await runFailingParent(files, { gates, ...settings }, ...rest);
  const { clock, cluster } = agent;
  async function wait(forMs = 15_000): Promise<void> {
    for (let elapsedMs = 0; elapsedMs < forMs; elapsedMs += 1_000) {
      const statefulSets = [...cluster.objects.values()].filter(
        ({ kind }) => kind === "StatefulSet",
      );
      for (const live of statefulSets) rollOut(cluster, live);
      await clock.advance(1_000);
    }
  }
  function find(id: string): JsonObject {
    const { objects } = cluster;
    return (
      objects.get(keyFrom(`StatefulSet.apps/${id}`)) ??
      objects.get(keyFrom(`ConfigMap/${id}`)) ??
      {}
    );
  }
  async function edit(id: string, patch: JsonObject): Promise<void> {
    cluster.put(editObject(find(id), "kubectl-edit", patch));
    await wait();
  }
  await wait();
  return {
    ...agent,
    wait,
    find,
    edit,
    tagOf: (id: string) => tagOf(find(id)),
    setTag: async (id: string, tag: string) =>
      edit(id, { spec: { template: podTemplate(idOf(find(id)).name, tag) } }),
    hotfix: async (id: string, annotationValue = "1h") =>
      edit(id, { metadata: { annotations: { "lockstep.dev/hotfix": annotationValue } } }),
    /** Commits, and waits for longer than the progress deadline. */
    async deploy(changes: Parameters<typeof agent.push>[0]): Promise<string> {
      const commit = agent.commit(changes);
      await wait(50_000);
      return commit;
    },
  };
}

import { isJsonEqual, type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";
import { generationOf, uidOf } from "../../../src/core/model/object/live-object.ts";
import { editObject, withStatus } from "../agent/server-side-apply.ts";
import { deployment } from "../manifests/kube-manifests.ts";
import { digest, keyFrom } from "../plan/snapshot-builder.ts";
import { type DatedCluster, timestamp } from "./dated-cluster.ts";

export type WorkloadKind = "Deployment" | "StatefulSet" | "DaemonSet";

/** One run of a container. */
export interface Run {
  readonly startedMs: number;
  /** The true content that it read, by the name of the Secret or ConfigMap. */
  readonly read: ReadonlyMap<string, string>;
}

export interface Pod {
  readonly name: string;
  readonly template: JsonObject;
  readonly createdMs: number;
  /** How far its node's clock is ahead. */
  readonly skewMs: number;
  /** The runs of the container `web`, oldest first. Empty while it is pending. */
  readonly runs: Run[];
  /** The start times of the container `proxy`, which reads nothing. */
  readonly proxyStartsMs: number[];
}

interface Surroundings {
  readonly cluster: DatedCluster;
  readonly nowMs: () => number;
  readonly nextSkewMs: () => number;
  /** Starts a container. `undefined` if a required source is missing. */
  readonly startRun: () => Run | undefined;
}

const POD_SPEC = {
  containers: [
    {
      name: "web",
      image: "web:1.0.0",
      envFrom: [{ secretRef: { name: "db" } }, { configMapRef: { name: "settings" } }],
    },
    { name: "proxy", image: "proxy:1.0.0" },
  ],
};

function revisionOf(template: JsonObject): string {
  return digest(JSON.stringify(template)).slice(0, 10);
}

/** The workload `web` with its controller and kubelets. Its pods remember what they read. */
export class Workload {
  pods: readonly Pod[] = [];
  readonly #kind: WorkloadKind;
  readonly #world: Surroundings;
  #replicas = 1;
  #podCount = 0;

  constructor(kind: WorkloadKind, world: Surroundings) {
    this.#kind = kind;
    this.#world = world;
  }

  /** Git has no `replicas`, so that scaling is no drift. */
  get manifest(): JsonObject {
    const base = deployment("web", { pod: POD_SPEC });
    const { replicas: _, ...spec } = objectAt(base, "spec") ?? {};
    return { ...base, kind: this.#kind, spec };
  }

  get live(): JsonObject {
    return this.#world.cluster.objects.get(keyFrom(`${this.#kind}.apps/shop/web`)) ?? {};
  }

  get template(): JsonObject {
    return objectAt(this.live, "spec", "template") ?? {};
  }

  get isRolling(): boolean {
    const { pods, template } = this;
    const done = pods.filter((pod) => pod.runs.length > 0 && isJsonEqual(pod.template, template));
    return done.length < this.#replicas;
  }

  /** @param key The annotation of the pod template that does it. */
  restartByHand(key = "kubectl.kubernetes.io/restartedAt"): void {
    const annotations = { [key]: timestamp(this.#world.nowMs()) };
    const patch = { spec: { template: { metadata: { annotations } } } };
    this.#world.cluster.put(editObject(this.live, "kubectl-rollout", patch));
  }

  scaleUp(): void {
    this.#replicas = Math.min(this.#replicas + 1, 3);
    if (this.#kind === "DaemonSet") return;
    // The scale subresource leaves no entry among the main managers.
    const spec = { ...objectAt(this.live, "spec"), replicas: this.#replicas };
    this.#world.cluster.put(
      withStatus({ ...this.live, spec }, objectAt(this.live, "status") ?? {}),
    );
  }

  deletePod(pod: Pod): void {
    this.pods = this.pods.filter((each) => each !== pod);
    this.#world.cluster.remove(`Pod/shop/${pod.name}`);
    this.#publishStatus();
  }

  startContainer(pod: Pod, container: "web" | "proxy"): void {
    const run = container === "web" ? this.#world.startRun() : undefined;
    if (run !== undefined) pod.runs.push(run);
    if (pod.runs.length === 0) return;
    if (container === "proxy" || pod.proxyStartsMs.length === 0) {
      pod.proxyStartsMs.push(this.#world.nowMs());
    }
    this.#publishPod(pod);
    this.#publishStatus();
  }

  /** One step of a rolling update. @returns whether anything was left to do. */
  step(): boolean {
    const pending = this.pods.find(({ runs }) => runs.length === 0);
    const old = this.pods.filter(({ template }) => !isJsonEqual(template, this.template));
    if (this.pods.length < this.#replicas) this.#createPod();
    else if (pending !== undefined && !old.includes(pending)) this.startContainer(pending, "web");
    else if (old[0] === undefined) return this.#publishStatus();
    else this.deletePod(pending ?? old[0]);
    return true;
  }

  #createPod(): void {
    this.#podCount += 1;
    const pod = {
      name: `web-${this.#podCount}`,
      template: this.template,
      createdMs: this.#world.nowMs(),
      skewMs: this.#world.nextSkewMs(),
      runs: [],
      proxyStartsMs: [],
    };
    this.pods = [...this.pods, pod];
    this.#publishPod(pod);
    this.#publishStatus();
  }

  #publishPod({ name, template, createdMs, skewMs, runs, proxyStartsMs }: Pod): void {
    const revision = revisionOf(template);
    const owner =
      this.#kind === "Deployment"
        ? { kind: "ReplicaSet", name: `web-${revision}`, uid: revision }
        : { kind: this.#kind, name: "web", uid: uidOf(this.live) };
    const startsMs = { web: runs.map(({ startedMs }) => startedMs), proxy: proxyStartsMs };
    const containerStatuses = Object.entries(startsMs).map(([container, starts]) => ({
      name: container,
      ready: starts.length > 0,
      restartCount: Math.max(0, starts.length - 1),
      state:
        starts.length === 0
          ? { waiting: { reason: "ContainerCreating" } }
          : { running: { startedAt: timestamp(Math.max(...starts) + skewMs) } },
    }));
    const pod = {
      apiVersion: "v1",
      kind: "Pod",
      metadata: {
        ...objectAt(template, "metadata"),
        name,
        namespace: "shop",
        uid: name,
        creationTimestamp: timestamp(createdMs),
        labels: { app: "web", "controller-revision-hash": revision },
        ownerReferences: [{ apiVersion: "apps/v1", ...owner, controller: true }],
      },
      spec: POD_SPEC,
    };
    const status = {
      phase: runs.length === 0 ? "Pending" : "Running",
      startTime: timestamp(createdMs + skewMs),
      conditions: [{ type: "Ready", status: runs.length === 0 ? "False" : "True" }],
      containerStatuses,
    };
    this.#world.cluster.put(withStatus(pod, status));
  }

  /** @returns whether the status changed. */
  #publishStatus(): boolean {
    const { live, template, pods } = this;
    const revision = revisionOf(template);
    const updated = pods.filter((pod) => isJsonEqual(pod.template, template)).length;
    const ready = pods.filter(({ runs }) => runs.length > 0).length;
    const status = {
      observedGeneration: generationOf(live) ?? 1,
      updateRevision: revision,
      currentRevision: updated === pods.length ? revision : "",
      replicas: pods.length,
      updatedReplicas: updated,
      readyReplicas: ready,
      availableReplicas: ready,
      desiredNumberScheduled: this.#replicas,
      currentNumberScheduled: pods.length,
      updatedNumberScheduled: updated,
      numberReady: ready,
      numberAvailable: ready,
      conditions: [
        { type: "Available", status: "True" },
        { type: "Progressing", status: "True", reason: "NewReplicaSetAvailable" },
      ],
    };
    if (isJsonEqual(live["status"], status)) return false;
    if (this.#kind === "Deployment") this.#publishReplicaSet(revision);
    this.#world.cluster.put(withStatus(live, status));
    return true;
  }

  #publishReplicaSet(revision: string): void {
    const owner = { apiVersion: "apps/v1", kind: "Deployment", name: "web", uid: uidOf(this.live) };
    const metadata = {
      name: `web-${revision}`,
      namespace: "shop",
      uid: revision,
      labels: { app: "web" },
      ownerReferences: [{ ...owner, controller: true }],
    };
    const spec = { template: this.template };
    this.#world.cluster.put(
      withStatus({ apiVersion: "apps/v1", kind: "ReplicaSet", metadata, spec }, {}),
    );
  }
}

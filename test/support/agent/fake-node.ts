import { formatTime } from "../../../src/core/model/base/time.ts";
import { type JsonObject, objectAt, textAt } from "../../../src/core/model/object/json.ts";
import { generationOf, idOf, uidOf } from "../../../src/core/model/object/live-object.ts";
import { digest, keyFrom } from "../plan/snapshot-builder.ts";
import type { FakeCluster } from "./fake-cluster.ts";
import { withStatus } from "./server-side-apply.ts";

const START_MS = 2_000;
const BACK_OFF_MS = 10_000;

interface Pod {
  readonly uid: string;
  readonly revision: string;
  readonly createdAtMs: number;
  /** `name=value`, with the key `x` of the ConfigMap `settings` when it was created. */
  readonly setting: string;
  /** When the present or next run starts. */
  startsAtMs: number;
  exits: number;
  lastRun?: { readonly fromMs: number; readonly toMs: number };
  written?: string;
}

/** The tag or digest of the last container, which follows any sidecars. */
export function tagOf(live: JsonObject | undefined): string {
  return /.*"image":"[^:]+:([^"]+)/.exec(JSON.stringify(live?.["spec"] ?? {}))?.[1] ?? "";
}

/** The controller and kubelet of StatefulSets with one pod. A container is ready while it runs. */
export class FakeNode {
  /** For how long the containers of an image run, by `name:tag` or `name=setting`. Others run for good. */
  readonly runsMs = new Map<string, number>();
  /** The `setting` of each pod that was created, oldest first. */
  readonly started: string[] = [];
  readonly #cluster: FakeCluster;
  readonly #pods = new Map<string, Pod>();
  #nowMs = 0;

  constructor(cluster: FakeCluster) {
    this.#cluster = cluster;
  }

  /** Replaces a pod with one that starts after `downMs`. */
  evict(name: string, downMs: number): void {
    this.#create(name, this.#pods.get(name)?.revision ?? "", downMs);
  }

  /** Evicts a pod for its own limits. Its StatefulSet replaces it before any pass can see that. */
  overfill(name: string): void {
    const pod = this.#cluster.objects.get(keyFrom(`Pod/shop/${name}-0`)) ?? {};
    const ready = { type: "Ready", status: "False", lastTransitionTime: formatTime(this.#nowMs) };
    const message = 'Usage of EmptyDir volume "scratch" exceeds the limit "1Mi". ';
    const status = { phase: "Failed", reason: "Evicted", message, conditions: [ready] };
    this.#cluster.put({ ...pod, status });
    this.evict(name, START_MS);
    this.tick(this.#nowMs);
  }

  crash(name: string): void {
    const pod = this.#pods.get(name);
    if (pod === undefined) return;
    pod.lastRun = { fromMs: pod.startsAtMs, toMs: this.#nowMs };
    // The kubelet backs off only from the second exit.
    pod.startsAtMs = this.#nowMs + (pod.exits === 0 ? START_MS : BACK_OFF_MS);
    pod.exits += 1;
  }

  tick(nowMs: number): void {
    this.#nowMs = nowMs;
    for (const live of this.#cluster.objects.values()) {
      if (live["kind"] !== "StatefulSet") continue;
      const { name } = idOf(live);
      const annotations = objectAt(live, "spec", "template", "metadata", "annotations");
      const restarts = annotations ? `-${digest(JSON.stringify(annotations)).slice(0, 8)}` : "";
      const revision = `${name}-${tagOf(live)}${restarts}`;
      const known = this.#pods.get(name);
      const pod = known?.revision === revision ? known : this.#create(name, revision, START_MS);
      const runMs =
        this.runsMs.get(`${name}:${tagOf(live)}`) ?? this.runsMs.get(pod.setting) ?? Infinity;
      if (nowMs >= pod.startsAtMs + runMs) this.crash(name);
      this.#write(live, pod);
    }
  }

  #create(name: string, revision: string, downMs: number): Pod {
    const createdAtMs = this.#nowMs;
    const uid = `${revision}-${createdAtMs}`;
    const settings = this.#cluster.objects.get(keyFrom("ConfigMap/shop/settings"));
    const setting = `${name}=${textAt(settings, "data", "x")}`;
    this.started.push(setting);
    const pod = { uid, revision, createdAtMs, setting, startsAtMs: createdAtMs + downMs, exits: 0 };
    this.#pods.set(name, pod);
    return pod;
  }

  #write(live: JsonObject, pod: Pod): void {
    const { name, namespace } = idOf(live);
    const isReady = this.#nowMs >= pod.startsAtMs;
    const written = [generationOf(live), uidOf(live), isReady, pod.exits].join();
    if (pod.written === written) return;
    pod.written = written;
    const updated = withStatus(live, {
      observedGeneration: generationOf(live) ?? 1,
      updateRevision: pod.revision,
      currentRevision: pod.revision,
      replicas: 1,
      updatedReplicas: 1,
      readyReplicas: Number(isReady),
      availableReplicas: Number(isReady),
    });
    const owner = { apiVersion: "apps/v1", kind: "StatefulSet", name, uid: uidOf(live) };
    const metadata = {
      name: `${name}-0`,
      namespace,
      uid: pod.uid,
      creationTimestamp: formatTime(pod.createdAtMs),
      resourceVersion: textAt(updated, "metadata", "resourceVersion") ?? "",
      labels: { app: name, "controller-revision-hash": pod.revision },
      ownerReferences: [{ ...owner, controller: true }],
    };
    const spec = objectAt(live, "spec", "template", "spec") ?? {};
    const status = podStatus(pod, isReady);
    this.#cluster.put({ apiVersion: "v1", kind: "Pod", metadata, spec, status });
    this.#cluster.put(updated);
  }
}

function podStatus({ createdAtMs, exits, lastRun, startsAtMs }: Pod, isReady: boolean): JsonObject {
  const terminated = lastRun && {
    exitCode: 1,
    reason: "Error",
    startedAt: formatTime(lastRun.fromMs),
    finishedAt: formatTime(lastRun.toMs),
  };
  const waiting = { reason: exits > 1 ? "CrashLoopBackOff" : "ContainerCreating" };
  const container = {
    name: "main",
    ready: isReady,
    restartCount: isReady ? exits : Math.max(0, exits - 1),
    state: isReady ? { running: { startedAt: formatTime(startsAtMs) } } : { waiting },
    lastState: terminated ? { terminated } : {},
  };
  const ready = {
    type: "Ready",
    status: isReady ? "True" : "False",
    lastTransitionTime: formatTime(isReady ? startsAtMs : (lastRun?.toMs ?? createdAtMs)),
  };
  return { phase: "Running", conditions: [ready], containerStatuses: [container] };
}

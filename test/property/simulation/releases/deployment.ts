import { formatTime } from "../../../../src/core/model/base/time.ts";
import {
  isJsonEqual,
  type JsonObject,
  numberAt,
  objectAt,
} from "../../../../src/core/model/object/json.ts";
import { generationOf, idOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../../../src/core/model/object/object-id.ts";
import type { ClockPort } from "../../../../src/ports/clock-port.ts";
import { replaceObject, withStatus } from "../../../support/agent/server-side-apply.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";
import { type Behavior, KubeletPod } from "./pod.ts";
import { versionOf, type Workload } from "./repository.ts";

const DELAY_MS = { controller: 0, start: 1_500, stop: 3_000 } as const;

const REPLICA_FAILURE = { type: "ReplicaFailure", status: "True", reason: "FailedCreate" };

export interface DeploymentWorld {
  readonly clock: ClockPort;
  read(key: ObjectKey): JsonObject | undefined;
  store(key: ObjectKey, object: JsonObject | undefined): void;
  behaviorOf(name: string, version: number): Behavior;
  isBroken(name: string): boolean;
  note(text: string): void;
}

interface Pod {
  readonly version: number;
  readonly kubelet: KubeletPod;
  /** Without the status. */
  body: JsonObject;
  isTerminating: boolean;
}

/** The controllers of one Deployment. It removes the old pods once all new ones are ready. */
export class SimDeployment {
  readonly name: Workload;
  readonly key: ObjectKey;
  /** As the real controller does while it has no ready pod to spare. */
  keepsOldPods = false;
  /** Why the API server refuses its pods. */
  refusal: string | undefined;
  stopMs: number = DELAY_MS.stop;
  readonly #world: DeploymentWorld;
  readonly #pods = new Set<Pod>();
  readonly #replicaSets = new Map<number, JsonObject>();
  #podCount = 0;
  #nextStartMs: number = DELAY_MS.start;
  #completedVersion = 0;

  constructor(name: Workload, world: DeploymentWorld) {
    this.name = name;
    this.key = keyFrom(`Deployment.apps/shop/${name}`);
    this.#world = world;
  }

  get pods(): readonly Readonly<Pod>[] {
    return [...this.#pods];
  }

  get version(): number {
    return versionOf(this.#world.read(this.key));
  }

  /** Whether it has only pods of its version, and they are ready. */
  get isUp(): boolean {
    const { pods, version } = this;
    return pods.length > 0 && pods.every((pod) => pod.version === version && pod.kubelet.isReady);
  }

  onSpecChanged(): void {
    this.#world.clock.after(DELAY_MS.controller, () => this.#sync());
  }

  /** Ends the run of each pod. */
  crash(): void {
    for (const { isTerminating, kubelet } of this.#pods) {
      if (kubelet.isRunning && !isTerminating) kubelet.crash();
    }
  }

  /** The replacement starts after `startMs`. */
  evict(startMs: number, { stopsAtOnce = false } = {}): void {
    const pod = [...this.#pods].findLast(({ isTerminating }) => !isTerminating);
    if (pod === undefined) return;
    if (stopsAtOnce) pod.kubelet.isReady = false;
    this.#terminate(pod);
    this.#nextStartMs = startMs;
    this.#sync();
  }

  /** As `kubectl scale` does, with no field manager: between one and two pods. */
  scale(startMs: number): void {
    const replicas = replicasOf(this.#world.read(this.key) ?? {}) === 1 ? 2 : 1;
    if (replicas === 2) this.#nextStartMs = startMs;
    this.scaleTo(replicas);
  }

  scaleTo(replicas: number): void {
    const live = this.#world.read(this.key);
    if (live === undefined) return;
    const metadata = { ...objectAt(live, "metadata"), generation: (generationOf(live) ?? 1) + 1 };
    const scaled = { ...live, metadata, spec: { ...objectAt(live, "spec"), replicas } };
    this.#world.store(this.key, withStatus(scaled, objectAt(live, "status") ?? {}));
    this.onSpecChanged();
  }

  #sync(): void {
    const live = this.#world.read(this.key);
    if (live === undefined) return;
    const [version, replicas] = [versionOf(live), replicasOf(live)];
    const running = (): readonly Pod[] => [...this.#pods].filter((pod) => !pod.isTerminating);
    function updated(): readonly Pod[] {
      return running().filter((pod) => pod.version === version);
    }
    if (objectAt(live, "spec")?.["paused"] === true) {
      this.#writeStatus(live, running(), updated().length);
      return;
    }
    this.#writeReplicaSet(live, version, replicas);
    while (!this.refusal && updated().length < replicas) this.#create(live);
    for (const pod of updated().slice(replicas)) this.#terminate(pod);
    const isComplete = !this.refusal && updated().every(({ kubelet }) => kubelet.isReady);
    if (isComplete) this.#completedVersion = version;
    for (const pod of running()) {
      const isSpare = isComplete || (!pod.kubelet.isReady && !this.keepsOldPods);
      if (pod.version !== version && isSpare) this.#terminate(pod);
    }
    for (const each of this.#replicaSets.keys()) {
      this.#writeReplicaSet(live, each, running().filter((pod) => pod.version === each).length);
    }
    this.#writeStatus(live, running(), updated().length);
  }

  #writeStatus(live: JsonObject, running: readonly Pod[], updatedReplicas: number): void {
    const [version, replicas] = [versionOf(live), replicasOf(live)];
    const ready = running.filter(({ kubelet }) => kubelet.isReady).length;
    const reason =
      this.#completedVersion === version ? "NewReplicaSetAvailable" : "ReplicaSetUpdated";
    const status = {
      observedGeneration: generationOf(live) ?? 1,
      replicas: running.length,
      updatedReplicas,
      readyReplicas: ready,
      availableReplicas: ready,
      conditions: [
        { type: "Progressing", status: "True", reason },
        { type: "Available", status: ready >= replicas ? "True" : "False" },
        ...(this.refusal ? [{ ...REPLICA_FAILURE, message: this.refusal }] : []),
      ],
    };
    if (!isJsonEqual(live["status"], status)) this.#world.store(this.key, withStatus(live, status));
  }

  #writeReplicaSet(live: JsonObject, version: number, replicas: number): void {
    const known = this.#replicaSets.get(version);
    if (numberAt(known, "spec", "replicas") === replicas) return;
    const template = objectAt(known ?? live, "spec", "template") ?? {};
    const metadata = objectAt(known, "metadata") ?? this.#childOf(live, `${version}`);
    const spec = { replicas, template };
    const body = { apiVersion: "apps/v1", kind: "ReplicaSet", metadata, spec };
    this.#replicaSets.set(version, this.#put(body));
  }

  #create(live: JsonObject): void {
    const { clock } = this.#world;
    const version = versionOf(live);
    this.#podCount += 1;
    const metadata = this.#childOf(this.#replicaSets.get(version) ?? {}, `${this.#podCount}`);
    const spec = objectAt(live, "spec", "template", "spec") ?? {};
    const behavior = this.#world.behaviorOf(this.name, version);
    const pod: Pod = {
      version,
      body: { apiVersion: "v1", kind: "Pod", metadata, spec },
      isTerminating: false,
      kubelet: new KubeletPod(behavior, clock, this.#nextStartMs, () => {
        const { exits, isReady, isAboutToBeReady } = pod.kubelet;
        // Each state costs a pass. This one lasts for milliseconds, and only after a probe's kill is it the sole sign of an exit.
        if (isAboutToBeReady && behavior.crash?.kind !== "liveness-kill") return;
        this.#world.note(`  ${idOf(pod.body).name}: ready ${isReady}, ${exits} exits`);
        this.#writePod(pod);
        this.#sync();
      }),
    };
    this.#nextStartMs = DELAY_MS.start;
    pod.kubelet.isBroken = () => this.#world.isBroken(this.name);
    this.#pods.add(pod);
    this.#writePod(pod);
  }

  #terminate(pod: Pod): void {
    const { clock } = this.#world;
    const deletionTimestamp = formatTime(clock.now() + 30_000);
    pod.body = { ...pod.body, metadata: { ...objectAt(pod.body, "metadata"), deletionTimestamp } };
    pod.isTerminating = true;
    pod.kubelet.stop();
    this.#writePod(pod);
    clock.after(this.stopMs, () => {
      this.#pods.delete(pod);
      this.#world.store(objectKey(idOf(pod.body)), undefined);
    });
  }

  #childOf(owner: JsonObject, suffix: string): JsonObject {
    const { kind, name, namespace } = idOf(owner);
    return {
      name: `${name}-${suffix}`,
      namespace,
      uid: `${name}-${suffix}`,
      creationTimestamp: formatTime(this.#world.clock.now()),
      labels: { app: this.name },
      ownerReferences: [{ apiVersion: "apps/v1", kind, name, uid: uidOf(owner), controller: true }],
    };
  }

  #writePod({ body, kubelet }: Pod): void {
    this.#put({ ...body, status: kubelet.status });
  }

  #put(body: JsonObject): JsonObject {
    const stored = replaceObject(undefined, body);
    this.#world.store(objectKey(idOf(body)), stored);
    return stored;
  }
}

function replicasOf(live: JsonObject): number {
  return numberAt(live, "spec", "replicas") ?? 1;
}

import { type JsonObject, objectAt, textAt } from "../../../src/core/model/object/json.ts";
import { generationOf, idOf, uidOf } from "../../../src/core/model/object/live-object.ts";
import { type FakeStack, openFakeStack } from "../agent/fake-stack.ts";
import { applyObject, editObject, withStatus } from "../agent/server-side-apply.ts";
import { deployment } from "../manifests/kube-manifests.ts";
import { fromSecret, podWithEnv, secret, WATCH_LABEL } from "../plan/restart-fixture.ts";
import { keyFrom } from "../plan/snapshot-builder.ts";

/** A StatefulSet with one pod. Its rollout is simpler to simulate than a Deployment's. */
export function workload(name: string, pod: JsonObject): JsonObject {
  return { ...deployment(name, { pod }), kind: "StatefulSet" };
}

/** A workload that reads these Secrets as its environment. */
export function consumer(name: string, ...secrets: readonly string[]): JsonObject {
  return workload(name, podWithEnv(...secrets.map((each) => fromSecret(each))));
}

/** The reconciler on an in-memory cluster, with a simulated StatefulSet controller. */
export class FakeRestartStack {
  /** While true, new pods do not become ready. */
  arePodsStuck = false;
  #fake: FakeStack;
  readonly #config: readonly string[];
  /** The pod templates that each workload has had, as JSON, oldest first. */
  readonly #templates = new Map<string, string[]>();

  /** @param config Lines of the stack's configuration. */
  constructor(config: readonly string[] = ["secrets: { window: 0s }"]) {
    this.#config = config;
    this.#fake = openFakeStack({ config });
  }

  get cluster(): FakeStack["cluster"] {
    return this.#fake.cluster;
  }

  get status(): FakeStack["reconciler"]["status"] {
    return this.#fake.reconciler.status;
  }

  /** Newest first. */
  get records(): FakeStack["reconciler"]["rollouts"]["records"] {
    return this.#fake.reconciler.rollouts.records;
  }

  /** Replaces the content of the repository, and runs passes. */
  async commit(...manifests: readonly JsonObject[]): Promise<void> {
    const files = manifests.map((each, index) => [`${index}.yaml`, JSON.stringify(each)] as const);
    this.#fake.source.commit(Object.fromEntries(files));
    await this.settle();
  }

  /** Creates or changes a Secret outside Git. */
  putSecret(name: string, content: string, labels: JsonObject = WATCH_LABEL): void {
    this.put(secret(name, { content }, labels));
  }

  /** Creates or changes an object as a user, in `shop`. */
  put(object: JsonObject): void {
    const metadata = { ...objectAt(object, "metadata"), namespace: "shop" };
    const live = this.cluster.objects.get(
      keyFrom(`${textAt(object, "kind")}/shop/${idOf(object).name}`),
    );
    this.cluster.put(applyObject(live, { ...object, metadata }, "person"));
  }

  /** Creates or changes a Secret outside Git, and runs passes. */
  async changeSecret(name: string, content: string, labels?: JsonObject): Promise<void> {
    this.putSecret(name, content, labels);
    await this.settle();
  }

  /** Merge-patches an object, such as `Secret/shop/db`, as a user. */
  edit(id: string, patch: JsonObject): void {
    this.cluster.put(editObject(this.live(id), "kubectl-edit", patch));
  }

  live(id: string): JsonObject {
    return this.cluster.objects.get(keyFrom(id)) ?? {};
  }

  /** Advances the clock, and then runs enough passes for a restart and its rollout. */
  async settle(afterMs = 0): Promise<void> {
    await this.#fake.clock.advance(afterMs);
    for (let count = 0; count < 5; count += 1) await this.pass();
  }

  /** Runs one pass of the agent, and then the simulated StatefulSet controller. */
  async pass(afterMs = 0): Promise<void> {
    if (afterMs > 0) await this.#fake.clock.advance(afterMs);
    await this.#fake.reconciler.source.fetch();
    await this.#fake.reconciler.pass();
    const workloads = [...this.cluster.objects.values()].filter(
      ({ kind }) => kind === "StatefulSet",
    );
    for (const each of workloads) this.#reconcileStatefulSet(each);
  }

  /** Replaces the agent with a new process. */
  async restartAgent(config = this.#config): Promise<void> {
    await this.#fake.reconciler.close();
    this.#fake = openFakeStack({ reuseFrom: this.#fake, config });
  }

  /** How often a workload's pod template has changed since it was created. */
  rollouts(name = "web"): number {
    return (this.#templates.get(name) ?? []).length - 1;
  }

  statusOf(name = "web"): FakeStack["reconciler"]["status"]["objects"][number] | undefined {
    return this.status.objects.find(({ id }) => id === `StatefulSet.apps/shop/${name}`);
  }

  /** The message of a condition of `web`, or empty. */
  condition(type: string): string {
    return this.statusOf()?.conditions.find((each) => each.type === type)?.message ?? "";
  }

  #reconcileStatefulSet(live: JsonObject): void {
    const { name } = idOf(live);
    const template = objectAt(live, "spec", "template") ?? {};
    const history = this.#templates.get(name) ?? [];
    if (history.at(-1) !== JSON.stringify(template)) history.push(JSON.stringify(template));
    this.#templates.set(name, history);

    const revision = `${name}-${history.length}`;
    const wasReady = textAt(live, "status", "currentRevision") === revision;
    const isReady = wasReady || !this.arePodsStuck;
    const status = {
      observedGeneration: generationOf(live) ?? 1,
      updateRevision: revision,
      currentRevision: isReady ? revision : "",
      replicas: 1,
      updatedReplicas: 1,
      readyReplicas: Number(isReady),
      availableReplicas: Number(isReady),
    };
    if (JSON.stringify(live["status"]) === JSON.stringify(status)) return;

    const owner = { apiVersion: "apps/v1", kind: "StatefulSet", name, uid: uidOf(live) };
    const updated = withStatus(live, status);
    this.cluster.put({
      apiVersion: "v1",
      kind: "Pod",
      metadata: {
        name: `${name}-0`,
        namespace: "shop",
        uid: revision,
        resourceVersion: textAt(updated, "metadata", "resourceVersion") ?? "",
        labels: { app: name, "controller-revision-hash": revision },
        ownerReferences: [{ ...owner, controller: true }],
      },
      spec: objectAt(template, "spec") ?? {},
      status: { phase: "Running" },
    });
    this.cluster.put(updated);
  }
}

/**
 * Opens a stack whose workload `web` reads the Secret `db`, which is not in Git. With `manifests`,
 * Git has those objects instead of `web`.
 */
export async function openRestartStack(
  config?: readonly string[],
  manifests: readonly JsonObject[] = [consumer("web", "db")],
): Promise<FakeRestartStack> {
  const stack = new FakeRestartStack(config);
  stack.putSecret("db", "initial");
  await stack.commit(...manifests);
  return stack;
}

import { formatTime } from "../../../src/core/model/base/time.ts";
import {
  isJsonEqual,
  isJsonObject,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import {
  generationOf,
  idOf,
  podTemplateOf,
  resourceVersionOf,
  uidOf,
} from "../../../src/core/model/object/live-object.ts";
import { applyObject, editObject, withStatus } from "../agent/server-side-apply.ts";
import { OperatedStack } from "../drift/operated-stack.ts";

export const TARGET = "Deployment.apps/shop/web";
export const PRIMARY = "Deployment.apps/shop/web-primary";
export const CANARY = "Canary.flagger.app/shop/web";

/** A stack in which the test takes Flagger's steps for the Deployment `web`. */
export class FlaggerStack extends OperatedStack {
  #writeCount = 0;

  constructor(config?: readonly string[]) {
    super(config);
    // The in-memory cluster gives every write the same time, and the order matters here.
    const put = this.cluster.put.bind(this.cluster);
    this.cluster.put = (object) => put(this.#withWriteTimes(object));
  }

  /** Creates the primary, and takes over the target's replicas. */
  async initialize(): Promise<void> {
    this.cluster.put(editObject(this.live(TARGET), "flagger", { spec: { replicas: 0 } }));
    await this.promote("Initialized");
  }

  /** Copies the target's template, the ConfigMap `cfg` and the Secret `db` to the primary. */
  async promote(phase = "Succeeded"): Promise<void> {
    for (const id of ["ConfigMap/shop/cfg", "Secret/shop/db"]) {
      this.#copy(id, ({ data = {} }) => ({ data }));
    }
    this.#copy(TARGET, (target) => {
      const text = JSON.stringify(podTemplateOf(target))
        .replaceAll(/"name":"(cfg|db)"/g, '"name":"$1-primary"')
        .replaceAll('"app":"web"', '"app":"web-primary"');
      const template: JsonObject = JSON.parse(text);
      const annotations = {
        ...objectAt(template, "metadata", "annotations"),
        "flagger-id": String(this.#writeCount),
      };
      const metadata = { ...objectAt(template, "metadata"), annotations };
      const selector = { matchLabels: { app: "web-primary" } };
      return { spec: { replicas: 1, selector, template: { ...template, metadata } } };
    });
    await this.setPhase(phase);
  }

  async setPhase(phase: string, fields: JsonObject = {}): Promise<void> {
    const lastTransitionTime = formatTime(this.#writeCount * 1_000);
    await this.report(CANARY, { phase, lastTransitionTime, ...fields });
  }

  override async pass(): Promise<void> {
    await super.pass();
    for (const each of [TARGET, PRIMARY]) this.#rollOut(this.live(each));
  }

  phaseOf(id: string): string | undefined {
    return this.status.objects.find((each) => each.id === id)?.phase;
  }

  /** Acts as the Deployment controller, with at most one pod. */
  #rollOut(deployment: JsonObject): void {
    const generation = generationOf(deployment);
    if (generation === numberAt(deployment, "status", "observedGeneration")) return;
    const { name } = idOf(deployment);
    const replicas = numberAt(deployment, "spec", "replicas") ?? 0;
    const template = podTemplateOf(deployment) ?? {};
    const labels = { ...objectAt(template, "metadata", "labels"), "pod-template-hash": "1" };
    const counts = { replicas, updatedReplicas: replicas, readyReplicas: replicas };
    const status = { ...counts, availableReplicas: replicas, observedGeneration: generation ?? 0 };
    const conditions = [
      { type: "Available", status: "True" },
      { type: "Progressing", status: "True", reason: "NewReplicaSetAvailable" },
    ];
    const updated = withStatus(deployment, { ...status, conditions });
    const replicaSet = ownedBy(updated, `${name}-1`, labels, {
      apiVersion: "apps/v1",
      kind: "ReplicaSet",
      spec: { replicas, template },
    });
    const pod = ownedBy(replicaSet, `${name}-1-a`, labels, {
      apiVersion: "v1",
      kind: "Pod",
      spec: objectAt(template, "spec") ?? {},
      status: { phase: "Running", conditions: [{ type: "Ready", status: "True" }] },
    });
    for (const each of [replicaSet, pod, updated]) this.cluster.put(each);
    if (replicas === 0) this.cluster.remove(`Pod/shop/${name}-1-a`);
  }

  #copy(id: string, contentOf: (original: JsonObject) => JsonObject): void {
    const original = this.live(id);
    const { apiVersion = "", kind = "" } = original;
    const metadata = { name: `${idOf(original).name}-primary`, namespace: "shop" };
    const live = this.live(`${id}-primary`);
    const copy = applyObject(
      uidOf(live) === "" ? undefined : live,
      { apiVersion, kind, metadata, ...contentOf(original) },
      "flagger",
    );
    const ownerReferences = [referenceTo(this.live(CANARY))];
    this.cluster.put({ ...copy, metadata: { ...objectAt(copy, "metadata"), ownerReferences } });
  }

  #withWriteTimes(object: JsonObject): JsonObject {
    const { kind, name } = idOf(object);
    const before = [...this.cluster.objects.values()].find(
      (each) => idOf(each).kind === kind && idOf(each).name === name,
    );
    this.#writeCount += 1;
    const managedFields = listAt(object, "metadata", "managedFields")
      .filter(isJsonObject)
      .map((entry) => {
        const parts = entry["subresource"] === "status" ? ["status"] : ["spec", "data"];
        const earlier = listAt(before, "metadata", "managedFields").find(
          (each) => textAt(each, "manager") === entry["manager"],
        );
        const isSame = parts.every((part) => isJsonEqual(before?.[part], object[part]));
        const time = isSame ? textAt(earlier, "time") : undefined;
        return { ...entry, time: time ?? formatTime(this.#writeCount * 1_000) };
      });
    return { ...object, metadata: { ...objectAt(object, "metadata"), managedFields } };
  }
}

function referenceTo(owner: JsonObject): JsonObject {
  const { kind, name } = idOf(owner);
  return { apiVersion: owner["apiVersion"] ?? "", kind, name, uid: uidOf(owner), controller: true };
}

function ownedBy(
  owner: JsonObject,
  name: string,
  labels: JsonObject,
  body: JsonObject,
): JsonObject {
  const identity = {
    name,
    namespace: "shop",
    uid: name,
    resourceVersion: resourceVersionOf(owner),
  };
  return { ...body, metadata: { ...identity, labels, ownerReferences: [referenceTo(owner)] } };
}

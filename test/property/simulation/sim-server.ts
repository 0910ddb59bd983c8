import { ClusterError } from "../../../src/core/model/base/errors.ts";
import { type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";
import {
  idOf,
  isTerminating,
  labelOf,
  resourceVersionOf,
  uidOf,
} from "../../../src/core/model/object/live-object.ts";
import { kindKey, type ObjectKey, objectKey } from "../../../src/core/model/object/object-id.ts";
import type { ObjectSelection } from "../../../src/ports/cluster-port.ts";
import {
  applyObject,
  editObject,
  isOutdated,
  replaceObject,
} from "../../support/agent/server-side-apply.ts";
import { hasHiddenPods, type ObjectIdentity, objectIdOf, versionText } from "./desired-spec.ts";
import { POD_SPEC, statusOfPod } from "./sim-kubelet.ts";
import { newObject, podsOf, replicaSetName, type SimObject, type SimPod } from "./sim-object.ts";
import { containersOf } from "./tagging.ts";

/** The API server, which holds the true state. */
export class SimServer {
  readonly objects: readonly SimObject[];
  readonly #keyedObjects: readonly (readonly [ObjectKey, SimObject])[];
  readonly #objectsByKey: ReadonlyMap<string, SimObject>;
  /** Objects that the agent creates for itself, such as the state ConfigMap. */
  readonly #agentObjects = new Map<ObjectKey, JsonObject>();
  #resourceVersion = 0;
  /** A counter that increases with each change of an object. */
  serial = 0;
  onChange: (object: SimObject) => void = () => undefined;

  constructor(
    identities: readonly ObjectIdentity[],
    drawTraits: () => Pick<SimObject, "hasFinalizer" | "updatesObservedGenerationEarly">,
  ) {
    this.objects = identities.map((identity) => newObject(identity, drawTraits()));
    this.#keyedObjects = this.objects.map((each) => [objectKey(objectIdOf(each.identity)), each]);
    this.#objectsByKey = new Map(this.#keyedObjects);
  }

  find(key: string): SimObject | undefined {
    return this.#objectsByKey.get(key);
  }

  read(key: ObjectKey): JsonObject | undefined {
    const object = this.#objectsByKey.get(key);
    return object === undefined ? this.#agentObjects.get(key) : object.live;
  }

  /** Records a change. It must be called after each change of an object. */
  recordChange(object: SimObject): void {
    this.serial += 1;
    if (object.live !== undefined) this.#trackResourceVersion(object.live);
    this.onChange(object);
  }

  resourceVersion(): string {
    return String(this.#resourceVersion);
  }

  /** A forced server-side apply. @throws {ClusterError} */
  apply(body: JsonObject, { isDryRun }: { readonly isDryRun: boolean }): JsonObject {
    const key = objectKey(idOf(body));
    const live = this.read(key);
    if (isOutdated(live, body)) throw new ClusterError("conflict", `${key}: has changed`);
    const object = this.#objectsByKey.has(key)
      ? applyObject(live, body)
      : replaceObject(live, body);
    if (!isDryRun && object !== live) this.#store(key, object);
    return object;
  }

  /** Replaces the live object unconditionally. `undefined` removes it. */
  put(object: SimObject, live: JsonObject | undefined): void {
    object.live = live;
    this.recordChange(object);
  }

  patch(key: ObjectKey, after: JsonObject): void {
    this.#store(key, after);
  }

  /** Edits the live object as a user. */
  edit(object: SimObject, patch: JsonObject): void {
    if (object.live === undefined) return;
    this.put(object, editObject(object.live, "kubectl-edit", patch));
  }

  /**
   * Deletes an object. With foreground deletion, it terminates until its pods are gone. Otherwise
   * it is removed at once, and its pods later. A finalizer delays both.
   */
  remove(object: SimObject, { isForeground }: { readonly isForeground: boolean }): void {
    const { live } = object;
    if (live === undefined) return;
    if (!isForeground && !object.hasFinalizer) this.put(object, undefined);
    if (object.live === undefined || isTerminating(live)) return;
    // The annotation serves only to get a new resourceVersion.
    const editedObject = editObject(live, "kubectl", {
      metadata: { annotations: { "example.com/deleted": "yes" } },
    });
    const metadata = objectAt(editedObject, "metadata") ?? {};
    const terminating: JsonObject = {
      ...editedObject,
      metadata: {
        ...metadata,
        deletionTimestamp: "2026-01-01T00:00:00Z",
        ...(object.hasFinalizer ? { finalizers: ["example.com/slow"] } : {}),
      },
    };
    const staysTerminating = object.hasFinalizer || podsOf(object).length > 0;
    this.put(object, staysTerminating ? terminating : undefined);
  }

  delete(
    key: ObjectKey,
    preconditions: { readonly uid: string; readonly resourceVersion: string },
  ): void {
    const object = this.#objectsByKey.get(key);
    const live = object?.live;
    if (object === undefined || live === undefined) return;
    const hasOtherUid = preconditions.uid !== "" && preconditions.uid !== uidOf(live);
    const hasOtherResourceVersion =
      preconditions.resourceVersion !== "" &&
      preconditions.resourceVersion !== resourceVersionOf(live);
    if (hasOtherUid || hasOtherResourceVersion) {
      throw new ClusterError("conflict", `${key}: has changed`);
    }
    this.remove(object, { isForeground: true });
  }

  select({
    apiVersion,
    kind,
    labelSelector,
    name,
  }: ObjectSelection): ReadonlyMap<ObjectKey, JsonObject> {
    const [label = "", value] = labelSelector.split("=");
    const found = new Map<ObjectKey, JsonObject>();
    for (const [key, each] of this.#objectsOfKind(kind)) {
      const isSelected =
        each["apiVersion"] === apiVersion &&
        each["kind"] === kind &&
        (name === "" || idOf(each).name === name) &&
        (label === "" || isLabelled(each, label, value));
      if (isSelected) found.set(key, each);
    }
    return found;
  }

  /** The kinds that have objects with the label. */
  kindsOf(labelSelector: string): readonly string[] {
    const [label = "", value = ""] = labelSelector.split("=");
    const found = this.objects.flatMap(({ live }) =>
      live !== undefined && labelOf(live, label) === value ? [kindKey(idOf(live))] : [],
    );
    return [...new Set(found)].toSorted();
  }

  #objectsOfKind(kind: string): readonly KeyedObject[] {
    switch (kind) {
      case "Pod":
        return this.objects.filter(({ identity }) => !hasHiddenPods(identity)).flatMap(podBodies);
      case "ConfigMap":
        return [...this.#agentObjects];
      case "ReplicaSet":
        return this.objects.flatMap((each) => each.replicaSets.map(withKey));
      default:
        return this.#keyedObjects.flatMap(([key, { live }]) =>
          live === undefined ? [] : [[key, live] as const],
        );
    }
  }

  #store(key: ObjectKey, after: JsonObject): void {
    const object = this.#objectsByKey.get(key);
    if (object !== undefined) {
      this.put(object, after);
      return;
    }
    this.#agentObjects.set(key, after);
    this.serial += 1;
    this.#trackResourceVersion(after);
  }

  #trackResourceVersion(object: JsonObject): void {
    this.#resourceVersion = Math.max(this.#resourceVersion, Number(resourceVersionOf(object)));
  }
}

type KeyedObject = readonly [ObjectKey, JsonObject];

function withKey(object: JsonObject): KeyedObject {
  return [objectKey(idOf(object)), object];
}

const bodiesByPod = new WeakMap<SimPod, KeyedObject>();
/**
 * The Pod objects for each list of pods. They are cached because most lists do not change between
 * passes.
 */
const bodiesByPodList = new WeakMap<readonly SimPod[], readonly KeyedObject[]>();

function podBodies({ identity, pods, finishedPods }: SimObject): readonly KeyedObject[] {
  return [pods, finishedPods].flatMap((each) => bodiesOfList(identity, each));
}

function bodiesOfList(identity: ObjectIdentity, pods: readonly SimPod[]): readonly KeyedObject[] {
  const cached = bodiesByPodList.get(pods);
  if (cached !== undefined) return cached;
  const podObjects = pods.map((pod) => {
    const body = bodiesByPod.get(pod) ?? withKey(podBody(identity, pod));
    bodiesByPod.set(pod, body);
    return body;
  });
  bodiesByPodList.set(pods, podObjects);
  return podObjects;
}

/** Whether an object has the label, and the value if one is given. */
function isLabelled(object: JsonObject, label: string, value: string | undefined): boolean {
  const found = labelOf(object, label);
  return value === undefined ? found !== undefined : found === value;
}

function podBody(identity: ObjectIdentity, pod: SimPod): JsonObject {
  const name = `o${identity.index}`;
  const { tagging } = identity;
  const isStatefulSet = identity.kind === "StatefulSet.apps";
  const owner = isStatefulSet
    ? { kind: "StatefulSet", name, uid: pod.ownerUid, controller: true }
    : {
        kind: "ReplicaSet",
        name: replicaSetName(identity, pod),
        uid: replicaSetName(identity, pod),
        controller: true,
      };
  const metadata: JsonObject = {
    // Padded, so that sorting by name sorts by age.
    name: `${name}-${String(pod.serial).padStart(9, "0")}`,
    namespace: "shop",
    uid: `pod-${pod.serial}`,
    labels: {
      app: name,
      ...(!tagging && { "app.kubernetes.io/version": versionText(pod.version) }),
      ...(isStatefulSet ? { "controller-revision-hash": pod.revision } : {}),
    },
    ownerReferences: [owner],
    ...(pod.isTerminating ? { deletionTimestamp: "2026-01-01T00:00:00Z" } : {}),
  };
  const spec = tagging ? { ...POD_SPEC, containers: containersOf(tagging, pod.version) } : POD_SPEC;
  return { apiVersion: "v1", kind: "Pod", metadata, spec, status: statusOfPod(pod) };
}

import {
  isJsonObject,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import {
  idOf,
  isTerminating,
  labelOf,
  uidOf,
} from "../../../../src/core/model/object/live-object.ts";
import { omitUndefined } from "../../base/fields.ts";
import {
  DEPLOYMENTS,
  isInCollection,
  locationIn,
  PODS,
  SERVICES,
  STATEFUL_SETS,
} from "../../kinds/model/collections.ts";
import type { Change, ObjectLocation } from "../../store/object-store.ts";
import { hasLabels, isReady } from "../pods/pod-state.ts";
import {
  type ClusterView,
  type Controller,
  NO_WRITES,
  type ReconcileResult,
} from "../runtime/controller.ts";
import { newControllerRef, selfOrController } from "../runtime/ownership.ts";
import {
  create,
  mergePatch,
  normalEvent,
  remove,
  type Write,
  writeStatus,
} from "../runtime/writes.ts";
import {
  ELASTIC_PRODUCTS,
  type ElasticProduct,
  elasticImage,
  elasticLabels,
  type PodSet,
  podSetsOf,
} from "./elastic-products.ts";

/** A small simulation of Elastic's operator (ECK), with one controller for each supported kind. */
export function elasticOperator(): readonly Controller[] {
  return ELASTIC_PRODUCTS.map((product) => ({
    name: `${product.type}-controller`,
    userAgent: "elastic-operator",
    affectedObjects: (change, view) => affectedObjects(change, view, product),
    reconcile: (location, view) => {
      const object = view.get(location);
      return object === undefined || isTerminating(object)
        ? NO_WRITES
        : reconcile(object, product, view);
    },
  }));
}

/**
 * Requeues an Elastic resource after a change to itself, to an object that it owns or to one of its
 * pods. A changed Elasticsearch also requeues the other products in its namespace, which may be
 * waiting for it.
 */
function affectedObjects(
  change: Change,
  view: ClusterView,
  product: ElasticProduct,
): readonly ObjectLocation[] {
  const { location, object } = change;
  const { group, plural, kind, nameLabel } = product;
  if (isInCollection(location, PODS)) {
    const name = labelOf(object, nameLabel);
    return name === undefined ? [] : [{ group, plural, namespace: location.namespace, name }];
  }
  if (location.plural === "elasticsearches" && product.type !== "elasticsearch") {
    return view.list(product, location.namespace).map((each) => {
      return { group, plural, namespace: location.namespace, name: idOf(each).name };
    });
  }
  return selfOrController(change, { collection: { group, plural }, kind });
}

function reconcile(
  object: JsonObject,
  product: ElasticProduct,
  view: ClusterView,
): ReconcileResult {
  const { namespace } = idOf(object);
  const collection = product.workload === "StatefulSet" ? STATEFUL_SETS : DEPLOYMENTS;
  const podSets = podSetsOf(object, product);
  const workloads = podSets.map((podSet) =>
    view.get({ ...collection, namespace, name: podSet.name }),
  );
  const hasNoWorkloads = workloads.every((each) => each === undefined);
  const association = associationOf(object, view);
  const labels = elasticLabels(object, product);
  const pods = view.list(PODS, namespace).filter((pod) => hasLabels(pod, labels));
  const status = elasticStatus({ object, product, podSets, workloads, pods, association });
  if (hasNoWorkloads && association === "Pending") return { writes: writeStatus(object, status) };
  const workloadWrites = [
    ...createMissingServices(object, product, view),
    ...podSets.flatMap((podSet, index) =>
      ensureWorkload(workloads[index], elasticWorkload(object, product, podSet)),
    ),
    ...deleteRemovedNodeSets(object, new Set(podSets.map((podSet) => podSet.name)), view),
  ];
  const events = hasNoWorkloads
    ? [normalEvent(object, "Created", `Created the pods of ${idOf(object).name}`)]
    : [];
  return { writes: [...workloadWrites, ...events, ...writeStatus(object, status)] };
}

/** Creates a workload, or patches its replicas, image and labels if they differ. */
function ensureWorkload(live: JsonObject | undefined, desired: JsonObject): readonly Write[] {
  if (live === undefined) return [create(desired)];
  const isSame =
    numberAt(live, "spec", "replicas") === numberAt(desired, "spec", "replicas") &&
    imageOf(live) === imageOf(desired) &&
    hasLabels(
      objectAt(live, "spec", "template") ?? {},
      objectAt(desired, "spec", "template", "metadata", "labels") ?? {},
    );
  if (isSame) return [];
  const [container] = listAt(live, "spec", "template", "spec", "containers").filter(isJsonObject);
  const containers = [{ ...container, image: imageOf(desired) }];
  const metadata = objectAt(desired, "spec", "template", "metadata") ?? {};
  const replicas = numberAt(desired, "spec", "replicas") ?? 1;
  return [mergePatch(live, { spec: { replicas, template: { metadata, spec: { containers } } } })];
}

function createMissingServices(
  object: JsonObject,
  product: ElasticProduct,
  view: ClusterView,
): readonly Write[] {
  return elasticServices(object, product, podSetsOf(object, product))
    .filter((each) => view.get(locationIn(SERVICES, each)) === undefined)
    .map(create);
}

/** Deletes the StatefulSets of removed node sets. */
function deleteRemovedNodeSets(
  object: JsonObject,
  desiredNames: ReadonlySet<string>,
  view: ClusterView,
): readonly Write[] {
  return view
    .ownedBy(uidOf(object))
    .filter((each) => idOf(each).kind === "StatefulSet" && !desiredNames.has(idOf(each).name))
    .filter((each) => !isTerminating(each))
    .map((each) => remove(each));
}

function imageOf(workload: JsonObject): string {
  return textAt(workload, "spec", "template", "spec", "containers", 0, "image") ?? "";
}

/** Builds the StatefulSet or Deployment for one pod set of an Elastic resource. */
function elasticWorkload(object: JsonObject, product: ElasticProduct, podSet: PodSet): JsonObject {
  const labels = {
    ...elasticLabels(object, product),
    ...(product.workload === "StatefulSet"
      ? { [`${product.group}/statefulset-name`]: podSet.name }
      : {}),
  };
  const version = textAt(object, "spec", "version") ?? "";
  const container = {
    name: product.type,
    image: elasticImage(object, product),
    ports: [{ name: "https", containerPort: product.port }],
  };
  return {
    apiVersion: "apps/v1",
    kind: product.workload,
    metadata: {
      name: podSet.name,
      namespace: idOf(object).namespace,
      labels,
      ownerReferences: [newControllerRef(object)],
    },
    spec: {
      replicas: podSet.count,
      ...(product.workload === "StatefulSet"
        ? { serviceName: podSet.name, podManagementPolicy: "Parallel" }
        : {}),
      selector: { matchLabels: labels },
      template: {
        metadata: { labels: { ...labels, [`${product.group}/version`]: version } },
        spec: { containers: [container] },
      },
    },
  };
}

/** The HTTP Service, and a headless Service for each StatefulSet. */
function elasticServices(
  object: JsonObject,
  product: ElasticProduct,
  podSets: readonly PodSet[],
): readonly JsonObject[] {
  const { namespace, name } = idOf(object);
  const selector = elasticLabels(object, product);
  const headlessPodSets = product.workload === "StatefulSet" ? podSets : [];
  const namesAndSpecs = [
    { name: `${name}-${product.suffix}-http`, spec: { selector } },
    ...headlessPodSets.map((podSet) => ({
      name: podSet.name,
      spec: {
        clusterIP: "None",
        selector: { ...selector, [`${product.group}/statefulset-name`]: podSet.name },
      },
    })),
  ];
  return namesAndSpecs.map((each) => ({
    apiVersion: "v1",
    kind: "Service",
    metadata: {
      name: each.name,
      namespace,
      labels: selector,
      ownerReferences: [newControllerRef(object)],
    },
    spec: { ...each.spec, ports: [{ name: "https", port: product.port }] },
  }));
}

/**
 * The status of an Elastic resource's connection to the Elasticsearch in its `elasticsearchRef`, or
 * `undefined` if it has no such reference.
 */
type Association = "Pending" | "Established" | undefined;

/** The inputs for computing the status of an Elastic resource. */
interface ElasticState {
  readonly object: JsonObject;
  readonly product: ElasticProduct;
  readonly podSets: readonly PodSet[];
  /**
   * The live StatefulSet or Deployment of each entry in `podSets`, or `undefined` where it does not
   * exist yet.
   */
  readonly workloads: readonly (JsonObject | undefined)[];
  /** The resource's pods, including terminating ones. */
  readonly pods: readonly JsonObject[];
  readonly association: Association;
}

/**
 * The association is established once the referenced Elasticsearch has completed its first rollout.
 */
function associationOf(object: JsonObject, view: ClusterView): Association {
  const name = textAt(object, "spec", "elasticsearchRef", "name");
  if (name === undefined || name === "") return undefined;
  const elasticsearch = view.get({
    group: "elasticsearch.k8s.elastic.co",
    plural: "elasticsearches",
    namespace: textAt(object, "spec", "elasticsearchRef", "namespace") ?? idOf(object).namespace,
    name,
  });
  return textAt(elasticsearch, "status", "version") === undefined ? "Pending" : "Established";
}

/**
 * The status that the operator writes. `version` is the lowest running version, and changes only
 * when a rollout completes.
 * @see https://www.elastic.co/docs/reference/cloud-on-k8s/api-docs
 */
function elasticStatus(state: ElasticState): JsonObject {
  const { object, product, podSets, pods, association } = state;
  const desired = podSets.reduce((sum, podSet) => sum + podSet.count, 0);
  const ready = pods.filter(isReady).length;
  const isRolloutComplete = isRolledOut(state, desired);
  const isElasticsearch = product.workload === "StatefulSet";
  const version = isRolloutComplete ? lowestVersion(pods, product) : undefined;
  return omitUndefined({
    ...objectAt(object, "status"),
    availableNodes: Math.min(ready, desired),
    count: isElasticsearch ? undefined : pods.length,
    health: healthOf({ ready, desired, isElasticsearch }),
    phase: isElasticsearch ? phaseOf(isRolloutComplete) : undefined,
    version: version ?? textAt(object, "status", "version"),
    elasticsearchAssociationStatus: association,
    associationStatus: product.type === "kibana" ? association : undefined,
    selector: isElasticsearch ? undefined : `${product.nameLabel}=${idOf(object).name}`,
    observedGeneration: numberAt(object, "metadata", "generation"),
  });
}

function phaseOf(isRolloutComplete: boolean): string {
  return isRolloutComplete ? "Ready" : "ApplyingChanges";
}

function healthOf({
  ready,
  desired,
  isElasticsearch,
}: {
  readonly ready: number;
  readonly desired: number;
  readonly isElasticsearch: boolean;
}): string {
  if (ready === 0) return "red";
  return ready >= desired || !isElasticsearch ? "green" : "yellow";
}

/** Whether exactly the desired pods exist, and all are ready and at the declared version. */
function isRolledOut({ object, product, workloads, pods }: ElasticState, desired: number): boolean {
  const version = textAt(object, "spec", "version");
  return (
    pods.length === desired &&
    pods.every((pod) => isReady(pod) && versionOf(pod, product) === version) &&
    workloads.every(
      (each) =>
        numberAt(each, "status", "observedGeneration") === numberAt(each, "metadata", "generation"),
    )
  );
}

function versionOf(pod: JsonObject, product: ElasticProduct): string | undefined {
  return labelOf(pod, `${product.group}/version`);
}

function lowestVersion(pods: readonly JsonObject[], product: ElasticProduct): string | undefined {
  return pods
    .flatMap((pod) => versionOf(pod, product) ?? [])
    .toSorted((a, b) => a.localeCompare(b, "en", { numeric: true }))[0];
}

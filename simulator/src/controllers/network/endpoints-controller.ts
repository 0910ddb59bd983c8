import {
  canonicalText,
  isJsonEqual,
  type Json,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import {
  idOf,
  isTerminating,
  labelOf,
  uidOf,
} from "../../../../src/core/model/object/live-object.ts";
import { omitUndefined } from "../../base/fields.ts";
import { formatTimestamp } from "../../base/timestamps.ts";
import {
  ENDPOINT_SLICES,
  ENDPOINTS,
  isInCollection,
  PODS,
  SERVICES,
} from "../../kinds/model/collections.ts";
import { isHeadless } from "../../kinds/network/service-fields.ts";
import type { Change, ObjectLocation } from "../../store/object-store.ts";
import { hasLabels, isFinished, isReady, nodeNameOf } from "../pods/pod-state.ts";
import {
  type ClusterView,
  type Controller,
  generatedName,
  NO_WRITES,
  type ReconcileResult,
} from "../runtime/controller.ts";
import { newControllerRef, selfOrController } from "../runtime/ownership.ts";
import { create, remove, replace, type Write } from "../runtime/writes.ts";

const MANAGED_BY_LABEL = "endpoints.kubernetes.io/managed-by";

/**
 * Maintains the Endpoints of Services.
 * @see https://kubernetes.io/docs/concepts/services-networking/service/#endpoints
 */
export function endpointsController(): Controller {
  return {
    name: "endpoint-controller",
    userAgent: "kube-controller-manager",
    affectedObjects: (change, view) => affectedObjects(change, view, ENDPOINTS),
    reconcile: reconcileEndpoints,
  };
}

/**
 * Maintains the EndpointSlices of Services.
 * @see https://kubernetes.io/docs/concepts/services-networking/endpoint-slices/
 */
export function endpointSliceController(): Controller {
  return {
    name: "endpoint-slice-controller",
    userAgent: "kube-controller-manager",
    affectedObjects: (change, view) => affectedObjects(change, view, ENDPOINT_SLICES),
    reconcile: reconcileEndpointSlices,
  };
}

function affectedObjects(
  change: Change,
  view: ClusterView,
  managedCollection: typeof ENDPOINTS,
): readonly ObjectLocation[] {
  const { location, object, before } = change;
  if (isInCollection(location, SERVICES)) return [location];
  if (isInCollection(location, managedCollection) && isInCollection(managedCollection, ENDPOINTS)) {
    // An Endpoints object has no owner reference, but it has the name of its Service.
    return [{ ...location, ...SERVICES }];
  }
  if (isInCollection(location, managedCollection)) {
    return selfOrController(change, { collection: SERVICES, kind: "Service" });
  }
  if (!isInCollection(location, PODS)) return [];
  return view
    .list(SERVICES, location.namespace)
    .filter((service) => {
      const selector = objectAt(service, "spec", "selector");
      if (selector === undefined) return false;
      return hasLabels(object, selector) || (before !== undefined && hasLabels(before, selector));
    })
    .map((service) => ({ ...SERVICES, namespace: location.namespace, name: idOf(service).name }));
}

function reconcileEndpoints(location: ObjectLocation, view: ClusterView): ReconcileResult {
  const service = view.get(location);
  const live = view.get({ ...location, ...ENDPOINTS });
  if (service === undefined) {
    const isManagedByController =
      live !== undefined && labelOf(live, MANAGED_BY_LABEL) === "endpoint-controller";
    return isManagedByController ? { writes: [remove(live)] } : NO_WRITES;
  }
  if (!hasSelector(service) || isTerminating(service)) return NO_WRITES;
  const desired = endpointsOf(service, podsOfService(service, view), view.now);
  return { writes: createOrUpdate(live, desired, ["subsets"]) };
}

function reconcileEndpointSlices(location: ObjectLocation, view: ClusterView): ReconcileResult {
  const service = view.get(location);
  if (service === undefined || !hasSelector(service) || isTerminating(service)) return NO_WRITES;
  const [live, ...extraSlices] = view
    .ownedBy(uidOf(service))
    .filter(
      (each) =>
        idOf(each).kind === "EndpointSlice" &&
        labelOf(each, "endpointslice.kubernetes.io/managed-by") === SLICE_MANAGER,
    );
  const pods: readonly ServicePod[] = podsOfService(service, view);
  const name = live === undefined ? generatedName(`${location.name}-`, view) : idOf(live).name;
  const desired = endpointSlice(service, pods, { name, now: view.now });
  return {
    writes: [
      ...createOrUpdate(live, desired, ["endpoints", "ports"]),
      ...extraSlices.map((each) => remove(each)),
    ],
  };
}

/** Creates the object, or replaces the live one if its labels or one of `fields` differ. */
function createOrUpdate(
  live: JsonObject | undefined,
  desired: JsonObject,
  fields: readonly string[],
): readonly Write[] {
  if (live === undefined) return [create(desired)];
  const isSame =
    isJsonEqual(objectAt(live, "metadata", "labels"), objectAt(desired, "metadata", "labels")) &&
    fields.every((field) => isJsonEqual(live[field] ?? null, desired[field] ?? null));
  if (isSame) return [];
  const { labels, annotations } = objectAt(desired, "metadata") ?? {};
  const metadata = {
    ...objectAt(live, "metadata"),
    labels: labels ?? {},
    annotations: annotations ?? {},
  };
  return [replace({ ...desired, metadata })];
}

/** A pod behind a Service. */
interface ServicePod {
  readonly ip: string;
  /** Also true for an unready pod if the Service sets `publishNotReadyAddresses`. */
  readonly isReady: boolean;
  readonly isTerminating: boolean;
  readonly nodeName: string;
  /** Set if the pod has its own DNS name under the Service. */
  readonly hostname: string | undefined;
  readonly targetRef: JsonObject;
  /** The Service's target ports, resolved for this pod. */
  readonly ports: readonly JsonObject[];
}

/**
 * Whether the Service selects pods, so that the controllers maintain its endpoints. An ExternalName
 * Service never does.
 */
function hasSelector(service: JsonObject): boolean {
  return (
    textAt(service, "spec", "type") !== "ExternalName" &&
    objectAt(service, "spec", "selector") !== undefined
  );
}

/** The selected pods that have an IP address, sorted by it. */
function podsOfService(service: JsonObject, view: ClusterView): readonly ServicePod[] {
  const selector = objectAt(service, "spec", "selector") ?? {};
  const publishesNotReady = valueAt(service, "spec", "publishNotReadyAddresses") === true;
  return view
    .list(PODS, idOf(service).namespace)
    .filter((pod) => hasLabels(pod, selector) && !isFinished(pod))
    .flatMap((pod) => {
      const ip = textAt(pod, "status", "podIP");
      return ip === undefined ? [] : [servicePod(pod, ip, { service, publishesNotReady })];
    })
    .toSorted((a, b) => (a.ip < b.ip ? -1 : 1));
}

function servicePod(
  pod: JsonObject,
  ip: string,
  {
    service,
    publishesNotReady,
  }: { readonly service: JsonObject; readonly publishesNotReady: boolean },
): ServicePod {
  const { namespace, name } = idOf(pod);
  const hasDnsName = textAt(pod, "spec", "subdomain") === idOf(service).name;
  return {
    ip,
    isReady: publishesNotReady || isReady(pod),
    isTerminating: isTerminating(pod),
    nodeName: nodeNameOf(pod),
    hostname: hasDnsName ? textAt(pod, "spec", "hostname") : undefined,
    targetRef: { kind: "Pod", namespace, name, uid: uidOf(pod) },
    ports: listAt(service, "spec", "ports").flatMap((each) => portOnPod(each, pod)),
  };
}

/**
 * Resolves a Service port for one pod. A named target port that the pod does not define is skipped.
 */
function portOnPod(port: Json, pod: JsonObject): readonly JsonObject[] {
  const targetPort = valueAt(port, "targetPort") ?? valueAt(port, "port");
  const portNumber = typeof targetPort === "number" ? targetPort : namedPort(pod, targetPort);
  if (portNumber === undefined) return [];
  return [
    omitUndefined({
      name: textAt(port, "name"),
      port: portNumber,
      protocol: textAt(port, "protocol") ?? "TCP",
      appProtocol: textAt(port, "appProtocol"),
    }),
  ];
}

function namedPort(pod: JsonObject, name: Json | undefined): number | undefined {
  return listAt(pod, "spec", "containers")
    .flatMap((each) => listAt(each, "ports"))
    .filter((each) => name !== undefined && textAt(each, "name") === name)
    .map((each) => numberAt(each, "containerPort"))
    .find((each) => each !== undefined);
}

const SLICE_MANAGER = "endpointslice-controller.k8s.io";
/** The most addresses in an EndpointSlice or Endpoints object. */
const ADDRESSES_MAX = 1_000;

/**
 * The Endpoints of a Service, with one subset for each set of ports. Terminating pods are left out.
 */
function endpointsOf(service: JsonObject, pods: readonly ServicePod[], now: number): JsonObject {
  const listedPods = pods.filter((each) => !each.isTerminating).slice(0, ADDRESSES_MAX);
  const groups = Map.groupBy(listedPods, (pod) => canonicalText(pod.ports));
  const subsets = [...groups.values()].map((group) => {
    const ready = group.filter((each) => each.isReady).map(addressOf);
    const notReady = group.filter((each) => !each.isReady).map(addressOf);
    const ports = group[0]?.ports ?? [];
    return omitUndefined({
      addresses: ready.length === 0 ? undefined : ready,
      notReadyAddresses: notReady.length === 0 ? undefined : notReady,
      ports: ports.length === 0 ? undefined : ports,
    });
  });
  return {
    apiVersion: "v1",
    kind: "Endpoints",
    metadata: {
      name: idOf(service).name,
      namespace: idOf(service).namespace,
      annotations: triggerTimeAnnotation(now),
      labels: labelsOf(service, { "endpoints.kubernetes.io/managed-by": "endpoint-controller" }),
    },
    ...(subsets.length === 0 ? {} : { subsets }),
  };
}

/** The EndpointSlice of a Service. Its ports are those of the first pod. */
function endpointSlice(
  service: JsonObject,
  pods: readonly ServicePod[],
  { name, now }: { readonly name: string; readonly now: number },
): JsonObject {
  const id = idOf(service);
  const ports = pods[0]?.ports ?? [];
  return {
    apiVersion: "discovery.k8s.io/v1",
    kind: "EndpointSlice",
    metadata: {
      name,
      generateName: `${id.name}-`,
      namespace: id.namespace,
      annotations: triggerTimeAnnotation(now),
      labels: labelsOf(service, {
        "endpointslice.kubernetes.io/managed-by": SLICE_MANAGER,
        "kubernetes.io/service-name": id.name,
      }),
      ownerReferences: [newControllerRef(service)],
    },
    addressType: "IPv4",
    endpoints: pods.length === 0 ? null : pods.slice(0, ADDRESSES_MAX).map(endpointOf),
    ports: ports.length === 0 ? null : ports,
  };
}

function labelsOf(service: JsonObject, controllerLabels: JsonObject): JsonObject {
  return {
    ...objectAt(service, "metadata", "labels"),
    ...controllerLabels,
    ...(isHeadless(service) ? { "service.kubernetes.io/headless": "" } : {}),
  };
}

function triggerTimeAnnotation(now: number): JsonObject {
  return { "endpoints.kubernetes.io/last-change-trigger-time": formatTimestamp(now) };
}

function addressOf({ ip, hostname, nodeName, targetRef }: ServicePod): JsonObject {
  return omitUndefined({ ip, hostname, nodeName, targetRef });
}

function endpointOf(pod: ServicePod): JsonObject {
  return omitUndefined({
    addresses: [pod.ip],
    conditions: {
      ready: pod.isReady && !pod.isTerminating,
      serving: pod.isReady,
      terminating: pod.isTerminating,
    },
    hostname: pod.hostname,
    nodeName: pod.nodeName,
    targetRef: pod.targetRef,
  });
}

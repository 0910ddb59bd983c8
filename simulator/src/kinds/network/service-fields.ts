import {
  isJsonObject,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";

/** The Service types that have a cluster IP. */
export const TYPES_WITH_CLUSTER_IP = new Set(["ClusterIP", "NodePort", "LoadBalancer"]);

export function serviceType(service: JsonObject): string {
  return textAt(service, "spec", "type") ?? "ClusterIP";
}

export function needsClusterIp(service: JsonObject): boolean {
  return TYPES_WITH_CLUSTER_IP.has(serviceType(service));
}

export function isHeadless(service: JsonObject): boolean {
  return textAt(service, "spec", "clusterIP") === "None";
}

/** Whether the Service's type allows node ports. */
export function mayHaveNodePorts(service: JsonObject): boolean {
  const type = serviceType(service);
  return type === "NodePort" || type === "LoadBalancer";
}

/** Whether node ports are allocated automatically. */
export function allocatesNodePorts(service: JsonObject): boolean {
  const type = serviceType(service);
  if (type === "NodePort") return true;
  const isAllocationEnabled =
    objectAt(service, "spec")?.["allocateLoadBalancerNodePorts"] !== false;
  return type === "LoadBalancer" && isAllocationEnabled;
}

/** Whether the Service needs a `healthCheckNodePort`. */
export function needsHealthCheckNodePort(service: JsonObject): boolean {
  const policy = textAt(service, "spec", "externalTrafficPolicy");
  return serviceType(service) === "LoadBalancer" && policy === "Local";
}

export function servicePorts(service: JsonObject): readonly JsonObject[] {
  return listAt(service, "spec", "ports").filter(isJsonObject);
}

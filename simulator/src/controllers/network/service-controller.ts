import {
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { isTerminating } from "../../../../src/core/model/object/live-object.ts";
import { parseTimestamp } from "../../base/timestamps.ts";
import { isInCollection, SERVICES } from "../../kinds/model/collections.ts";
import {
  type ClusterView,
  type Controller,
  NO_WRITES,
  type ReconcileResult,
} from "../runtime/controller.ts";
import type { Timings } from "../runtime/timings.ts";
import { normalEvent, writeStatus } from "../runtime/writes.ts";

/**
 * Gives LoadBalancer Services an address, and removes it when their type changes. The address is from
 * 203.0.113.0/24, which is reserved for documentation and is not routable.
 * @see https://kubernetes.io/docs/concepts/services-networking/service/#loadbalancer
 */
export function serviceController(timings: Timings): Controller {
  return {
    name: "service-controller",
    userAgent: "kube-controller-manager",
    affectedObjects: ({ location }) => (isInCollection(location, SERVICES) ? [location] : []),
    reconcile: (location, view) => {
      const service = view.get(location);
      return service === undefined || isTerminating(service)
        ? NO_WRITES
        : reconcile(service, view, timings);
    },
  };
}

function reconcile(service: JsonObject, view: ClusterView, timings: Timings): ReconcileResult {
  const hasAddress = addressesOf(service).length > 0;
  const status = objectAt(service, "status") ?? {};
  if (textAt(service, "spec", "type") !== "LoadBalancer") {
    return hasAddress
      ? { writes: writeStatus(service, { ...status, loadBalancer: {} }) }
      : NO_WRITES;
  }
  if (hasAddress) return NO_WRITES;
  const createdMs = parseTimestamp(textAt(service, "metadata", "creationTimestamp")) ?? view.now;
  const delayMs = createdMs + timings.provisionMs - view.now;
  if (delayMs > 0) {
    return {
      writes: [normalEvent(service, "EnsuringLoadBalancer", "Ensuring load balancer")],
      requeueAfterMs: delayMs,
    };
  }
  const ingress = [{ ip: freeAddress(view), ipMode: "VIP" }];
  return {
    writes: [
      ...writeStatus(service, { ...status, loadBalancer: { ingress } }),
      normalEvent(service, "EnsuredLoadBalancer", "Ensured load balancer"),
    ],
  };
}

function freeAddress(view: ClusterView): string {
  const usedAddresses = new Set(view.list(SERVICES).flatMap(addressesOf));
  const unusedAddress = Array.from({ length: 254 }, (_, index) => `203.0.113.${index + 1}`).find(
    (each) => !usedAddresses.has(each),
  );
  return unusedAddress ?? "203.0.113.254";
}

function addressesOf(service: JsonObject): readonly string[] {
  return listAt(service, "status", "loadBalancer", "ingress").flatMap(
    (each) => textAt(each, "ip") ?? [],
  );
}

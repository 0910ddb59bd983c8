import {
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { isTerminating } from "../../../../src/core/model/object/live-object.ts";
import { timeOf } from "../../base/time-text.ts";
import { isOf, SERVICES } from "../../kinds/model/collections.ts";
import {
  type ClusterView,
  type Controller,
  type Decision,
  NO_WRITES,
} from "../runtime/controller.ts";
import type { Pace } from "../runtime/pace.ts";
import { normalEvent, writeStatus } from "../runtime/writes.ts";

/**
 * Gives LoadBalancer Services an address, and removes it when their type changes. The address is
 * from the documentation range, and is not routable.
 * @see https://kubernetes.io/docs/concepts/services-networking/service/#loadbalancer
 */
export function serviceController(pace: Pace): Controller {
  return {
    name: "service-controller",
    userAgent: "kube-controller-manager",
    concerns: ({ place: location }) => (isOf(location, SERVICES) ? [location] : []),
    decide: (location, view) => {
      const service = view.get(location);
      return service === undefined || isTerminating(service)
        ? NO_WRITES
        : decide(service, view, pace);
    },
  };
}

function decide(service: JsonObject, view: ClusterView, pace: Pace): Decision {
  const hasAddress = addressesOf(service).length > 0;
  const status = objectAt(service, "status") ?? {};
  if (textAt(service, "spec", "type") !== "LoadBalancer") {
    return hasAddress
      ? { writes: writeStatus(service, { ...status, loadBalancer: {} }) }
      : NO_WRITES;
  }
  if (hasAddress) return NO_WRITES;
  const created = timeOf(textAt(service, "metadata", "creationTimestamp")) ?? view.now;
  const wait = created + pace.provisionMs - view.now;
  if (wait > 0) {
    return {
      writes: [normalEvent(service, "EnsuringLoadBalancer", "Ensuring load balancer")],
      requeueAfterMs: wait,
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
  const used = new Set(view.list(SERVICES).flatMap(addressesOf));
  const free = Array.from({ length: 254 }, (_, index) => `203.0.113.${index + 1}`).find(
    (each) => !used.has(each),
  );
  return free ?? "203.0.113.254";
}

function addressesOf(service: JsonObject): readonly string[] {
  return listAt(service, "status", "loadBalancer", "ingress").flatMap(
    (each) => textAt(each, "ip") ?? [],
  );
}

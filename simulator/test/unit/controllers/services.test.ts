import { expect, test } from "vitest";
import {
  type JsonObject,
  listAt,
  numberAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import {
  type ControllerFixture,
  openControllerFixture,
} from "../../../../test/support/embedded/controller-fixture.ts";
import { pod, template, workload } from "../../../../test/support/manifests/workload-manifests.ts";
import { ENDPOINT_SLICES, ENDPOINTS } from "../../../src/kinds/model/collections.ts";

function service(spec: JsonObject): JsonObject {
  return {
    apiVersion: "v1",
    kind: "Service",
    metadata: { name: "web", namespace: "shop" },
    spec: { selector: { app: "web" }, ports: [{ port: 80, targetPort: "http" }], ...spec },
  };
}

function podSpecWithPorts(name: string, ports: readonly JsonObject[]): JsonObject {
  return { containers: [{ name: "c", image: `${name}:1`, ports }] };
}

/**
 * The subsets of the Service's Endpoints, or `none` if that object does not exist. `2/0:8080` is a
 * subset with two ready addresses, no unready ones, and port 8080.
 */
function summarizeEndpoints(cluster: ControllerFixture): string {
  const endpoints = cluster
    .list(ENDPOINTS)
    .find((each) => textAt(each, "metadata", "namespace") === "shop");
  if (endpoints === undefined) return "none";
  return listAt(endpoints, "subsets")
    .map((subset) => {
      const ports = listAt(subset, "ports").map((port) => numberAt(port, "port"));
      const [ready, unready] = ["addresses", "notReadyAddresses"].map(
        (field) => listAt(subset, field).length,
      );
      return `${ready}/${unready}:${ports.join()}`;
    })
    .join(" ");
}

/** The EndpointSlices, with one letter per endpoint: `r` ready, `n` not ready, `t` terminating. */
function summarizeSlices(cluster: ControllerFixture): string {
  return cluster
    .list(ENDPOINT_SLICES)
    .map((slice) =>
      listAt(slice, "endpoints")
        .map((each) => {
          if (valueAt(each, "conditions", "terminating") === true) return "t";
          return valueAt(each, "conditions", "ready") === true ? "r" : "n";
        })
        .toSorted()
        .join(""),
    )
    .join(" ");
}

test("a Service's endpoints have its pods' addresses, with named ports resolved for each pod", () => {
  const cluster = openControllerFixture();
  cluster.create(service({}));
  cluster.timers.advance(1_000);
  expect([summarizeEndpoints(cluster), summarizeSlices(cluster)]).toEqual(["", ""]);
  const ports = [{ name: "http", containerPort: 8080 }];
  const deployment = workload("Deployment", "web", {
    replicas: 2,
    template: template("web", "1", podSpecWithPorts("web", ports)),
  });
  cluster.create(deployment);
  cluster.timers.advance(3_000);
  expect([summarizeEndpoints(cluster), summarizeSlices(cluster)]).toEqual(["2/0:8080", "rr"]);
  cluster.remove({ apiVersion: "apps/v1", kind: "Deployment", name: "web" });
  cluster.timers.advance(500);
  expect([summarizeEndpoints(cluster), summarizeSlices(cluster)]).toEqual(["", "tt"]);
  cluster.timers.advance(2_000);
  expect([summarizeEndpoints(cluster), summarizeSlices(cluster)]).toEqual(["", ""]);
  cluster.remove({ apiVersion: "v1", kind: "Service", name: "web" });
  cluster.timers.advance(1_000);
  expect([summarizeEndpoints(cluster), cluster.list(ENDPOINT_SLICES)]).toEqual(["none", []]);
  expect(cluster.internalErrors).toEqual([]);
});

test("an unready pod is listed as not ready, unless publishNotReadyAddresses is set", () => {
  const cluster = openControllerFixture();
  cluster.create(service({ ports: [{ port: 80 }] }));
  // The simulated kubelet crashes a container whose image tag starts with `crash-`.
  cluster.create(pod("web", { containers: [{ name: "c", image: "web:crash-1" }] }));
  cluster.timers.advance(2_000);
  expect([summarizeEndpoints(cluster), summarizeSlices(cluster)]).toEqual(["0/1:80", "n"]);
  cluster.patch(
    { apiVersion: "v1", kind: "Service", name: "web" },
    { spec: { publishNotReadyAddresses: true } },
  );
  cluster.timers.advance(1_000);
  expect([summarizeEndpoints(cluster), summarizeSlices(cluster)]).toEqual(["1/0:80", "r"]);
});

test("endpoints of a Service without a selector are left alone", () => {
  const cluster = openControllerFixture();
  const { selector: _, ...spec } = { selector: {}, ports: [{ port: 80 }] };
  cluster.create({
    apiVersion: "v1",
    kind: "Service",
    metadata: { name: "web", namespace: "shop" },
    spec,
  });
  cluster.create({
    apiVersion: "v1",
    kind: "Endpoints",
    metadata: { name: "web", namespace: "shop" },
    subsets: [{ addresses: [{ ip: "192.0.2.7" }], ports: [{ port: 80 }] }],
  });
  cluster.timers.advance(1_000);
  expect(summarizeEndpoints(cluster)).toBe("1/0:80");
});

test("a LoadBalancer Service gets an address, and keeps it when edited", () => {
  const cluster = openControllerFixture();
  cluster.create(service({ type: "LoadBalancer" }));
  cluster.timers.advance(3_000);
  expect(loadBalancerIpOf(cluster)).toMatch(/^203\.0\.113\./);
  const first = loadBalancerIpOf(cluster);
  cluster.patch(
    { apiVersion: "v1", kind: "Service", name: "web" },
    { spec: { sessionAffinity: "ClientIP" } },
  );
  cluster.timers.advance(3_000);
  expect(loadBalancerIpOf(cluster)).toBe(first);
});

function loadBalancerIpOf(cluster: ControllerFixture): unknown {
  const services = cluster.list({ group: "", plural: "services" });
  const live = services.find((each) => textAt(each, "metadata", "namespace") === "shop");
  return valueAt(live ?? {}, "status", "loadBalancer", "ingress", 0, "ip");
}

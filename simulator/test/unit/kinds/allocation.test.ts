import { describe, expect, test } from "vitest";
import { objectAt, textAt, valueAt } from "../../../../src/core/model/object/json.ts";
import {
  buildObject,
  openClusterContext,
  prepareCreate,
  prepareUpdate,
  storeNew,
  validationErrorsOf,
} from "./kind-fixture.ts";

describe("a Service", () => {
  const ports = [{ port: 80 }];

  test.each([
    [{ ports }, { ipFamilies: ["IPv4"], ipFamilyPolicy: "SingleStack" }],
    [
      { ports, clusterIP: "None" },
      { clusterIPs: ["None"], ipFamilies: ["IPv4", "IPv6"], ipFamilyPolicy: "RequireDualStack" },
    ],
    [
      { ports, clusterIP: "None", selector: { a: "b" } },
      { clusterIPs: ["None"], ipFamilies: ["IPv4"], ipFamilyPolicy: "SingleStack" },
    ],
    [{ ports, clusterIP: "10.0.0.5" }, { clusterIPs: ["10.0.0.5"] }],
  ])("with the spec %j gets the fields %j", (spec, expected) => {
    expect(prepareCreate(buildObject("v1 Service", { spec }))["spec"]).toMatchObject(expected);
  });

  test("gets a unique cluster IP", () => {
    const context = openClusterContext();
    const allocated = ["a", "b", "c", "d"].map((name) => {
      const service = storeNew(buildObject("v1 Service", { spec: { ports } }, name), context);
      return textAt(service, "spec", "clusterIP") ?? "";
    });
    expect(new Set(allocated).size).toBe(4);
    expect(allocated.every((each) => /^10\.0\.0\.\d+$/.test(each))).toBe(true);
  });

  test("cannot use another Service's cluster IP or node port", () => {
    const context = openClusterContext();
    const spec = {
      type: "NodePort",
      clusterIP: "10.0.0.5",
      ports: [{ port: 80, nodePort: 30_001 }],
    };
    storeNew(buildObject("v1 Service", { spec }, "a"), context);
    expect(validationErrorsOf(buildObject("v1 Service", { spec }, "b"), context)).toEqual([
      'spec.clusterIPs: Invalid value: ["10.0.0.5"]: failed to allocate IP 10.0.0.5: provided IP is already allocated',
    ]);
    expect(
      validationErrorsOf(
        buildObject("v1 Service", { spec: { ...spec, clusterIP: "10.0.0.6" } }, "b"),
        context,
      ),
    ).toEqual(["spec.ports[0].nodePort: Invalid value: 30001: provided port is already allocated"]);
    // The Service `a` does not conflict with its own allocations.
    expect(validationErrorsOf(buildObject("v1 Service", { spec }, "a"), context)).toEqual([]);
  });

  test("shares a node port between protocols", () => {
    const twoPorts = [
      { port: 53, name: "a" },
      { port: 53, name: "b", protocol: "UDP" },
    ];
    const service = prepareCreate(
      buildObject("v1 Service", { spec: { type: "NodePort", ports: twoPorts } }),
    );
    const [a, b] = [0, 1].map((index) => valueAt(service, "spec", "ports", index, "nodePort"));
    expect(a).toBe(b);
    // The ports 30000 to 30085 are allocated last, to leave them for explicit requests.
    expect(a).toBeGreaterThan(30_085);
  });

  test.each([
    [{ clusterIP: null }, { clusterIP: "10.0.0.5", clusterIPs: ["10.0.0.5"] }],
    [
      { clusterIP: null, clusterIPs: null },
      { clusterIP: "10.0.0.5", clusterIPs: ["10.0.0.5"] },
    ],
    [
      { type: "ExternalName", externalName: "a.b" },
      { externalName: "a.b", type: "ExternalName", sessionAffinity: "None" },
    ],
  ])("after the spec patch %j has the fields %j", (change, expected) => {
    const live = prepareCreate(
      buildObject("v1 Service", { spec: { ports, clusterIP: "10.0.0.5" } }),
    );
    expect(prepareUpdate(live, { spec: change })["spec"]).toMatchObject(expected);
  });

  test("loses its node ports when its type changes to ClusterIP", () => {
    const live = prepareCreate(buildObject("v1 Service", { spec: { type: "NodePort", ports } }));
    const spec = objectAt(prepareUpdate(live, { spec: { type: "ClusterIP" } }), "spec");
    expect(spec).not.toHaveProperty("externalTrafficPolicy");
    expect(spec?.["ports"]).toEqual([{ port: 80, protocol: "TCP", targetPort: 80 }]);
  });

  test("keeps a node port while the port's name is unchanged", () => {
    const live = prepareCreate(
      buildObject("v1 Service", {
        spec: { type: "NodePort", ports: [{ name: "http", port: 80 }] },
      }),
    );
    const allocated = valueAt(live, "spec", "ports", 0, "nodePort");
    const renumbered = prepareUpdate(live, { spec: { ports: [{ name: "http", port: 81 }] } });
    const renamed = prepareUpdate(live, { spec: { ports: [{ name: "web", port: 80 }] } });
    expect(valueAt(renumbered, "spec", "ports", 0, "nodePort")).toBe(allocated);
    expect(valueAt(renamed, "spec", "ports", 0, "nodePort")).not.toBe(allocated);
  });

  test("gets a separate node port for each protocol when an update allocates them", () => {
    const live = prepareCreate(buildObject("v1 Service", { spec: { ports } }));
    const twoPorts = [
      { port: 53, name: "a" },
      { port: 53, name: "b", protocol: "UDP" },
    ];
    const next = prepareUpdate(live, { spec: { type: "NodePort", ports: twoPorts } });
    const [a, b] = [0, 1].map((index) => valueAt(next, "spec", "ports", index, "nodePort"));
    expect(a).not.toBe(b);
  });

  test("gets an internal error for a duplicate node port", () => {
    const live = prepareCreate(buildObject("v1 Service", { spec: { type: "NodePort", ports } }));
    const twoPorts = ["a", "b"].map((name, index) => ({
      port: 80 + index,
      name,
      nodePort: 30_500,
    }));
    expect(() => prepareUpdate(live, { spec: { ports: twoPorts } })).toThrow(
      "duplicate nodePort: {TCP 30500}",
    );
  });

  test("loses explicit node ports when a LoadBalancer that does not allocate them becomes ClusterIP", () => {
    const explicitPort = { name: "a", port: 80, nodePort: 30_500 };
    const spec = {
      type: "LoadBalancer",
      allocateLoadBalancerNodePorts: false,
      ports: [explicitPort],
    };
    const live = prepareCreate(buildObject("v1 Service", { spec }));
    const next = prepareUpdate(live, { spec: { type: "ClusterIP" } });
    expect(objectAt(next, "spec", "ports", 0)).not.toHaveProperty("nodePort");
  });
});

import { expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { withoutAllocatedAddresses } from "../../../../../src/core/plan/desired/request-body.ts";

function service(spec: JsonObject): JsonObject {
  return { apiVersion: "v1", kind: "Service", metadata: { name: "web", namespace: "shop" }, spec };
}

const LIVE = service({
  clusterIP: "10.0.0.7",
  clusterIPs: ["10.0.0.7"],
  ports: [{ port: 80, nodePort: 30080 }],
  healthCheckNodePort: 31000,
});

test.each<{ title: string; desired: JsonObject; expected: JsonObject }>([
  {
    title: "the live Service's address and ports are omitted",
    desired: {
      clusterIP: "10.0.0.7",
      clusterIPs: ["10.0.0.7"],
      ports: [{ port: 80, nodePort: 30080 }],
      healthCheckNodePort: 31000,
      type: "NodePort",
    },
    expected: { ports: [{ port: 80 }], type: "NodePort" },
  },
  {
    title: "another address and port are kept",
    desired: { clusterIP: "10.0.0.8", ports: [{ port: 80, nodePort: 30081 }] },
    expected: { clusterIP: "10.0.0.8", ports: [{ port: 80, nodePort: 30081 }] },
  },
  {
    title: "clusterIP: None is kept",
    desired: { clusterIP: "None", ports: [{ port: 80 }] },
    expected: { clusterIP: "None", ports: [{ port: 80 }] },
  },
  {
    title: "nothing is added",
    desired: { externalName: "a.b" },
    expected: { externalName: "a.b" },
  },
])("$title", ({ desired, expected }) => {
  expect(withoutAllocatedAddresses(service(desired), LIVE)).toEqual(service(expected));
});

test("a headless Service has no allocated address to omit", () => {
  const desired = service({ clusterIP: "None" });
  expect(withoutAllocatedAddresses(desired, service({ clusterIP: "None" }))).toEqual(desired);
});

test("other kinds are unchanged", () => {
  const configMap = {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "a" },
    spec: { ports: [] },
  };
  expect(withoutAllocatedAddresses(configMap, configMap)).toBe(configMap);
});

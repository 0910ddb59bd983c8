import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  shareEqualParts,
  trimPod,
} from "../../../../../src/adapters/kubernetes/watch/cached-object.ts";

test("a cached pod keeps only the fields that are needed to assess a rollout", () => {
  const metadata = {
    name: "web-1",
    namespace: "shop",
    uid: "u",
    resourceVersion: "7",
    labels: { app: "web" },
    annotations: { "lockstep.dev/version": "1.2.3" },
    ownerReferences: [{ kind: "ReplicaSet", name: "web", uid: "r", controller: true }],
    deletionTimestamp: "2026-01-01T00:00:00Z",
  };
  const status = {
    phase: "Running",
    conditions: [{ type: "Ready", status: "True" }],
    startTime: "2026-01-01T00:00:00Z",
  };
  const pod = {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { ...metadata, managedFields: [{ manager: "kubelet" }], generateName: "web-" },
    spec: {
      containers: [{ name: "web", image: "web:1.2.3", env: [{ name: "PASSWORD", value: "x" }] }],
      volumes: [{ name: "v" }],
      nodeName: "n",
    },
    status: { ...status, hostIP: "10.0.0.1", qosClass: "BestEffort" },
  };
  expect(trimPod(pod)).toEqual({
    apiVersion: "v1",
    kind: "Pod",
    metadata,
    spec: { containers: [{ name: "web", image: "web:1.2.3" }], nodeName: "n" },
    status,
  });
});

test("shareEqualParts changes the value of neither argument", async () => {
  const json = fc.oneof(
    fc.json({ maxDepth: 3 }),
    fc.constantFrom("[]", "{}", "[1]", '{"0":1}', '{"0":1,"1":2}', '{"__proto__":{}}'),
  );
  await fc.assert(
    fc.property(json, json, (a, b) => {
      const [newJson, cachedJson] = [`{"x":${a}}`, `{"x":${b}}`];
      const cachedObject = JSON.parse(cachedJson);
      expect(JSON.stringify(shareEqualParts(JSON.parse(newJson), cachedObject))).toBe(newJson);
      expect(JSON.stringify(cachedObject)).toBe(cachedJson);
    }),
    { numRuns: 1_000 },
  );
});

test("equal subtrees share one object", () => {
  const first = { name: "a", spec: { ports: [{ port: 80 }] } };
  expect(shareEqualParts({ ...structuredClone(first), name: "b" }, first)["spec"]).toBe(first.spec);
});

test("an unready pod of a StatefulSet keeps what tells its release", () => {
  const metadata = { ownerReferences: [{ kind: "StatefulSet", name: "db", controller: true }] };
  const containers = [{ name: "db", args: ["-v"], env: [{ name: "MODE", value: "new" }] }];
  expect(trimPod({ metadata, spec: { containers } })["spec"]).toEqual({ containers });
});

import { expect, test } from "vitest";
import { explainStall } from "../../../../../src/core/plan/result/stall.ts";

function at(second) {
  return `2026-01-01T00:00:0${second}Z`;
}

function written(apiVersion, kind, second, spec = {}) {
  const entry = { apiVersion, fieldsType: "FieldsV1", fieldsV1: { "f:spec": {} } };
  const managedFields = [
    { ...entry, manager: "lockstep", operation: "Apply", time: at(second) },
    { ...entry, manager: "flagger", operation: "Update", time: at(9) },
  ];
  return { apiVersion, kind, metadata: { name: "web", namespace: "shop", managedFields }, spec };
}

test.each([
  ["in the second of the last write is quoted", [5, 1, 1], true],
  ["before a write of the resource is not quoted", [6, 1, 1], false],
  ["before a write of its template is not quoted", [1, 6, 1], false],
  ["before a write of its template's ConfigMap is not quoted", [1, 1, 6], false],
])("an Event %s", (_, [canary, deployment, configMap], isQuoted) => {
  const targetRef = { apiVersion: "apps/v1", kind: "Deployment", name: "web" };
  const template = { spec: { containers: [{ envFrom: [{ configMapRef: { name: "web" } }] }] } };
  const objects = {
    "Deployment.apps/shop/web": written("apps/v1", "Deployment", deployment, { template }),
    "ConfigMap/shop/web": written("v1", "ConfigMap", configMap),
  };
  const snapshot = {
    rules: { manager: "lockstep" },
    observations: new Map(
      Object.entries(objects).map(([key, object]) => [key, { kind: "present", object }]),
    ),
    warnings: { get: () => ({ reason: "Synced", message: "halted", at: at(5) }) },
  };
  const object = written("flagger.app/v1beta1", "Canary", canary, { targetRef });
  const rollout = { object, pods: [], replicaSets: [] };
  const { value } = explainStall({}, { kind: "failed", message: "failed" }, rollout, { snapshot });
  expect(value.message.includes("halted")).toBe(isQuoted);
});

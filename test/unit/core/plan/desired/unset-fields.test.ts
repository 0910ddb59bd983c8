import { expect, test } from "vitest";
import {
  withClaimBinding,
  withoutAbsentKeys,
  withoutUnsetFields,
} from "../../../../../src/core/plan/desired/unset-fields.ts";
import { yaml } from "../../../../support/plan/graph-builders.ts";

const POD = { apiVersion: "v1", kind: "Pod" };

test.each([
  ["{imagePullSecrets: [null], args: [null]}", "{imagePullSecrets: [{}], args: [null]}"],
  ["{containers: [{livenessProbe: null, env: null}]}", "{containers: [{}]}"],
  ["{ports: [{port: 80, protocol: ''}], serviceAccountName: ''}", "{ports: [{port: 80}]}"],
  [
    "{limits: {cpu: null, memory: null}, requests: {cpu: 1}}",
    "{limits: {memory: null}, requests: {cpu: 1}}",
  ],
])("the spec %s is sent as %s", (written, sent) => {
  expect(withoutUnsetFields({ ...POD, spec: yaml(written) })).toEqual({ ...POD, spec: yaml(sent) });
});

test.each([
  { ...POD, metadata: { annotations: { a: null, protocol: "" } }, spec: { storageClassName: "" } },
  { apiVersion: "v1", kind: "ConfigMap", data: { a: null } },
  { apiVersion: "example.org/v1", kind: "Plugin", spec: { limit: null } },
  {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    spec: { default: { a: null } },
  },
])("the empty values of a $kind stay, where they may count", (body) => {
  expect(withoutUnsetFields(body)).toBe(body);
});

test.each([
  ["keeps the class that we own", "lockstep", {}, { storageClassName: "standard" }],
  ["leaves out a class that we do not own", "helm", {}, {}],
  ["gets the class that Git names", "lockstep", { storageClassName: "" }, { storageClassName: "" }],
])("the apply of a claim %s", (_, manager, spec, sent) => {
  const claim = { apiVersion: "v1", kind: "PersistentVolumeClaim" };
  const fieldsV1 = { "f:spec": { "f:storageClassName": {} } };
  const entry = { manager, operation: "Apply", apiVersion: "v1", fieldsType: "FieldsV1", fieldsV1 };
  const live = {
    ...claim,
    metadata: { name: "data", managedFields: [entry] },
    spec: { storageClassName: "standard", volumeName: "pvc-1" },
  };
  const body = { ...claim, spec };
  const desired = { body, created: body, expected: body, hash: "", createdHash: "", revision: "" };
  expect(withClaimBinding(desired, live, "lockstep").body).toEqual({ ...claim, spec: sent });
});

test("of the keys without a value that the live object lacks, only those of its data are added", () => {
  const [data, binaryData] = [{ a: null }, { b: null }];
  const body = { metadata: { labels: { app: "web", data: null } }, data, binaryData };
  const desired = { body, created: body, expected: body, hash: "", createdHash: "", revision: "" };
  const live = { metadata: { labels: { app: "web" } } };
  expect(withoutAbsentKeys(desired, live).body).toEqual({ ...live, data, binaryData });
});

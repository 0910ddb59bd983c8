import { expect, test } from "vitest";
import { withoutUnsetFields } from "../../../../../src/core/plan/desired/unset-fields.ts";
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

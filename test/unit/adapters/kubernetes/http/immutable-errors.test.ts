import { expect, test } from "vitest";
import { readApiError, translate } from "../../../../support/network/api-error-fixtures.ts";

test.each([
  // An immutable field.
  {
    fixture: "immutable-deployment-selector",
    message: 'spec.selector: Invalid value: {"matchLabels":{"app":"other"}}: field is immutable',
  },
  {
    fixture: "immutable-statefulset",
    message:
      "spec: Forbidden: updates to statefulset spec for fields other than 'replicas', 'ordinals', 'template', 'updateStrategy', 'revisionHistoryLimit', 'persistentVolumeClaimRetentionPolicy' and 'minReadySeconds' are forbidden",
  },
  {
    fixture: "immutable-job-template",
    message: "spec.template: Invalid value: field is immutable",
  },
  {
    fixture: "immutable-service-cluster-ip",
    message: 'spec.clusterIPs[0]: Invalid value: ["10.0.0.77"]: may not change once set',
  },
  {
    fixture: "immutable-claim",
    message:
      "spec: Forbidden: spec is immutable after creation except resources.requests and volumeAttributesClassName for bound claims",
  },
  {
    fixture: "immutable-config-map",
    message: "data: Forbidden: field is immutable when `immutable` is set",
  },
  {
    fixture: "immutable-role-ref",
    message:
      'roleRef: Invalid value: {"APIGroup":"rbac.authorization.k8s.io","Kind":"ClusterRole","Name":"edit"}: cannot change roleRef',
  },
  {
    fixture: "immutable-storage-class",
    message: "provisioner: Forbidden: updates to provisioner are forbidden.",
  },
  {
    fixture: "custom-immutable-rule",
    message: 'spec.fixed: Invalid value: "string": Value is immutable',
  },
  {
    fixture: "custom-set-once",
    message: 'spec.a: Invalid value: "string": a is set once',
  },
  {
    // A CRD validation rule without a message.
    fixture: "custom-rule-without-words",
    message: 'spec.b: Invalid value: "string": failed rule: self == oldSelf',
  },
  {
    fixture: "immutable-pod",
    message: "spec.containers: Forbidden: pod updates may not add or remove containers",
  },
  {
    fixture: "immutable-priority-class",
    message: "value: Forbidden: may not be changed in an update.",
  },
  // The new type or IP family conflicts with the Service's `clusterIPs`. Recreating the Service would work,
  // so this counts as immutable.
  {
    fixture: "headless-node-port",
    message:
      "spec.clusterIPs[0]: Invalid value: \"None\": may not be set to 'None' for NodePort services",
  },
  {
    fixture: "other-ip-family",
    message:
      'spec.clusterIPs[0]: Invalid value: "10.0.0.165": expected an IPv6 value as indicated by `ipFamilies[0]`',
  },
  // A second error follows from the immutable field.
  {
    fixture: "immutable-job-several",
    message:
      'spec.podReplacementPolicy: Unsupported value: "TerminatingOrFailed": supported values: "Failed"; spec.podFailurePolicy: Invalid value: {"Rules":[]}: field is immutable',
  },
])("the recorded response $fixture is classified as immutable", ({ fixture, message }) => {
  const error = translate(readApiError(fixture), { isSecret: false });
  // `X/ns/a` is the id of the object in the request.
  expect(`${error.code}: ${error.message}`).toBe(`immutable: X/ns/a: ${message}`);
});

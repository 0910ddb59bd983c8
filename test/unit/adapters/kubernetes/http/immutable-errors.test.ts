import { expect, test } from "vitest";
import { readApiError, translate } from "../../../../support/network/api-error-fixtures.ts";

test.each([
  // An immutable field.
  {
    error: "immutable-deployment-selector",
    says: 'spec.selector: Invalid value: {"matchLabels":{"app":"other"}}: field is immutable',
  },
  {
    error: "immutable-statefulset",
    says: "spec: Forbidden: updates to statefulset spec for fields other than 'replicas', 'ordinals', 'template', 'updateStrategy', 'revisionHistoryLimit', 'persistentVolumeClaimRetentionPolicy' and 'minReadySeconds' are forbidden",
  },
  {
    error: "immutable-job-template",
    says: "spec.template: Invalid value: field is immutable",
  },
  {
    error: "immutable-service-cluster-ip",
    says: 'spec.clusterIPs[0]: Invalid value: ["10.0.0.77"]: may not change once set',
  },
  {
    error: "immutable-claim",
    says: "spec: Forbidden: spec is immutable after creation except resources.requests and volumeAttributesClassName for bound claims",
  },
  {
    error: "immutable-config-map",
    says: "data: Forbidden: field is immutable when `immutable` is set",
  },
  {
    error: "immutable-role-ref",
    says: 'roleRef: Invalid value: {"APIGroup":"rbac.authorization.k8s.io","Kind":"ClusterRole","Name":"edit"}: cannot change roleRef',
  },
  {
    error: "immutable-storage-class",
    says: "provisioner: Forbidden: updates to provisioner are forbidden.",
  },
  {
    error: "custom-immutable-rule",
    says: 'spec.fixed: Invalid value: "string": Value is immutable',
  },
  {
    error: "custom-set-once",
    says: 'spec.a: Invalid value: "string": a is set once',
  },
  {
    error: "custom-rule-without-words",
    says: 'spec.b: Invalid value: "string": failed rule: self == oldSelf',
  },
  {
    error: "immutable-pod",
    says: "spec.containers: Forbidden: pod updates may not add or remove containers",
  },
  {
    error: "immutable-priority-class",
    says: "value: Forbidden: may not be changed in an update.",
  },
  // The Service's allocated values do not fit the change, but a new Service would be valid.
  {
    error: "headless-node-port",
    says: "spec.clusterIPs[0]: Invalid value: \"None\": may not be set to 'None' for NodePort services",
  },
  {
    error: "other-ip-family",
    says: 'spec.clusterIPs[0]: Invalid value: "10.0.0.165": expected an IPv6 value as indicated by `ipFamilies[0]`',
  },
  // A second error follows from the immutable field.
  {
    error: "immutable-job-several",
    says: 'spec.podReplacementPolicy: Unsupported value: "TerminatingOrFailed": supported values: "Failed"; spec.podFailurePolicy: Invalid value: {"Rules":[]}: field is immutable',
  },
])("the recorded response $fixture is classified as immutable", ({ error: recorded, says }) => {
  const error = translate(readApiError(recorded), { isSecret: false });
  expect(`${error.code}: ${error.message}`).toBe(`immutable: X/ns/a: ${says}`);
});

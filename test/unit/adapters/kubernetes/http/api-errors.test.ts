import { describe, expect, test } from "vitest";
import { readApiError, translate } from "../../../../support/network/api-error-fixtures.ts";

const MODIFIED =
  "the object has been modified; please apply your changes to the latest version and try again";

describe("translateApiError", () => {
  test.each([
    // Concurrent writes.
    {
      error: "stale-resource-version",
      means: "conflict",
      says: `Operation cannot be fulfilled on configmaps "a": ${MODIFIED}`,
    },
    {
      error: "recreated-object",
      means: "conflict",
      says: `Operation cannot be fulfilled on configmaps "a": ${MODIFIED}`,
    },
    {
      error: "both-of-missing-object",
      means: "conflict",
      says: `Operation cannot be fulfilled on configmaps "missing": ${MODIFIED}`,
    },
    {
      error: "json-patch-race",
      means: "conflict",
      says: `Operation cannot be fulfilled on configmaps "a": ${MODIFIED}`,
    },
    {
      error: "json-patch-test",
      means: "conflict",
      says: "the server rejected our request due to an error in our request",
    },
    { error: "already-exists", means: "conflict", says: 'configmaps "a" already exists' },
    { error: "missing-object", means: "conflict", says: 'configmaps "none" not found' },
    {
      error: "other-field-manager",
      means: "conflict",
      says: 'Apply failed with 1 conflict: conflict with "lockstep": .data.a',
    },
    {
      error: "uid-of-missing-object",
      means: "conflict",
      says: 'Operation cannot be fulfilled on configmaps "missing": uid mismatch: the provided object specified uid a86c7cf5-b80d-47c5-bb82-83a9761a05e8, and no existing object was found',
    },
    {
      error: "other-uid",
      means: "conflict",
      says: 'metadata.uid: Invalid value: "11111111-2222-3333-4444-555555555555": field is immutable',
    },
    // The manifest is wrong.
    {
      error: "custom-rule-other-words",
      means: "invalid",
      says: "spec.d: Forbidden: nope",
    },
    {
      error: "unknown-field",
      means: "invalid",
      says: ".spec.replica: field not declared in schema",
    },
    {
      error: "unknown-field-create",
      means: "invalid",
      says: 'Deployment in version "v1" cannot be handled as a Deployment: strict decoding error: unknown field "spec.replica"',
    },
    {
      error: "custom-unknown-field",
      means: "invalid",
      says: ".spec.sizes: field not declared in schema",
    },
    {
      error: "several-faults",
      means: "invalid",
      says: ".data.a: expected string, got &value.valueUnstructured{Value:1}; .foo: field not declared in schema",
    },
    {
      error: "wrong-type",
      means: "invalid",
      says: ".spec.replicas: expected numeric (int or float), got string",
    },
    {
      error: "custom-wrong-type",
      means: "invalid",
      says: ".spec.version: expected string, got &value.valueUnstructured{Value:8}",
    },
    {
      error: "map-instead-of-list",
      means: "invalid",
      says: ".spec.template.spec.containers: expected list, got &{map[name:c]}",
    },
    {
      error: "duplicate-key",
      means: "invalid",
      says: '.spec.template.spec.containers[name="c"].env: duplicate entries for key [name="A"]',
    },
    {
      error: "bad-quantity",
      means: "invalid",
      says: "unable to convert unstructured object to apps/v1, Kind=Deployment: quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'",
    },
    {
      error: "negative-number",
      means: "invalid",
      says: "spec.minReadySeconds: Invalid value: -1: must be greater than or equal to 0",
    },
    {
      error: "custom-invalid",
      means: "invalid",
      says: "spec.count: Invalid value: -1: spec.count in body should be greater than or equal to 0",
    },
    {
      error: "invalid-selector",
      means: "invalid",
      says: 'spec.template.metadata.labels: Invalid value: {"app":"other"}: `selector` does not match template `labels`',
    },
    {
      error: "name-mismatch",
      means: "invalid",
      says: "the name of the object (good) does not match the name on the URL (bad)",
    },
    // Admission.
    {
      error: "webhook-denies",
      means: "invalid",
      says: 'admission webhook "deny.example.com" denied the request: images come from our registry only',
    },
    {
      error: "policy-denies",
      means: "invalid",
      says: "configmaps \"w\" is forbidden: ValidatingAdmissionPolicy 'refusals' with binding 'refusals' denied request: no downgrade below 8.0",
    },
    {
      error: "limit-range",
      means: "invalid",
      says: 'persistentvolumeclaims "data" is forbidden: maximum storage usage per PersistentVolumeClaim is 1Mi, but request is 1Gi',
    },
    {
      error: "webhook-unreachable",
      means: "webhook-failed",
      says: 'Internal error occurred: failed calling webhook "absent.example.com": failed to call webhook: Post "https://127.0.0.1:1/?timeout=2s": dial tcp 127.0.0.1:1: connect: connection refused',
    },
    // Permissions, limits and the state of the cluster.
    {
      error: "forbidden",
      means: "forbidden",
      says: 'configmaps "a" is forbidden: User "user-1" cannot patch resource "configmaps" in API group "" in the namespace "refusals"',
    },
    {
      error: "missing-service-account",
      means: "forbidden",
      says: 'pods "p" is forbidden: error looking up service account refusals/nobody: serviceaccount "nobody" not found',
    },
    {
      error: "quota",
      means: "quota",
      says: 'configmaps "one" is forbidden: exceeded quota: q, requested: configmaps=1, used: configmaps=1, limited: configmaps=1',
    },
    {
      error: "unauthorized",
      means: "unauthorized",
      says: "the API server rejected the credentials",
    },
    {
      error: "missing-namespace",
      means: "missing-namespace",
      says: 'namespaces "nowhere" not found',
    },
    {
      error: "namespace-terminating",
      means: "terminating",
      says: 'configmaps "one" is forbidden: unable to create new content in namespace refusals-gone because it is being terminated',
    },
    { error: "unknown-group", means: "unknown-kind", says: "404 page not found" },
    {
      error: "unknown-resource",
      means: "unknown-kind",
      says: "the server could not find the requested resource",
    },
    { error: "kind-not-ready", means: "throttled", says: "storage is (re)initializing" },
    {
      error: "request-too-large",
      means: "too-large",
      says: "Request entity too large: limit is 3145728",
    },
    {
      error: "config-map-too-long",
      means: "too-large",
      says: 'ConfigMap "big" is invalid: []: Too long: may not be more than 1048576 bytes',
    },
  ])(
    "the recorded response $fixture has the code $expectedCode",
    ({ error: recorded, means, says }) => {
      const error = translate(readApiError(recorded), { isSecret: false });
      expect(`${error.code}: ${error.message}`).toBe(`${means}: X/ns/a: ${says}`);
    },
  );

  test("a PodSecurity violation is invalid, not forbidden", () => {
    const error = translate(readApiError("pod-security"), { isSecret: false });
    expect(error.code).toBe("invalid");
    expect(error.message).toContain(
      'violates PodSecurity "restricted:latest": allowPrivilegeEscalation',
    );
  });

  // Admission can choose any status:
  // https://kubernetes.io/docs/reference/access-authn-authz/extensible-admission-controllers/#response
  test.each(
    ["webhook-denies", "policy-denies"].flatMap((error) =>
      [400, 401, 403, 404, 409, 410, 413, 422, 429, 500, 503].map((status) => ({
        error,
        status,
      })),
    ),
  )(
    "$fixture with status $status is invalid, and keeps its message",
    ({ error: recorded, status }) => {
      const denied = { ...readApiError(recorded), status, retryAfter: "1" };
      const error = translate(denied, { isSecret: false });
      expect(error.code).toBe("invalid");
      expect(error.message).toMatch(/denied (?:the )?request: (?:images|no downgrade)/);
    },
  );

  test("a value that contains the word immutable does not make the field immutable", () => {
    const message = 'Invalid value: "field is immutable: no": must be a valid label';
    const causes = [{ reason: "FieldValueInvalid", message, field: "metadata.labels" }];
    const body = { message: "is invalid", details: { causes } };
    expect(translate({ status: 422, retryAfter: undefined, body }, { isSecret: false }).code).toBe(
      "invalid",
    );
  });

  test("keeps the server's Retry-After", () => {
    const error = translate(readApiError("kind-not-ready"), { isSecret: false });
    expect([error.retry, error.retryAfterMs]).toEqual(["after-wait", 1_000]);
  });
});

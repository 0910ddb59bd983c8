import { describe, expect, test } from "vitest";
import { readApiError, translate } from "../../../../support/network/api-error-fixtures.ts";

// In the recorded responses, `refusals` is just the name of a namespace and of a policy.
const MODIFIED =
  "the object has been modified; please apply your changes to the latest version and try again";

describe("translateApiError", () => {
  test.each([
    // Conflicts with concurrent writes.
    {
      fixture: "stale-resource-version",
      expectedCode: "conflict",
      message: `Operation cannot be fulfilled on configmaps "a": ${MODIFIED}`,
    },
    {
      fixture: "recreated-object",
      expectedCode: "conflict",
      message: `Operation cannot be fulfilled on configmaps "a": ${MODIFIED}`,
    },
    {
      // The request has both preconditions: a uid and a resource version.
      fixture: "both-of-missing-object",
      expectedCode: "conflict",
      message: `Operation cannot be fulfilled on configmaps "missing": ${MODIFIED}`,
    },
    {
      fixture: "json-patch-race",
      expectedCode: "conflict",
      message: `Operation cannot be fulfilled on configmaps "a": ${MODIFIED}`,
    },
    {
      fixture: "json-patch-test",
      expectedCode: "conflict",
      message: "the server rejected our request due to an error in our request",
    },
    {
      fixture: "already-exists",
      expectedCode: "conflict",
      message: 'configmaps "a" already exists',
    },
    { fixture: "missing-object", expectedCode: "conflict", message: 'configmaps "none" not found' },
    {
      fixture: "other-field-manager",
      expectedCode: "conflict",
      message: 'Apply failed with 1 conflict: conflict with "lockstep": .data.a',
    },
    {
      fixture: "uid-of-missing-object",
      expectedCode: "conflict",
      message:
        'Operation cannot be fulfilled on configmaps "missing": uid mismatch: the provided object specified uid a86c7cf5-b80d-47c5-bb82-83a9761a05e8, and no existing object was found',
    },
    {
      fixture: "other-uid",
      expectedCode: "conflict",
      message:
        'metadata.uid: Invalid value: "11111111-2222-3333-4444-555555555555": field is immutable',
    },
    // The manifest is wrong.
    {
      // A CRD validation rule whose message does not mention immutability.
      fixture: "custom-rule-other-words",
      expectedCode: "invalid",
      message: "spec.d: Forbidden: nope",
    },
    {
      fixture: "unknown-field",
      expectedCode: "invalid",
      message: ".spec.replica: field not declared in schema",
    },
    {
      fixture: "unknown-field-create",
      expectedCode: "invalid",
      message:
        'Deployment in version "v1" cannot be handled as a Deployment: strict decoding error: unknown field "spec.replica"',
    },
    {
      fixture: "custom-unknown-field",
      expectedCode: "invalid",
      message: ".spec.sizes: field not declared in schema",
    },
    {
      fixture: "several-faults",
      expectedCode: "invalid",
      message:
        ".data.a: expected string, got &value.valueUnstructured{Value:1}; .foo: field not declared in schema",
    },
    {
      fixture: "wrong-type",
      expectedCode: "invalid",
      message: ".spec.replicas: expected numeric (int or float), got string",
    },
    {
      fixture: "custom-wrong-type",
      expectedCode: "invalid",
      message: ".spec.version: expected string, got &value.valueUnstructured{Value:8}",
    },
    {
      fixture: "map-instead-of-list",
      expectedCode: "invalid",
      message: ".spec.template.spec.containers: expected list, got &{map[name:c]}",
    },
    {
      fixture: "duplicate-key",
      expectedCode: "invalid",
      message: '.spec.template.spec.containers[name="c"].env: duplicate entries for key [name="A"]',
    },
    {
      fixture: "bad-quantity",
      expectedCode: "invalid",
      message:
        "unable to convert unstructured object to apps/v1, Kind=Deployment: quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'",
    },
    {
      fixture: "negative-number",
      expectedCode: "invalid",
      message: "spec.minReadySeconds: Invalid value: -1: must be greater than or equal to 0",
    },
    {
      fixture: "custom-invalid",
      expectedCode: "invalid",
      message:
        "spec.count: Invalid value: -1: spec.count in body should be greater than or equal to 0",
    },
    {
      fixture: "invalid-selector",
      expectedCode: "invalid",
      message:
        'spec.template.metadata.labels: Invalid value: {"app":"other"}: `selector` does not match template `labels`',
    },
    {
      fixture: "name-mismatch",
      expectedCode: "invalid",
      message: "the name of the object (good) does not match the name on the URL (bad)",
    },
    // Admission.
    {
      fixture: "webhook-denies",
      expectedCode: "invalid",
      message:
        'admission webhook "deny.example.com" denied the request: images come from our registry only',
    },
    {
      fixture: "policy-denies",
      expectedCode: "invalid",
      message:
        "configmaps \"w\" is forbidden: ValidatingAdmissionPolicy 'refusals' with binding 'refusals' denied request: no downgrade below 8.0",
    },
    {
      fixture: "limit-range",
      expectedCode: "invalid",
      message:
        'persistentvolumeclaims "data" is forbidden: maximum storage usage per PersistentVolumeClaim is 1Mi, but request is 1Gi',
    },
    {
      fixture: "webhook-unreachable",
      expectedCode: "webhook-failed",
      message:
        'Internal error occurred: failed calling webhook "absent.example.com": failed to call webhook: Post "https://127.0.0.1:1/?timeout=2s": dial tcp 127.0.0.1:1: connect: connection refused',
    },
    // Permissions, limits and the state of the cluster.
    {
      fixture: "forbidden",
      expectedCode: "forbidden",
      message:
        'configmaps "a" is forbidden: User "user-1" cannot patch resource "configmaps" in API group "" in the namespace "refusals"',
    },
    {
      fixture: "missing-service-account",
      expectedCode: "forbidden",
      message:
        'pods "p" is forbidden: error looking up service account refusals/nobody: serviceaccount "nobody" not found',
    },
    {
      fixture: "quota",
      expectedCode: "quota",
      message:
        'configmaps "one" is forbidden: exceeded quota: q, requested: configmaps=1, used: configmaps=1, limited: configmaps=1',
    },
    {
      fixture: "unauthorized",
      expectedCode: "unauthorized",
      message: "the API server rejected the credentials",
    },
    {
      fixture: "missing-namespace",
      expectedCode: "missing-namespace",
      message: 'namespaces "nowhere" not found',
    },
    {
      fixture: "namespace-terminating",
      expectedCode: "terminating",
      message:
        'configmaps "one" is forbidden: unable to create new content in namespace refusals-gone because it is being terminated',
    },
    { fixture: "unknown-group", expectedCode: "unknown-kind", message: "404 page not found" },
    {
      fixture: "unknown-resource",
      expectedCode: "unknown-kind",
      message: "the server could not find the requested resource",
    },
    {
      fixture: "kind-not-ready",
      expectedCode: "throttled",
      message: "storage is (re)initializing",
    },
    {
      fixture: "request-too-large",
      expectedCode: "too-large",
      message: "Request entity too large: limit is 3145728",
    },
    {
      fixture: "config-map-too-long",
      expectedCode: "too-large",
      message: 'ConfigMap "big" is invalid: []: Too long: may not be more than 1048576 bytes',
    },
  ])(
    "the recorded response $fixture has the code $expectedCode",
    ({ fixture, expectedCode, message }) => {
      const error = translate(readApiError(fixture), { isSecret: false });
      // `X/ns/a` is the id of the object in the request.
      expect(`${error.code}: ${error.message}`).toBe(`${expectedCode}: X/ns/a: ${message}`);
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
    ["webhook-denies", "policy-denies"].flatMap((fixture) =>
      [400, 401, 403, 404, 409, 410, 413, 422, 429, 500, 503].map((status) => ({
        fixture,
        status,
      })),
    ),
  )("$fixture with status $status is invalid, and keeps its message", ({ fixture, status }) => {
    const denial = { ...readApiError(fixture), status, retryAfter: "1" };
    const error = translate(denial, { isSecret: false });
    expect(error.code).toBe("invalid");
    expect(error.message).toMatch(/denied (?:the )?request: (?:images|no downgrade)/);
  });

  test("a value that contains the word immutable does not make the field immutable", () => {
    const message = 'Invalid value: "field is immutable: no": must be a valid label';
    const causes = [{ reason: "FieldValueInvalid", message, field: "metadata.labels" }];
    const body = { message: "is invalid", details: { causes } };
    expect(translate({ status: 422, retryAfter: undefined, body }, { isSecret: false }).code).toBe(
      "invalid",
    );
  });

  test.each([
    // Kubernetes 1.22 does not name the object.
    "failed to create typed patch object",
    "failed to convert new object to proper version",
    "failed to create typed patch object (/shop:reader; rbac.authorization.k8s.io/v1, Kind=ClusterRole)",
  ])("a schema error that starts with '%s' is invalid, not unreachable", (prefix) => {
    const body = { message: `${prefix}: .rule: field not declared in schema` };
    const error = translate({ status: 500, retryAfter: undefined, body }, { isSecret: false });
    expect(error.code).toBe("invalid");
    expect(error.message).toMatch(/^[^:]*: \.rule: field not declared in schema$/);
  });

  test("keeps the server's Retry-After", () => {
    const error = translate(readApiError("kind-not-ready"), { isSecret: false });
    expect([error.retry, error.retryAfterMs]).toEqual(["after-wait", 1_000]);
  });
});

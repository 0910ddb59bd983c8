import { describe, expect, test } from "vitest";
import {
  findUnmanagedPaths,
  type UnmanagedPathInputs,
} from "../../../../../src/core/drift/unmanaged/detection.ts";
import type { IgnoreRule } from "../../../../../src/core/drift/unmanaged/unmanaged-path.ts";
import { objectKey } from "../../../../../src/core/model/object/object-id.ts";
import { rawEntry, withManagedFields } from "../../../../support/ownership/managed-object.ts";
import { idFrom, yaml } from "../../../../support/plan/graph-builders.ts";

const ID = idFrom("Deployment.apps/shop/web");
const BODY = yaml("spec: {replicas: 2, args: [a]}");
const OWNERSHIP = { manager: "lockstep", renamedFrom: [], allow: [] };
const SCALE = { subresource: "scale" };

function rule(overrides: Partial<IgnoreRule>): IgnoreRule {
  return {
    kinds: [],
    names: [],
    path: "/spec/replicas",
    manager: undefined,
    untilMs: undefined,
    ...overrides,
  };
}

/**
 * Formats each unmanaged path as `kind path by cause`, then the rules inside atomic values. The
 * kind `pattern` may have wildcards, `path` is exact and includes its children, and `node-only`
 * excludes them. The current time is 100 ms.
 */
function unmanagedPathLines(
  inputs: Partial<UnmanagedPathInputs>,
  entries: readonly ReturnType<typeof rawEntry>[] = [],
): readonly string[] {
  const { paths, atomicAncestors } = findUnmanagedPaths(
    { id: ID, body: BODY, live: withManagedFields(BODY, entries) },
    { autoscalers: new Map(), autoscalerListErrors: new Map(), ignore: [], nowMs: 100, ...inputs },
  );
  return [
    ...paths.map(({ kind, path, by }) => `${kind} ${path} by ${by}`),
    ...atomicAncestors.map(
      ({ ignoredPath: path, ancestorPath }) => `${path} is inside the atomic ${ancestorPath}`,
    ),
  ];
}

const REPLICAS_IGNORED = ["pattern /spec/replicas by ignore"];
const REPLICAS_AUTOSCALED = ["path /spec/replicas by controller"];

describe("findUnmanagedPaths", () => {
  test.each([
    { what: "no kinds or names", overrides: {}, expected: REPLICAS_IGNORED },
    {
      what: "the object's kind",
      overrides: { kinds: ["Deployment.apps"] },
      expected: REPLICAS_IGNORED,
    },
    { what: "another kind", overrides: { kinds: ["StatefulSet.apps"] }, expected: [] },
    { what: "a name prefix", overrides: { names: ["db", "w*"] }, expected: REPLICAS_IGNORED },
    { what: "another name", overrides: { names: ["we"] }, expected: [] },
    { what: "an expiry in the future", overrides: { untilMs: 101 }, expected: REPLICAS_IGNORED },
    { what: "an expiry that has passed", overrides: { untilMs: 100 }, expected: [] },
  ])("an ignore rule with $what gives the unmanaged paths $expected", ({ overrides, expected }) => {
    expect(unmanagedPathLines({ ignore: [rule(overrides)] })).toEqual(expected);
  });

  test("an ignore rule with a manager covers that manager's leaf fields fully, and its list items without their children", () => {
    const toolEntry = rawEntry("tool", {
      "f:spec": { "f:items": { 'k:{"name":"a"}': { ".": {}, "f:name": {}, "f:value": {} } } },
    });
    const otherEntry = rawEntry("other", {
      "f:spec": { "f:items": { 'k:{"name":"b"}': { ".": {} } } },
    });
    const statusEntry = rawEntry(
      "tool",
      { "f:spec": { "f:items": {} } },
      { subresource: "status" },
    );
    const manager = { kind: "exact", text: "tool" } as const;
    const itemKind = "node-only";
    const ignore = [rule({ path: "/spec/items/*", manager })];
    expect(unmanagedPathLines({ ignore }, [toolEntry, otherEntry, statusEntry])).toEqual([
      `${itemKind} /spec/items/[name=a] by ignore`,
      "path /spec/items/[name=a]/name by ignore",
      "path /spec/items/[name=a]/value by ignore",
    ]);
  });

  test("a path inside an atomic value stays managed", () => {
    const lockstepEntry = rawEntry("lockstep/Apply", {
      "f:spec": { "f:args": {}, "f:replicas": {} },
    });
    expect(
      unmanagedPathLines({ ignore: [rule({ path: "/spec/args/0" }), rule({})] }, [lockstepEntry]),
    ).toEqual([...REPLICAS_IGNORED, "/spec/args/0 is inside the atomic /spec/args"]);
  });

  test.each([
    { manager: "kube-controller-manager", overrides: SCALE, expected: REPLICAS_AUTOSCALED },
    { manager: "keda", overrides: SCALE, expected: REPLICAS_AUTOSCALED },
    { manager: "kubectl", overrides: SCALE, expected: [] },
    { manager: "kube-controller-manager", overrides: {}, expected: [] },
  ])(
    "if autoscalers cannot be listed, a write by $manager makes these paths unmanaged: $expected",
    ({ manager, overrides, expected }) => {
      const autoscalerListErrors = new Map([["shop", ["HorizontalPodAutoscaler.autoscaling"]]]);
      const entry = rawEntry(manager, { "f:spec": { "f:replicas": {} } }, overrides);
      expect([
        unmanagedPathLines({ autoscalerListErrors, ownership: OWNERSHIP }, [entry]),
        unmanagedPathLines({}, [entry]),
      ]).toEqual([expected, []]);
    },
  );

  test("the replicas of an autoscaler's target are unmanaged", () => {
    const autoscaler = objectKey(idFrom("HorizontalPodAutoscaler.autoscaling/shop/web"));
    expect(unmanagedPathLines({ autoscalers: new Map([[objectKey(ID), [autoscaler]]]) })).toEqual(
      REPLICAS_AUTOSCALED,
    );
  });

  test.each([
    {
      annotation: "cert-manager.io/inject-ca-from",
      expected: ["pattern /webhooks/*/clientConfig/caBundle by controller"],
    },
    { annotation: "cert-manager.io/other", expected: [] },
  ])(
    "a webhook with the annotation $annotation has the unmanaged paths $expected",
    ({ annotation, expected }) => {
      const id = idFrom("MutatingWebhookConfiguration.admissionregistration.k8s.io/web");
      const body = yaml(`metadata: {annotations: {${annotation}: a/b}}`);
      const inputs = {
        autoscalers: new Map(),
        autoscalerListErrors: new Map(),
        ignore: [],
        nowMs: 0,
      };
      const { paths } = findUnmanagedPaths({ id, body, live: undefined }, inputs);
      expect(paths.map(({ kind, path, by }) => `${kind} ${path} by ${by}`)).toEqual(expected);
    },
  );
});

test("without a readable CRD, the scale entry shows which path an autoscaler sets", () => {
  const fieldsV1 = { "f:spec": { "f:count": {} } };
  const entry = { manager: "scaler", operation: "Update", subresource: "scale", fieldsV1 };
  const autoscalers = new Map([[objectKey(ID), ["HorizontalPodAutoscaler.autoscaling/shop/web"]]]);
  // `copied`: an apply repeats the live value instead of omitting the path.
  expect(unmanagedPathLines({ autoscalers }, [entry])).toEqual([
    "copied /spec/count by controller",
  ]);
});

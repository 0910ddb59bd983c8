import { describe, expect, test } from "vitest";
import {
  findUnmanagedPaths,
  type UnmanagedPathInputs,
} from "../../../../../src/core/drift/unmanaged/detection.ts";
import type { IgnoreRule } from "../../../../../src/core/drift/unmanaged/unmanaged-path.ts";
import { objectKey } from "../../../../../src/core/model/object/object-id.ts";
import { managed, rawEntry } from "../../../../support/ownership/managed-object.ts";
import { idFrom, yaml } from "../../../../support/plan/graph-builders.ts";

const ID = idFrom("Deployment.apps/shop/web");
const BODY = yaml("spec: {replicas: 2, args: [a]}");
const SCALE = { subresource: "scale" };

function rule(more: Partial<IgnoreRule>): IgnoreRule {
  return {
    kinds: [],
    names: [],
    path: "/spec/replicas",
    manager: undefined,
    untilMs: undefined,
    ...more,
  };
}

/**
 * Formats each unmanaged path as `kind path by cause`, and each rule that points into an atomic
 * value as `not rule in path`.
 */
function lines(
  inputs: Partial<UnmanagedPathInputs>,
  entries: readonly ReturnType<typeof rawEntry>[] = [],
): readonly string[] {
  const { paths, atomic } = findUnmanagedPaths(
    { id: ID, body: BODY, live: managed(BODY, entries) },
    { autoscalers: new Map(), listFailed: new Map(), ignore: [], nowMs: 100, ...inputs },
  );
  return [
    ...paths.map(({ kind, path, by }) => `${kind} ${path} by ${by}`),
    ...atomic.map(({ rule: path, location: place }) => `not ${path} in ${place}`),
  ];
}

const REPLICAS = ["pattern /spec/replicas by ignore"];
const SCALED = ["path /spec/replicas by controller"];

describe("findUnmanagedPaths", () => {
  test.each([
    { what: "every kind and name", more: {}, is: REPLICAS },
    { what: "its kind", more: { kinds: ["Deployment.apps"] }, is: REPLICAS },
    { what: "another kind", more: { kinds: ["StatefulSet.apps"] }, is: [] },
    { what: "a name prefix", more: { names: ["db", "w*"] }, is: REPLICAS },
    { what: "another name", more: { names: ["we"] }, is: [] },
    { what: "an expiry in the future", more: { untilMs: 101 }, is: REPLICAS },
    { what: "an expiry that has passed", more: { untilMs: 100 }, is: [] },
  ])("an ignore rule for $what", ({ more, is }) => {
    expect(lines({ ignore: [rule(more)] })).toEqual(is);
  });

  test("a rule with a manager covers its leaves with everything below them, and its items without their children", () => {
    const tool = rawEntry("tool", {
      "f:spec": { "f:items": { 'k:{"name":"a"}': { ".": {}, "f:name": {}, "f:value": {} } } },
    });
    const other = rawEntry("other", { "f:spec": { "f:items": { 'k:{"name":"b"}': { ".": {} } } } });
    const status = rawEntry("tool", { "f:spec": { "f:items": {} } }, { subresource: "status" });
    const manager = { kind: "exact", text: "tool" } as const;
    const ignore = [rule({ path: "/spec/items/*", manager })];
    expect(lines({ ignore }, [tool, other, status])).toEqual([
      "member /spec/items/[name=a] by ignore",
      "path /spec/items/[name=a]/name by ignore",
      "path /spec/items/[name=a]/value by ignore",
    ]);
  });

  test("a path inside an atomic value stays managed", () => {
    const own = rawEntry("lockstep/Apply", { "f:spec": { "f:args": {}, "f:replicas": {} } });
    expect(lines({ ignore: [rule({ path: "/spec/args/0" }), rule({})] }, [own])).toEqual([
      ...REPLICAS,
      "not /spec/args/0 in /spec/args",
    ]);
  });

  test.each([
    { who: "kube-controller-manager", more: SCALE, is: SCALED },
    { who: "kubectl", more: SCALE, is: [] },
    { who: "kube-controller-manager", more: {}, is: [] },
  ])(
    "if autoscalers cannot be listed, a write by $manager makes these paths unmanaged: $expected",
    ({ who, more, is }) => {
      const unlisted = new Map([["shop", "forbidden"]]);
      const entry = rawEntry(who, { "f:spec": { "f:replicas": {} } }, more);
      expect([lines({ listFailed: unlisted }, [entry]), lines({}, [entry])]).toEqual([is, []]);
    },
  );

  test("the replicas of an autoscaler's target are unmanaged", () => {
    const holder = objectKey(idFrom("HorizontalPodAutoscaler.autoscaling/shop/web"));
    expect(lines({ autoscalers: new Map([[objectKey(ID), [holder]]]) })).toEqual(SCALED);
  });

  test.each([
    {
      asks: "cert-manager.io/inject-ca-from",
      is: ["pattern /webhooks/*/clientConfig/caBundle by controller"],
    },
    { asks: "cert-manager.io/other", is: [] },
  ])(
    "whether the CA bundle is unmanaged on a webhook with the annotation $annotation",
    ({ asks, is }) => {
      const id = idFrom("MutatingWebhookConfiguration.admissionregistration.k8s.io/web");
      const body = yaml(`metadata: {annotations: {${asks}: a/b}}`);
      const inputs = { autoscalers: new Map(), listFailed: new Map(), ignore: [], nowMs: 0 };
      const { paths } = findUnmanagedPaths({ id, body, live: undefined }, inputs);
      expect(paths.map(({ kind, path, by }) => `${kind} ${path} by ${by}`)).toEqual(is);
    },
  );
});

test("without a readable CRD, the scale entry shows which path an autoscaler sets", () => {
  const fieldsV1 = { "f:spec": { "f:count": {} } };
  const entry = { manager: "scaler", operation: "Update", subresource: "scale", fieldsV1 };
  const autoscalers = new Map([[objectKey(ID), ["HorizontalPodAutoscaler.autoscaling/shop/web"]]]);
  expect(lines({ autoscalers }, [entry])).toEqual(["copied /spec/count by controller"]);
});

import { describe, expect, test } from "vitest";
import type { ScopeOf } from "../../../../src/core/manifests/manifest.ts";
import { assembleManifests } from "../../../../src/core/manifests/parsing/assembly.ts";
import { parseFile } from "../../../../src/core/manifests/parsing/file.ts";
import { objectKey, parseObjectId } from "../../../../src/core/model/object/object-id.ts";

function scopeFromDiscovery({ kind }: { readonly kind: string }): ReturnType<ScopeOf> {
  return kind === "Discovered" ? "cluster" : undefined;
}

function assemble(...texts: readonly string[]): ReturnType<typeof assembleManifests> {
  const manifests = texts.flatMap((text, index) => {
    const parsed = parseFile({ path: `f${String(index)}.yaml`, text });
    return parsed.ok ? parsed.value.manifests : [];
  });
  expect(manifests).not.toHaveLength(0);
  const stateConfigMapId = parseObjectId("ConfigMap/agent/parent");
  return assembleManifests(manifests, {
    defaultNamespace: "shop",
    scopeOf: scopeFromDiscovery,
    ownObjects: new Set(stateConfigMapId === undefined ? [] : [objectKey(stateConfigMapId)]),
  });
}

function assembleAndFormat(...texts: readonly string[]): readonly string[] {
  const result = assemble(...texts);
  if (!result.ok) return result.problems.map(({ where, what }) => `${where} ${what}`);
  return [
    ...result.value.manifests.map(
      ({ id, body }) => `${objectKey(id)} ${JSON.stringify(body["metadata"])}`,
    ),
    ...result.value.warnings.map(({ where, what }) => `warning ${where} ${what}`),
  ];
}

function object(kind: string, metadata: string, otherFields = ""): string {
  return `{apiVersion: v1, kind: ${kind}, metadata: {${metadata}}${otherFields}}`;
}

function deployment(podSpec: string): string {
  return `{apiVersion: apps/v1, kind: Deployment, metadata: {name: d}, spec: {template: {spec: ${podSpec}}}}`;
}

describe("assembleManifests, namespaces", () => {
  test.each([
    [
      "the namespace defaults to the stack's",
      object("ConfigMap", "name: a"),
      ['ConfigMap/shop/a {"name":"a","namespace":"shop"}'],
    ],
    [
      "an explicit namespace is kept",
      object("ConfigMap", "name: a, namespace: b"),
      ['ConfigMap/b/a {"name":"a","namespace":"b"}'],
    ],
    [
      "null counts as unset",
      object("ConfigMap", "name: a, namespace: null"),
      ['ConfigMap/shop/a {"name":"a","namespace":"shop"}'],
    ],
    [
      "a cluster-scoped kind gets no namespace",
      object("Namespace", "name: a"),
      ['Namespace/a {"name":"a"}'],
    ],
    [
      "a null namespace is removed from a cluster-scoped kind",
      object("Namespace", "name: a, namespace: null"),
      ['Namespace/a {"name":"a"}'],
    ],
    [
      "a namespace on a cluster-scoped kind gives a warning",
      object("Namespace", "name: a, namespace: b"),
      [
        'Namespace/a {"name":"a"}',
        'warning f0.yaml:1:1 Namespace/a is cluster-scoped; namespace "b" is ignored',
      ],
    ],
    [
      "the scope comes from discovery",
      object("Discovered", "name: a"),
      ['Discovered/a {"name":"a"}'],
    ],
    [
      "an unknown kind counts as namespaced",
      object("Unknown", "name: a"),
      ['Unknown/shop/a {"name":"a","namespace":"shop"}'],
    ],
  ])("%s", (_, text, expected) => {
    expect(assembleAndFormat(text)).toEqual(expected);
  });

  test("a CRD in any file sets the scope of its kind", () => {
    const crd =
      "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: things.x.io}, spec: {group: x.io, scope: Cluster, names: {kind: Thing}}}";
    const thing = "{apiVersion: x.io/v1, kind: Thing, metadata: {name: t}}";
    expect(assembleAndFormat(thing, crd)).toEqual([
      'CustomResourceDefinition.apiextensions.k8s.io/things.x.io {"name":"things.x.io"}',
      'Thing.x.io/t {"name":"t"}',
    ]);
  });
});

describe("assembleManifests, errors", () => {
  test.each([
    [
      "two manifests for one object",
      [object("A", "name: a"), object("A", "name: a, namespace: shop")],
      ["f1.yaml:1:1 A/shop/a is already defined at f0.yaml:1:1"],
    ],
    [
      "two manifests for one object, at different API versions",
      [
        "{apiVersion: x/v1, kind: A, metadata: {name: a}}",
        "{apiVersion: x/v2, kind: A, metadata: {name: a}}",
      ],
      ["f1.yaml:1:1 A.x/shop/a is already defined at f0.yaml:1:1"],
    ],
    [
      "the reserved ApplySet label",
      [object("A", "name: a, labels: {applyset.kubernetes.io/part-of: x}")],
      ["f0.yaml:1:1 A/shop/a: label applyset.kubernetes.io/part-of is reserved for Lockstep"],
    ],
    [
      "the reserved stack label",
      [object("A", "name: a, labels: {lockstep.dev/stack: x}")],
      ["f0.yaml:1:1 A/shop/a: label lockstep.dev/stack is reserved for Lockstep"],
    ],
    [
      "the reserved revision annotation",
      [object("A", "name: a, annotations: {lockstep.dev/revision: x}")],
      ["f0.yaml:1:1 A/shop/a: annotation lockstep.dev/revision is reserved for Lockstep"],
    ],
    [
      "the agent's state ConfigMap",
      [object("ConfigMap", "name: parent, namespace: agent")],
      ["f0.yaml:1:1 ConfigMap/agent/parent: this ConfigMap is reserved for Lockstep's own state"],
    ],
  ])("%s", (_, texts, expected) => {
    expect(assembleAndFormat(...texts)).toEqual(expected);
  });

  test.each([
    [
      "{containers: [{name: c, env: [{name: A}, {name: B}, {name: A, value: $(A)}]}]}",
      'spec.template.spec.containers[0].env: two items named "A"',
    ],
    ["{containers: [{name: c}, {name: c}]}", 'spec.template.spec.containers: two items named "c"'],
    [
      "{initContainers: [{name: c, volumeMounts: [{mountPath: /x, name: a}, {mountPath: /x, name: b}]}]}",
      'spec.template.spec.initContainers[0].volumeMounts: two items with mountPath "/x"',
    ],
    [
      "{containers: [{name: c, ports: [{containerPort: 80, name: a}, {containerPort: 80, protocol: TCP, name: b}]}]}",
      'spec.template.spec.containers[0].ports: two items with containerPort 80, protocol "TCP"',
    ],
    [
      "{volumes: [{name: v}, {name: v, emptyDir: {}}]}",
      'spec.template.spec.volumes: two items named "v"',
    ],
  ])("the pod spec %s gives the error %s", (podSpec, expected) => {
    expect(assembleAndFormat(deployment(podSpec))).toEqual([
      `f0.yaml:1:1 Deployment.apps/shop/d: ${expected}`,
    ]);
  });

  test.each([
    [
      "the same port of two protocols",
      "{containers: [{name: c, ports: [{containerPort: 53}, {containerPort: 53, protocol: UDP}]}]}",
    ],
    ["items without their key", "{containers: [{image: a}, {image: a}]}"],
    ["a list field of another type", "{containers: {name: c}, volumes: [1, 1]}"],
  ])("accepts %s", (_, podSpec) => {
    expect(assembleAndFormat(deployment(podSpec))).toEqual([
      'Deployment.apps/shop/d {"name":"d","namespace":"shop"}',
    ]);
  });

  test.each([
    [
      "kind: Service, apiVersion: v1",
      "{ports: [{port: 80}, {port: 80, name: b}]}",
      'Service/shop/x: spec.ports: two items with port 80, protocol "TCP"',
    ],
    [
      "kind: CronJob, apiVersion: batch/v1",
      "{jobTemplate: {spec: {template: {spec: {volumes: [{name: v}, {name: v, emptyDir: {}}]}}}}}",
      'CronJob.batch/shop/x: spec.jobTemplate.spec.template.spec.volumes: two items named "v"',
    ],
    [
      "kind: Pod, apiVersion: v1",
      "{volumes: [{name: v}, {name: v, emptyDir: {}}]}",
      'Pod/shop/x: spec.volumes: two items named "v"',
    ],
  ])("duplicate list items are an error for %s", (type, spec, expected) => {
    expect(assembleAndFormat(`{${type}, metadata: {name: x}, spec: ${spec}}`)).toEqual([
      `f0.yaml:1:1 ${expected}`,
    ]);
  });

  test("more than 100,000 objects are rejected", () => {
    const result = assemble(object("A", "name: a"));
    const [manifest] = result.ok ? result.value.manifests : [];
    const many = Array.from({ length: 100_001 }, () => manifest).filter(
      (each) => each !== undefined,
    );
    const largeResult = assembleManifests(many, {
      defaultNamespace: "x",
      scopeOf: scopeFromDiscovery,
      ownObjects: new Set(),
    });
    expect(largeResult).toEqual({
      ok: false,
      problems: [
        {
          where: ".",
          what: "the revision has more than 100000 objects",
          expected: "at most 100000 objects in a stack",
        },
      ],
      readableManifests: [],
    });
  });
});

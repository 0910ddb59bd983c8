import * as fc from "fast-check";
import type { Json, JsonObject } from "../../../../src/core/model/object/json.ts";
import {
  listOf,
  mapOf,
  metadataArbitrary,
  omitUndefined,
  optional,
  orNull,
  rarely,
  VALUE,
} from "./field-arbitraries.ts";
import type { KindContent } from "./kind-content.ts";
import { deployment, identityOf, pod, workload } from "./objects.ts";

const CONTAINERS_POINTER = "/spec/template/spec/containers";

/**
 * Random Deployments of one to three containers, with environment variables, arguments, ports and
 * volumes.
 */
export const DEPLOYMENTS: KindContent = {
  title: "Deployments",
  content: workloads(({ containers, metadata, pod: podSpec, ...spec }) =>
    deployment(containers, { metadata, pod: podSpec, spec }),
  ),
  status: statuses(deployment(), ["Available", "Progressing"]),
  pointers: [
    "/spec/replicas",
    `${CONTAINERS_POINTER}/0/env`,
    `${CONTAINERS_POINTER}/0/env/0`,
    `${CONTAINERS_POINTER}/0/env/0/value`,
    `${CONTAINERS_POINTER}/0/env/-`,
    `${CONTAINERS_POINTER}/1`,
    `${CONTAINERS_POINTER}/0/args/0`,
  ],
  values: [1, "x", { name: "A", value: "3" }, [{ name: "B" }], []],
  hasScale: true,
};

export const STATEFUL_SETS: KindContent = {
  title: "StatefulSets",
  content: workloads(({ containers, metadata, pod: podSpec, ...spec }) => {
    const base = deployment(containers, { pod: podSpec, metadata });
    return {
      ...workload("StatefulSet", { ...spec, ...pickTemplate(base) }),
      ...pickMetadata(base),
    };
  }),
  status: statuses(workload("StatefulSet"), ["Foo", "Bar"]),
  pointers: [
    "/spec/replicas",
    "/spec/serviceName",
    `${CONTAINERS_POINTER}/0/env/0`,
    `${CONTAINERS_POINTER}/-`,
  ],
  values: [2, "x", { name: "A", value: "3" }, { name: "d", image: "d:1" }],
  hasScale: true,
};

/** Random Pods. They vary little, because most of a pod is immutable. */
export const PODS: KindContent = {
  title: "Pods",
  content: fc
    .record({
      metadata: metadataArbitrary(),
      containers: listOf(["a"], container),
      activeDeadlineSeconds: rarely(fc.constantFrom(10, 20)),
    })
    .map(({ metadata, containers, ...spec }) => ({
      ...pod(containers, omitUndefined(spec)),
      metadata: { name: "x", ...metadata },
    })),
  status: fc
    .record({
      phase: optional(fc.constantFrom("Pending", "Running")),
      conditions: optional(listOf(["Ready", "Initialized"], podCondition)),
      podIPs: rarely(fc.constantFrom<Json[]>([{ ip: "10.0.0.1" }], [{ ip: "10.0.0.2" }])),
    })
    .map((status) => identityOf(pod([]), { status: omitUndefined(status) })),
  pointers: ["/spec/containers/0/image", "/metadata/labels", "/metadata/labels/a"],
  values: ["i:3", "1", {}],
  hasScale: false,
};

interface WorkloadParts {
  readonly metadata: JsonObject;
  readonly containers: readonly JsonObject[];
  readonly pod: JsonObject;
  readonly replicas?: number | null;
  readonly minReadySeconds?: number;
}

function workloads(build: (parts: WorkloadParts) => JsonObject): fc.Arbitrary<JsonObject> {
  return fc
    .record({
      metadata: metadataArbitrary(),
      containers: listOf(["a", "b", "c"], container),
      pod: fc
        .record({
          volumes: rarely(listOf(["v", "w"], volume)),
          tolerations: rarely(fc.constantFrom<Json[]>([{ key: "a" }], [{ key: "a" }, {}])),
          nodeSelector: rarely(mapOf("a", "b")),
        })
        .map(omitUndefined),
      spec: fc
        .record({
          replicas: optional(orNull(fc.constantFrom(1, 2))),
          minReadySeconds: rarely(fc.constantFrom(0, 5)),
        })
        .map(omitUndefined),
    })
    .map(({ spec, ...parts }) => build({ ...parts, ...spec }));
}

function pickTemplate(object: JsonObject): JsonObject {
  const { spec } = object;
  return spec === null || typeof spec !== "object" || !("template" in spec)
    ? {}
    : { template: spec["template"] };
}

function pickMetadata({ metadata = {} }: JsonObject): JsonObject {
  return { metadata };
}

function container(name: string): fc.Arbitrary<JsonObject> {
  return fc
    .record({
      name: fc.constant(name),
      image: fc.constantFrom("i:1", "i:2"),
      env: optional(orNull(environment())),
      args: optional(fc.constantFrom<Json[]>(["x"], ["y"], ["x", "y"], [])),
      ports: rarely(listOf(["80", "81"], (port) => fc.constant({ containerPort: Number(port) }))),
      resources: rarely(fc.constantFrom<Json>({ limits: { cpu: "1000m" } }, {}, null)),
    })
    .map(omitUndefined);
}

/**
 * A random `env` list. It sometimes has a duplicate name, which an update accepts and an apply rejects.
 */
function environment(): fc.Arbitrary<Json[]> {
  const list = listOf(["A", "B", "C"], (name) =>
    fc.oneof(
      VALUE.map((value) => ({ name, value })),
      fc.constant({ name }),
      fc.constant({ name, valueFrom: { fieldRef: { fieldPath: "metadata.name" } } }),
    ),
  );
  return fc.oneof(
    { weight: 8, arbitrary: list },
    { weight: 1, arbitrary: list.map((items) => [...items, { name: "A", value: "1" }]) },
  );
}

function volume(name: string): fc.Arbitrary<JsonObject> {
  return fc.constantFrom<JsonObject>(
    { name, emptyDir: {} },
    { name, configMap: { name: "x" } },
    { name },
  );
}

function statuses(object: JsonObject, conditionTypes: readonly string[]): fc.Arbitrary<JsonObject> {
  return fc
    .record({
      replicas: fc.constantFrom(0, 1, 2),
      readyReplicas: optional(fc.constantFrom(0, 1)),
      observedGeneration: rarely(fc.constantFrom(1, 2)),
      conditions: optional(listOf(conditionTypes, condition)),
    })
    .map((status) => identityOf(object, { status: omitUndefined(status) }));
}

function condition(type: string): fc.Arbitrary<JsonObject> {
  return fc
    .record({ status: fc.constantFrom("True", "False"), reason: optional(fc.constant("R")) })
    .map((extraFields) => ({ type, ...omitUndefined(extraFields) }));
}

function podCondition(type: string): fc.Arbitrary<JsonObject> {
  return fc.constantFrom("True", "False").map((status) => ({ type, status }));
}

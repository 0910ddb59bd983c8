import { describe, expect, test } from "vitest";
import {
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../../src/core/model/object/json.ts";
import { decodeObject } from "../../../src/schema/decoding/object-decoder.ts";
import { loadKubernetesTypes } from "../../../src/schema/kubernetes-types.ts";
import { createSchema, type Schema } from "../../../src/schema/schema.ts";

// The expected messages were recorded from kube-apiserver 1.34.4, for dry-run creates with these bodies.

function schemaOf(apiVersion: string, kind: string): Schema {
  const [version = "", group = ""] = apiVersion.split("/").toReversed();
  return loadKubernetesTypes().ofKind({ group, version, kind }) ?? createSchema({ type: "any" });
}

/** A Deployment with these values at their slash-separated paths, such as `spec/replicas`. */
function deployment(fields: { readonly [path: string]: Json }): JsonObject {
  const body: JsonObject = { apiVersion: "apps/v1", kind: "Deployment" };
  return Object.entries(fields).reduce(
    (object, [path, value]) => withValueAt(object, path.split("/"), value),
    body,
  );
}

function withValueAt(object: JsonObject, path: readonly string[], value: Json): JsonObject {
  const [key = "", ...rest] = path;
  const inner = object[key];
  if (rest.length === 0) return { ...object, [key]: value };
  return { ...object, [key]: withValueAt(isJsonObject(inner) ? inner : {}, rest, value) };
}

const POD_SPEC = "spec/template/spec";

describe("a value of a wrong type", () => {
  test.each([
    {
      at: "spec/replicas",
      value: "3",
      message: "string into Go struct field DeploymentSpec.spec.replicas of type int32",
    },
    {
      at: "spec/replicas",
      value: 1.5,
      message: "number 1.5 into Go struct field DeploymentSpec.spec.replicas of type int32",
    },
    {
      at: "spec/replicas",
      value: 3_000_000_000,
      message: "number 3000000000 into Go struct field DeploymentSpec.spec.replicas of type int32",
    },
    {
      at: "spec/replicas",
      value: [],
      message: "array into Go struct field DeploymentSpec.spec.replicas of type int32",
    },
    {
      at: `${POD_SPEC}/containers`,
      value: [{ name: 5 }],
      message:
        "number into Go struct field Container.spec.template.spec.containers.name of type string",
    },
    {
      at: `${POD_SPEC}/containers`,
      value: {},
      message:
        "object into Go struct field PodSpec.spec.template.spec.containers of type []v1.Container",
    },
    {
      at: `${POD_SPEC}/containers`,
      value: [[]],
      message:
        "array into Go struct field PodSpec.spec.template.spec.containers of type v1.Container",
    },
    {
      at: `${POD_SPEC}/restartPolicy`,
      value: 5,
      message:
        "number into Go struct field PodSpec.spec.template.spec.restartPolicy of type v1.RestartPolicy",
    },
    {
      at: `${POD_SPEC}/containers`,
      value: [{ command: [1] }],
      message:
        "number into Go struct field Container.spec.template.spec.containers.command of type string",
    },
    {
      at: `${POD_SPEC}/containers`,
      value: [{ stdin: "true" }],
      message:
        "string into Go struct field Container.spec.template.spec.containers.stdin of type bool",
    },
    {
      at: `${POD_SPEC}/overhead`,
      value: [],
      message:
        "array into Go struct field PodSpec.spec.template.spec.overhead of type v1.ResourceList",
    },
    {
      at: "metadata/labels",
      value: { a: 5 },
      message: "number into Go struct field ObjectMeta.metadata.labels of type string",
    },
    {
      at: "metadata/uid",
      value: 5,
      message: "number into Go struct field ObjectMeta.metadata.uid of type types.UID",
    },
    {
      at: "metadata",
      value: 5,
      message: "number into Go struct field Deployment.metadata of type v1.ObjectMeta",
    },
    {
      at: "metadata/creationTimestamp",
      value: 5,
      message: "number into Go struct field ObjectMeta.metadata.creationTimestamp of type string",
    },
    {
      at: `${POD_SPEC}/containers`,
      value: [{ livenessProbe: { httpGet: { port: true } } }],
      message:
        "bool into Go struct field HTTPGetAction.spec.template.spec.containers.livenessProbe.httpGet.port of type int32",
    },
  ])("$value at $at is rejected with: $message", ({ at, value, message }) => {
    const { decodeError } = decodeObject(
      deployment({ [at]: value }),
      schemaOf("apps/v1", "Deployment"),
    );
    expect(decodeError).toBe(`json: cannot unmarshal ${message}`);
  });

  test("an error that aborts decoding is reported instead of earlier type errors", () => {
    const body = deployment({
      "spec/replicas": "x",
      "spec/paused": "y",
      "metadata/creationTimestamp": "yesterday",
    });
    expect(decodeObject(body, schemaOf("apps/v1", "Deployment")).decodeError).toBe(
      'parsing time "yesterday" as "2006-01-02T15:04:05Z07:00": cannot parse "yesterday" as "2006"',
    );
  });

  test.each([
    { at: "spec/replicas", value: "x", message: "unrecognized type: int32" },
    { at: "spec/replicas", value: 1.5, message: "cannot convert float64 to int32" },
    { at: `${POD_SPEC}/containers`, value: 5, message: "cannot restore slice from int64" },
    { at: "spec", value: 5, message: "cannot restore struct from: int64" },
    { at: "metadata/labels", value: 5, message: "cannot restore map from int64" },
    { at: "metadata/labels", value: { a: { b: "c" } }, message: "unrecognized type: string" },
    { at: "metadata/labels", value: { a: 5 }, message: "cannot convert int64 to string" },
    {
      at: "spec/strategy",
      value: { rollingUpdate: { maxSurge: true } },
      message: "json: cannot unmarshal bool into Go value of type int32",
    },
  ])(
    "after a strategic merge patch, $value at $at is rejected with: $message",
    ({ at, value, message }) => {
      const { patchDecodeError } = decodeObject(
        deployment({ [at]: value }),
        schemaOf("apps/v1", "Deployment"),
      );
      expect(patchDecodeError).toBe(message);
    },
  );
});

test("unknown fields are dropped, and up to 100 are reported in document order", () => {
  const body = deployment({
    "spec/foo": 1,
    [`${POD_SPEC}/containers`]: [{ name: "c", Image: "x", ports: [{ containerPort: 1, b: 1 }] }],
    foo: 1,
  });
  const schema = schemaOf("apps/v1", "Deployment");
  const { object, unknownFields } = decodeObject(body, schema);
  expect(unknownFields.join(" ")).toBe(
    "spec.foo spec.template.spec.containers[0].Image spec.template.spec.containers[0].ports[0].b foo",
  );
  expect(decodeObject(object, schema).unknownFields).toEqual([]);
  const many = Object.fromEntries(Array.from({ length: 120 }, (_, index) => [`x${index}`, 1]));
  expect(decodeObject(deployment({ spec: many }), schema).unknownFields).toHaveLength(100);
});

/** A CRD whose schema has one field, with this value of `items` and these other keywords. */
function crd(items: Json, keywords: JsonObject = {}): JsonObject {
  const openAPIV3Schema = { properties: { a: { items, ...keywords } } };
  return { spec: { versions: [{ schema: { openAPIV3Schema } }] } };
}

describe("a schema in a CRD", () => {
  const schema = schemaOf("apiextensions.k8s.io/v1", "CustomResourceDefinition");

  test("`items` is decoded as a schema, and its unknown fields are dropped silently", () => {
    const { object, unknownFields } = decodeObject(crd({ type: "string", foo: 1 }), schema);
    expect(unknownFields).toEqual([]);
    expect(JSON.stringify(object)).toContain('{"items":{"type":"string"}}');
  });

  test("a type error inside `items` is reported at `items`", () => {
    expect(decodeObject(crd({ type: 5 }), schema).decodeError).toBe(
      "json: cannot unmarshal number into Go struct field JSONSchemaProps.spec.versions.schema.openAPIV3Schema.properties.items of type string",
    );
    expect(decodeObject(crd(null, { additionalProperties: 5 }), schema).decodeError).toBe(
      "boolean or JSON schema expected",
    );
  });
});

test("decoding is idempotent", () => {
  const schema = schemaOf("apps/v1", "Deployment");
  const once = decodeObject(deployment({ [`${POD_SPEC}/containers`]: [{}] }), schema).object;
  expect(decodeObject(once, schema).object).toEqual(once);
});

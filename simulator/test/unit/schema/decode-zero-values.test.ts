import { describe, expect, test } from "vitest";
import { decodeObject } from "../../../src/schema/decoding/object-decoder.ts";
import { loadKubernetesTypes } from "../../../src/schema/kubernetes-types.ts";
import { createSchema, type Schema } from "../../../src/schema/schema.ts";

// The expected values were recorded from kube-apiserver 1.34.4. Random zero values in 30 kinds also gave
// the same results on both servers.

function schemaOf(apiVersion: string, kind: string): Schema {
  const [version = "", group = ""] = apiVersion.split("/").toReversed();
  return loadKubernetesTypes().ofKind({ group, version, kind }) ?? createSchema({ type: "any" });
}

describe("zero values of a Go struct", () => {
  test.each([
    {
      apiKind: "v1 ConfigMap",
      sent: { metadata: { name: "a", labels: {}, finalizers: [] }, data: {}, immutable: false },
      decoded: { metadata: { name: "a" }, immutable: false },
    },
    {
      apiKind: "v1 ConfigMap",
      sent: { data: { a: null, b: "" }, binaryData: { c: null } },
      decoded: { metadata: {}, data: { a: "", b: "" }, binaryData: { c: "" } },
    },
    {
      apiKind: "rbac.authorization.k8s.io/v1 Role",
      sent: { rules: [] },
      decoded: { metadata: {}, rules: null },
    },
    {
      apiKind: "v1 Event",
      sent: { involvedObject: { namespace: "x" } },
      decoded: {
        metadata: {},
        involvedObject: { namespace: "x" },
        source: {},
        firstTimestamp: null,
        lastTimestamp: null,
        eventTime: null,
        reportingComponent: "",
        reportingInstance: "",
      },
    },
    {
      apiKind: "v1 Pod",
      sent: { spec: { containers: [{ command: [null] }], volumes: [{ emptyDir: {} }] } },
      decoded: {
        metadata: {},
        spec: {
          containers: [{ name: "", command: [""], resources: {} }],
          volumes: [{ name: "", emptyDir: {} }],
        },
        status: {},
      },
    },
    {
      apiKind: "v1 Service",
      sent: { spec: { ports: [{ name: "" }] } },
      decoded: {
        metadata: {},
        spec: { ports: [{ port: 0, targetPort: 0 }] },
        status: { loadBalancer: {} },
      },
    },
  ])("a $apiKind sent as $sent is decoded as on the real server", ({ apiKind, sent, decoded }) => {
    const [apiVersion = "", kind = ""] = apiKind.split(" ");
    expect(decodeObject(sent, schemaOf(apiVersion, kind)).object).toEqual(decoded);
  });
});

test("quantities, times and bytes are normalized", () => {
  const secret = decodeObject(
    { data: { a: "YR==", b: "YQ==\n", c: [97, 98] } },
    schemaOf("v1", "Secret"),
  );
  expect(secret.object["data"]).toEqual({ a: "YQ==", b: "YQ==", c: "YWI=" });
  const quota = decodeObject(
    { spec: { hard: { a: "1000m", b: 0.5, c: "1024Mi", d: null } } },
    schemaOf("v1", "ResourceQuota"),
  );
  expect(quota.object["spec"]).toEqual({ hard: { a: "1", b: "500m", c: "1Gi", d: "0" } });
  const event = decodeObject(
    { firstTimestamp: "2020-01-01T00:00:00.5+02:00" },
    schemaOf("v1", "Event"),
  );
  expect(event.object["firstTimestamp"]).toBe("2019-12-31T22:00:00Z");
});

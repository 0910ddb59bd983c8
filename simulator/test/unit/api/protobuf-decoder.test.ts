import { expect, test } from "vitest";
import {
  canonicalText,
  isJsonObject,
  type JsonObject,
} from "../../../../src/core/model/object/json.ts";
import { proto } from "../../../src/api/discovery/open-api-protobuf.ts";
import { ProtobufDecoder } from "../../../src/api/protobuf/protobuf-decoder.ts";
import { loadKubernetesTypes } from "../../../src/schema/kubernetes-types.ts";

const decoder = new ProtobufDecoder(loadKubernetesTypes());

// Columns: the arguments of `kubectl create`, the body that kubectl 1.33 sends (in base64), and the
// decoded object without Go's zero values.
test.each([
  [
    "configmap b --from-literal=a=b",
    "azhzAAoPCgJ2MRIJQ29uZmlnTWFwEhsKEQoBYhIAGgAiACoAMgA4AEIAEgYKAWESAWIaACIA",
    '{"apiVersion":"v1","data":{"a":"b"},"kind":"ConfigMap","metadata":{"name":"b"}}',
  ],
  [
    "secret generic s --from-literal=a=b: bytes are base64",
    "azhzAAoMCgJ2MRIGU2VjcmV0Eh0KEQoBcxIAGgAiACoAMgA4AEIAEgYKAWESAWIaABoAIgA=",
    '{"apiVersion":"v1","data":{"a":"Yg=="},"kind":"Secret","metadata":{"name":"s"}}',
  ],
  [
    "service clusterip s --tcp=80:web: a port is a number or a string",
    "azhzAAoNCgJ2MRIHU2VydmljZRJkChsKAXMSABoAIgAqADIAOABCAFoICgNhcHASAXMSQQocCgY4MC13ZWISA1RDUBhQIgkIARAAGgN3ZWIoABIICgNhcHASAXMaACIJQ2x1c3RlcklQOgBCAFIAWgBgAGgAGgIKABoAIgA=",
    '{"apiVersion":"v1","kind":"Service","metadata":{"labels":{"app":"s"},"name":"s"},"spec":{"ports":[{"name":"80-web","port":80,"protocol":"TCP","targetPort":"web"}],"selector":{"app":"s"},"type":"ClusterIP"}}',
  ],
  [
    "quota q --hard=cpu=1,memory=1G: quantities",
    "azhzAAoTCgJ2MRINUmVzb3VyY2VRdW90YRIzChEKAXESABoAIgAqADIAOABCABIcCgoKA2NwdRIDCgExCg4KBm1lbW9yeRIECgIxRxoAGgAiAA==",
    '{"apiVersion":"v1","kind":"ResourceQuota","metadata":{"name":"q"},"spec":{"hard":{"cpu":"1","memory":"1G"}}}',
  ],
  [
    "deployment d --image=x:1 --replicas=0 --port 80: an optional field keeps its 0",
    "azhzAAoVCgdhcHBzL3YxEgpEZXBsb3ltZW50EqkBChsKAWQSABoAIgAqADIAOABCAFoICgNhcHASAWQSfAgAEgoKCAoDYXBwEgFkGmQKGgoAEgAaACIAKgAyADgAQgBaCAoDYXBwEgFkEkYSKAoBeBIDeDoxKgAyCgoAEAAYUCIAKgBCAGoAcgCAAQCIAQCQAQCiAQAaADIAQgBKAFIAWABgAGgAggEAigEAmgEAwgEAIgIKACgAOAAaDAgAEAAYACAAKAA4ABoAIgA=",
    '{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"labels":{"app":"d"},"name":"d"},"spec":{"replicas":0,"selector":{"matchLabels":{"app":"d"}},"template":{"metadata":{"labels":{"app":"d"}},"spec":{"containers":[{"image":"x:1","name":"x","ports":[{"containerPort":80}]}]}}},"status":{"replicas":0}}',
  ],
  [
    "ingress i --rule=foo.com/bar=svc1:8080: inlined structs",
    "azhzAAofChRuZXR3b3JraW5nLms4cy5pby92MRIHSW5ncmVzcxJIChEKAWkSABoAIgAqADIAOABCABIvGi0KB2Zvby5jb20SIgogCh4KBC9iYXISDyINCgRzdmMxEgUKABCQPxoFRXhhY3QaAgoAGgAiAA==",
    '{"apiVersion":"networking.k8s.io/v1","kind":"Ingress","metadata":{"name":"i"},"spec":{"rules":[{"host":"foo.com","http":{"paths":[{"backend":{"service":{"name":"svc1","port":{"number":8080}}},"path":"/bar","pathType":"Exact"}]}}]}}',
  ],
])("decodes the body of kubectl create %s", (_, body, expected) => {
  expect(canonicalText(withoutZeros(decoder.decode(Buffer.from(body, "base64"))))).toBe(expected);
});

const MAGIC_PREFIX = Buffer.from("k8s\0");

test.each<[string, Buffer, string]>([
  ["JSON", Buffer.from("{}"), "does not appear to be a protobuf message"],
  ["an empty body", Buffer.alloc(0), "does not appear to be a protobuf message"],
  ["the prefix alone", MAGIC_PREFIX, 'no kind "" is registered'],
  ["a kind of a CRD", envelope("example.com/v1", "Widget"), 'no kind "Widget" is registered'],
  [
    "a length beyond the end",
    Buffer.concat([MAGIC_PREFIX, Buffer.from([0x0a, 0xff])]),
    "unexpected EOF",
  ],
  [
    "an overlong varint",
    Buffer.concat([MAGIC_PREFIX, Buffer.alloc(20, 0xff)]),
    "proto: integer overflow",
  ],
  [
    "the group wire type",
    Buffer.concat([MAGIC_PREFIX, Buffer.from([0x0b])]),
    "proto: illegal wireType 3",
  ],
  [
    "invalid embedded JSON",
    envelope("apps/v1", "ControllerRevision", proto.message(2, proto.string(1, "{"))),
    "unexpected end of JSON input",
  ],
])("%s is rejected", (_, body, message) => {
  expect(() => decoder.decode(body)).toThrow(message);
});

test("a map key may be any string", () => {
  // Field 2 of a ConfigMap is `data`. A map entry has its key in field 1 and its value in field 2.
  const entry = proto.message(2, proto.string(1, "__proto__"), proto.string(2, "x"));
  const { data } = decoder.decode(envelope("v1", "ConfigMap", entry));
  expect(canonicalText(data ?? null)).toBe('{"__proto__":"x"}');
});

test("an unknown field is dropped", () => {
  const body = envelope("v1", "ConfigMap", proto.string(99, "x"));
  expect(canonicalText(decoder.decode(body))).toBe('{"apiVersion":"v1","kind":"ConfigMap"}');
});

/** Wraps an object's encoded fields in the `runtime.Unknown` message that Kubernetes sends. */
function envelope(apiVersion: string, kind: string, ...fields: readonly Buffer[]): Buffer {
  const typeMeta = proto.message(1, proto.string(1, apiVersion), proto.string(2, kind));
  return Buffer.concat([MAGIC_PREFIX, typeMeta, proto.message(2, ...fields)]);
}

/**
 * Removes Go's zero values, which the object decoder handles and which would clutter the
 * expectations.
 */
function withoutZeros(object: JsonObject): JsonObject {
  const text = JSON.stringify(object, (key, value: unknown) => {
    if (key !== "replicas" && (value === "" || value === 0 || value === false)) return undefined;
    return isEmpty(value) ? undefined : value;
  });
  const parsed: unknown = JSON.parse(text);
  const stripped = isJsonObject(parsed) ? parsed : {};
  return canonicalText(stripped) === canonicalText(object) ? object : withoutZeros(stripped);
}

function isEmpty(value: unknown): boolean {
  return typeof value === "object" && value !== null && Object.keys(value).length === 0;
}

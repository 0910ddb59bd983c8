import { expect, test } from "vitest";
import { parseFieldSet } from "../../../../../src/core/drift/ownership/fields/fields-v1.ts";
import { shapeOf } from "../../../../../src/core/drift/ownership/fields/merge-shape.ts";
import { formatPath } from "../../../../../src/core/drift/ownership/fields/path.ts";
import { replaceUnmanaged } from "../../../../../src/core/drift/unmanaged/replacement.ts";
import type { UnmanagedPath } from "../../../../../src/core/drift/unmanaged/unmanaged-path.ts";
import { yaml } from "../../../../support/plan/graph-builders.ts";

/**
 * The kind `pattern` may have wildcards, and `path` is exact. A `node-only` path is never drift,
 * but is still applied.
 */
function unmanagedPath(path: string, kind: UnmanagedPath["kind"] = "pattern"): UnmanagedPath {
  return { kind, path, by: "ignore", controllerOrRule: "" };
}

const BODY = yaml(`
metadata: {name: web, labels: {a: "1"}}
spec:
  replicas: 2
  ports: [{port: 80, name: web}, {port: 80, protocol: UDP}]
  containers: [{name: web, image: "web:1"}, {name: side, image: "side:1"}]
  args: [x, y]`);

/**
 * The shape from `managedFields`: containers keyed by name, ports by port and protocol, and atomic
 * args.
 */
const OWNED_FIELDS = parseFieldSet({
  "f:spec": {
    "f:containers": { 'k:{"name":"web"}': { "f:image": {} } },
    "f:ports": { 'k:{"port":80,"protocol":"TCP"}': { "f:name": {} } },
    "f:args": {},
  },
});
const SHAPE = OWNED_FIELDS.ok ? shapeOf([OWNED_FIELDS.value]) : undefined;

test.each<{
  readonly paths: readonly UnmanagedPath[];
  readonly omittedPaths: readonly string[];
  readonly remainingSpec: string;
}>([
  {
    paths: [unmanagedPath("/spec/replicas")],
    omittedPaths: ["/spec/replicas"],
    remainingSpec:
      '{"ports":[{"port":80,"name":"web"},{"port":80,"protocol":"UDP"}],"containers":[{"name":"web","image":"web:1"},{"name":"side","image":"side:1"}],"args":["x","y"]}',
  },
  {
    paths: [unmanagedPath("/spec/containers/[name=web]/image"), unmanagedPath("/spec/ports/*")],
    omittedPaths: [
      "/spec/ports/[port=80,protocol=TCP]",
      "/spec/ports/[port=80,protocol=UDP]",
      "/spec/containers/[name=web]/image",
    ],
    remainingSpec:
      '{"replicas":2,"containers":[{"name":"web"},{"name":"side","image":"side:1"}],"args":["x","y"]}',
  },
  {
    paths: [
      unmanagedPath("/spec/containers/*/*"),
      unmanagedPath("/spec/ports"),
      unmanagedPath("/spec/args/0"),
    ],
    omittedPaths: [
      "/spec/ports",
      "/spec/containers/[name=web]/image",
      "/spec/containers/[name=side]/image",
    ],
    remainingSpec: '{"replicas":2,"containers":[{"name":"web"},{"name":"side"}],"args":["x","y"]}',
  },
  {
    paths: [
      unmanagedPath("/spec/ports/[port=80,protocol=UDP]", "path"),
      unmanagedPath("/spec/containers/[name=web]", "node-only"),
      unmanagedPath("/spec/rep*", "path"),
    ],
    omittedPaths: ["/spec/ports/[port=80,protocol=UDP]"],
    remainingSpec:
      '{"replicas":2,"ports":[{"port":80,"name":"web"}],"containers":[{"name":"web","image":"web:1"},{"name":"side","image":"side:1"}],"args":["x","y"]}',
  },
])("omits $omittedPaths", ({ paths, omittedPaths, remainingSpec }) => {
  const { body, unmanagedValues } = replaceUnmanaged(BODY, {
    unmanaged: paths,
    shape: SHAPE,
    choose: () => undefined,
  });
  expect(unmanagedValues.map(({ path }) => formatPath(path))).toEqual(omittedPaths);
  expect(JSON.stringify(body["spec"])).toBe(remainingSpec);
});

test("a list without known merge keys is matched by the keys in the path", () => {
  const { body } = replaceUnmanaged(BODY, {
    unmanaged: [unmanagedPath("/spec/containers/[name=side]")],
    shape: undefined,
    choose: () => undefined,
  });
  expect(JSON.stringify(body)).not.toContain("side");
});

test("replaces an unmanaged value, but never Lockstep's own labels", () => {
  const labelledObject = yaml('metadata: {labels: {lockstep.dev/stack: shop, a: "1"}}');
  const { body } = replaceUnmanaged(labelledObject, {
    unmanaged: [unmanagedPath("/metadata/labels/*")],
    shape: undefined,
    // `choose` returns the replacement for an unmanaged value, or undefined to omit it.
    choose: () => "live",
  });
  expect(body).toEqual(yaml("metadata: {labels: {lockstep.dev/stack: shop, a: live}}"));
});

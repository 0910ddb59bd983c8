import { describe, expect, test } from "vitest";
import {
  type Json,
  type JsonObject,
  listAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { suiteSize } from "../../../../test/support/runner/soak.ts";
import { StatusError } from "../../../src/base/status-error.ts";
import { loadKubernetesTypes } from "../../../src/schema/kubernetes-types.ts";
import { createSchema } from "../../../src/schema/schema.ts";
import { strategicMerge } from "../../../src/schema/strategic-merge/strategic-merge.ts";

// The expected results were recorded from kube-apiserver 1.34.4. 1,800 random patches of a Deployment
// also gave the same results on both servers.

const types = loadKubernetesTypes();
const POD_SPEC = types.byName("io.k8s.api.core.v1.PodSpec") ?? createSchema({ type: "any" });
const META =
  types.byName("io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta") ?? createSchema({ type: "any" });

const LIVE: JsonObject = {
  containers: [
    {
      name: "c",
      image: "i",
      env: [
        { name: "A", value: "1" },
        { name: "B", value: "2" },
      ],
    },
    { name: "d", image: "i", command: ["a", "b"] },
    { name: "e", image: "i" },
  ],
  volumes: [{ name: "v", emptyDir: {} }],
  tolerations: [{ key: "a", operator: "Exists" }],
  nodeSelector: { a: "b" },
};

/** Summarizes containers as `name=image[env]`: `c=i[A=1] d=i`. */
function summarize(spec: JsonObject): string {
  const items = listAt(spec, "containers").map((item) => {
    const env = listAt(item, "env").map((each) => pair(each, "name", "value"));
    return pair(item, "name", "image") + (env.length > 0 ? `[${env.join(",")}]` : "");
  });
  return items.join(" ");
}

function pair(object: Json, keyField: string, valueField: string): string {
  return `${textAt(object, keyField)}=${textAt(object, valueField)}`;
}

describe("lists with a merge key", () => {
  test.each([
    [[{ name: "d", image: "q" }], undefined, "c=i[A=1,B=2] d=q e=i"],
    [[{ name: "z", image: "q" }], undefined, "z=q c=i[A=1,B=2] d=i e=i"],
    [[{ name: "c", env: [{ name: "A", value: "9" }] }], undefined, "c=i[A=9,B=2] d=i e=i"],
    [[{ name: "c", env: [{ name: "A", $patch: "delete" }] }], undefined, "c=i[B=2] d=i e=i"],
    [
      [
        { name: "c", env: null },
        { name: "d", command: null },
      ],
      undefined,
      "c=i d=i e=i",
    ],
    [[{ name: "c", $patch: "delete" }], undefined, "d=i e=i"],
    [[{ $patch: "replace" }, { name: "z", image: "q" }], undefined, "z=q"],
    [[{ name: "c", $patch: "replace", image: "q" }], undefined, ""],
    [undefined, ["e", "d", "c"], "e=i d=i c=i[A=1,B=2]"],
    [[{ name: "z", image: "q" }], ["d", "z", "c"], "d=i z=q c=i[A=1,B=2] e=i"],
    [[{ name: "z", image: "q" }], ["c", "d", "e", "z"], "c=i[A=1,B=2] d=i e=i z=q"],
    // For a renamed container, kubectl's patch adds the new item and deletes the old one.
    [
      [
        { name: "z", image: "q" },
        { name: "c", $patch: "delete" },
      ],
      ["z"],
      "d=i e=i z=q",
    ],
  ])(
    "patching the containers with %j and the element order %j gives %s",
    (containers, order, expected) => {
      const patch: JsonObject = {
        ...(containers === undefined ? {} : { containers }),
        ...(order === undefined
          ? {}
          : { "$setElementOrder/containers": order.map((name) => ({ name })) }),
      };
      expect(summarize(strategicMerge(LIVE, patch, POD_SPEC))).toBe(expected);
    },
  );
});

describe("other fields", () => {
  test.each([
    [{ tolerations: [{ key: "b" }] }, { tolerations: [{ key: "b" }] }],
    [{ nodeSelector: { c: "d" } }, { nodeSelector: { a: "b", c: "d" } }],
    [{ nodeSelector: { a: null, c: "d" } }, { nodeSelector: { c: "d" } }],
    [{ nodeSelector: { $patch: "replace", c: "d" } }, { nodeSelector: { c: "d" } }],
    [{ nodeSelector: { $patch: "delete" } }, { nodeSelector: {} }],
    [{ nodeSelector: null }, { nodeSelector: undefined }],
    [{ affinity: { podAffinity: null, nodeAffinity: {} } }, { affinity: { nodeAffinity: {} } }],
    [{ affinity: { $patch: "delete" } }, { affinity: undefined }],
    [
      { volumes: [{ name: "v", $retainKeys: ["name", "hostPath"], hostPath: { path: "/x" } }] },
      { volumes: [{ name: "v", hostPath: { path: "/x" } }] },
    ],
    [
      { volumes: [{ name: "v", emptyDir: null, hostPath: { path: "/x" } }] },
      { volumes: [{ name: "v", hostPath: { path: "/x" } }] },
    ],
    [{ foo: 1 }, { foo: 1 }],
  ] as readonly (readonly [JsonObject, object])[])(
    "the patch %j results in the fields %j",
    (patch, changed) => {
      expect(strategicMerge(LIVE, patch, POD_SPEC)).toEqual({ ...LIVE, ...changed });
    },
  );
});

describe("lists of strings", () => {
  test.each([
    [{ finalizers: ["c", "a"] }, ["c", "a", "b"]],
    [{ "$deleteFromPrimitiveList/finalizers": ["a"] }, ["b"]],
    [{ "$deleteFromPrimitiveList/finalizers": "a" }, ["a", "b"]],
    [{ "$deleteFromPrimitiveList/nothing": ["a"] }, ["a", "b"]],
    [{ finalizers: ["c"], "$setElementOrder/finalizers": ["c", "b", "a"] }, ["c", "b", "a"]],
    [{ "$setElementOrder/finalizers": ["b"] }, ["a", "b"]],
  ] as readonly (readonly [JsonObject, readonly string[]])[])(
    "the patch %j turns the finalizers a and b into %j",
    (patch, finalizers) => {
      expect(strategicMerge({ finalizers: ["a", "b"] }, patch, META)).toEqual({ finalizers });
    },
  );
});

describe("patches that cannot be applied", () => {
  test.each([
    [
      { containers: [{ image: "x" }] },
      "500 map: map[image:x] does not contain declared merge key: name",
    ],
    [
      { volumes: ["x"] },
      "500 list element types are not identical: [[map[emptyDir:map[] name:v]] [x]]",
    ],
    [
      { volumes: [null] },
      "500 list element types are not identical: [[map[emptyDir:map[] name:v]] [<nil>]]",
    ],
    [
      { containers: [{ name: "c", $patch: "foo" }] },
      "500 unknown patch type: foo in map: map[$patch:foo name:c]",
    ],
    [
      { containers: [{ name: "c", $patch: "merge" }] },
      "500 merging lists cannot yet be specified in the patch",
    ],
    [
      { $patch: "merge", containers: [] },
      "500 unknown patch type: merge in map: map[$patch:merge containers:[]]",
    ],
    [{ $retainKeys: "x" }, "400 invalid patch format of retainKeys"],
    [{ $retainKeys: ["name"], containers: [] }, "400 invalid patch format of retainKeys"],
    [{ $deleteFromPrimitiveList: ["x"] }, "400 invalid patch format of primitive list"],
    [{ $setElementOrder: [] }, "400 invalid patch format of setElementOrder list"],
    [
      { "$setElementOrder/containers": "x" },
      "500 expected a []interface {}, but received a string",
    ],
    [
      { "$setElementOrder/containers": ["d"], containers: [{ name: "d" }] },
      "500 expected a map[string]interface {}, but received a string",
    ],
    [
      { "$setElementOrder/nope": [] },
      '500 unable to find api field in struct PodSpec for the json field "nope"',
    ],
    [
      { "$setElementOrder/containers": [{ name: "c" }], containers: [{ name: "d" }] },
      "500 The order in patch list:\n[map[name:d]]\n doesn't match $setElementOrder list:\n[map[name:c]]\n",
    ],
  ] as readonly (readonly [JsonObject, string])[])("%j is rejected with: %s", (patch, error) => {
    expect(errorOf(patch)).toBe(error);
  });
});

/** The length of the list. In the soak run it is long enough that a quadratic merge would time out. */
const ITEM_COUNT = suiteSize({ sample: 5_000, soak: 100_000 });

test.each([
  ["replaced in another order", (item: JsonObject) => item, ITEM_COUNT],
  ["deleted", (item: JsonObject) => ({ ...item, $patch: "delete" }), 0],
])("merges a long list whose items are all %s", (_, toPatchItem, mergedLength) => {
  const items = Array.from({ length: ITEM_COUNT }, (__, index) => ({ name: `c${index}` }));
  const patch = {
    containers: items.toReversed().map(toPatchItem),
    "$setElementOrder/containers": items.toReversed(),
  };
  const merged = strategicMerge({ containers: items }, patch, POD_SPEC);
  expect(merged["containers"]).toHaveLength(mergedLength);
});

function errorOf(patch: JsonObject): string {
  try {
    strategicMerge(LIVE, patch, POD_SPEC);
    return "none";
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    return `${error.code} ${error.message}`;
  }
}

import { describe, expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../../src/core/model/object/live-object.ts";
import {
  bringsFix,
  findAwaitedFix,
  keepsUndoneChange,
} from "../../../../../src/core/release/response/awaited-fix.ts";
import { rulesOf } from "../../../../support/plan/snapshot-builder.ts";

const MILL = "Deployment.apps/shop/mill";
const OVEN = "Deployment.apps/shop/oven";
const SEARCH = "Elasticsearch.elasticsearch.k8s.elastic.co/shop/search";

function object(
  apiVersion: string,
  kind: string,
  name: string,
  { labels = {}, ...rest }: JsonObject = {},
): Manifest {
  const body = { apiVersion, kind, metadata: { name, namespace: "shop", labels }, ...rest };
  return { id: idOf(body), apiVersion, body, location: { file: "a.yaml", line: 1, column: 1 } };
}

function deployment(
  name: string,
  { tag = "1", replicas = 1, labels = {}, annotations = {}, pod = {} } = {},
): Manifest {
  const spec = { containers: [{ name, image: `${name}:${tag}` }], ...pod };
  const template = { metadata: { labels, annotations }, spec };
  return object("apps/v1", "Deployment", name, { spec: { replicas, template }, labels });
}

function mill(options = {}): Manifest {
  return deployment("mill", options);
}

function charted(version: string, checksum: string, tag = "1"): Manifest {
  const labels = { "helm.sh/chart": `mill-${version}`, "app.kubernetes.io/version": version };
  return mill({ tag, labels, annotations: { "checksum/config": checksum } });
}

function reading(volume: JsonObject): Manifest {
  return mill({ pod: { volumes: [{ name: "v", ...volume }] } });
}

function configMap(data: JsonObject, name = "flags", labels = {}): Manifest {
  return object("v1", "ConfigMap", name, { data, labels });
}

function service(port: number): Manifest {
  return object("v1", "Service", "mill", { spec: { ports: [{ port }] } });
}

function search(nodeSet: JsonObject): Manifest {
  const spec = {
    version: "8.16.0",
    nodeSets: [nodeSet],
    secureSettings: [{ secretName: "login" }],
  };
  return object("elasticsearch.k8s.elastic.co/v1", "Elasticsearch", "search", { spec });
}

function secret(password: string): Manifest {
  return object("v1", "Secret", "login", { stringData: { password } });
}

function sealed(password: string): Manifest {
  const spec = { encryptedData: { password } };
  return object("bitnami.com/v1alpha1", "SealedSecret", "login", { spec });
}

/** A Secret whose chart makes up a password in each render. */
function generated(password: string): Manifest {
  const field = { path: ["stringData", "password"] };
  return { ...secret(password), rendering: { isSensitive: true, generated: [field] } };
}

function job(tag: string): Manifest {
  const template = { spec: { containers: [{ name: "main", image: `smoke:${tag}` }] } };
  return object("batch/v1", "Job", "smoke", { spec: { template } });
}

function monitor(path: string): Manifest {
  return object("monitoring.coreos.com/v1", "ServiceMonitor", "mill", { spec: { path } });
}

const READS_FLAGS = reading({ configMap: { name: "flags" } });
const READS_KEY = reading({ configMap: { name: "flags", items: [{ key: "a", path: "a" }] } });
const READS_LOGIN = reading({ secret: { secretName: "login" } });
const READS_CLAIM = reading({ persistentVolumeClaim: { claimName: "data" } });

describe("a rollback waits for", () => {
  const good = [mill(), deployment("oven"), service(80), job("1"), monitor("/a")];
  const bad = [
    mill({ tag: "2" }),
    deployment("oven", { tag: "2" }),
    service(81),
    job("2"),
    monitor("/b"),
  ];

  // Columns: title, the revision that is undone, what failed, and the objects that Git must change.
  test.each([
    ["the workload to blame", bad, [MILL], [MILL]],
    ["the workloads that go back, if none is to blame", bad, ["check errors"], [MILL, OVEN]],
    [
      "those and a Job that has failed",
      bad,
      ["Job.batch/shop/smoke"],
      ["Job.batch/shop/smoke", MILL, OVEN],
    ],
    ["no workload that failed without a change", good.with(0, mill({ tag: "2" })), [OVEN], [MILL]],
    ["a workload that the release removed", good.slice(1), [], [MILL]],
    [
      "an object without pods, if no workload goes back",
      good.with(2, service(81)),
      [],
      ["Service/shop/mill"],
    ],
  ])("%s", (_, undone, failed, objects) => {
    expect(findAwaitedFix([good, undone], failed, rulesOf())).toEqual({ objects });
  });

  test("the reader of a ConfigMap that goes back", () => {
    const undone = [
      [READS_FLAGS, configMap({ a: "1" })],
      [READS_FLAGS, configMap({ a: "2" })],
    ] as const;
    expect(findAwaitedFix(undone, [], rulesOf())).toEqual({ objects: [MILL] });
  });

  test("another scale, if nothing else goes back", () => {
    const stopped = good.with(0, mill({ replicas: 0 }));
    const fix = findAwaitedFix([good, stopped], [], rulesOf());
    expect(bringsFix([stopped, stopped.with(0, mill({ replicas: 4 }))], fix, rulesOf())).toBe(true);
    expect(bringsFix([stopped, stopped.with(2, service(81))], fix, rulesOf())).toBe(false);
  });
});

// Columns: title, whether it is a fix, and the manifests before and after it.
test.each([
  ["a new image", true, [mill()], [mill({ tag: "2" })]],
  ["a new label of the pods", true, [mill()], [mill({ labels: { mesh: "off" } })]],
  ["the workload's removal", true, [mill()], []],
  [
    "another workload's image",
    false,
    [mill(), deployment("oven")],
    [mill(), deployment("oven", { tag: "2" })],
  ],
  ["scale", false, [mill()], [mill({ replicas: 5 })]],
  ["a chart version with a new image", true, [charted("1", "a")], [charted("2", "b", "2")]],
  [
    "a chart version with new labels and checksums",
    false,
    [charted("1", "a")],
    [charted("2", "b")],
  ],
  ["a checksum alone", true, [charted("1", "a")], [charted("1", "b")]],
  [
    "a ConfigMap's content",
    true,
    [READS_FLAGS, configMap({ a: "1" })],
    [READS_FLAGS, configMap({ a: "2" })],
  ],
  [
    "a ConfigMap's labels",
    false,
    [READS_FLAGS, configMap({})],
    [READS_FLAGS, configMap({}, "flags", { team: "a" })],
  ],
  ["the ConfigMap that was missing", true, [READS_FLAGS], [READS_FLAGS, configMap({})]],
  [
    "a key that it reads",
    true,
    [READS_KEY, configMap({ a: "1" })],
    [READS_KEY, configMap({ a: "2" })],
  ],
  [
    "another key",
    false,
    [READS_KEY, configMap({ a: "1" })],
    [READS_KEY, configMap({ a: "1", b: "1" })],
  ],
  [
    "its generated ConfigMap",
    true,
    [READS_FLAGS, configMap({})],
    [reading({ configMap: { name: "flags-5f" } }), configMap({ a: "1" }, "flags-5f")],
  ],
  [
    "another generated ConfigMap",
    false,
    [mill(), configMap({}, "oven-2b")],
    [mill(), configMap({ a: "1" }, "oven-5f")],
  ],
  ["a Secret's value", true, [READS_LOGIN, secret("a")], [READS_LOGIN, secret("b")]],
  ["the producer of its Secret", true, [READS_LOGIN, sealed("a")], [READS_LOGIN, sealed("b")]],
  ["a generated password", false, [READS_LOGIN, generated("a")], [READS_LOGIN, generated("b")]],
  [
    "the claim that was missing",
    true,
    [READS_CLAIM],
    [READS_CLAIM, object("v1", "PersistentVolumeClaim", "data")],
  ],
  [
    "a custom resource's settings",
    true,
    [search({ config: { a: 1 } })],
    [search({ config: { a: 2 } })],
  ],
  ["a custom resource's scale", false, [search({ count: 1 })], [search({ count: 3 })]],
  ["a custom resource's Secret", true, [search({}), secret("a")], [search({}), secret("b")]],
])("%s ends a rollback: %s", (_, isFix, before, after) => {
  expect(bringsFix([before, after], { objects: [MILL, SEARCH] }, rulesOf())).toBe(isFix);
});

function withEnv(...names: string[]): Manifest[] {
  const env = names.map((name) => ({ name, value: "1" }));
  return [mill({ pod: { containers: [{ name: "mill", env }] } })];
}

function withFlags(tag: string, name: string, data: JsonObject): Manifest[] {
  const pod = { volumes: [{ name: "v", configMap: { name } }] };
  return [mill({ tag, pod }), configMap(data, name)];
}

describe("whether a later commit keeps the undone change", () => {
  const flags = [withFlags("1", "f", { a: "1" }), withFlags("1", "f", { a: "2" })] as const;
  const image = [withFlags("1", "f-1", { a: "1" }), withFlags("2", "f-1", { a: "1" })] as const;

  test.each([
    ["another variable", [withEnv(), withEnv("A")], withEnv("B", "A"), true],
    ["the variable removed", [withEnv(), withEnv("A")], withEnv("B"), false],
    ["another key", flags, withFlags("1", "f", { a: "2", b: "1" }), true],
    ["the same key", flags, withFlags("1", "f", { a: "3" }), false],
    ["a generated ConfigMap", image, withFlags("2", "f-2", { a: "2" }), true],
    ["another image", image, withFlags("3", "f-1", { a: "1" }), false],
    ["the workload removed", image, [], false],
  ] as const)("%s", (_, undone, later, isKept) => {
    expect(keepsUndoneChange(undone, later, { objects: [MILL] }, rulesOf())).toBe(isKept);
  });
});

import { expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { digestTasks, listDigests } from "../../../../../src/core/report/history/tasks.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { digest } from "../../../../support/plan/snapshot-builder.ts";

const HOOK = {
  tool: "helm",
  phase: "pre",
  operations: ["upgrade"],
  weight: 0,
  isTask: true,
  deleteWhen: { complete: true, failed: false },
} as const;
const SCRIPTS = { volumes: [{ name: "scripts", configMap: { name: "scripts" } }] };
const LOGIN = { volumes: [{ name: "login", secret: { secretName: "login" } }] };
const VERSION_LABEL = { fieldRef: { fieldPath: "metadata.labels['chart']" } };
const LABELS = { volumes: [{ name: "info", downwardAPI: { items: [VERSION_LABEL] } }] };

function hook(chart: string, pod: JsonObject = {}, image = "tools:1.0.0"): Manifest {
  const labels = { chart };
  const template = { metadata: { labels }, spec: { containers: [{ name: "a", image }], ...pod } };
  const spec = JSON.stringify({ template });
  return { ...manifest("Job.batch/shop/hook", { labels, spec }), hook: HOOK };
}

function source(id: string, chart: string, value: string): Manifest {
  return manifest(id, { labels: { chart }, extraFields: `{data: {a: "${value}"}}` });
}

function isRepeated(at: (chart: string) => readonly Manifest[]): boolean {
  const [before = [], after = []] = ["1", "2"].map((chart) =>
    listDigests(digestTasks(at(chart), digest, undefined)),
  );
  return after.some((each) => before.includes(each));
}

test.each<[string, (chart: string) => readonly Manifest[]]>([
  ["only its labels change", (chart) => [hook(chart)]],
  [
    "only the labels of its scripts change",
    (chart) => [hook(chart, SCRIPTS), source("ConfigMap/shop/scripts", chart, "a")],
  ],
  ["it reads a Secret outside the stack", (chart) => [hook(chart, LOGIN)]],
])("a hook repeats its work if %s", (_, at) => {
  expect(isRepeated(at)).toBe(true);
});

test.each<[string, (chart: string) => readonly Manifest[]]>([
  ["its image changes", (chart) => [hook(chart, {}, `tools:1.${chart}.0`)]],
  ["it reads the labels that change", (chart) => [hook(chart, LABELS)]],
  [
    "its scripts change",
    (chart) => [hook(chart, SCRIPTS), source("ConfigMap/shop/scripts", chart, chart)],
  ],
  [
    "its Secret changes",
    (chart) => [hook(chart, LOGIN), source("Secret/shop/login", chart, chart)],
  ],
  ["its scripts are outside the stack", (chart) => [hook(chart, SCRIPTS)]],
  [
    "an init container's tag moves",
    (chart) => [hook(chart, { initContainers: [{ name: "b", image: "app:latest" }] })],
  ],
  [
    "it is a workflow",
    () => [{ ...manifest("Workflow.argoproj.io/shop/a", { spec: "{a: 1}" }), hook: HOOK }],
  ],
])("a hook may do new work if %s", (_, at) => {
  expect(isRepeated(at)).toBe(false);
});

test.each([
  ["app:v1.6.9", true],
  ["app:1.36", true],
  ["app:16.4-alpine", true],
  ["app:main-3f1e9b0", true],
  ["app:latest@sha256:01038e7de14b78d7", true],
  ["app", false],
  ["registry:5000/app", false],
  ["app:latest", false],
  ["app:main", false],
  ["app:16", false],
  ["app:1.2-SNAPSHOT", false],
])("%s has a fixed tag: %s", (image, isFixed) => {
  expect(isRepeated((chart) => [hook(chart, {}, image)])).toBe(isFixed);
});

test("a hook that runs nothing is no task", () => {
  const account = { ...manifest("ServiceAccount/shop/a"), hook: { ...HOOK, isTask: false } };
  expect(digestTasks([account], digest, undefined).size).toBe(0);
});

test("a digest of secret values needs the stack's secret", () => {
  const rendering = { generated: [], isSensitive: true };
  const manifests = [hook("1", LOGIN), { ...source("Secret/shop/login", "1", "a"), rendering }];
  const [none, first, second] = [undefined, "a", "b"].map((secret) =>
    listDigests(digestTasks(manifests, digest, secret)),
  );
  expect(none).toEqual([]);
  expect(first).not.toEqual(second);
});

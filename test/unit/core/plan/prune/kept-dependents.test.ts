import { expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import { appliedAt, NEW_COMMIT, snapshotOf } from "../../../../support/plan/snapshot-builder.ts";

const IN_GIT = manifest("ConfigMap/shop/other");
const CLASS = "StorageClass.storage.k8s.io/fast";
const CLAIM = "PersistentVolumeClaim/shop/data";
const OF_CLASS = { extraFields: "spec: { storageClassName: fast }" };

function inWave(wave: number) {
  return { annotations: { "argocd.argoproj.io/sync-wave": String(wave) } };
}

function after(name: string, annotations = {}) {
  return { annotations: { "lockstep.dev/after": `ConfigMap/shop/${name}`, ...annotations } };
}

test.each<[string, readonly Manifest[], Record<string, string>]>([
  [
    "a kept claim keeps its class, and no other",
    [manifest(CLAIM, OF_CLASS), manifest(CLASS), manifest(`${CLASS}er`)],
    { data: "keep", fast: "keep", faster: "prune" },
  ],
  [
    "a kept claim keeps its class in an earlier wave",
    [manifest(CLAIM, { ...OF_CLASS, ...inWave(1) }), manifest(CLASS)],
    { data: "keep", fast: "keep" },
  ],
  [
    "a protected object keeps what it needs indirectly, but not its dependents",
    [
      manifest("ConfigMap/shop/a", after("b")),
      manifest("ConfigMap/shop/b", after("c", { "lockstep.dev/prune": "disabled" })),
      manifest("ConfigMap/shop/c", after("d")),
      manifest("ConfigMap/shop/d"),
    ],
    { a: "prune", b: "keep", c: "keep", d: "keep" },
  ],
  [
    "a kept claim does not hold an earlier wave",
    [manifest(CLAIM, inWave(1)), manifest("ConfigMap/shop/a")],
    { data: "keep", a: "prune" },
  ],
  [
    "the waves around a kept claim are pruned in order",
    [
      manifest("ConfigMap/shop/b", inWave(2)),
      manifest(CLAIM, inWave(1)),
      manifest("ConfigMap/shop/a"),
    ],
    { b: "prune", data: "keep", a: "hold" },
  ],
])("%s", (_, removed, expected) => {
  const live = [IN_GIT, ...removed].map((each) => appliedAt(each, NEW_COMMIT));
  const { orphans } = planWithQueryResults(snapshotOf({ git: [IN_GIT], live })).plan;
  const actions = orphans.map(({ ref, action }) => [ref.id.name, action]);
  expect(Object.fromEntries(actions)).toEqual(expected);
});

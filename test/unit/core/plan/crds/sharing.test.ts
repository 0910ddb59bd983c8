import { expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import { withoutCrdCopies } from "../../../../../src/core/manifests/parsing/crd-copies.ts";
import { annotationOf } from "../../../../../src/core/model/object/live-object.ts";
import { applyObject, editObject } from "../../../../support/agent/server-side-apply.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  NEW_COMMIT,
  type SnapshotOptions,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

const KIND = "CustomResourceDefinition.apiextensions.k8s.io";
const MARK = "lockstep.dev/shared";

function crd(versionCount: number, isChartCrd = true, crdPolicy?: "create" | "replace"): Manifest {
  const named = Array.from({ length: versionCount }, (_, index) => ({ name: `v${index + 1}` }));
  // The item without a name makes the fake server treat the list as atomic, as the real one does.
  const versions = [...named, {}];
  return {
    ...manifest(`${KIND}/routes.example.org`, { spec: JSON.stringify({ versions }) }),
    rendering: {
      generated: [],
      isSensitive: false,
      isInRelease: true,
      isChartCrd,
      ...(crdPolicy && { crdPolicy }),
    },
  };
}

const [one, two, three] = [crd(1), crd(2), crd(3)];
const foreign = applyObject(undefined, two.body, "helm");
const ofOtherStack = appliedAt(two, NEW_COMMIT, {
  rules: { name: "dns", applySetId: "applyset-dns-v1" },
});
const marked = editObject(appliedAt(two), "lockstep", {
  metadata: { annotations: { [MARK]: "true" } },
});

function editedTo({ body }: Manifest, revision?: string) {
  return editObject(appliedAt(two, revision), "kubectl-edit", { spec: body["spec"] });
}

function outcomeOf(options: SnapshotOptions): string {
  const { objects, warnings } = planWithQueryResults(
    snapshotOf({ before: [two], ...options }),
  ).plan;
  const [{ action, step }] = objects;
  const mark = step !== undefined && annotationOf(step.desired, MARK) !== undefined;
  return [action, mark && "marked", warnings.length > 0 && "warned"].filter(Boolean).join(" ");
}

test.each<[string, string, SnapshotOptions]>([
  ["a newer foreign CRD", "keep warned", { git: [one], live: [foreign] }],
  ["an equal foreign CRD", "keep", { git: [two], live: [foreign] }],
  ["an older foreign CRD", "apply marked", { git: [three], live: [foreign] }],
  ["a downgrade of a marked CRD", "keep warned", { git: [one], live: [marked] }],
  ["an upgrade of a marked CRD", "apply marked", { git: [three], live: [marked] }],
  ["a downgrade of our CRD", "apply", { git: [one], live: [appliedAt(two)] }],
  [
    "our CRD that someone upgraded",
    "keep warned",
    { git: [two], live: [editedTo(three, NEW_COMMIT)] },
  ],
  ["our CRD that someone downgraded", "revert", { git: [two], live: [editedTo(one, NEW_COMMIT)] }],
  ["an equal CRD of another stack", "keep", { git: [two], live: [ofOtherStack] }],
  ["another stack's older CRD", "keep warned", { git: [three], live: [ofOtherStack] }],
  ["a foreign CRD in templates/", "apply", { git: [crd(1, false)], live: [foreign] }],
  [
    "another stack's equal CRD in templates/",
    "keep",
    { git: [crd(2, false)], live: [ofOtherStack] },
  ],
  [
    "another stack's newer CRD in templates/",
    "hold",
    { git: [crd(1, false)], live: [ofOtherStack] },
  ],
  [
    "crds: create and an older CRD",
    "keep warned",
    { git: [crd(3, true, "create")], live: [appliedAt(two)] },
  ],
  ["crds: create and an equal CRD", "keep", { git: [crd(2, true, "create")], live: [foreign] }],
  ["crds: create and a missing CRD", "apply", { git: [crd(3, true, "create")], live: [] }],
  ["crds: replace and a newer CRD", "apply", { git: [crd(1, true, "replace")], live: [foreign] }],
  ["takeOverCrds", "apply", { git: [one], live: [foreign], rules: { takesOverCrds: true } }],
  [
    "takeOverCrds and another stack's CRD",
    "keep warned",
    { git: [one], live: [ofOtherStack], rules: { takesOverCrds: true } },
  ],
])("%s: %s", (_, outcome, options) => {
  expect(outcomeOf(options)).toBe(outcome);
});

test("a held upgrade is not replaced by a revert that narrows the CRD", () => {
  const snapshot = snapshotOf({ git: [crd(4)], before: [two], live: [editedTo(three)] });
  const rules = { ...snapshot.rules, isPreflighted: true };
  const rejections = { [`ask preflight ${KIND}/routes.example.org`]: "invalid" };
  expect(planWithQueryResults({ ...snapshot, rules }, { rejections }).plan.objects).toMatchObject([
    { action: "hold", step: undefined },
  ]);
});

test.each([
  ["is pruned if prune.allowKinds lists it", appliedAt(two), false, "prune"],
  ["is kept under helm.skipCrds", appliedAt(two), true, "keep"],
  ["is kept if someone else installed it", marked, false, "keep"],
])("a CRD that left Git %s", (_, live, skipsCrds, action) => {
  const prune = { isEnabled: true, objectsMax: 10, percentMax: 100, unprotected: new Set([KIND]) };
  const git = [manifest("ConfigMap/shop/a")];
  const options = { git, before: [two], live: [live, appliedAt(git[0], NEW_COMMIT)] };
  const { plan } = planWithQueryResults(snapshotOf({ ...options, rules: { prune, skipsCrds } }));
  expect(plan.orphans).toMatchObject([{ action }]);
});

test("identical copies of a chart's CRD count as one, and other duplicates stay", () => {
  const { rendering: _, ...plain } = one;
  expect(withoutCrdCopies([plain, crd(1, false), one, crd(1), two])).toEqual([one, two]);
  expect(withoutCrdCopies([plain, { ...plain }])).toHaveLength(2);
});

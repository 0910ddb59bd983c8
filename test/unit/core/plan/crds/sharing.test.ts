import { expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import { withoutCrdCopies } from "../../../../../src/core/manifests/parsing/crd-copies.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { annotationOf } from "../../../../../src/core/model/object/live-object.ts";
import { assess } from "../../../../../src/core/state/verdict/assessment.ts";
import { applyObject, editObject } from "../../../../support/agent/server-side-apply.ts";
import { summarizePass } from "../../../../support/plan/full-pass.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { passResultOf } from "../../../../support/plan/plan-builder.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  NEW_COMMIT,
  type SnapshotOptions,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

const KIND = "CustomResourceDefinition.apiextensions.k8s.io";
/** Marks a chart's CRD that someone else installed. */
const SHARED_ANNOTATION = "lockstep.dev/shared";

/** A chart's CRD. It is in the chart's `crds/` folder if `isChartCrd`, and otherwise in `templates/`. */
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

const [crdWithOneVersion, crdWithTwoVersions, crdWithThreeVersions] = [crd(1), crd(2), crd(3)];
const installedByHelm = applyObject(undefined, crdWithTwoVersions.body, "helm");
const ownedByOtherStack = appliedAt(crdWithTwoVersions, NEW_COMMIT, {
  rules: { name: "dns", applySetId: "applyset-dns-v1" },
});
const markedAsShared = editObject(appliedAt(crdWithTwoVersions), "lockstep", {
  metadata: { annotations: { [SHARED_ANNOTATION]: "true" } },
});

/** Our two-version CRD, applied at `revision`, after a user replaced its spec with this one. */
function editedTo({ body }: Manifest, revision?: string) {
  return editObject(appliedAt(crdWithTwoVersions, revision), "kubectl-edit", {
    spec: body["spec"],
  });
}

/**
 * The CRD's action, plus `marked` if the write sets the shared annotation, `warned` for a warning, and `drifted`
 * for drift that stays.
 */
function outcomeOf(options: SnapshotOptions): string {
  const { objects, warnings } = planWithQueryResults(
    snapshotOf({ before: [crdWithTwoVersions], ...options }),
  ).plan;
  const [{ action, drifts, step }] = objects;
  const setsSharedAnnotation =
    step !== undefined && annotationOf(step.desired, SHARED_ANNOTATION) !== undefined;
  const isDrifted = drifts.some((each) => each.action === "observed");
  return [
    action,
    setsSharedAnnotation && "marked",
    warnings.length > 0 && "warned",
    isDrifted && "drifted",
  ]
    .filter(Boolean)
    .join(" ");
}

// Columns: the case, the outcome, and the snapshot. A foreign CRD is one that Helm installed, and a
// marked one has the shared annotation. `newer`, `older` and `equal` compare the live CRD with
// Git's.
test.each<[string, string, SnapshotOptions]>([
  ["a newer foreign CRD", "keep warned", { git: [crdWithOneVersion], live: [installedByHelm] }],
  ["an equal foreign CRD", "keep", { git: [crdWithTwoVersions], live: [installedByHelm] }],
  [
    "an older foreign CRD",
    "apply marked",
    { git: [crdWithThreeVersions], live: [installedByHelm] },
  ],
  [
    "a downgrade of a marked CRD",
    "keep warned",
    { git: [crdWithOneVersion], live: [markedAsShared] },
  ],
  [
    "an upgrade of a marked CRD",
    "apply marked",
    { git: [crdWithThreeVersions], live: [markedAsShared] },
  ],
  [
    "a downgrade of our CRD",
    "apply",
    { git: [crdWithOneVersion], live: [appliedAt(crdWithTwoVersions)] },
  ],
  [
    "our CRD that someone upgraded",
    "keep drifted",
    { git: [crdWithTwoVersions], live: [editedTo(crdWithThreeVersions, NEW_COMMIT)] },
  ],
  [
    "our CRD that someone downgraded",
    "revert",
    { git: [crdWithTwoVersions], live: [editedTo(crdWithOneVersion, NEW_COMMIT)] },
  ],
  [
    "an equal CRD of another stack",
    "keep",
    { git: [crdWithTwoVersions], live: [ownedByOtherStack] },
  ],
  [
    "another stack's older CRD",
    "keep warned",
    { git: [crdWithThreeVersions], live: [ownedByOtherStack] },
  ],
  ["a foreign CRD in templates/", "apply", { git: [crd(1, false)], live: [installedByHelm] }],
  [
    "another stack's equal CRD in templates/",
    "keep",
    { git: [crd(2, false)], live: [ownedByOtherStack] },
  ],
  [
    "another stack's newer CRD in templates/",
    "hold",
    { git: [crd(1, false)], live: [ownedByOtherStack] },
  ],
  [
    "crds: create and an older CRD",
    "keep warned",
    { git: [crd(3, true, "create")], live: [appliedAt(crdWithTwoVersions)] },
  ],
  [
    "crds: create and an equal CRD",
    "keep",
    { git: [crd(2, true, "create")], live: [installedByHelm] },
  ],
  ["crds: create and a missing CRD", "apply", { git: [crd(3, true, "create")], live: [] }],
  [
    "crds: replace and a newer CRD",
    "apply",
    { git: [crd(1, true, "replace")], live: [installedByHelm] },
  ],
  [
    "takeOverCrds",
    "apply",
    { git: [crdWithOneVersion], live: [installedByHelm], rules: { takesOverCrds: true } },
  ],
  [
    "takeOverCrds and another stack's CRD",
    "keep warned",
    { git: [crdWithOneVersion], live: [ownedByOtherStack], rules: { takesOverCrds: true } },
  ],
])("%s: %s", (_, outcome, options) => {
  expect(outcomeOf(options)).toBe(outcome);
});

/** A CRD whose only version has these fields. */
function crdWith(fields: JsonObject): Manifest {
  const version = { name: "v1", schema: { openAPIV3Schema: { properties: fields } } };
  const base = crd(1);
  return { ...base, body: { ...base.body, spec: { versions: [version, {}] } } };
}

const [a, b, c] = [{ a: { type: "string" } }, { b: { type: "string" } }, { c: { type: "string" } }];

// Columns: the case, the outcome, who wrote the live schema, and the fields as applied, in Git and live.
test.each<[string, string, string, JsonObject, JsonObject, JsonObject]>([
  ["no change in Git", "keep drifted", "kubectl-edit", a, a, { ...a, ...c }],
  ["no change in Git, and a newer copy", "keep warned", "helm", a, a, a],
  ["a new field", "hold", "kubectl-edit", a, { ...a, ...b }, { ...a, ...c }],
  ["a new field that another owner lacks", "hold", "helm", a, { ...a, ...b }, { ...a, ...c }],
  ["a new field that is live", "keep warned", "helm", a, { ...a, ...b }, { ...a, ...b, ...c }],
  ["a new field, and the edit", "apply", "kubectl-edit", a, { ...a, ...b, ...c }, { ...a, ...c }],
  ["a removed field", "hold", "kubectl-edit", { ...a, ...b }, a, { ...a, ...b, ...c }],
  ["a field that another owner keeps", "keep warned", "helm", { ...a, ...b }, a, { ...a, ...b }],
  [
    "a new value of an edited enum",
    "hold",
    "kubectl-edit",
    { a: { enum: ["x"] } },
    { a: { enum: ["x", "y"] } },
    { a: { enum: ["x", "z"] } },
  ],
  [
    "a rule that a newer CRD has changed again",
    "keep warned",
    "helm",
    { a: { pattern: "1" } },
    { a: { pattern: "2", nullable: false } },
    { a: { pattern: "3" } },
  ],
])("a CRD that someone changed, and %s: %s", (...[, outcome, manager, before, git, fields]) => {
  const spec = crdWith({ ...fields, ...(manager === "helm" && c) }).body["spec"];
  const live = editObject(appliedAt(crdWith(before)), manager, { spec });
  expect(outcomeOf({ before: [crdWith(before)], git: [crdWith(git)], live: [live] })).toBe(outcome);
});

const IGNORE_VERSIONS = {
  kinds: [],
  names: [],
  manager: undefined,
  untilMs: undefined,
  path: "/spec/versions",
};
const editedSharedCrd = editObject(markedAsShared, "kubectl-edit", {
  spec: crdWithThreeVersions.body["spec"],
});

test.each<[string, Partial<SnapshotOptions>, string[]]>([
  ["our CRD needs a person", {}, ["ActionRequired", "DriftObserved"]],
  ["someone else's CRD changes nothing", { live: [editedSharedCrd] }, []],
  ["an ignored field changes nothing", { rules: { ignore: [IGNORE_VERSIONS] } }, []],
])("an edit that widens %s", (_, options, reasons) => {
  const git = [crdWithTwoVersions];
  const live = [editedTo(crdWithThreeVersions, NEW_COMMIT)];
  const snapshot = snapshotOf({ before: git, git, live, ...options });
  const { plan } = planWithQueryResults(snapshot);
  const verdict = assess(summarizePass(passResultOf(plan)).status);
  // The fake CRD has no status, and so is never established.
  expect(verdict.reasons.filter((each) => each !== "RollingOut")).toEqual(reasons);
});

test("a held upgrade is not replaced by a revert that would remove a version of the CRD", () => {
  const snapshot = snapshotOf({
    git: [crd(4)],
    before: [crdWithTwoVersions],
    live: [editedTo(crdWithThreeVersions)],
  });
  const rules = { ...snapshot.rules, isPreflighted: true };
  const rejections = { [`query preflight ${KIND}/routes.example.org`]: "invalid" };
  expect(planWithQueryResults({ ...snapshot, rules }, { rejections }).plan.objects).toMatchObject([
    { action: "hold", step: undefined },
  ]);
});

// Columns: title, live CRD, whether `helm.skipCrds` is set, and the action.
test.each([
  ["is pruned if prune.allowKinds lists it", appliedAt(crdWithTwoVersions), false, "prune"],
  ["is kept under helm.skipCrds", appliedAt(crdWithTwoVersions), true, "keep"],
  ["is kept if someone else installed it", markedAsShared, false, "keep"],
])("a CRD that left Git %s", (_, live, skipsCrds, action) => {
  const prune = { isEnabled: true, objectsMax: 10, percentMax: 100, unprotected: new Set([KIND]) };
  const git = [manifest("ConfigMap/shop/a")];
  const options = {
    git,
    before: [crdWithTwoVersions],
    live: [live, appliedAt(git[0], NEW_COMMIT)],
  };
  const { plan } = planWithQueryResults(snapshotOf({ ...options, rules: { prune, skipsCrds } }));
  expect(plan.orphans).toMatchObject([{ action }]);
});

test("identical copies of a chart's CRD count as one, and other duplicates stay", () => {
  const { rendering: _, ...plain } = crdWithOneVersion;
  expect(
    withoutCrdCopies([plain, crd(1, false), crdWithOneVersion, crd(1), crdWithTwoVersions]),
  ).toEqual([crdWithOneVersion, crdWithTwoVersions]);
  expect(withoutCrdCopies([plain, { ...plain }])).toHaveLength(2);
});

import { describe, expect, test } from "vitest";
import { findMarkWarnings } from "../../../../../src/core/catalogue/protections/warnings.ts";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import { parseFile } from "../../../../../src/core/manifests/parsing/file.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { modeOf } from "../../../../../src/core/plan/model/mode.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  NEW_COMMIT,
  OLD_COMMIT,
  rulesOf,
  type SnapshotOptions,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";
import { parseTable } from "../../../../support/runner/parse-table.ts";

// `query <type> <id>` is a query that the planner sends. Its type `preflight` is the dry run of a
// change.

const ID = "ConfigMap/shop/a";
const FLUX = "kustomize.toolkit.fluxcd.io";
const SYNC_OPTIONS = "argocd.argoproj.io/sync-options";
const objectInGit = manifest("ConfigMap/shop/other");

type Metadata = Readonly<Record<string, Readonly<Record<string, string>>>>;

function settings(x: string, metadata: Metadata = {}): Manifest {
  return manifest(ID, { ...metadata, extraFields: `data: {x: '${x}'}` });
}

function liveWithMetadata(metadata: Metadata, revision = NEW_COMMIT): JsonObject {
  return editObject(appliedAt(settings("1"), revision), "kubectl-edit", { metadata });
}

function planOf(snapshot: SnapshotOptions) {
  return planWithQueryResults(snapshotOf(snapshot)).plan;
}

function orphanActions(
  live: readonly JsonObject[],
  overrides: SnapshotOptions = {},
): readonly string[] {
  const snapshot = {
    git: [objectInGit],
    live: [appliedAt(objectInGit, NEW_COMMIT), ...live],
    ...overrides,
  };
  return planOf(snapshot).orphans.map(({ action }) => action);
}

// A mark is another tool's label or annotation that protects an object. Columns:
// - the mark's metadata field, key and value
// - the object's mode if Git has the mark
// - if only the live object has the mark: the action when Git changes the object, and the action when
//   Git removes the object
describe.each(
  parseTable(`
  annotations | helm.sh/resource-policy | Keep | enforce | update | keep
  labels | ${FLUX}/prune | DISABLED | enforce | update | keep
  labels | ${FLUX}/reconcile | disabled | create-only | skip | keep
  annotations | ${FLUX}/ssa | ignore | create-only | skip | keep
  labels | ${FLUX}/ssa | ifnotpresent | create-only | skip | prune
  annotations | ${FLUX}/ssa | Merge | enforce | update | prune
  labels | helm.toolkit.fluxcd.io/driftDetection | disabled | enforce | update | prune
  annotations | ${SYNC_OPTIONS} | Validate=false , Delete=false | enforce | update | keep
  annotations | ${SYNC_OPTIONS} | Prune=confirm | enforce | update | hold
  annotations | ${SYNC_OPTIONS} | Delete=confirm | enforce | update | hold
  annotations | ${SYNC_OPTIONS} | Delete=confirm,Prune=false | enforce | update | keep
  annotations | client.lifecycle.config.k8s.io/mutation | ignore | create-only | skip | prune
  annotations | client.lifecycle.config.k8s.io/deletion | detach | enforce | update | keep
  annotations | configmanagement.gke.io/managed | disabled | off | skip | keep
  annotations | cli-utils.sigs.k8s.io/on-remove | keep | enforce | update | keep
  annotations | kapp.k14s.io/delete-strategy | orphan | enforce | update | keep
  annotations | kapp.k14s.io/update-strategy | skip | create-only | skip | prune
  annotations | kapp.k14s.io/noop | false | off | skip | keep
  annotations | kapp.k14s.io/exists | yes | off | skip | keep
  annotations | kluctl.io/skip-delete | 1 | enforce | update | keep
  annotations | kluctl.io/ignore | True | off | skip | keep
`),
)("the mark in %s, %s: %s", (...row) => {
  const [field, key = "", value = "", mode, actionOnCommit, actionOnRemoval] = row;
  const metadata = { [field]: { [key]: value } };
  const change = { git: [settings("2")], before: [settings("1")] };

  test(`in Git it gives the mode ${mode}`, () => {
    expect(modeOf(settings("1", metadata), rulesOf()).mode).toBe(mode);
  });

  test.each([true, false])("on the live object it stays (allowSkip: %s)", (allowSkip) => {
    const snapshot = {
      git: [settings("1")],
      live: [liveWithMetadata(metadata)],
      rules: { allowSkip },
    };
    // A mark that pauses the object is listed as a skip instead.
    const isListed = actionOnCommit === "update" && actionOnRemoval !== "prune";
    const drifts = isListed ? [{ leftInPlace: true }] : [];
    expect(planOf(snapshot).objects).toMatchObject([{ drifts, step: undefined }]);
  });

  test(`on the live object, a commit leads to ${actionOnCommit}, or to update without allowSkip`, () => {
    const actions = [true, false].map((allowSkip) => {
      const snapshot = {
        ...change,
        live: [liveWithMetadata(metadata, OLD_COMMIT)],
        rules: { allowSkip },
      };
      return planOf(snapshot).objects[0]?.step === undefined ? "skip" : "update";
    });
    expect(actions).toEqual([actionOnCommit, "update"]);
  });

  test(`removal from Git leads to: ${actionOnRemoval}, even without allowSkip`, () => {
    expect(orphanActions([liveWithMetadata(metadata)], { rules: { allowSkip: false } })).toEqual([
      actionOnRemoval,
    ]);
  });

  test("a commit that drops the mark from Git removes it", () => {
    const before = settings("1", metadata);
    const snapshot = {
      git: [settings("1")],
      before: [before],
      live: [appliedAt(before, OLD_COMMIT)],
    };
    // `releases` would list the fields that Lockstep gives up instead of removing them.
    expect(planOf(snapshot).objects[0]?.step).toMatchObject({ why: "change", releases: [] });
  });
});

// Columns: metadata field, key, value, part of the warning.
test.each(
  parseTable(`
  labels | helm.sh/resource-policy | keep | set it as an annotation
  annotations | helm.sh/resource-policy | kepp | "kepp" in annotation
  annotations | ${FLUX}/prune | off | "off" in annotation
  annotations | ${SYNC_OPTIONS} | prune=false | "prune=false" in annotation
  annotations | ${SYNC_OPTIONS} | ServerSideApply=true,Replace=true | "Replace=true" in annotation
  annotations | kapp.k14s.io/update-strategy | always-replace | "always-replace" in annotation
  annotations | kluctl.io/skip-delete | yes | "yes" in annotation
  labels | ${FLUX}/force | enabled | is for another tool
  annotations | kapp.k14s.io/versioned | x | is for another tool
  annotations | kluctl.io/ignore-diff-field-2 | spec | is for another tool
  annotations | argocd.argoproj.io/compare-options | IgnoreExtraneous | is for another tool
  annotations | argocd.argoproj.io/ignore-restart-policy | true | is for another tool
  annotations | argocd.argoproj.io/from-the-future | true | is for another tool
  annotations | future.argocd.argoproj.io/x | true | is for another tool
  annotations | helm.toolkit.fluxcd.io/future | disabled | is for another tool
  labels | ${FLUX}/future | disabled | is for another tool
  annotations | reconcile.fluxcd.io/future | x | is for another tool
  annotations | fluxcd.controlplane.io/recreateOnFailure | enabled | is for another tool
`),
)(
  "in %s, %s: %s protects nothing and gives a warning",
  (field, key = "", value = "", expectedMessage) => {
    const metadata = { [field]: { [key]: value } };
    expect(orphanActions([liveWithMetadata(metadata)])).toEqual(["prune"]);
    expect(findMarkWarnings({ metadata })).toEqual([
      { path: ["metadata", field, key], what: expect.stringContaining(expectedMessage ?? "") },
    ]);
  },
);

test.each(
  parseTable(`
  annotations | argocd.argoproj.io/tracking-id | web:/ConfigMap:shop/a
  annotations | argocd.argoproj.io/refresh | hard
  annotations | argocd.argoproj.io/manifest-generate-paths | .
  annotations | link.argocd.argoproj.io/external-link | https://shop.example
  annotations | notifications.argoproj.io/subscribe.on-deployed.slack | shop
  annotations | rollout.argoproj.io/revision | 1
  annotations | reconcile.fluxcd.io/requestedAt | now
  annotations | event.toolkit.fluxcd.io/summary | shop
  annotations | notfluxcd.io/x | y
  annotations | ${SYNC_OPTIONS} | SkipHealthCheck=true
  labels | helm.toolkit.fluxcd.io/name | web
  labels | argocd.argoproj.io/region | east
`),
)("in %s, %s: %s gives no warning", (field, key = "", value = "") => {
  expect(findMarkWarnings({ metadata: { [field]: { [key]: value } } })).toEqual([]);
});

test("SkipHealthCheck on a hook gives a warning", () => {
  const annotations = {
    "argocd.argoproj.io/hook": "PreSync",
    [SYNC_OPTIONS]: "SkipHealthCheck=true",
  };
  expect(findMarkWarnings({ metadata: { annotations } })).toHaveLength(1);
});

test("an unsupported protection gives a warning in Git and on the live object", () => {
  const metadata = { annotations: { "helm.toolkit.fluxcd.io/driftDetection": "disabled" } };
  const expectedMessage = expect.stringContaining("driftDetection of Flux is not supported");
  expect(findMarkWarnings({ metadata })).toMatchObject([{ what: expectedMessage }]);
  const [object] = planOf({ git: [settings("1")], live: [liveWithMetadata(metadata)] }).objects;
  expect(object?.conditions).toEqual([{ type: "SkipIgnored", message: expectedMessage }]);
});

test("the warning has the position of the mark", () => {
  const text = `apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: a\n  annotations:\n    ${SYNC_OPTIONS}: Force=true\n`;
  const what = `"Force=true" in annotation ${SYNC_OPTIONS} has no effect in Lockstep`;
  expect(parseFile({ path: "f.yaml", text })).toMatchObject({
    value: { warnings: [{ where: expect.stringMatching(/^f\.yaml:6:/), what }] },
  });
});

test("other tools' bookkeeping keys and supported marks give no warning", () => {
  const labels = { [`${FLUX}/name`]: "a", "kapp.k14s.io/app": "1", "kluctl.io/tag-0": "a" };
  const annotations = {
    [SYNC_OPTIONS]: "ServerSideApply=true, Prune=false",
    [`${FLUX}/prune`]: "enabled",
    [`${FLUX}/substitute`]: "disabled",
    "argocd.argoproj.io/tracking-id": "a",
    "configmanagement.gke.io/managed": "enabled",
    "kapp.k14s.io/change-rule.a": "upsert after upserting b",
    "kapp.k14s.io/identity": "a",
    "kapp.k14s.io/noop": "",
  };
  expect(findMarkWarnings({ metadata: { labels, annotations } })).toEqual([]);
});

test("a mark does not override mode observe, and lockstep.dev/mode overrides the mark", () => {
  const annotations = { [`${FLUX}/ssa`]: "IfNotPresent" };
  expect(modeOf(settings("1", { annotations }), rulesOf({ mode: "observe" })).mode).toBe("observe");
  const enforced = { annotations: { ...annotations, "lockstep.dev/mode": "enforce" } };
  expect(modeOf(settings("1", enforced), rulesOf()).mode).toBe("enforce");
});

test("a live mark that stops updates is reported with the manager that set it", () => {
  const live = [liveWithMetadata({ annotations: { [`${FLUX}/reconcile`]: "disabled" } })];
  const message = `no changes are applied (protection ${FLUX}/reconcile, set by kubectl-edit)`;
  expect(planOf({ git: [settings("1")], live }).objects[0]?.conditions).toEqual([
    { type: "Skipped", message },
  ]);
});

test("a mark that is in Git too sets the mode, regardless of its owner on the live object", () => {
  const metadata = { annotations: { [`${FLUX}/ssa`]: "IfNotPresent" } };
  const snapshot = { git: [settings("1", metadata)], live: [liveWithMetadata(metadata)] };
  expect(planOf(snapshot).objects).toMatchObject([
    { mode: { mode: "create-only" }, skip: undefined },
  ]);
});

test("ownership.revert removes a live mark", () => {
  const live = [liveWithMetadata({ annotations: { "helm.sh/resource-policy": "keep" } })];
  const rules = { revertPaths: ["/metadata/annotations/helm.sh~1resource-policy"] };
  expect(planOf({ git: [settings("1")], live, rules }).objects[0]?.action).toBe("revert");
});

test("orphans that wait for confirmation do not count towards the prune limit", () => {
  const annotations = { [SYNC_OPTIONS]: "Prune=confirm" };
  const unconfirmedOrphans = Array.from({ length: 11 }, (_, index) =>
    appliedAt(manifest(`ConfigMap/shop/b${index}`, { annotations }), NEW_COMMIT),
  );
  const live = [appliedAt(settings("1"), NEW_COMMIT), ...unconfirmedOrphans];
  expect(orphanActions(live)).toEqual(["prune", ...unconfirmedOrphans.map(() => "hold")]);
  expect(orphanActions(live, { confirmedPrune: NEW_COMMIT })).toEqual(live.map(() => "prune"));
  expect(orphanActions(unconfirmedOrphans.slice(0, 1), { confirmedPrune: OLD_COMMIT })).toEqual([
    "hold",
  ]);
});

test.each([
  [{ labels: { [`${FLUX}/prune`]: "disabled" } }, "protects it from deletion"],
  [{ annotations: { [SYNC_OPTIONS]: "Delete=confirm" } }, "allows only a confirmed prune"],
])("the live mark %j forbids a recreate", (metadata, expectedMessage) => {
  const recreatable = { annotations: { "lockstep.dev/recreate": "allowed" } };
  const before = settings("1", recreatable);
  const snapshot = snapshotOf({
    git: [settings("2", recreatable)],
    before: [before],
    live: [editObject(appliedAt(before, OLD_COMMIT), "kubectl-edit", { metadata })],
    rules: { isPreflighted: true },
  });
  const [object] = planWithQueryResults(snapshot, {
    rejections: { [`query preflight ${ID}`]: "immutable" },
  }).plan.objects;
  expect(object).toMatchObject({
    step: undefined,
    error: { message: expect.stringContaining(expectedMessage) },
  });
});

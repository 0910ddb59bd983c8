import { describe, expect, test } from "vitest";
import { applyJsonPatch, editObject } from "../../../../support/agent/server-side-apply.ts";
import { rawEntry } from "../../../../support/ownership/managed-object.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  hashOf,
  historyOf,
  NEW_COMMIT,
  OLD_COMMIT,
  type SnapshotOptions,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

// `query <type> <id>` is a query that the planner sends. Its type `dry-run` is a drift check. In plan
// lines, a blocker is `<target> <reason> actual<required`. Drift is shown with its outcome, as in
// `changed <path> by <manager> reverted`.

const a = manifest("ConfigMap/shop/a", { extraFields: "data: {x: '1'}" });
const atOtherCommit = manifest("ConfigMap/shop/a", {
  extraFields: "data: {x: 'from another commit'}",
});
const live = appliedAt(a, NEW_COMMIT);
const withoutManagedFields = applyJsonPatch(live, [
  { op: "replace", path: "/metadata/managedFields", value: [] },
]);
const withForgedRevision = editAsEve(`annotations: {lockstep.dev/revision: "${OLD_COMMIT}"}`);
const appliedHistory = { appliedRevision: NEW_COMMIT };
const driftCheck = ["query dry-run ConfigMap/shop/a"];

function editAsEve(metadata: string): typeof live {
  return editObject(live, "eve", yaml(`metadata: {${metadata}}`));
}

describe("tampering with Lockstep's labels, annotations and managedFields", () => {
  test.each<{
    readonly title: string;
    readonly snapshot: SnapshotOptions;
    readonly queries: readonly string[];
    readonly lines: readonly string[];
  }>([
    {
      title:
        "a revision annotation that names another commit is restored, and that commit is not applied",
      snapshot: {
        git: [a],
        before: [atOtherCommit],
        live: [withForgedRevision],
        history: historyOf({ "ConfigMap/shop/a": appliedHistory }),
      },
      queries: driftCheck,
      lines: ["revert ConfigMap/shop/a [Ready]"],
    },
    {
      title:
        "while Git's change is held, a forged revision annotation is restored to the last applied commit",
      snapshot: {
        git: [
          manifest("ConfigMap/shop/a", {
            after: "ConfigMap/shop/none@exists",
            extraFields: "data: {x: '2'}",
          }),
        ],
        before: [a],
        live: [
          editObject(
            appliedAt(a, OLD_COMMIT),
            "eve",
            yaml(`metadata: {annotations: {lockstep.dev/revision: "${"3".repeat(40)}"}}`),
          ),
        ],
        observations: { "ConfigMap/shop/none": { kind: "absent" } },
        history: historyOf({ "ConfigMap/shop/a": { appliedRevision: OLD_COMMIT } }),
      },
      queries: ["query dry-run ConfigMap/shop/a"],
      lines: [
        "revert ConfigMap/shop/a: ConfigMap/shop/none TargetNotFound it is neither in the cluster nor in Git<exists [DelayingChanges]",
      ],
    },
    {
      title: "a stack label with another name is drift, and is reverted",
      snapshot: { git: [a], live: [editAsEve("labels: {lockstep.dev/stack: other}")] },
      queries: driftCheck,
      lines: [
        "revert ConfigMap/shop/a: changed /metadata/labels/lockstep.dev~1stack by eve reverted [Ready]",
      ],
    },
    {
      title: "managedFields that were reset are written again, because they may hide added fields",
      snapshot: { git: [a], live: [withoutManagedFields] },
      queries: driftCheck,
      // `legacy` is the drift class for values that match Git but that our Apply entry does not
      // own.
      lines: ["revert ConfigMap/shop/a: legacy reverted [Ready]"],
    },
    {
      title:
        "managedFields that stay empty after our write are not written again, to avoid an endless loop",
      snapshot: {
        git: [a],
        live: [withoutManagedFields],
        history: historyOf({
          "ConfigMap/shop/a": {
            ...appliedHistory,
            verified: { desiredHash: hashOf(a), ownedDigest: "" },
          },
        }),
      },
      queries: [],
      lines: ["keep ConfigMap/shop/a [Ready]"],
    },
  ])("$title", ({ snapshot, queries, lines }) => {
    const result = planWithQueryResults(snapshotOf(snapshot));
    expect({ queries: result.queries, lines: result.lines }).toEqual({ queries, lines });
  });

  test.each([
    { gitData: "{x: '2'}", drift: [{ class: "added", path: "/data/y", desired: undefined }] },
    { gitData: "{x: '1', y: other}", drift: [{ class: "changed", desired: "other" }] },
    { gitData: "{x: '1', y: added}", drift: [] },
  ])("in observe mode, an unowned field is compared with Git's $gitData", ({ gitData, drift }) => {
    const previous = appliedAt(a, OLD_COMMIT);
    const foreignEntry = rawEntry("eve", { "f:data": { "f:x": {} } });
    const edited = applyJsonPatch(previous, [
      { op: "replace", path: "/metadata/managedFields", value: [foreignEntry] },
      { op: "add", path: "/data/y", value: "added" },
    ]);
    const git = [manifest("ConfigMap/shop/a", { extraFields: `data: ${gitData}` })];
    const { plan } = planWithQueryResults(
      snapshotOf({ git, before: [a], live: [edited], rules: { mode: "observe" } }),
      { dryRunCreate: { kind: "created", object: previous } },
    );
    expect(
      plan.objects[0]?.drifts.map((each) => each.drift).filter(({ path }) => path === "/data/y"),
    ).toMatchObject(drift);
  });
});

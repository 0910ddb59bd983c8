import { describe, expect, test } from "vitest";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  OLD_COMMIT,
  runningAt,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

function settings(x: string): ReturnType<typeof manifest> {
  return manifest("ConfigMap/shop/a", { extraFields: `data: {x: '${x}', y: '1'}` });
}

function settingsInObserveMode(x: string): ReturnType<typeof manifest> {
  return manifest("ConfigMap/shop/a", {
    annotations: { "lockstep.dev/mode": "observe" },
    extraFields: `data: {x: '${x}', y: '1'}`,
  });
}

function elasticPair(version: string): readonly ReturnType<typeof manifest>[] {
  return [
    manifest("Elasticsearch/shop/es", { spec: `version: ${version}` }),
    manifest("Kibana/shop/kb", { spec: `{version: ${version}, elasticsearchRef: {name: es}}` }),
  ];
}

// A commit adopts an edit if it sets the field to the value that the live object already has.
describe("a commit that adopts a live edit", () => {
  const before = [settings("1")];
  const live = [
    editObject(appliedAt(settings("1"), OLD_COMMIT), "kubectl-edit", { data: { x: "2" } }),
  ];

  test("is applied, and reports no revert", () => {
    const { lines, plan } = planWithQueryResults(
      snapshotOf({ git: [settings("2")], before, live }),
    );
    expect(lines).toEqual(["apply ConfigMap/shop/a change [ApplyingChanges]"]);
    expect(plan.objects[0]?.drifts).toEqual([]);
  });

  test("reverts the edits that it does not adopt", () => {
    const withSecondEdit = live.map((each) =>
      editObject(each, "kubectl-edit", { data: { y: "3" } }),
    );
    const { plan } = planWithQueryResults(
      snapshotOf({ git: [settings("2")], before, live: withSecondEdit }),
    );
    expect(plan.objects[0]?.drifts.map(({ drift, action }) => `${drift.path} ${action}`)).toEqual([
      "/data/y reverted",
    ]);
  });

  test("does not prevent the revert of the edit while the commit's change is held", () => {
    const oldManifests = elasticPair("8.19.2");
    const [es, kb] = oldManifests.map((each) => runningAt(each, OLD_COMMIT, "8.19.2"));
    const upgradedByHand = editObject(kb ?? {}, "kubectl-edit", { spec: { version: "9.1.0" } });
    const snapshot = snapshotOf({
      git: elasticPair("9.1.0"),
      before: oldManifests,
      live: [es ?? {}, upgradedByHand],
    });
    const kibana = planWithQueryResults(snapshot).plan.objects.find(
      ({ ref }) => ref.id.kind === "Kibana",
    );
    expect(kibana?.drifts.map(({ drift, action }) => `${drift.path} ${action}`)).toEqual([
      "/spec/version reverted",
    ]);
  });

  test.each([
    { git: "2", edits: ["3", "2"], messages: [] },
    { git: "1", edits: ["3", "1"], messages: [] },
    { git: "2", edits: ["3"], messages: ["data.x is changed"] },
  ])(
    "in mode observe, with $git in Git and the edits $edits, has the Drifted conditions $messages",
    ({ git, edits, messages }) => {
      const applied = settingsInObserveMode("1");
      const edited = edits.reduce(
        (object, x) => editObject(object, "kubectl-edit", { data: { x } }),
        appliedAt(applied, OLD_COMMIT),
      );
      const { plan } = planWithQueryResults(
        snapshotOf({ git: [settingsInObserveMode(git)], before: [applied], live: [edited] }),
      );
      expect(plan.objects[0]?.drifts).toHaveLength(messages.length);
      expect(plan.objects[0]?.conditions).toEqual(
        messages.map((message) => ({ type: "Drifted", message })),
      );
    },
  );

  test("is the baseline for later drift in mode observe", () => {
    const [edited] = live;
    const editedAgain = editObject(edited ?? {}, "kubectl-edit", { data: { x: "3" } });
    const { plan } = planWithQueryResults(
      snapshotOf({
        git: [settingsInObserveMode("2")],
        before: [settingsInObserveMode("1")],
        live: [editedAgain],
      }),
    );
    expect(plan.objects[0]?.drifts.map(({ drift }) => drift)).toMatchObject([
      { path: "/data/x", class: "changed", desired: "2", live: "3", manager: "kubectl-edit" },
    ]);
    const withoutX = manifest("ConfigMap/shop/a", {
      annotations: { "lockstep.dev/mode": "observe" },
      extraFields: "data: {y: '1'}",
    });
    const planWithoutX = planWithQueryResults(
      snapshotOf({ git: [withoutX], before: [settingsInObserveMode("1")], live: [editedAgain] }),
    ).plan;
    expect(planWithoutX.objects[0]?.drifts.map(({ drift }) => drift)).toMatchObject([
      { path: "/data/x", class: "added", live: "3" },
    ]);
  });
});

import { describe, expect, test } from "vitest";
import {
  applyJsonPatch,
  applyObject,
  editObject,
} from "../../../../support/agent/server-side-apply.ts";
import { historyAfterPass, planPass } from "../../../../support/plan/full-pass.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { planLines } from "../../../../support/plan/plan-lines.ts";
import { planWithQueryResults, type QueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  historyOf,
  NEW_COMMIT,
  OLD_COMMIT,
  runningAt,
  type SnapshotOptions,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

// `query <type> <id>` is a query that the planner sends. Its type `dry-run` is a drift check, and
// `dry-run-create` finds the defaults that a new object would get.
// In plan lines, a blocker is `<target> <reason> actual<required`. Drift is shown with its outcome,
// as in `changed <path> by <manager> reverted`. `with transfer` means that managedFields is patched
// first. `unsettled` means that the drift is unknown. `refused <code>` is a rejected write or dry
// run.

const a = manifest("ConfigMap/shop/a", { extraFields: "data: {x: '1'}" });
const changedA = manifest("ConfigMap/shop/a", { extraFields: "data: {x: '2'}" });
const live = appliedAt(a, NEW_COMMIT);
const liveAtOldCommit = appliedAt(a, OLD_COMMIT);

function editWithKubectl(object = live, patch = "data: {x: '9'}"): typeof live {
  return editObject(object, "kubectl-edit", yaml(patch));
}

interface Row {
  readonly title: string;
  readonly snapshot: SnapshotOptions;
  readonly queryResults?: QueryResults;
  readonly queries: readonly string[];
  readonly lines: readonly string[];
}

const driftCheck = ["query dry-run ConfigMap/shop/a"];
const driftCheckAndDryRunCreate = [...driftCheck, "query dry-run-create ConfigMap/shop/a"];

describe("drift of one object", () => {
  test.each<Row>([
    {
      title: "a matching object is kept, after one dry run",
      snapshot: { git: [a], live: [live] },
      queries: driftCheck,
      lines: ["keep ConfigMap/shop/a [Ready]"],
    },
    {
      title: "a changed value is reverted by the plain apply",
      snapshot: { git: [a], live: [editWithKubectl()] },
      queries: driftCheck,
      lines: ["revert ConfigMap/shop/a: changed /data/x by kubectl-edit reverted [Ready]"],
    },
    {
      title: "an added value is reverted after its ownership is transferred to Lockstep",
      snapshot: { git: [a], live: [editWithKubectl(live, "data: {y: '2'}")] },
      queries: driftCheckAndDryRunCreate,
      lines: [
        "revert ConfigMap/shop/a with transfer: added /data/y by kubectl-edit reverted [Ready]",
      ],
    },
    {
      title: "an added value that a new object would also get is a default, not drift",
      snapshot: { git: [a], live: [editWithKubectl(live, "data: {y: '2'}")] },
      queryResults: { dryRunCreate: { kind: "created", object: yaml("data: {x: '1', y: '2'}") } },
      queries: driftCheckAndDryRunCreate,
      lines: ["keep ConfigMap/shop/a [Ready]"],
    },
    {
      title: "a removed value is restored, without attribution",
      snapshot: { git: [a], live: [editWithKubectl(live, "{data: {x: null, y: '2'}}")] },
      queries: driftCheckAndDryRunCreate,
      lines: [
        "revert ConfigMap/shop/a with transfer: removed /data/x reverted + added /data/y by kubectl-edit reverted [Ready]",
      ],
    },
    {
      title: "a removed revision annotation is restored from the history",
      snapshot: {
        git: [a],
        live: [editWithKubectl(live, "metadata: {annotations: {lockstep.dev/revision: null}}")],
        history: historyOf({ "ConfigMap/shop/a": { appliedRevision: NEW_COMMIT } }),
      },
      queries: driftCheck,
      lines: ["revert ConfigMap/shop/a [Ready]"],
    },
    {
      title: "if the dry run conflicts even after a fresh read, the drift is unknown",
      snapshot: { git: [a], live: [editWithKubectl()] },
      queryResults: {
        live: [editWithKubectl()],
        rejections: { "query dry-run ConfigMap/shop/a": "conflict" },
      },
      queries: [...driftCheck, "query object ConfigMap/shop/a", ...driftCheck],
      lines: ["keep ConfigMap/shop/a, unsettled [Ready]"],
    },
    {
      title:
        "if the dry run is rejected, a field of ours that another manager owns counts as changed",
      snapshot: { git: [a], live: [editWithKubectl()] },
      queryResults: { rejections: { "query dry-run ConfigMap/shop/a": "invalid" } },
      queries: driftCheck,
      lines: ["revert ConfigMap/shop/a: changed /data/x by kubectl-edit reverted [Ready]"],
    },
    {
      title: "one apply makes Git's change and reverts the drift",
      snapshot: {
        git: [changedA],
        before: [a],
        live: [editWithKubectl(liveAtOldCommit, "data: {x: '9', y: '2'}")],
      },
      queries: driftCheckAndDryRunCreate,
      lines: [
        "apply ConfigMap/shop/a change with transfer: changed /data/x by kubectl-edit reverted + added /data/y by kubectl-edit reverted [ApplyingChanges]",
      ],
    },
    {
      title: "a commit that does not change the object writes nothing",
      snapshot: { git: [a], before: [a], live: [liveAtOldCommit] },
      queries: driftCheck,
      lines: ["keep ConfigMap/shop/a [Ready]"],
    },
    {
      title: "a rejected dry run of the last applied state is reported as the object's error",
      snapshot: { git: [a], live: [live] },
      queryResults: { rejections: { "query dry-run ConfigMap/shop/a": "invalid" } },
      queries: driftCheck,
      lines: ["hold ConfigMap/shop/a: refused invalid [Stalled]"],
    },
    {
      title: "nothing is written while the last applied commit is unreachable",
      snapshot: { git: [a], before: "unreachable", live: [editWithKubectl(liveAtOldCommit)] },
      queries: [],
      lines: [
        "hold ConfigMap/shop/a: ConfigMap/shop/a Unreadable it was last applied from commit 1111111111, which cannot be read because the repository is unreachable<a known commit [DelayingChanges]",
      ],
    },
    {
      title:
        "if the last applied commit is lost, Git's manifest is applied and other managers' edits are reported",
      snapshot: { git: [a], before: "lost", live: [editWithKubectl(liveAtOldCommit)] },
      queries: [],
      lines: [
        "apply ConfigMap/shop/a change: changed /data/x by kubectl-edit reverted [ApplyingChanges]",
      ],
    },
    {
      title: "an unreadable object does not count as deleted",
      snapshot: {
        git: [a],
        observations: { "ConfigMap/shop/a": { kind: "unreadable", reason: "no list" } },
        history: historyOf({ "ConfigMap/shop/a": { appliedRevision: NEW_COMMIT, uid: "before" } }),
      },
      queries: [],
      lines: [
        "hold ConfigMap/shop/a: ConfigMap/shop/a Unreadable no list<readable [DelayingChanges]",
      ],
    },
    {
      // The API server merges its oldest managedFields entries into `ancient-changes`.
      title:
        "an added field whose ownership cannot be transferred is reported, and no write is planned",
      snapshot: { git: [a], live: [editObject(live, "ancient-changes", yaml("data: {y: '2'}"))] },
      queries: driftCheckAndDryRunCreate,
      lines: ["keep ConfigMap/shop/a: added /data/y by ancient-changes observed [Ready]"],
    },
    {
      title: "a deleted object is restored from the last applied state",
      snapshot: {
        git: [a],
        absent: ["ConfigMap/shop/a"],
        history: historyOf({ "ConfigMap/shop/a": { appliedRevision: NEW_COMMIT, uid: "before" } }),
      },
      queries: [],
      lines: ["apply ConfigMap/shop/a create: missing reverted [Pending]"],
    },
  ])("$title", ({ snapshot, queryResults, queries, lines }) => {
    const result = planWithQueryResults(snapshotOf(snapshot), queryResults);
    expect({ queries: result.queries, lines: result.lines }).toEqual({
      queries: queries.toSorted(),
      lines,
    });
  });

  test("the manifest at the last applied commit is queried once for each object", () => {
    expect(planLines(planPass(snapshotOf({ git: [changedA], live: [liveAtOldCommit] })))).toEqual([
      "query manifest-at ConfigMap/shop/a 1111111",
    ]);
  });
});

test("if the apply after an ownership transfer fails, the next pass removes the field", () => {
  const edited = editWithKubectl(live, "data: {y: '2'}");
  const [first] = planWithQueryResults(snapshotOf({ git: [a], live: [edited] })).plan.objects;
  const transferred = applyJsonPatch(edited, first?.step?.transfer ?? []);
  const { lines, plan } = planWithQueryResults(snapshotOf({ git: [a], live: [transferred] }));
  expect(lines).toEqual(["revert ConfigMap/shop/a: added /data/y reverted [Ready]"]);
  const desired = plan.objects[0]?.step?.desired ?? {};
  expect(applyObject(transferred, desired)["data"]).toEqual({ x: "1" });
});

describe("a converged stack", () => {
  const es = manifest("Elasticsearch/shop/es", { spec: "{version: 9.1.0}" });
  const kb = manifest("Kibana/shop/kb", {
    spec: "{version: 9.1.0, elasticsearchRef: {name: es}}",
  });
  const converged: SnapshotOptions = {
    git: [a, es, kb],
    live: [live, runningAt(es, NEW_COMMIT, "9.1.0"), runningAt(kb, NEW_COMMIT, "9.1.0")],
  };

  test("the second pass sends no query and changes nothing", () => {
    const first = planWithQueryResults(snapshotOf(converged));
    const history = historyAfterPass(first.plan, new Map(), first.snapshot);
    expect(planLines(planPass(snapshotOf({ ...converged, history })))).toEqual([
      "keep ConfigMap/shop/a [Ready]",
      "keep Elasticsearch/shop/es [Ready]",
      "keep Kibana/shop/kb [Ready]",
    ]);
  });

  test("an edit of a value that we own causes a dry run of only that object", () => {
    const first = planWithQueryResults(snapshotOf(converged));
    const history = historyAfterPass(first.plan, new Map(), first.snapshot);
    const [, ...others] = converged.live ?? [];
    const edited = snapshotOf({ ...converged, live: [editWithKubectl(), ...others], history });
    expect(planLines(planPass(edited))).toEqual(driftCheck);
  });
});

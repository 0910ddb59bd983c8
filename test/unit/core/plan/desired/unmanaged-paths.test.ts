import { describe, expect, test } from "vitest";
import { compileManagerPattern } from "../../../../../src/core/drift/ownership/rules/field-managers.ts";
import type { IgnoreRule } from "../../../../../src/core/drift/unmanaged/unmanaged-path.ts";
import { valueAt } from "../../../../../src/core/model/object/json.ts";
import { kindKey } from "../../../../../src/core/model/object/object-id.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { historyAfterPass } from "../../../../support/plan/full-pass.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  NEW_COMMIT,
  NOW_MS,
  OLD_COMMIT,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";
import { es, kb, runningPair } from "../../../../support/rollout/elastic-pair.ts";

// Drift is shown with its outcome, as in `changed <path> by <manager> reverted`. `with transfer`
// means that managedFields is patched first.

const IGNORE_X_RULE: IgnoreRule = {
  kinds: [],
  names: [],
  path: "/data/x",
  manager: undefined,
  untilMs: undefined,
};
const a = manifest("ConfigMap/shop/a", { extraFields: "data: {x: '1', y: '1'}" });
const withNewX = manifest("ConfigMap/shop/a", { extraFields: "data: {x: '2', y: '1'}" });
const withNewXAndY = manifest("ConfigMap/shop/a", { extraFields: "data: {x: '2', y: '2'}" });
const rules = { ignore: [IGNORE_X_RULE] };
const liveOwningPath = appliedAt(a, NEW_COMMIT);
/** The object after Lockstep gave up its ownership of the path and another client changed it. */
const editedByTool = editObject(appliedAt(a, OLD_COMMIT), "tool", yaml("data: {x: '9'}"));

// An unmanaged path is a field that Lockstep leaves to others, here because of an ignore rule.
describe("unmanaged paths", () => {
  test("are included in a create", () => {
    const { plan, lines } = planWithQueryResults(
      snapshotOf({ git: [a], absent: ["ConfigMap/shop/a"], rules }),
    );
    expect(lines).toEqual(["apply ConfigMap/shop/a create [Pending]"]);
    expect(valueAt(plan.objects[0]?.step?.desired, "data")).toEqual({ x: "1", y: "1" });
  });

  test("are given up in a step that changes their ownership and no value", () => {
    const { plan, lines } = planWithQueryResults(
      snapshotOf({ git: [a], live: [liveOwningPath], rules }),
    );
    const step = plan.objects[0]?.step;
    // A `release` step gives up fields only. The object stays managed.
    expect([step?.why, lines]).toEqual([
      "release",
      ["apply ConfigMap/shop/a release with transfer [Ready]"],
    ]);
    expect(valueAt(step?.desired, "data")).toEqual({ y: "1" });
    expect(JSON.stringify(step?.transfer)).not.toContain('"f:x"');
    expect(plan.warnings.map(({ what }) => what)).toEqual([
      "data.x of ConfigMap/shop/a is applied only when the object is created: an ignore rule covers it",
    ]);
  });

  test("a commit that changes only such a path applies nothing, and the difference is reported against Git", () => {
    const snapshot = snapshotOf({ git: [withNewX], before: [a], live: [editedByTool], rules });
    const { plan, lines } = planWithQueryResults(snapshot);
    expect(lines).toEqual(["keep ConfigMap/shop/a: changed /data/x by tool ignored [Ready]"]);
    expect(plan.objects[0]?.drifts[0]?.drift.desired).toBe("2");
  });

  test("are omitted when a change of another path is applied", () => {
    const { plan } = planWithQueryResults(
      snapshotOf({ git: [withNewXAndY], before: [a], live: [editedByTool], rules }),
    );
    const step = plan.objects[0]?.step;
    expect([step?.why, valueAt(step?.desired, "data"), valueAt(step?.expected, "data")]).toEqual([
      "change",
      { y: "2" },
      { x: "9", y: "2" },
    ]);
  });

  test("an ignore rule that expires requeues the stack, and then no longer applies", () => {
    const expiringRules = { ignore: [{ ...IGNORE_X_RULE, untilMs: NOW_MS + 10 }] };
    const before = snapshotOf({
      git: [a],
      before: [a],
      live: [editedByTool],
      rules: expiringRules,
    });
    expect(planWithQueryResults(before).plan.requeueAtMs).toBe(NOW_MS + 10);
    const after = snapshotOf({
      git: [a],
      before: [a],
      live: [editedByTool],
      rules: expiringRules,
      nowMs: NOW_MS + 10,
    });
    expect(planWithQueryResults(after).lines).toEqual([
      "revert ConfigMap/shop/a: changed /data/x by tool reverted [Ready]",
    ]);
  });

  test("gates use the running version if an ignore rule covers the version in Git", () => {
    const ignore = [{ ...IGNORE_X_RULE, kinds: [kindKey(es("1.0.0").id)], path: "/spec/version" }];
    const git = [es("8.19.2"), kb("9.1.0")];
    const fresh = ["Elasticsearch/shop/es", "Kibana/shop/kb"];
    const upgrade = {
      git,
      before: [es("8.19.2"), kb("8.19.2")],
      live: runningPair("9.1.0", "8.19.2"),
      fresh,
    };
    expect(planWithQueryResults(snapshotOf({ ...upgrade, rules: { ignore } })).lines).toEqual([
      "apply Elasticsearch/shop/es release with transfer: changed /spec/version ignored [Ready]",
      "apply Kibana/shop/kb change [ApplyingChanges]",
    ]);
    expect(planWithQueryResults(snapshotOf(upgrade)).lines[1]).toContain("VersionUnsatisfiable");
  });

  test("a Job that ended and was deleted is not run again, whichever paths were unmanaged", () => {
    const id = "Job.batch/shop/migrate";
    const job = manifest(id, { spec: "{tag: '1', note: a}" });
    const manager = { kind: "exact", text: "tool" } as const;
    const ignoreToolRules = { ignore: [{ ...IGNORE_X_RULE, path: "/spec/note", manager }] };
    const completeStatus = { status: { conditions: [{ type: "Complete", status: "True" }] } };
    const editedJob = editObject(appliedAt(job, NEW_COMMIT), "tool", yaml("spec: {note: b}"));
    const first = planWithQueryResults(
      snapshotOf({
        git: [job],
        live: [{ ...editedJob, ...completeStatus }],
        rules: ignoreToolRules,
      }),
    );
    const history = historyAfterPass(first.plan, new Map(), first.snapshot);
    const afterDeletion = snapshotOf({ git: [job], absent: [id], rules: ignoreToolRules, history });
    expect(planWithQueryResults(afterDeletion).lines).toEqual([`keep ${id} [Done]`]);
  });
});

// The empty pointer covers the whole object.
describe("a rule with a JSON pointer", () => {
  test.each([
    { path: "/data/x", manager: undefined, git: a, step: undefined },
    { path: "/data/y", manager: undefined, git: a, step: "revert" },
    { path: "", manager: undefined, git: a, step: undefined },
    { path: "", manager: undefined, git: withNewX, step: "change" },
    { path: "", manager: compileManagerPattern("tool"), git: a, step: undefined },
    { path: "", manager: compileManagerPattern("other"), git: a, step: "revert" },
  ])(
    "row %#: after an edit, ignoring '$path' leads to the step $step",
    ({ git, step, ...rule }) => {
      const ignore = [{ ...IGNORE_X_RULE, ...rule, isPointer: true as const }];
      const snapshot = snapshotOf({
        git: [git],
        before: [a],
        live: [editedByTool],
        rules: { ignore },
      });
      expect(planWithQueryResults(snapshot).plan.objects[0]?.step?.why).toBe(step);
    },
  );
});

test.each([
  { git: withNewX, data: { x: "2", y: "1" } },
  {
    git: manifest("ConfigMap/shop/a", { extraFields: "data: {x: '1', y: '2'}" }),
    data: { y: "2" },
  },
])(
  "with driftOnly, a change sends the ignored value only if Git changed it: $data",
  ({ git, data }) => {
    const ignore = [{ ...IGNORE_X_RULE, isPointer: true as const, driftOnly: true }];
    const { plan } = planWithQueryResults(
      snapshotOf({ git: [git], before: [a], live: [editedByTool], rules: { ignore } }),
    );
    expect(valueAt(plan.objects[0]?.step?.desired, "data")).toEqual(data);
    expect(plan.warnings).toEqual([]);
  },
);

test.each([
  { replicas: 1, successors: [], warns: true },
  { replicas: 3, successors: [], warns: false },
  { replicas: 1, successors: ["new"], warns: false },
])("the prune of an autoscaler warns if the replicas would change: %j", (row) => {
  const web = manifest("Deployment.apps/shop/web", { spec: `replicas: ${row.replicas}` });
  const spec = "scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: web }";
  function autoscaler(name: string) {
    return manifest(`HorizontalPodAutoscaler.autoscaling/shop/${name}`, { spec });
  }
  const git = [web, ...row.successors.map(autoscaler)];
  const autoscalers = ["old", ...row.successors].map((name) =>
    appliedAt(autoscaler(name), OLD_COMMIT),
  );
  const scaled = editObject(appliedAt(web, OLD_COMMIT), "hpa", yaml("spec: {replicas: 3}"));
  const live = [scaled, ...autoscalers];
  const { plan } = planWithQueryResults(
    snapshotOf({ git, before: [...git, autoscaler("old")], live, autoscalers }),
  );
  expect(plan.warnings.some(({ what }) => what.includes("goes from 3 to"))).toBe(row.warns);
});

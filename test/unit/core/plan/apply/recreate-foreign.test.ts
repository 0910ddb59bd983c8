import { describe, expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import type { StepResult } from "../../../../../src/core/plan/model/step-result.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { summarizePass } from "../../../../support/plan/full-pass.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { passResultOf, resultsOf } from "../../../../support/plan/plan-builder.ts";
import {
  type PlanningResult,
  planWithQueryResults,
  type QueryResults,
} from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  historyOf,
  NEW_COMMIT,
  OLD_COMMIT,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

// `query <type> <id>` is a query that the planner sends. Its type `dry-run` is a drift check, and
// `preflight` is the dry run of a change.

const ID = "Service/shop/x";
const RECREATE_ALLOWED = { "lockstep.dev/recreate": "allowed" };
const PREFLIGHT = `query preflight ${ID}`;
const DRIFT_CHECK = `query dry-run ${ID}`;

/** Plans a change of an immutable field, after another client has labelled the live object. */
function planImmutableChange(
  annotations: Readonly<Record<string, string>>,
  queryResults: QueryResults,
): PlanningResult {
  const before = manifest(ID, { annotations, spec: "{tag: '1'}" });
  const after = manifest(ID, { annotations, spec: "{tag: '2'}" });
  const live = editObject(
    appliedAt(before, OLD_COMMIT),
    "anna",
    yaml("metadata: {labels: {team: x}}"),
  );
  const rules = { isPreflighted: true };
  return planWithQueryResults(
    snapshotOf({ git: [after], before: [before], live: [live], rules }),
    queryResults,
  );
}

function stepPhaseAndError({ plan }: PlanningResult): readonly (string | undefined)[] {
  const [object] = plan.objects;
  return [object?.step?.why, object?.phase, object?.error?.code];
}

describe("an immutable change of an object that has drift", () => {
  test("without the recreate annotation, the drift is reverted and the rejected change is not sent", () => {
    const result = planImmutableChange({}, { rejections: { [PREFLIGHT]: "immutable" } });
    expect(stepPhaseAndError(result)).toEqual(["revert", "Stalled", "immutable"]);
  });

  test("with the recreate annotation, the drift is reverted before anything is deleted", () => {
    const result = planImmutableChange(RECREATE_ALLOWED, {
      rejections: { [PREFLIGHT]: "immutable" },
    });
    expect(stepPhaseAndError(result)).toEqual(["revert", "Pending", undefined]);
  });

  test("with the recreate annotation, it is recreated at once if the drift cannot be reverted", () => {
    const rejections = { [PREFLIGHT]: "immutable", [DRIFT_CHECK]: "immutable" };
    expect(stepPhaseAndError(planImmutableChange(RECREATE_ALLOWED, { rejections }))).toEqual([
      "recreate",
      "ApplyingChanges",
      undefined,
    ]);
  });
});

describe("an existing object that this stack never applied", () => {
  const git = [manifest(ID, { annotations: RECREATE_ALLOWED, spec: "{tag: '2'}" })];
  const rejections = { [PREFLIGHT]: "immutable" };
  const unannotated = manifest(ID, { spec: "{tag: '1'}" });
  const appliedByStack = appliedAt(
    manifest(ID, { annotations: RECREATE_ALLOWED, spec: "{tag: '1'}" }),
    OLD_COMMIT,
  );

  test.each<{ readonly what: string; readonly live: JsonObject }>([
    {
      what: "created by hand",
      live: editObject(unannotated.body, "anna", yaml("spec: {tag: '1'}")),
    },
    {
      what: "a hand-made copy of this stack's object, with all labels and annotations",
      live: {
        ...appliedByStack,
        metadata: { ...objectAt(appliedByStack, "metadata"), managedFields: [] },
      },
    },
  ])("is never deleted, even with the recreate annotation: $what", ({ live }) => {
    const rules = { isPreflighted: true };
    const before = [manifest(ID, { annotations: RECREATE_ALLOWED, spec: "{tag: '1'}" })];
    const { plan, queries } = planWithQueryResults(
      snapshotOf({ git, before, live: [live], rules }),
      {
        rejections,
      },
    );
    const [object] = plan.objects;
    expect(object?.step?.why).not.toBe("recreate");
    expect(object?.error?.message).toContain(
      "Lockstep will not recreate it: there is no record that this stack applied it",
    );
    expect(queries).not.toContain(`query dry-run-create ${ID}`);
  });
});

describe("an object that Lockstep deleted to recreate it", () => {
  const before = manifest(ID, { annotations: RECREATE_ALLOWED, spec: "{tag: '1'}" });
  const after = manifest(ID, { annotations: RECREATE_ALLOWED, spec: "{tag: '2'}" });
  const change = { git: [after], before: [before] };

  /** The object after the delete request, while a finalizer holds it. */
  function terminatingObject(): JsonObject {
    const live = appliedAt(before, OLD_COMMIT);
    const deletionTimestamp = "2026-01-01T00:00:00Z";
    return { ...live, metadata: { ...objectAt(live, "metadata"), deletionTimestamp } };
  }

  test("is not reported as missing once it is gone", () => {
    const { plan } = planWithQueryResults(snapshotOf({ ...change, live: [terminatingObject()] }));
    const [object] = plan.objects;
    expect([object?.appliedRevision, object?.nextHistory.uid]).toEqual(["", ""]);
    const history = historyOf({ [ID]: object?.nextHistory ?? {} });
    const afterDeletion = planWithQueryResults(snapshotOf({ ...change, absent: [ID], history }));
    expect(afterDeletion.plan.objects[0]?.drifts).toEqual([]);
    expect(afterDeletion.plan.objects[0]?.step?.why).toBe("create");
  });

  test("is reported as missing if another client deleted it instead", () => {
    const initialHistory = historyOf({ [ID]: { appliedRevision: OLD_COMMIT, uid: "u" } });
    const { plan } = planWithQueryResults(
      snapshotOf({ ...change, live: [terminatingObject()], history: initialHistory }),
    );
    const history = historyOf({ [ID]: plan.objects[0]?.nextHistory ?? {} });
    const afterDeletion = planWithQueryResults(snapshotOf({ ...change, absent: [ID], history }));
    expect(afterDeletion.plan.objects[0]?.drifts.map(({ drift }) => drift.class)).toEqual([
      "missing",
    ]);
  });

  test("has no applied commit in its status, and its drift counts as reverted", () => {
    const rejections = { [PREFLIGHT]: "immutable", [DRIFT_CHECK]: "immutable" };
    const { plan } = planImmutableChange(RECREATE_ALLOWED, { rejections });
    const deleted: StepResult = { kind: "deleted" };
    const results = resultsOf({ [ID]: deleted });
    const { status, drift } = summarizePass(passResultOf(plan, { results }));
    expect(status.objects[0]?.appliedRevision).toBe("");
    expect(drift.map(({ action }) => action)).toEqual(["reverted"]);
  });
});

test.each([
  { id: ID, isForced: true, step: "recreate" },
  { id: ID, isForced: false, step: undefined },
  { id: "PersistentVolumeClaim/shop/data", isForced: true, step: undefined },
])(
  "with apply.force: $isForced, the step for an immutable change of $id is $step",
  ({ id, isForced, step }) => {
    const applied = manifest(id, { spec: "{tag: '1'}" });
    const snapshot = snapshotOf({
      git: [manifest(id, { spec: "{tag: '2'}" })],
      before: [applied],
      live: [appliedAt(applied, OLD_COMMIT)],
      rules: { isPreflighted: true, isForced },
    });
    const { plan } = planWithQueryResults(snapshot, {
      rejections: { [`query preflight ${id}`]: "immutable" },
    });
    expect(plan.objects[0]?.step?.why).toBe(step);
  },
);

/** The error in the status after the pass whose revert is refused. */
function adviceFor(id: string, annotations = {}): string | undefined {
  const object = manifest(id, { annotations, spec: "{tag: '1'}" });
  const live = editObject(
    appliedAt(object, NEW_COMMIT),
    "kubectl-replace",
    yaml("spec: {tag: '2'}"),
  );
  const { plan } = planWithQueryResults(snapshotOf({ git: [object], live: [live] }), {
    rejections: { [`query dry-run ${id}`]: "immutable" },
  });
  const error = { code: "immutable", message: "refused", retry: "after-change" } as const;
  const results = resultsOf({ [id]: { kind: "refused", error } });
  return summarizePass(passResultOf(plan, { results })).status.refusals[0]?.message;
}

describe("the advice for an immutable field", () => {
  test.each([
    ["Deployment.apps/shop/web", "kubectl delete deployment.apps web -n shop"],
    [
      "ClusterRoleBinding.rbac.authorization.k8s.io/a;b",
      "kubectl delete clusterrolebinding.rbac.authorization.k8s.io 'a;b'",
    ],
  ])("offers to delete %s if someone else changed it", (id, command) => {
    expect(adviceFor(id)).toContain(
      `To keep the object as it is, put its live value in Git. Or delete the object, so that Lockstep creates it again from Git, which may cause downtime: ${command}`,
    );
  });

  test.each(["PersistentVolumeClaim", "StatefulSet.apps", "Secret", "Silo.example.com"])(
    "warns before the command for a %s",
    (kind) => {
      expect(adviceFor(`${kind}/shop/x`)).toMatch(
        /Warning: this can destroy data.*Back it up, then run: kubectl delete/,
      );
    },
  );

  test("offers no delete if Git made the change", () => {
    const { plan } = planImmutableChange({}, { rejections: { [PREFLIGHT]: "immutable" } });
    expect(plan.objects[0]?.error?.message).not.toContain("kubectl delete");
  });

  test("offers the delete if someone else changed it while Git has a change too", () => {
    const rejections = { [PREFLIGHT]: "immutable", [DRIFT_CHECK]: "immutable" };
    const { plan } = planImmutableChange({}, { rejections });
    expect(plan.objects[0]?.error?.message).toContain("kubectl delete service x -n shop");
  });

  test("works at once: after the object is deleted, it is created without waiting for the backoff", () => {
    const git = [manifest(ID, { spec: "{tag: '1'}" })];
    const { plan } = planWithQueryResults(snapshotOf({ git, absent: [ID] }));
    const desiredHash = plan.objects[0]?.step?.desiredHash ?? "";
    const error = { code: "immutable", message: "refused", retry: "after-change" } as const;
    const refused = { desiredHash, error, attempts: 5, retryAtMs: Number.MAX_SAFE_INTEGER };
    const snapshot = snapshotOf({ git, absent: [ID], history: historyOf({ [ID]: { refused } }) });
    expect(planWithQueryResults(snapshot).plan.objects[0]?.step?.why).toBe("create");
  });

  test("offers no delete of a protected object", () => {
    expect(adviceFor(ID, { "lockstep.dev/prune": "disabled" })).not.toContain("delete");
  });
});

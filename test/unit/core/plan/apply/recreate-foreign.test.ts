import { describe, expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import type { StepResult } from "../../../../../src/core/report/status/summary.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { type Decided, decide, type QueryResults } from "../../../../support/plan/decide.ts";
import { summarizePass } from "../../../../support/plan/full-pass.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { passRecord, resultsOf } from "../../../../support/plan/plan-builder.ts";
import {
  appliedAt,
  historyOf,
  OLD,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

const ID = "Service/shop/x";
const ALLOWED = { "lockstep.dev/recreate": "allowed" };
const PREFLIGHT = `ask preflight ${ID}`;
const DRY_RUN = `ask dry-run ${ID}`;

/** Plans a change of an immutable field, after another client has labelled the live object. */
function change(annotations: Readonly<Record<string, string>>, answers: QueryResults): Decided {
  const before = manifest(ID, { annotations, spec: "{tag: '1'}" });
  const after = manifest(ID, { annotations, spec: "{tag: '2'}" });
  const live = editObject(appliedAt(before, OLD), "evil", yaml("metadata: {labels: {evil: x}}"));
  const rules = { isPreflighted: true };
  return decide(snapshotOf({ git: [after], before: [before], live: [live], rules }), answers);
}

function briefly({ plan }: Decided): readonly (string | undefined)[] {
  const [object] = plan.objects;
  return [object?.step?.why, object?.phase, object?.error?.code];
}

describe("an immutable change of an object that has drift", () => {
  test("without the recreate annotation, the drift is reverted and the rejected change is not sent", () => {
    const decided = change({}, { refuse: { [PREFLIGHT]: "immutable" } });
    expect(briefly(decided)).toEqual(["revert", "Stalled", "immutable"]);
  });

  test("with the recreate annotation, the drift is reverted before anything is deleted", () => {
    const decided = change(ALLOWED, { refuse: { [PREFLIGHT]: "immutable" } });
    expect(briefly(decided)).toEqual(["revert", "Pending", undefined]);
    expect(decided.asked).not.toContain(`ask probe recreation ${ID}`);
  });

  test("with the recreate annotation, it is recreated at once if the drift cannot be reverted", () => {
    const refuse = { [PREFLIGHT]: "immutable", [DRY_RUN]: "immutable" };
    expect(briefly(change(ALLOWED, { refuse }))).toEqual([
      "recreate",
      "ApplyingChanges",
      undefined,
    ]);
  });
});

describe("an existing object that this stack never applied", () => {
  const git = [manifest(ID, { annotations: ALLOWED, spec: "{tag: '2'}" })];
  const refuse = { [PREFLIGHT]: "immutable" };
  const bare = manifest(ID, { spec: "{tag: '1'}" });
  const ours = appliedAt(manifest(ID, { annotations: ALLOWED, spec: "{tag: '1'}" }), OLD);

  test.each<{ readonly what: string; readonly live: JsonObject }>([
    { what: "created by hand", live: editObject(bare.body, "anna", yaml("spec: {tag: '1'}")) },
    {
      what: "a hand-made copy of ours, with all labels and annotations",
      live: { ...ours, metadata: { ...objectAt(ours, "metadata"), managedFields: [] } },
    },
  ])("is never deleted, even with the recreate annotation: $what", ({ live }) => {
    const rules = { isPreflighted: true };
    const before = [manifest(ID, { annotations: ALLOWED, spec: "{tag: '1'}" })];
    const { plan, asked } = decide(snapshotOf({ git, before, live: [live], rules }), { refuse });
    const [object] = plan.objects;
    expect(object?.step?.why).not.toBe("recreate");
    expect(object?.error?.message).toContain(
      "Lockstep will not recreate it: there is no record that this stack applied it",
    );
    expect(asked).not.toContain(`ask probe recreation ${ID}`);
  });
});

describe("an object that Lockstep deleted to recreate it", () => {
  const before = manifest(ID, { annotations: ALLOWED, spec: "{tag: '1'}" });
  const after = manifest(ID, { annotations: ALLOWED, spec: "{tag: '2'}" });
  const git = { git: [after], before: [before] };

  /** The object after the delete request, while a finalizer holds it. */
  function going(): JsonObject {
    const live = appliedAt(before, OLD);
    const deletionTimestamp = "2026-01-01T00:00:00Z";
    return { ...live, metadata: { ...objectAt(live, "metadata"), deletionTimestamp } };
  }

  test("is not reported as missing once it is gone", () => {
    const { plan } = decide(snapshotOf({ ...git, live: [going()] }));
    const [object] = plan.objects;
    expect([object?.appliedRevision, object?.nextHistory.uid]).toEqual(["", ""]);
    const history = historyOf({ [ID]: object?.nextHistory ?? {} });
    const gone = decide(snapshotOf({ ...git, absent: [ID], history }));
    expect(gone.plan.objects[0]?.drifts).toEqual([]);
    expect(gone.plan.objects[0]?.step?.why).toBe("create");
  });

  test("is reported as missing if another client deleted it", () => {
    const remembered = historyOf({ [ID]: { appliedRevision: OLD, uid: "u" } });
    const { plan } = decide(snapshotOf({ ...git, live: [going()], history: remembered }));
    const history = historyOf({ [ID]: plan.objects[0]?.nextHistory ?? {} });
    const gone = decide(snapshotOf({ ...git, absent: [ID], history }));
    expect(gone.plan.objects[0]?.drifts.map(({ drift }) => drift.class)).toEqual(["missing"]);
  });

  test("has no applied commit in its status, and its drift counts as reverted", () => {
    const refuse = { [PREFLIGHT]: "immutable", [DRY_RUN]: "immutable" };
    const { plan } = change(ALLOWED, { refuse });
    const deleted: StepResult = { kind: "deleted" };
    const results = resultsOf({ [ID]: deleted });
    const { status, drift } = summarizePass(passRecord(plan, { results }));
    expect(status.objects[0]?.appliedRevision).toBe("");
    expect(drift.map(({ action }) => action)).toEqual(["reverted"]);
  });
});

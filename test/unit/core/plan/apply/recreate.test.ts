import { describe, expect, test } from "vitest";
import { PROFILES, type Profile } from "../../../../../src/core/catalogue/profiles/profiles.ts";
import type { NeverRecreateEntry } from "../../../../../src/core/catalogue/schema/integration.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import type { DryRunCreateResult } from "../../../../../src/core/plan/model/snapshot.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { planPass } from "../../../../support/plan/full-pass.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import {
  type PlanningResult,
  planWithQueryResults,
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

const ID = "Job.batch/shop/migrate";
const RECREATE_ALLOWED = { "lockstep.dev/recreate": "allowed" };
const before = manifest(ID, { annotations: RECREATE_ALLOWED, spec: "{tag: '1'}" });
const after = manifest(ID, { annotations: RECREATE_ALLOWED, spec: "{tag: '2'}" });
const PREFLIGHT = `query preflight ${ID}`;

/** Plans a change of the Job whose dry run fails on an immutable field. */
function planImmutableChange(dryRunCreate?: DryRunCreateResult): PlanningResult {
  const snapshot = snapshotOf({
    git: [after],
    before: [before],
    live: [appliedAt(before, OLD_COMMIT)],
    rules: { isPreflighted: true },
  });
  const queryResults = { rejections: { [PREFLIGHT]: "immutable" } };
  return planWithQueryResults(
    snapshot,
    dryRunCreate === undefined ? queryResults : { ...queryResults, dryRunCreate },
  );
}

describe("a Job that may be recreated", () => {
  test("is deleted once a dry run accepts its replacement", () => {
    const { queries, plan } = planImmutableChange();
    expect(queries).toEqual([
      `query dry-run ${ID}`,
      `query dry-run-create ${ID}`,
      `query preflight ${ID}`,
    ]);
    expect(plan.objects[0]?.step?.why).toBe("recreate");
  });

  test("is kept, with the reason, if its replacement would be rejected", () => {
    const { plan } = planImmutableChange({
      kind: "rejected",
      retry: "after-change",
      message: "no, policy",
    });
    const [object] = plan.objects;
    expect([object?.step, object?.error?.code]).toEqual([undefined, "immutable"]);
    expect(object?.error?.message).toContain(
      "because the replacement would be rejected: no, policy",
    );
  });

  test("is not deleted if the only dry-run create was sent to detect drift", () => {
    const { snapshot } = planImmutableChange();
    // Only the key prefix distinguishes the dry run of a replacement from one that detects drift.
    const [key = ""] = snapshot.dryRunCreates.keys();
    expect(key).toMatch(/^recreation\n/);
    const plan = planPass({
      ...snapshot,
      dryRunCreates: new Map([[key.replace("recreation\n", ""), { kind: "created", object: {} }]]),
    });
    expect([plan.queries.map(({ type }) => type), plan.objects[0]?.step]).toEqual([
      ["dry-run-create"],
      undefined,
    ]);
  });

  test("is never deleted for a revert, even if the revert fails on an immutable field", () => {
    const live = editObject(
      appliedAt(before, NEW_COMMIT),
      "kubectl-edit",
      yaml("spec: {tag: '9'}"),
    );
    const first = planWithQueryResults(snapshotOf({ git: [before], live: [live] }));
    const desiredHash = first.plan.objects[0]?.step?.desiredHash ?? "";
    const writeError = { code: "immutable", message: "is immutable", retry: "never" } as const;
    const refused = {
      desiredHash,
      error: writeError,
      attempts: 1,
      retryAtMs: Number.MAX_SAFE_INTEGER,
    };
    const history = historyOf({ [ID]: { refused } });
    const { plan, queries } = planWithQueryResults(
      snapshotOf({ git: [before], live: [live], history }),
    );
    expect([first.plan.objects[0]?.step?.why, plan.objects[0]?.step]).toEqual([
      "revert",
      undefined,
    ]);
    expect(queries).not.toContain(`query dry-run-create ${ID}`);
  });
});

interface Row {
  readonly title: string;
  readonly id?: string;
  /** More fields of the spec, both before and after. */
  readonly extraSpec?: string;
  readonly annotations?: Readonly<Record<string, string>>;
  /** Fields that only the live object has. */
  readonly live?: JsonObject;
  /** The error code with which the dry run is rejected. */
  readonly code?: string;
  readonly neverRecreate?: readonly NeverRecreateEntry[];
  /** The expected action, phase and error code, separated by spaces. */
  readonly expected: string;
  readonly expectedMessage?: string;
}

const RECREATE_HINT =
  'To keep the object as it is, put its live value in Git. Or set lockstep.dev/recreate: "allowed" in Git to delete';
const REFUSAL_PREFIX = "Lockstep will not recreate it: ";

const ROW_DEFAULTS = {
  id: "Service/shop/x",
  annotations: {},
  extraSpec: "",
  code: "immutable",
  live: {},
};

/** The plan for the row's object, after Git changed its spec and the dry run was rejected. */
function planRejectedChange(row: Row): {
  readonly summary: string;
  readonly message: string;
} {
  const { id, annotations, extraSpec, code, live: livePatch } = { ...ROW_DEFAULTS, ...row };
  const old = manifest(id, { annotations, spec: `{tag: '1'${extraSpec}}` });
  const next = manifest(id, { annotations, spec: `{tag: '2'${extraSpec}}` });
  const live = editObject(appliedAt(old, OLD_COMMIT), "kubectl-edit", livePatch);
  const rules = { isPreflighted: true, neverRecreate: row.neverRecreate };
  const snapshot = snapshotOf({ git: [next], before: [old], live: [live], rules });
  const [object] = planWithQueryResults(snapshot, {
    rejections: { [`query preflight ${id}`]: code },
  }).plan.objects;
  const parts = [object?.action, object?.phase, object?.error?.code];
  const summary = parts.filter((part) => part !== undefined).join(" ");
  return { summary, message: object?.cause?.message ?? "" };
}

describe("a change that the API server rejects", () => {
  test.each<Row>([
    {
      title: "leads to a recreate with the recreate annotation",
      annotations: RECREATE_ALLOWED,
      expected: "recreate ApplyingChanges",
    },
    {
      title: "is held without the recreate annotation",
      expected: "hold Stalled immutable",
      expectedMessage: RECREATE_HINT,
    },
    {
      title: "is held with an invalid recreate annotation",
      annotations: { "lockstep.dev/recreate": "true" },
      // `refused-component` is the error code for a manifest that fails validation.
      expected: "hold Stalled refused-component",
      expectedMessage:
        'metadata.annotations["lockstep.dev/recreate"] is "true"; expected allowed, or none',
    },
    {
      title: "is held despite the annotation if it is rejected as invalid",
      annotations: RECREATE_ALLOWED,
      code: "invalid",
      expected: "hold Stalled invalid",
    },
    {
      title: "is held despite the annotation if it is rejected as forbidden",
      annotations: RECREATE_ALLOWED,
      code: "forbidden",
      expected: "hold Stalled forbidden",
    },
    ...["PersistentVolumeClaim/shop/x", "PersistentVolume/x", "Namespace/x"].map((id) => ({
      title: `is held despite the annotation for ${id}`,
      id,
      annotations: RECREATE_ALLOWED,
      expected: "hold Stalled immutable",
      expectedMessage: `${REFUSAL_PREFIX}deleting a ${id.split("/")[0]} also deletes other objects or data`,
    })),
    {
      title: "is held despite the annotation for a CRD",
      id: "CustomResourceDefinition.apiextensions.k8s.io/things.example.com",
      annotations: RECREATE_ALLOWED,
      expected: "hold Stalled immutable",
      expectedMessage: `${REFUSAL_PREFIX}deleting a CustomResourceDefinition also deletes other objects or data`,
    },
    {
      title: "is held despite the annotation for an object that Git protects",
      annotations: { ...RECREATE_ALLOWED, "lockstep.dev/prune": "disabled" },
      expected: "hold Stalled immutable",
      expectedMessage: `${REFUSAL_PREFIX}annotation lockstep.dev/prune protects it from deletion`,
    },
    {
      title: "is held despite the annotation for an object with a live protection",
      annotations: RECREATE_ALLOWED,
      live: { metadata: { annotations: { "lockstep.dev/prune": "disabled" } } },
      expected: "hold Stalled immutable",
      expectedMessage: `${REFUSAL_PREFIX}annotation lockstep.dev/prune protects it from deletion`,
    },
    {
      title: "is held despite the annotation for a StatefulSet that deletes its claims",
      id: "StatefulSet.apps/shop/x",
      annotations: RECREATE_ALLOWED,
      extraSpec: ", persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}",
      expected: "hold Stalled immutable",
      expectedMessage: `${REFUSAL_PREFIX}its PersistentVolumeClaims would be deleted too`,
    },
    {
      title:
        "is held despite the annotation for an Elasticsearch that deletes its claims by default",
      id: "Elasticsearch/shop/x",
      annotations: RECREATE_ALLOWED,
      expected: "hold Stalled immutable",
      expectedMessage: `${REFUSAL_PREFIX}its PersistentVolumeClaims would be deleted too (spec.volumeClaimDeletePolicy is not DeleteOnScaledownOnly)`,
    },
    {
      title: "leads to a recreate for an Elasticsearch that keeps its claims",
      id: "Elasticsearch/shop/x",
      annotations: RECREATE_ALLOWED,
      extraSpec: ", volumeClaimDeletePolicy: DeleteOnScaledownOnly",
      expected: "recreate ApplyingChanges",
    },
    {
      title: "leads to a recreate for a StatefulSet that keeps its claims",
      id: "StatefulSet.apps/shop/x",
      annotations: RECREATE_ALLOWED,
      extraSpec: ", persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain}",
      expected: "recreate ApplyingChanges",
    },
  ])("$title", (row) => {
    const { summary, message } = planRejectedChange(row);
    expect(summary).toBe(row.expected);
    expect(message).toContain(row.expectedMessage ?? "");
  });

  test("an immutable-field error on a create is reported as an invalid manifest", () => {
    const next = manifest("Service/shop/x", { annotations: RECREATE_ALLOWED, spec: "{tag: '2'}" });
    const snapshot = snapshotOf({
      git: [next],
      absent: ["Service/shop/x"],
      rules: { isPreflighted: true },
    });
    const { plan } = planWithQueryResults(snapshot, {
      rejections: { "query preflight Service/shop/x": "immutable" },
    });
    expect(plan.objects[0]?.error?.code).toBe("invalid");
  });

  test("a dry run precedes each recreate, even with preflight off", () => {
    const snapshot = snapshotOf({
      git: [after],
      before: [before],
      live: [appliedAt(before, OLD_COMMIT)],
    });
    const { queries } = planWithQueryResults(snapshot, {
      rejections: { [PREFLIGHT]: "immutable" },
    });
    expect(queries).toContain(PREFLIGHT);
    const { plan } = planWithQueryResults(snapshot);
    expect(plan.objects[0]?.step?.why).toBe("change");
  });

  test("an earlier rejection causes no recreate if the update is accepted now", () => {
    const writeError = {
      code: "immutable",
      message: "is immutable",
      retry: "after-change",
    } as const;
    const { plan: first } = planImmutableChange();
    const desiredHash = first.objects[0]?.step?.desiredHash ?? "";
    const refused = {
      desiredHash,
      error: writeError,
      attempts: 1,
      retryAtMs: Number.MAX_SAFE_INTEGER,
    };
    const history = historyOf({
      [ID]: { refused, preflight: { desiredHash, outcome: writeError } },
    });
    const live = [appliedAt(before, OLD_COMMIT)];
    const { plan } = planWithQueryResults(
      snapshotOf({ git: [after], before: [before], live, history }),
    );
    expect(plan.objects[0]?.step?.why).toBe("change");
  });

  test("a held recreate reports its blocker, and is dry-run only once", () => {
    const target = manifest("Deployment.apps/shop/db");
    const annotations = { ...RECREATE_ALLOWED, "lockstep.dev/after": "Deployment.apps/db@ready" };
    const held = manifest(ID, { annotations, spec: "{tag: '2'}" });
    const live = [appliedAt(before, OLD_COMMIT), appliedAt(target, NEW_COMMIT)];
    const rules = { isPreflighted: true };
    const snapshot = snapshotOf({ git: [held, target], before: [before], live, rules });
    const { plan, queries } = planWithQueryResults(snapshot, {
      rejections: { [PREFLIGHT]: "immutable" },
    });
    const object = plan.objects.find(({ ref }) => ref.id.kind === "Job");
    expect([object?.phase, object?.error, object?.step]).toEqual([
      "DelayingChanges",
      undefined,
      undefined,
    ]);
    expect(queries).toContain(PREFLIGHT);
    const history = historyOf({ [ID]: object?.nextHistory ?? {} });
    expect(planWithQueryResults({ ...snapshot, history }).queries).not.toContain(PREFLIGHT);
  });
});

// A `neverRecreate` entry forbids recreating a kind, unless its `unless` expression is true.
test.each<[string, boolean, Partial<Row>]>([
  ["Cluster.postgresql.cnpg.io", false, {}],
  [
    "Cluster.postgresql.cnpg.io",
    true,
    { neverRecreate: [{ kind: "Cluster.postgresql.cnpg.io", unless: "true", reason: "" }] },
  ],
  [
    "Disk.example.org",
    false,
    { neverRecreate: [{ kind: "Disk.example.org", unless: "spec.missing", reason: "data" }] },
  ],
  ["StatefulSet.apps", true, {}],
  ["KafkaNodePool.kafka.strimzi.io", true, { extraSpec: ", storage: {volumes: [{id: 0}]}" }],
  [
    "KafkaNodePool.kafka.strimzi.io",
    false,
    { extraSpec: ", storage: {volumes: [{id: 0}, {deleteClaim: true}]}" },
  ],
  ["PerconaXtraDBCluster.pxc.percona.com", true, {}],
  [
    "PerconaXtraDBCluster.pxc.percona.com",
    false,
    { live: { metadata: { finalizers: ["percona.com/delete-pxc-pvc"] } } },
  ],
])("a %s may be recreated: %s, given %j", (kind, isAllowed, row) => {
  const expected = isAllowed ? "recreate ApplyingChanges" : "hold Stalled immutable";
  expect(
    planRejectedChange({
      ...row,
      title: kind,
      id: `${kind}/shop/x`,
      annotations: RECREATE_ALLOWED,
      expected,
    }).summary,
  ).toBe(expected);
});

describe.each([
  [PROFILES.Kustomization, { annotations: { "kustomize.toolkit.fluxcd.io/force": "enabled" } }],
  [PROFILES.Kustomization, { labels: { "kustomize.toolkit.fluxcd.io/force": "enabled" } }],
  [
    PROFILES.Application,
    { annotations: { "argocd.argoproj.io/sync-options": "Force=true,Replace=true" } },
  ],
])("the force mark of a $name", (ownProfile, mark) => {
  function planChange(id: string, profile: Profile, spec = "") {
    const [old, changed] = ["1", "2"].map((tag) =>
      manifest(id, { ...mark, spec: `{${spec} tag: '${tag}'}` }),
    );
    const snapshot = snapshotOf({
      git: [changed],
      before: [old],
      live: [appliedAt(old, OLD_COMMIT)],
      rules: { isPreflighted: true, profile },
    });
    const rejections = { [`query preflight ${id}`]: "immutable" };
    return planWithQueryResults(snapshot, { rejections }).plan.objects[0];
  }

  test("recreates a Job only under that tool", () => {
    const recreating = Object.values(PROFILES).filter(
      (each) => planChange(ID, each)?.step?.why === "recreate",
    );
    expect(recreating).toEqual([ownProfile]);
  });

  test.each([
    ["PersistentVolumeClaim/shop/data", ""],
    [
      "StatefulSet.apps/shop/db",
      "volumeClaimTemplates: [{metadata: {name: data}}], persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete},",
    ],
  ])("does not recreate %s, and says why", (id, spec) => {
    const object = planChange(id, ownProfile, spec);
    expect(object?.step).toBeUndefined();
    expect(object?.error?.message).toMatch(/will not recreate it: .*(?:data|claims)/i);
  });
});

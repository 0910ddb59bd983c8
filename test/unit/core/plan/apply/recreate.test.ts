import { describe, expect, test } from "vitest";
import type { RecreateEntry } from "../../../../../src/core/catalogue/schema/integration.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import type { ProbeResult } from "../../../../../src/core/plan/model/snapshot.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { type Decided, decide } from "../../../../support/plan/decide.ts";
import { planPass } from "../../../../support/plan/full-pass.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import {
  appliedAt,
  historyOf,
  NEW,
  OLD,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

const ID = "Job.batch/shop/migrate";
const RECREATE = { "lockstep.dev/recreate": "allowed" };
const before = manifest(ID, { annotations: RECREATE, spec: "{tag: '1'}" });
const after = manifest(ID, { annotations: RECREATE, spec: "{tag: '2'}" });
const PREFLIGHT = `ask preflight ${ID}`;

/** Plans a change of the Job whose dry run fails on an immutable field. */
function change(probe?: ProbeResult): Decided {
  const snapshot = snapshotOf({
    git: [after],
    before: [before],
    live: [appliedAt(before, OLD)],
    rules: { isPreflighted: true },
  });
  const answers = { refuse: { [PREFLIGHT]: "immutable" } };
  return decide(snapshot, probe === undefined ? answers : { ...answers, probe });
}

describe("a Job that may be recreated", () => {
  test("is deleted once a dry run accepts its replacement", () => {
    const { asked, plan } = change();
    expect(asked).toEqual([`ask dry-run ${ID}`, `ask preflight ${ID}`, `ask probe ${ID}`]);
    expect(plan.objects[0]?.step?.why).toBe("recreate");
  });

  test("is kept, with the reason, if its replacement would be rejected", () => {
    const { plan } = change({ kind: "impossible", retry: "after-change", message: "no, policy" });
    const [object] = plan.objects;
    expect([object?.step, object?.error?.code]).toEqual([undefined, "immutable"]);
    expect(object?.error?.message).toContain(
      "because the replacement would be rejected: no, policy",
    );
  });

  test("is not deleted on the result of a drift probe", () => {
    const { snapshot } = change();
    const [key = ""] = snapshot.probes.keys();
    expect(key).toMatch(/^recreation\n/);
    const plan = planPass({
      ...snapshot,
      probes: new Map([[key.replace("recreation\n", ""), { kind: "clean", object: {} }]]),
    });
    expect([plan.queries.map(({ type: ask }) => ask), plan.objects[0]?.step]).toEqual([
      ["probe"],
      undefined,
    ]);
  });

  test("is never deleted for a revert, even if that fails on an immutable field", () => {
    const live = editObject(appliedAt(before, NEW), "kubectl-edit", yaml("spec: {tag: '9'}"));
    const first = decide(snapshotOf({ git: [before], live: [live] }));
    const desiredHash = first.plan.objects[0]?.step?.desiredHash ?? "";
    const refusal = { code: "immutable", message: "is immutable", retry: "never" } as const;
    const refused = {
      desiredHash,
      error: refusal,
      attempts: 1,
      retryAtMs: Number.MAX_SAFE_INTEGER,
    };
    const history = historyOf({ [ID]: { refused } });
    const { plan, asked } = decide(snapshotOf({ git: [before], live: [live], history }));
    expect([first.plan.objects[0]?.step?.why, plan.objects[0]?.step]).toEqual([
      "revert",
      undefined,
    ]);
    expect(asked).not.toContain(`ask probe ${ID}`);
  });
});

interface Row {
  readonly title: string;
  readonly id?: string;
  /** More fields of the spec, both before and after. */
  readonly more?: string;
  readonly annotations?: Readonly<Record<string, string>>;
  /** Fields that only the live object has. */
  readonly live?: JsonObject;
  readonly code?: string;
  readonly neverRecreate?: readonly RecreateEntry[];
  /** The expected action, phase and error code, separated by spaces. */
  readonly is: string;
  readonly says?: string;
}

const HELP =
  'this Service field is immutable; set lockstep.dev/recreate: "allowed" in Git to delete';
const NEVER = "Lockstep will not recreate it: ";

/** Defaults for a row. */
const SERVICE = { id: "Service/shop/x", annotations: {}, more: "", code: "immutable", live: {} };

/** The plan for the row's object, after Git changed its spec and the dry run was rejected. */
function refusedChange(row: Row): { readonly brief: string; readonly says: string } {
  const { id, annotations, more, code, live: edit } = { ...SERVICE, ...row };
  const old = manifest(id, { annotations, spec: `{tag: '1'${more}}` });
  const next = manifest(id, { annotations, spec: `{tag: '2'${more}}` });
  const live = editObject(appliedAt(old, OLD), "kubectl-edit", edit);
  const rules = { isPreflighted: true, neverRecreate: row.neverRecreate };
  const snapshot = snapshotOf({ git: [next], before: [old], live: [live], rules });
  const [object] = decide(snapshot, { refuse: { [`ask preflight ${id}`]: code } }).plan.objects;
  const parts = [object?.action, object?.phase, object?.error?.code];
  const brief = parts.filter((part) => part !== undefined).join(" ");
  return { brief, says: object?.cause?.message ?? "" };
}

describe("a change that the API server rejects", () => {
  test.each<Row>([
    {
      title: "leads to a recreate with the recreate annotation",
      annotations: RECREATE,
      is: "recreate ApplyingChanges",
    },
    { title: "is held without the recreate annotation", is: "hold Stalled immutable", says: HELP },
    {
      title: "is held with an invalid recreate annotation",
      annotations: { "lockstep.dev/recreate": "true" },
      is: "hold Stalled refused-component",
      says: 'metadata.annotations["lockstep.dev/recreate"] is "true"; expected allowed, or none',
    },
    {
      title: "is held despite the annotation if it is rejected as invalid",
      annotations: RECREATE,
      code: "invalid",
      is: "hold Stalled invalid",
    },
    {
      title: "is held despite the annotation if it is rejected as forbidden",
      annotations: RECREATE,
      code: "forbidden",
      is: "hold Stalled forbidden",
    },
    ...["PersistentVolumeClaim/shop/x", "PersistentVolume/x", "Namespace/x"].map((id) => ({
      title: `is held despite the annotation for ${id}`,
      id,
      annotations: RECREATE,
      is: "hold Stalled immutable",
      says: `${NEVER}deleting a ${id.split("/")[0]} also deletes other objects or data`,
    })),
    {
      title: "is held despite the annotation for a CRD",
      id: "CustomResourceDefinition.apiextensions.k8s.io/things.example.com",
      annotations: RECREATE,
      is: "hold Stalled immutable",
      says: `${NEVER}deleting a CustomResourceDefinition also deletes other objects or data`,
    },
    {
      title: "is held despite the annotation for an object that Git protects",
      annotations: { ...RECREATE, "lockstep.dev/prune": "disabled" },
      is: "hold Stalled immutable",
      says: `${NEVER}annotation lockstep.dev/prune protects it from deletion`,
    },
    {
      title: "is held despite the annotation for an object with a live protection",
      annotations: RECREATE,
      live: { metadata: { annotations: { "lockstep.dev/prune": "disabled" } } },
      is: "hold Stalled immutable",
      says: `${NEVER}annotation lockstep.dev/prune protects it from deletion`,
    },
    {
      title: "is held despite the annotation for a StatefulSet that deletes its claims",
      id: "StatefulSet.apps/shop/x",
      annotations: RECREATE,
      more: ", persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}",
      is: "hold Stalled immutable",
      says: `${NEVER}its PersistentVolumeClaims would be deleted too`,
    },
    {
      title:
        "is held despite the annotation for an Elasticsearch that deletes its claims by default",
      id: "Elasticsearch/shop/x",
      annotations: RECREATE,
      is: "hold Stalled immutable",
      says: `${NEVER}its PersistentVolumeClaims would be deleted too (spec.volumeClaimDeletePolicy is not DeleteOnScaledownOnly)`,
    },
    {
      title: "leads to a recreate for an Elasticsearch that keeps its claims",
      id: "Elasticsearch/shop/x",
      annotations: RECREATE,
      more: ", volumeClaimDeletePolicy: DeleteOnScaledownOnly",
      is: "recreate ApplyingChanges",
    },
    {
      title: "leads to a recreate for a StatefulSet that keeps its claims",
      id: "StatefulSet.apps/shop/x",
      annotations: RECREATE,
      more: ", persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain}",
      is: "recreate ApplyingChanges",
    },
  ])("$title", (row) => {
    const { brief, says } = refusedChange(row);
    expect(brief).toBe(row.is);
    expect(says).toContain(row.says ?? "");
  });

  test("an immutable-field error on a create is reported as an invalid manifest", () => {
    const next = manifest("Service/shop/x", { annotations: RECREATE, spec: "{tag: '2'}" });
    const snapshot = snapshotOf({
      git: [next],
      absent: ["Service/shop/x"],
      rules: { isPreflighted: true },
    });
    const { plan } = decide(snapshot, { refuse: { "ask preflight Service/shop/x": "immutable" } });
    expect(plan.objects[0]?.error?.code).toBe("invalid");
  });

  test("a dry run precedes each recreate, even with preflight off", () => {
    const snapshot = snapshotOf({ git: [after], before: [before], live: [appliedAt(before, OLD)] });
    const { asked } = decide(snapshot, { refuse: { [PREFLIGHT]: "immutable" } });
    expect(asked).toContain(PREFLIGHT);
    const { plan } = decide(snapshot);
    expect(plan.objects[0]?.step?.why).toBe("change");
  });

  test("an earlier rejection causes no recreate if the update is accepted now", () => {
    const refusal = { code: "immutable", message: "is immutable", retry: "after-change" } as const;
    const { plan: first } = change();
    const desiredHash = first.objects[0]?.step?.desiredHash ?? "";
    const refused = {
      desiredHash,
      error: refusal,
      attempts: 1,
      retryAtMs: Number.MAX_SAFE_INTEGER,
    };
    const history = historyOf({ [ID]: { refused, preflight: { desiredHash, outcome: refusal } } });
    const live = [appliedAt(before, OLD)];
    const { plan } = decide(snapshotOf({ git: [after], before: [before], live, history }));
    expect(plan.objects[0]?.step?.why).toBe("change");
  });

  test("a held recreate reports its blocker, and is dry-run only once", () => {
    const target = manifest("Deployment.apps/shop/db");
    const annotations = { ...RECREATE, "lockstep.dev/after": "Deployment.apps/db@ready" };
    const held = manifest(ID, { annotations, spec: "{tag: '2'}" });
    const live = [appliedAt(before, OLD), appliedAt(target, NEW)];
    const rules = { isPreflighted: true };
    const snapshot = snapshotOf({ git: [held, target], before: [before], live, rules });
    const { plan, asked } = decide(snapshot, { refuse: { [PREFLIGHT]: "immutable" } });
    const object = plan.objects.find(({ ref }) => ref.id.kind === "Job");
    expect([object?.phase, object?.error, object?.step]).toEqual([
      "DelayingChanges",
      undefined,
      undefined,
    ]);
    expect(asked).toContain(PREFLIGHT);
    const history = historyOf({ [ID]: object?.nextHistory ?? {} });
    expect(decide({ ...snapshot, history }).asked).not.toContain(PREFLIGHT);
  });
});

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
  ["KafkaNodePool.kafka.strimzi.io", true, { more: ", storage: {volumes: [{id: 0}]}" }],
  [
    "KafkaNodePool.kafka.strimzi.io",
    false,
    { more: ", storage: {volumes: [{id: 0}, {deleteClaim: true}]}" },
  ],
  ["PerconaXtraDBCluster.pxc.percona.com", true, {}],
  [
    "PerconaXtraDBCluster.pxc.percona.com",
    false,
    { live: { metadata: { finalizers: ["percona.com/delete-pxc-pvc"] } } },
  ],
])("whether a %s may be recreated is %s with %j", (kind, isAllowed, row) => {
  const is = isAllowed ? "recreate ApplyingChanges" : "hold Stalled immutable";
  expect(
    refusedChange({ ...row, title: kind, id: `${kind}/shop/x`, annotations: RECREATE, is }).brief,
  ).toBe(is);
});

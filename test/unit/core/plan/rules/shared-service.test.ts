import { expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import { objectKey } from "../../../../../src/core/model/object/object-id.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import { appliedAt, NEW_COMMIT, snapshotOf } from "../../../../support/plan/snapshot-builder.ts";

function database(name: string, { replicas = 1, claims = "[{metadata: {name: data}}]" } = {}) {
  const template = `{metadata: {labels: {app: db, set: ${name}}}}`;
  return manifest(`StatefulSet.apps/shop/${name}`, {
    spec: `{replicas: ${replicas}, template: ${template}, volumeClaimTemplates: ${claims}}`,
  });
}

function service(selector: string): Manifest {
  return manifest("Service/shop/db", { spec: `{selector: {${selector}}}` });
}

const [OLD, NEW] = [database("old"), database("new")];
const BOTH = service("app: db");

interface Case {
  /** The commit to return to, and the one that is rolled back. */
  readonly git: readonly Manifest[];
  readonly before: readonly Manifest[];
  /** Objects that the rolled-back commit removed, and that were not pruned. */
  readonly left?: readonly Manifest[];
  readonly isRollback?: boolean;
}

/** The blockers as `<held> <reason> <target>`. */
function holdsOf({ git, before, left = [], isRollback = true }: Case): readonly string[] {
  const live = [
    ...before.map((each) => appliedAt(each)),
    ...left.map((each) => appliedAt(each, NEW_COMMIT)),
  ];
  const present = [...before, ...left].map(({ id }) => objectKey(id));
  const absent = git.map(({ id }) => objectKey(id)).filter((key) => !present.includes(key));
  const { plan } = planWithQueryResults({
    ...snapshotOf({ git, before, live, absent }),
    isRollback,
  });
  return plan.objects.flatMap(({ blockers, ref }) =>
    blockers.map(({ reason, to }) => `${ref.id.name} ${reason} ${to.name}`),
  );
}

test.each<[string, Case, string]>([
  [
    "a database that it would create",
    { git: [OLD, BOTH], before: [NEW, BOTH] },
    "old SharedService new",
  ],
  [
    "a database that it would scale up",
    { git: [OLD, BOTH], before: [database("old", { replicas: 0 }), NEW, BOTH] },
    "old SharedService new",
  ],
  [
    "a replaced database that still runs",
    { git: [OLD, BOTH], before: [NEW, BOTH], left: [OLD] },
    "old SharedService new",
  ],
  [
    "a Service that would select two running databases",
    { git: [OLD, BOTH], before: [OLD, NEW, service("set: new")] },
    "db SharedService new",
  ],
])("a rollback holds %s", (_, each, hold) => {
  expect(holdsOf(each)).toEqual([hold]);
});

test("after a rollback, a database that was stopped for it stays stopped while the other one runs", () => {
  const before = [OLD, database("new", { replicas: 0 }), BOTH];
  expect(holdsOf({ git: [NEW, BOTH], before, isRollback: false })).toEqual([
    "new SharedService old",
  ]);
});

test("a rollback narrows a Service's selector before it creates the earlier database", () => {
  const git = [OLD, service("set: old")];
  const live = [NEW, BOTH].map((each) => appliedAt(each));
  const snapshot = snapshotOf({ git, before: [NEW, BOTH], live, absent: [objectKey(OLD.id)] });
  const pod = {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { labels: { app: "db", set: "new" } },
    status: { conditions: [{ type: "Ready", status: "True" }] },
  };
  const { plan } = planWithQueryResults({ ...snapshot, isRollback: true }, { pods: [pod] });
  const actions = plan.objects.map(({ action, ref }) => `${action} ${ref.id.name}`);
  expect(actions.toSorted()).toEqual(["apply db", "hold old"]);
});

test.each<[string, Case]>([
  ["if a commit adds a database", { git: [OLD, BOTH], before: [NEW, BOTH], isRollback: false }],
  [
    "if a commit replaces a database while its successor runs",
    { git: [NEW, BOTH], before: [OLD, NEW, BOTH], isRollback: false },
  ],
  [
    "if a commit starts a stopped database and gives it the Service",
    {
      git: [NEW, service("set: new")],
      before: [OLD, database("new", { replicas: 0 }), BOTH],
      isRollback: false,
    },
  ],
  [
    "behind different Services",
    { git: [OLD, service("set: old")], before: [NEW, service("set: new")] },
  ],
  [
    "if the kept set is stateless",
    { git: [OLD, BOTH], before: [database("new", { claims: "[]" }), BOTH] },
  ],
  [
    "if the restored set is stateless",
    { git: [database("old", { claims: "[]" }), BOTH], before: [NEW, BOTH] },
  ],
  [
    "once the kept set has no pods",
    { git: [OLD, BOTH], before: [database("new", { replicas: 0 }), BOTH] },
  ],
  ["if one commit ran both sets", { git: [OLD, BOTH], before: [OLD, NEW, BOTH] }],
])("nothing is held %s", (_, each) => {
  expect(holdsOf(each)).toEqual([]);
});

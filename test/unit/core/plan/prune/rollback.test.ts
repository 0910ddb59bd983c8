import { describe, expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import { objectKey } from "../../../../../src/core/model/object/object-id.ts";
import type { Snapshot } from "../../../../../src/core/plan/model/snapshot.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { codesOf } from "../../../../support/plan/message-codes.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import { appliedAt, rulesOf, snapshotOf } from "../../../../support/plan/snapshot-builder.ts";

const UNCHANGED_CONFIG_MAP = manifest("ConfigMap/shop/stays");
const CLAIM = manifest("PersistentVolumeClaim/shop/data");
const DATABASE = manifest("StatefulSet.apps/shop/db", {
  spec: "{serviceName: peers, template: {spec: {volumes: [{name: a, configMap: {name: tuning}}]}}}",
});
const UNUSED_CONFIG_MAP = manifest("ConfigMap/shop/unused");
const PASSWORD_SECRET = manifest("Secret/shop/password");

/** The plan for the objects that the bad commit added, with every kind allowed to be pruned. */
function planOrphans(added: readonly Manifest[], overrides: Partial<Snapshot> = {}) {
  const before = [UNCHANGED_CONFIG_MAP, ...added];
  const prune = { ...rulesOf().prune, unprotected: new Set(["PersistentVolumeClaim"]) };
  const live = before.map((each) => appliedAt(each));
  const snapshot = snapshotOf({ git: [UNCHANGED_CONFIG_MAP], before, live, rules: { prune } });
  return planWithQueryResults({ ...snapshot, isRollback: true, ...overrides }).plan.orphans;
}

function keptOrphanNames(
  added: readonly Manifest[],
  overrides: Partial<Snapshot> = {},
): readonly string[] {
  const kept = planOrphans(added, overrides).filter(({ action }) => action === "keep");
  return kept.map(({ ref }) => ref.id.name).toSorted();
}

function claimAndConsumer(size: number): readonly Manifest[] {
  const volumes = "[{name: a, persistentVolumeClaim: {claimName: data}}]";
  return [
    manifest("PersistentVolumeClaim/shop/data", { spec: `{size: ${size}}` }),
    manifest("Deployment.apps/shop/web", {
      spec: `{replicas: ${size}, template: {spec: {volumes: ${volumes}}}}`,
    }),
  ];
}

function database(serviceName: string): Manifest {
  const annotations = { "lockstep.dev/recreate": "allowed" };
  return manifest("StatefulSet.apps/shop/db", {
    annotations,
    spec: `{serviceName: ${serviceName}}`,
  });
}

describe("a rollback", () => {
  test("keeps objects with data and the objects that they need, and prunes the rest", () => {
    const needed = [
      manifest("ConfigMap/shop/tuning"),
      manifest("Service/shop/peers"),
      PASSWORD_SECRET,
    ];
    const added = [CLAIM, DATABASE, ...needed, UNUSED_CONFIG_MAP];
    expect(keptOrphanNames(added)).toEqual(["data", "db", "password", "peers", "tuning"]);
    expect(keptOrphanNames(added, { isRollback: false })).toEqual([]);
  });

  test("does not suggest prune.allowKinds for a claim that it keeps anyway", () => {
    expect(planOrphans([CLAIM], { rules: rulesOf() })).toMatchObject([
      { reason: "a rollback deletes nothing that may hold data" },
    ]);
  });

  test("prunes the producer of a Secret that returns to Git, so that the two do not fight", () => {
    const producer = manifest("ExternalSecret.external-secrets.io/shop/password");
    expect(keptOrphanNames([CLAIM, producer])).toEqual(["data", "password"]);
    const git = [UNCHANGED_CONFIG_MAP, PASSWORD_SECRET];
    const before = [UNCHANGED_CONFIG_MAP, CLAIM, producer];
    const live = before.map((each) => appliedAt(each));
    const snapshot = snapshotOf({ git, before, live, absent: ["Secret/shop/password"] });
    const { orphans } = planWithQueryResults({ ...snapshot, isRollback: true }).plan;
    expect(orphans.flatMap(({ step }) => step ?? [])).toMatchObject([
      { ref: { id: producer.id }, keepsDependents: true },
    ]);
  });

  test("prunes a Secret in a namespace where no object holds data", () => {
    expect(planOrphans([PASSWORD_SECRET])).toMatchObject([{ action: "prune" }]);
  });

  test("keeps an unknown custom resource only if it asks for storage", () => {
    const queue = manifest("Queue.example.com/shop/queue", { spec: "{node: {storage: 1Gi}}" });
    const route = manifest("Route.example.com/shop/route", { spec: "{host: a}" });
    expect(keptOrphanNames([queue, route])).toEqual(["queue"]);
  });

  test("keeps all objects of a removed child that has data, and none of a child without data", () => {
    const counts = { otherOrphans: 0, otherMembers: 0, unplanned: undefined };
    // `removal` is set for a child that its parent no longer declares.
    const family = { ...counts, confirmingStack: "shop", removal: { hold: undefined } };
    expect(keptOrphanNames([CLAIM, UNUSED_CONFIG_MAP], { family })).toEqual(["data", "unused"]);
    expect(keptOrphanNames([UNUSED_CONFIG_MAP], { family })).toEqual([]);
  });

  test("that exceeds the prune limit asks for confirmation by command, not by commit trailer", () => {
    const added = Array.from({ length: 11 }, (_, index) => manifest(`Service/shop/s${index}`));
    expect(codesOf(planOrphans(added)[0]?.why)).toBe(
      "NeedsConfirmation(LimitExceeded, LimitCounts((11 objects of 12). The limit is 10 objects or 20%, whichever is more), ToConfirm, RunConfirm(shop, 2222222222))",
    );
  });

  test("leaves a claim at its new size, and still rolls back the workload that mounts it", () => {
    const live = claimAndConsumer(2).map((each) => appliedAt(each));
    const snapshot = snapshotOf({ git: claimAndConsumer(1), before: claimAndConsumer(2), live });
    const { objects } = planWithQueryResults({ ...snapshot, isRollback: true }).plan;
    expect(objects.map(({ action }) => action)).toEqual(["keep", "apply"]);
  });

  test.each([true, false])(
    "recreates no StatefulSet, unlike a normal change (rollback: %s)",
    (isRollback) => {
      const snapshot = snapshotOf({
        git: [database("a")],
        before: [database("b")],
        live: [appliedAt(database("b"))],
        rules: { isPreflighted: true },
      });
      const rejections = { "query preflight StatefulSet.apps/shop/db": "immutable" };
      const first = planWithQueryResults({ ...snapshot, isRollback }, { rejections }).plan;
      expect(first.objects[0]?.step?.why).toBe(isRollback ? undefined : "recreate");
      if (!isRollback) return;
      const history = new Map(
        first.objects.map((each) => [objectKey(each.ref.id), each.nextHistory]),
      );
      const next = planWithQueryResults({ ...snapshot, isRollback, history }, { rejections }).plan;
      expect([first, next].map(({ objects }) => objects[0]?.error)).toEqual([undefined, undefined]);
      expect(next.objects[0]?.action).toBe("keep");
      expect(next.warnings).toMatchObject([{ what: expect.stringContaining("immutable") }]);
    },
  );

  const DELETES_CLAIMS_ON_SCALE_DOWN = "persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}";
  const ELASTIC = "Elasticsearch.elasticsearch.k8s.elastic.co";
  // A rollback leaves an object as it is (`keep`) if scaling it down would delete data.
  test.each([
    ["StatefulSet.apps", `replicas: 3, ${DELETES_CLAIMS_ON_SCALE_DOWN}`, "replicas: 2", "keep"],
    ["StatefulSet.apps", "replicas: 3", `replicas: 2, ${DELETES_CLAIMS_ON_SCALE_DOWN}`, "keep"],
    [
      "StatefulSet.apps",
      `replicas: 3, ${DELETES_CLAIMS_ON_SCALE_DOWN}`,
      DELETES_CLAIMS_ON_SCALE_DOWN,
      "keep",
    ],
    [
      "StatefulSet.apps",
      `replicas: 1, ${DELETES_CLAIMS_ON_SCALE_DOWN}`,
      `replicas: 1, ordinals: {start: 1}`,
      "keep",
    ],
    [
      "StatefulSet.apps",
      `replicas: 3, ${DELETES_CLAIMS_ON_SCALE_DOWN}`,
      `replicas: 4, ${DELETES_CLAIMS_ON_SCALE_DOWN}`,
      "apply",
    ],
    ["StatefulSet.apps", "replicas: 3", "replicas: 2", "apply"],
    ["Cluster.postgresql.cnpg.io", "instances: 3", "instances: 2", "keep"],
    ["Cluster.postgresql.cnpg.io", "instances: 3, a: 2", "instances: 3, a: 1", "apply"],
    [ELASTIC, "nodeSets: [{name: b, count: 1}]", "nodeSets: [{name: a, count: 1}]", "keep"],
  ])(
    "of a %s from {%s} to {%s} has the action %s",
    (kind, specBeforeRollback, specAfterRollback, action) => {
      const [before, after] = [specBeforeRollback, specAfterRollback].map((spec) =>
        manifest(`${kind}/shop/db`, { spec: `{${spec}}` }),
      );
      const snapshot = snapshotOf({ git: [after], before: [before], live: [appliedAt(before)] });
      const { objects, warnings } = planWithQueryResults({ ...snapshot, isRollback: true }).plan;
      expect(objects[0]?.action).toBe(action);
      expect(warnings.some(({ what }) => what.includes("scaling down"))).toBe(action === "keep");
    },
  );

  test("keeps an orphan that is still used by an object that is not rolled back", () => {
    const volumes = "template: {spec: {volumes: [{name: a, configMap: {name: unused}}]}}";
    const before = [
      manifest("StatefulSet.apps/shop/db", {
        spec: `{replicas: 2, ${DELETES_CLAIMS_ON_SCALE_DOWN}, ${volumes}}`,
      }),
      UNUSED_CONFIG_MAP,
    ];
    const git = [manifest("StatefulSet.apps/shop/db", { spec: "{replicas: 1}" })];
    const snapshot = snapshotOf({ git, before, live: before.map((each) => appliedAt(each)) });
    expect(planWithQueryResults({ ...snapshot, isRollback: true }).plan.orphans).toMatchObject([
      { action: "keep" },
    ]);
  });
});

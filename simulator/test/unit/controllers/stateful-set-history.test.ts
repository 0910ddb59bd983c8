import { expect, test } from "vitest";
import { type JsonObject, numberAt, textAt } from "../../../../src/core/model/object/json.ts";
import {
  type ControllerFixture,
  namesOf,
  openControllerFixture,
  summarizePods,
} from "../../../../test/support/embedded/controller-fixture.ts";
import { imageTagPatch, workload } from "../../../../test/support/manifests/workload-manifests.ts";
import { PODS, VOLUME_CLAIMS } from "../../../src/kinds/model/collections.ts";

// In the expected strings, each image tag is followed by one symbol for each pod that has it: `+` ready,
// `.` not ready, `!` stuck, `†` terminating. So `1 ++† 2 .` is two ready pods and a terminating one with
// tag 1, and an unready pod with tag 2.

const CONTROLLER_REVISIONS = { group: "apps", plural: "controllerrevisions" };

const DB = { apiVersion: "apps/v1", kind: "StatefulSet", name: "db" };

function podsEachSecond(cluster: ControllerFixture, seconds: number): readonly string[] {
  return Array.from({ length: seconds }, () => {
    cluster.timers.advance(1_000);
    return summarizePods(cluster, "db");
  });
}

function clusterWithStatefulSet(spec: JsonObject): ControllerFixture {
  const cluster = openControllerFixture();
  cluster.create(workload("StatefulSet", "db", spec));
  return cluster;
}

/** The current and update revisions, then the counts of all, ready, current and updated pods. */
function summarizeRevisions(cluster: ControllerFixture): string {
  const statefulSet = cluster.get(DB);
  const [current, update] = ["currentRevision", "updateRevision"].map((key) => {
    const name = textAt(statefulSet, "status", key);
    const controllerRevision = cluster
      .list(CONTROLLER_REVISIONS)
      .find((each) => textAt(each, "metadata", "name") === name);
    return numberAt(controllerRevision, "revision");
  });
  const counts = ["replicas", "readyReplicas", "currentReplicas", "updatedReplicas"].map(
    (key) => numberAt(statefulSet, "status", key) ?? 0,
  );
  return `current ${current} update ${update}, ${counts.join(" ")}`;
}

test("pods start in order and update in reverse order, and a rollback renumbers the old revision", () => {
  const cluster = clusterWithStatefulSet({ replicas: 3 });
  expect(podsEachSecond(cluster, 4)).toEqual(["1 +.", "1 ++.", "1 +++", "1 +++"]);
  expect(summarizeRevisions(cluster)).toBe("current 1 update 1, 3 3 3 3");
  cluster.patch(DB, imageTagPatch("db", "2"));
  expect(podsEachSecond(cluster, 3)).toEqual(["1 ++ 2 .", "1 +† 2 +", "1 + 2 +."]);
  expect(summarizeRevisions(cluster)).toBe("current 1 update 2, 3 2 1 2");
  expect(podsEachSecond(cluster, 4)).toEqual(["1 † 2 ++", "2 ++.", "2 +++", "2 +++"]);
  expect(summarizeRevisions(cluster)).toBe("current 2 update 2, 3 3 3 3");
  cluster.patch(DB, imageTagPatch("db", "1"));
  cluster.timers.advance(8_000);
  expect(summarizeRevisions(cluster)).toBe("current 3 update 3, 3 3 3 3");
  expect(cluster.list(CONTROLLER_REVISIONS).map((each) => numberAt(each, "revision"))).toEqual(
    expect.arrayContaining([2, 3]),
  );
  expect(cluster.internalErrors).toEqual([]);
});

test.each([
  {
    name: "Parallel creates all pods at once",
    spec: { replicas: 3, podManagementPolicy: "Parallel" },
    change: () => {},
    podsBySecond: ["1 +..", "1 ++.", "1 +++"],
  },
  {
    name: "Parallel still replaces pods one at a time",
    spec: { replicas: 3, podManagementPolicy: "Parallel" },
    change: (cluster: ControllerFixture) => {
      cluster.timers.advance(4_000);
      cluster.patch(DB, imageTagPatch("db", "2"));
    },
    podsBySecond: ["1 ++ 2 .", "1 +† 2 +", "1 + 2 +."],
  },
  {
    name: "a partition keeps the lower pods at the old revision",
    spec: { replicas: 3, updateStrategy: { rollingUpdate: { partition: 2 } } },
    change: (cluster: ControllerFixture) => {
      cluster.timers.advance(4_000);
      cluster.patch(DB, imageTagPatch("db", "2"));
    },
    podsBySecond: ["1 ++ 2 .", "1 ++ 2 +", "1 ++ 2 +"],
  },
  {
    name: "a pod below the partition comes back at the old revision",
    spec: { replicas: 2, updateStrategy: { rollingUpdate: { partition: 1 } } },
    change: (cluster: ControllerFixture) => {
      cluster.timers.advance(4_000);
      cluster.patch(DB, imageTagPatch("db", "2"));
      cluster.timers.advance(3_000);
      cluster.remove({ apiVersion: "v1", kind: "Pod", name: "db-0" });
    },
    podsBySecond: ["1 . 2 +", "1 + 2 +"],
  },
  {
    name: "OnDelete does not replace pods by itself",
    spec: { replicas: 2, updateStrategy: { type: "OnDelete" } },
    change: (cluster: ControllerFixture) => {
      cluster.timers.advance(4_000);
      cluster.patch(DB, imageTagPatch("db", "2"));
      cluster.timers.advance(2_000);
      cluster.remove({ apiVersion: "v1", kind: "Pod", name: "db-0" });
    },
    podsBySecond: ["1 + 2 .", "1 + 2 +"],
  },
  {
    name: "scaling down deletes the highest ordinal first, one at a time",
    spec: { replicas: 3 },
    change: (cluster: ControllerFixture) => {
      cluster.timers.advance(4_000);
      cluster.scale(DB, 1);
    },
    podsBySecond: ["1 +†", "1 +"],
  },
  {
    name: "a pod that does not start blocks the higher ordinals",
    spec: {
      replicas: 2,
      template: {
        metadata: { labels: { app: "db" } },
        spec: { containers: [{ name: "db", image: "db:broken-1" }] },
      },
    },
    change: () => {},
    podsBySecond: ["broken-1 !", "broken-1 !"],
  },
])("$name", ({ spec, change, podsBySecond }) => {
  const cluster = clusterWithStatefulSet(spec);
  change(cluster);
  expect(podsEachSecond(cluster, podsBySecond.length)).toEqual(podsBySecond);
});

test("each pod has its own claim, which outlives the pod", () => {
  const cluster = clusterWithStatefulSet({
    replicas: 2,
    volumeClaimTemplates: [
      {
        metadata: { name: "data" },
        spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
      },
    ],
  });
  cluster.timers.advance(5_000);
  expect(namesOf(cluster.list(VOLUME_CLAIMS))).toEqual(["data-db-0", "data-db-1"]);
  expect(cluster.list(VOLUME_CLAIMS).map((each) => textAt(each, "status", "phase"))).toEqual([
    "Bound",
    "Bound",
  ]);
  cluster.scale(DB, 1);
  cluster.timers.advance(3_000);
  expect(namesOf(cluster.list(PODS))).toEqual(["db-0"]);
  expect(namesOf(cluster.list(VOLUME_CLAIMS))).toEqual(["data-db-0", "data-db-1"]);
});

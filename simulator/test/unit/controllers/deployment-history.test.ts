import { expect, test } from "vitest";
import { numberAt, textAt } from "../../../../src/core/model/object/json.ts";
import { annotationOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import {
  type ControllerFixture,
  openControllerFixture,
  summarizeConditions,
  summarizePods,
} from "../../../../test/support/embedded/controller-fixture.ts";
import { imageTagPatch, workload } from "../../../../test/support/manifests/workload-manifests.ts";
import { EVENTS, PODS, REPLICA_SETS } from "../../../src/kinds/model/collections.ts";

// In the expected strings, each image tag is followed by one symbol for each pod that has it: `+` ready,
// `.` not ready, `!` stuck, `†` terminating. So `1 ++† 2 .` is two ready pods and a terminating one with
// tag 1, and an unready pod with tag 2.

const WEB = { apiVersion: "apps/v1", kind: "Deployment", name: "web" };

/** Advances the clock second by second. Returns the time and the pods after each change. */
function podChangesOver(cluster: ControllerFixture, seconds: number): readonly string[] {
  const samples: string[] = [];
  for (let second = 1; second <= seconds; second += 1) {
    cluster.timers.advance(1_000);
    const line = summarizePods(cluster, "web");
    if (samples.at(-1)?.slice(4) !== line) samples.push(`${String(second).padStart(2)}s ${line}`);
  }
  return samples;
}

function summarizeDeployment(cluster: ControllerFixture): string {
  const web = cluster.get(WEB);
  const counts = ["replicas", "updatedReplicas", "readyReplicas", "availableReplicas"]
    .map((key) => `${key.replace("Replicas", "")} ${numberAt(web, "status", key) ?? 0}`)
    .join(" ");
  const isObserved =
    numberAt(web, "status", "observedGeneration") === numberAt(web, "metadata", "generation");
  const revision = web === undefined ? "" : annotationOf(web, "deployment.kubernetes.io/revision");
  return `revision ${revision}, ${isObserved ? "observed" : "unobserved"}, ${counts}, ${summarizeConditions(web)}`;
}

test("a Deployment is rolled out, stalls, is rolled back, scaled and deleted", () => {
  const cluster = openControllerFixture();

  cluster.create(workload("Deployment", "web", { replicas: 3 }));
  expect(podChangesOver(cluster, 5)).toEqual([" 1s 1 +..", " 2s 1 ++.", " 3s 1 +++"]);
  expect(summarizeDeployment(cluster)).toBe(
    "revision 1, observed, replicas 3 updated 3 ready 3 available 3, Available=True MinimumReplicasAvailable, Progressing=True NewReplicaSetAvailable",
  );

  cluster.patch(WEB, imageTagPatch("web", "2"));
  expect(podChangesOver(cluster, 6)).toEqual([
    " 1s 1 ++† 2 +.",
    " 2s 1 +† 2 ++.",
    " 3s 1 † 2 +++",
    " 4s 2 +++",
  ]);

  cluster.patch(WEB, imageTagPatch("web", "broken-3"));
  expect(podChangesOver(cluster, 3)).toEqual([" 1s 2 +++ broken-3 !"]);
  expect(summarizeDeployment(cluster)).toBe(
    "revision 3, observed, replicas 4 updated 1 ready 3 available 3, Available=True MinimumReplicasAvailable, Progressing=True ReplicaSetUpdated",
  );
  // The default `progressDeadlineSeconds` is 600.
  cluster.timers.advance(601_000);
  expect(summarizeDeployment(cluster)).toBe(
    "revision 3, observed, replicas 4 updated 1 ready 3 available 3, Available=True MinimumReplicasAvailable, Progressing=False ProgressDeadlineExceeded",
  );

  cluster.patch(WEB, imageTagPatch("web", "2"));
  expect(podChangesOver(cluster, 3)).toEqual([" 1s 2 +++"]);
  expect(summarizeDeployment(cluster)).toBe(
    "revision 4, observed, replicas 3 updated 3 ready 3 available 3, Available=True MinimumReplicasAvailable, Progressing=True NewReplicaSetAvailable",
  );

  cluster.scale(WEB, 5);
  expect(podChangesOver(cluster, 3)).toEqual([" 1s 2 ++++.", " 2s 2 +++++"]);
  cluster.scale(WEB, 1);
  expect(podChangesOver(cluster, 3)).toEqual([" 1s 2 +"]);

  cluster.remove(WEB);
  expect(podChangesOver(cluster, 3)).toEqual([" 1s none"]);
  expect(cluster.list(REPLICA_SETS)).toEqual([]);
  expect(cluster.list(PODS)).toEqual([]);
  expect(cluster.internalErrors).toEqual([]);
});

test("a rollout resumes after a restart, and downtime does not count towards its deadline", () => {
  const cluster = openControllerFixture();
  cluster.create(workload("Deployment", "web", { replicas: 1 }));
  cluster.timers.advance(10_000);
  cluster.patch(WEB, imageTagPatch("web", "broken-2"));
  cluster.timers.advance(300_000);
  cluster.stop();
  cluster.timers.advance(3_600_000);
  cluster.restart();
  // The deadline of 600 seconds counts from the restart.
  cluster.timers.advance(590_000);
  expect(summarizeDeployment(cluster)).toContain("Progressing=True ReplicaSetUpdated");
  cluster.timers.advance(15_000);
  expect(summarizeDeployment(cluster)).toContain("Progressing=False ProgressDeadlineExceeded");
});

test.each([
  {
    name: "Recreate stops all old pods before it creates new ones",
    spec: { replicas: 2, strategy: { type: "Recreate" } },
    podChanges: [" 1s 2 ..", " 2s 2 +.", " 3s 2 ++"],
  },
  {
    name: "without surge, an old pod is deleted first",
    spec: { replicas: 2, strategy: { rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } } },
    podChanges: [" 1s 1 † 2 +.", " 2s 2 ++"],
  },
  {
    name: "minReadySeconds delays the next step",
    spec: { replicas: 1, minReadySeconds: 3 },
    podChanges: [" 1s 1 + 2 +", " 4s 1 † 2 +", " 5s 2 +"],
  },
])("during a rollout: $name", ({ spec, podChanges }) => {
  const cluster = openControllerFixture();
  cluster.create(workload("Deployment", "web", spec));
  cluster.timers.advance(10_000);
  cluster.patch(WEB, imageTagPatch("web", "2"));
  expect(podChangesOver(cluster, 8)).toEqual(podChanges);
});

test("a paused Deployment creates no ReplicaSet, and reports the pause in its status", () => {
  const cluster = openControllerFixture();
  cluster.create(workload("Deployment", "web", { replicas: 1 }));
  cluster.timers.advance(2_000);
  cluster.patch(WEB, { spec: { paused: true } });
  cluster.patch(WEB, imageTagPatch("web", "2"));
  expect(podChangesOver(cluster, 2)).toEqual([" 1s 1 +"]);
  expect(summarizeConditions(cluster.get(WEB))).toBe(
    "Available=True MinimumReplicasAvailable, Progressing=Unknown DeploymentPaused",
  );
  cluster.scale(WEB, 2);
  expect(podChangesOver(cluster, 2)).toEqual([" 1s 1 ++"]);
  cluster.patch(WEB, { spec: { paused: false } });
  expect(podChangesOver(cluster, 4).at(-1)).toBe(" 3s 2 ++");
});

test("keeps as many old ReplicaSets as revisionHistoryLimit allows", () => {
  const cluster = openControllerFixture();
  cluster.create(workload("Deployment", "web", { replicas: 1, revisionHistoryLimit: 1 }));
  for (const tag of ["2", "3", "4"]) {
    cluster.timers.advance(5_000);
    cluster.patch(WEB, imageTagPatch("web", tag));
  }
  cluster.timers.advance(5_000);
  const revisions = cluster
    .list(REPLICA_SETS)
    .map((each) => annotationOf(each, "deployment.kubernetes.io/revision"));
  expect(new Set(revisions)).toEqual(new Set(["3", "4"]));
});

test("a rollback reuses the old ReplicaSet with a new revision", () => {
  const cluster = openControllerFixture();
  cluster.create(workload("Deployment", "web", { replicas: 1 }));
  cluster.timers.advance(3_000);
  cluster.patch(WEB, imageTagPatch("web", "2"));
  cluster.timers.advance(5_000);
  cluster.patch(WEB, imageTagPatch("web", "1"));
  cluster.timers.advance(5_000);
  const annotations = cluster
    .list(REPLICA_SETS)
    .map((each) =>
      ["revision", "revision-history", "desired-replicas", "max-replicas"]
        .map((key) => annotationOf(each, `deployment.kubernetes.io/${key}`) ?? "-")
        .join(" "),
    );
  // For each ReplicaSet: its revision, revision-history, desired-replicas and max-replicas annotations,
  // with `-` for a missing one.
  expect(annotations.toSorted()).toEqual(["2 - 1 2", "3 1 1 2"]);
});

test("a new Deployment adopts the pods left by an orphaning delete", () => {
  const cluster = openControllerFixture();
  cluster.create(workload("Deployment", "web", { replicas: 2 }));
  cluster.timers.advance(3_000);
  const before = cluster.list(PODS);
  cluster.remove(WEB, { propagationPolicy: "Orphan" });
  cluster.timers.advance(2_000);
  expect(cluster.get(WEB)).toBeUndefined();
  expect(summarizePods(cluster, "web")).toBe("1 ++");
  cluster.create(workload("Deployment", "web", { replicas: 2 }));
  cluster.timers.advance(3_000);
  expect(cluster.list(PODS).map(uidOf)).toEqual(before.map(uidOf));
  expect(cluster.list(REPLICA_SETS)).toHaveLength(1);
});

test("a rollout records Events", () => {
  const cluster = openControllerFixture();
  cluster.create(workload("Deployment", "web", { replicas: 1 }));
  cluster.timers.advance(2_000);
  cluster.patch(WEB, imageTagPatch("web", "broken-2"));
  cluster.timers.advance(4_000);
  const events = cluster
    .list(EVENTS)
    .map((each) => `${textAt(each, "type")} ${textAt(each, "reason")}`);
  expect([...new Set(events)].toSorted()).toEqual([
    "Normal BackOff",
    "Normal Created",
    "Normal Pulled",
    "Normal Pulling",
    "Normal ScalingReplicaSet",
    "Normal Scheduled",
    "Normal Started",
    "Normal SuccessfulCreate",
    "Warning Failed",
  ]);
});

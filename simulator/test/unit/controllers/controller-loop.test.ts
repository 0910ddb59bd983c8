import { expect, test } from "vitest";
import { type JsonObject, numberAt, textAt } from "../../../../src/core/model/object/json.ts";
import {
  type ControllerFixture,
  namesOf,
  openControllerFixture,
  summarizeConditions,
  summarizePods,
} from "../../../../test/support/embedded/controller-fixture.ts";
import {
  imageTagPatch,
  template,
  workload,
} from "../../../../test/support/manifests/workload-manifests.ts";
import type { Controller, ReconcileResult } from "../../../src/controllers/runtime/controller.ts";
import { runControllers } from "../../../src/controllers/runtime/controller-loop.ts";
import { mergePatch, normalEvent } from "../../../src/controllers/runtime/writes.ts";
import {
  CONFIG_MAPS,
  EVENTS,
  isInCollection,
  NODES,
  PODS,
} from "../../../src/kinds/model/collections.ts";
import { handleCall } from "../../../src/requests/dispatch.ts";

// In the expected strings, each image tag is followed by one symbol for each pod that has it: `+` ready,
// `.` not ready, `!` stuck, `†` terminating. So `1 ++† 2 .` is two ready pods and a terminating one with
// tag 1, and an unready pod with tag 2.

const WATCHED_CONFIG_MAP = { apiVersion: "v1", kind: "ConfigMap", name: "one" };

function configMap(name: string): JsonObject {
  return { apiVersion: "v1", kind: "ConfigMap", metadata: { name, namespace: "shop" } };
}

/**
 * Runs a controller that reconciles only the ConfigMap named `one`. `decide` returns the result of each
 * reconcile, and `attempt` counts them from 1.
 */
function runTestController(
  cluster: ControllerFixture,
  decide: (live: JsonObject, attempt: number) => ReconcileResult,
): {
  readonly reconcileTimesMs: readonly number[];
  readonly internalErrors: readonly unknown[];
  stop(): void;
} {
  const reconcileTimesMs: number[] = [];
  const internalErrors: unknown[] = [];
  const start = cluster.timers.now();
  const controller: Controller = {
    name: "test-controller",
    userAgent: "test",
    affectedObjects: ({ location }) =>
      isInCollection(location, CONFIG_MAPS) && location.name === "one" ? [location] : [],
    reconcile: (location, view) => {
      reconcileTimesMs.push(view.now - start);
      const live = view.get(location);
      return live === undefined ? { writes: [] } : decide(live, reconcileTimesMs.length);
    },
  };
  const run = runControllers({
    api: { context: cluster.context, handleCall },
    timers: cluster.timers,
    controllers: [controller],
    onInternalError: (error) => void internalErrors.push(error),
  });
  return { reconcileTimesMs, internalErrors, stop: () => run.stop() };
}

test("reconciles existing objects at startup, and coalesces later changes", () => {
  const cluster = openControllerFixture();
  cluster.create(configMap("one"));
  const run = runTestController(cluster, () => ({ writes: [] }));
  cluster.timers.advance(1_000);
  expect(run.reconcileTimesMs).toEqual([0]);
  cluster.patch(WATCHED_CONFIG_MAP, { data: { a: "1" } });
  cluster.patch(WATCHED_CONFIG_MAP, { data: { a: "2" } });
  cluster.timers.advance(1_000);
  expect(run.reconcileTimesMs).toEqual([0, 1_000]);
  run.stop();
  cluster.patch(WATCHED_CONFIG_MAP, { data: { a: "3" } });
  cluster.timers.advance(1_000);
  expect(run.reconcileTimesMs).toEqual([0, 1_000]);
});

test("requeues an object after the requested delay", () => {
  const cluster = openControllerFixture();
  cluster.create(configMap("one"));
  const run = runTestController(cluster, (_, attempt) =>
    attempt < 3 ? { writes: [], requeueAfterMs: 500 } : { writes: [] },
  );
  cluster.timers.advance(5_000);
  expect(run.reconcileTimesMs).toEqual([0, 500, 1_000]);
});

test("retries a rejected write with exponential backoff", () => {
  const cluster = openControllerFixture();
  cluster.create(configMap("one"));
  // The stale resourceVersion makes every write fail with a conflict.
  const run = runTestController(cluster, (live) => ({
    writes: [mergePatch(live, { metadata: { resourceVersion: "1" } })],
  }));
  cluster.timers.advance(1_000);
  expect(run.reconcileTimesMs).toEqual([0, 20, 60, 140, 300, 620]);
  expect(run.internalErrors).toEqual([]);
});

test("reports an exception and retries, without stopping other controllers", () => {
  const cluster = openControllerFixture();
  cluster.create(configMap("one"));
  const run = runTestController(cluster, (_, attempt) => {
    if (attempt < 3) throw new Error("a bug");
    return { writes: [] };
  });
  cluster.create(workload("ReplicaSet", "web", { replicas: 1 }));
  cluster.timers.advance(2_000);
  expect(run.reconcileTimesMs).toHaveLength(3);
  expect(run.internalErrors).toHaveLength(2);
  expect(summarizePods(cluster, "web")).toBe("1 +");
});

test("rate limits a controller that changes its object in every reconcile", () => {
  const cluster = openControllerFixture();
  cluster.create(configMap("one"));
  const run = runTestController(cluster, (live, attempt) => ({
    writes: [mergePatch(live, { data: { snapshot: `${attempt}` } })],
  }));
  cluster.timers.advance(1_500);
  expect(run.reconcileTimesMs.length).toBeLessThan(500);
  expect(run.reconcileTimesMs.length).toBeGreaterThan(200);
});

test("merges identical Events into one with a count", () => {
  const cluster = openControllerFixture();
  cluster.create(configMap("one"));
  runTestController(cluster, (live, attempt) => ({
    writes: [normalEvent(live, "Tried", attempt % 2 === 0 ? "even" : "odd")],
    ...(attempt < 5 ? { requeueAfterMs: 1_000 } : {}),
  }));
  cluster.timers.advance(10_000);
  const events = cluster
    .list(EVENTS)
    .map((each) => `${textAt(each, "message")} ${numberAt(each, "count")}`);
  expect(events.toSorted()).toEqual(["even 2", "odd 3"]);
});

test("Events are removed after an hour", () => {
  const cluster = openControllerFixture();
  cluster.create(configMap("one"));
  // Expired Events are deleted after every 50 recorded ones, so each reconcile records 60. Their
  // messages start with the number of the reconcile.
  runTestController(cluster, (live, attempt) => ({
    writes: Array.from({ length: 60 }, (_, index) =>
      normalEvent(live, "Tested", `${attempt} ${index}`),
    ),
  }));
  cluster.timers.advance(1_000);
  expect(cluster.list(EVENTS)).toHaveLength(60);
  cluster.timers.advance(3_600_000);
  cluster.patch(WATCHED_CONFIG_MAP, { data: { a: "1" } });
  cluster.timers.advance(1_000);
  const events = cluster.list(EVENTS).map((each) => textAt(each, "message")?.split(" ")[0]);
  expect(events).toEqual(Array.from({ length: 60 }, () => "2"));
});

test("records Events of cluster-scoped objects in the default namespace", () => {
  const cluster = openControllerFixture();
  cluster.create(configMap("one"));
  const [node = {}] = cluster.list(NODES);
  runTestController(cluster, () => ({ writes: [normalEvent(node, "Tested", "about a node")] }));
  cluster.timers.advance(1_000);
  expect(cluster.list(EVENTS).map((each) => textAt(each, "metadata", "namespace"))).toEqual([
    "default",
  ]);
});

test("resumes a rollout after a restart", () => {
  const cluster = openControllerFixture();
  const web = { apiVersion: "apps/v1", kind: "Deployment", name: "web" };
  cluster.create(workload("Deployment", "web", { replicas: 3 }));
  cluster.timers.advance(5_000);
  cluster.patch(web, imageTagPatch("web", "2"));
  cluster.timers.advance(1_500);
  expect(summarizePods(cluster, "web")).toBe("1 ++† 2 +.");
  cluster.restart();
  expect(summarizePods(cluster, "web")).toBe("1 ++† 2 +.");
  cluster.timers.advance(6_000);
  expect(summarizePods(cluster, "web")).toBe("2 +++");
  expect(cluster.internalErrors).toEqual([]);
});

test("pods of different owners do not wait for each other", () => {
  const cluster = openControllerFixture();
  cluster.create(
    workload("ReplicaSet", "web", { replicas: 2 }),
    workload("ReplicaSet", "api", { replicas: 2 }),
  );
  cluster.timers.advance(1_000);
  expect([summarizePods(cluster, "web"), summarizePods(cluster, "api")]).toEqual(["1 +.", "1 +."]);
  cluster.timers.advance(1_000);
  expect([summarizePods(cluster, "web"), summarizePods(cluster, "api")]).toEqual(["1 ++", "1 ++"]);
});

test("reports rejected pod creations in the status, and creates the pods once they are allowed", () => {
  const cluster = openControllerFixture();
  const web = { apiVersion: "apps/v1", kind: "Deployment", name: "web" };
  const spec = { replicas: 1, template: template("web", "1", { serviceAccountName: "robot" }) };
  cluster.create(workload("Deployment", "web", spec));
  cluster.timers.advance(2_000);
  expect(summarizePods(cluster, "web")).toBe("none");
  expect(summarizeConditions(cluster.get(web))).toBe(
    "Progressing=True NewReplicaSetCreated, Available=False MinimumReplicasUnavailable, ReplicaFailure=True FailedCreate",
  );
  const metadata = { name: "robot", namespace: "shop" };
  cluster.create({ apiVersion: "v1", kind: "ServiceAccount", metadata });
  cluster.timers.advance(10_000);
  expect(summarizePods(cluster, "web")).toBe("1 +");
  expect(summarizeConditions(cluster.get(web))).toBe(
    "Available=True MinimumReplicasAvailable, Progressing=True NewReplicaSetAvailable",
  );
});

test("creates the pods beyond the limit of 50 per reconcile later, and truncates long pod names", () => {
  const cluster = openControllerFixture();
  const name = "a-name-that-is-much-too-long-for-a-host-name-and-yet-a-valid-one";
  const spec = { replicas: 51, selector: { matchLabels: { app: "web" } } };
  cluster.create(workload("ReplicaSet", name, { ...spec, template: template("web", "1") }));
  cluster.timers.advance(500);
  const names = namesOf(cluster.list(PODS));
  expect(names).toHaveLength(51);
  expect(names.every((each) => each.length === 63)).toBe(true);
});

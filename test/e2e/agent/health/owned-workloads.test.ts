import { expect, test } from "vitest";
import {
  type JsonObject,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { idOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import type { ObjectStatus } from "../../../../src/core/report/documents/status-document.ts";
import type { ClockPort } from "../../../../src/ports/clock-port.ts";
import { admin, describeReal, takeUser } from "../../../support/cluster/real-cluster.ts";
import {
  deployment,
  idIn,
  manifestFiles,
  marked,
  settings,
  targetIn,
} from "../../../support/manifests/kube-manifests.ts";
import { rollOut } from "../../../support/rollout/elastic-operator.ts";
import { OPEN, operate, resource, serve } from "../../../support/rollout/operator-kinds.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { blockersOf, passes, passUntil } from "../../../support/stack/follow-stack.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { realClock } from "../../../support/time/real-clock.ts";

const KIBANA = "Kibana.kibana.k8s.elastic.co";
const APICAST = "APIcast.apps.3scale.net";
const ROLLOUT = "Rollout.argoproj.io";
const RABBITMQ = "RabbitmqCluster.rabbitmq.com";
const READY = { conditions: [{ type: "Ready", status: "True" }] };

/** A clock that only the test advances, so that a slow machine cannot use up a limit. */
function stoppedClock(): ClockPort & { advance(durationMs: number): void } {
  let nowMs = realClock.now();
  return {
    ...realClock,
    now: () => nowMs,
    advance(durationMs) {
      nowMs += durationMs;
    },
  };
}

function follower(target: string, step: string): JsonObject {
  return marked(settings("follower", { step }), { annotations: { "lockstep.dev/after": target } });
}

async function live(stack: TestStack, object: JsonObject): Promise<JsonObject> {
  return admin().get(targetIn(stack.namespace, object));
}

async function stepOfFollower(stack: TestStack): Promise<string | undefined> {
  return textAt(await live(stack, settings("follower", {})), "data", "step");
}

/** Writes a status as the operator. `observedGeneration` defaults to the current generation. */
async function report(stack: TestStack, object: JsonObject, status: JsonObject): Promise<void> {
  const observedGeneration = numberAt(await live(stack, object), "metadata", "generation") ?? 0;
  await admin().patch(
    targetIn(stack.namespace, object),
    { merge: { status: { observedGeneration, ...status } } },
    { as: "operator", subresource: "status" },
  );
}

async function warn(owner: JsonObject, reason: string, message: string): Promise<void> {
  const { kind, namespace, name } = idOf(owner);
  await admin().create({
    apiVersion: "v1",
    kind: "Event",
    metadata: { namespace, generateName: `${name}.` },
    involvedObject: { kind, namespace, name, uid: uidOf(owner) },
    type: "Warning",
    reason,
    message,
  });
}

/** Runs passes until the object's status, as JSON, matches. */
async function until(stack: TestStack, object: JsonObject, text: RegExp): Promise<ObjectStatus> {
  const id = idIn(stack.namespace, object);
  return eventually(`${id} matches ${text.source}`, async () => {
    await stack.pass();
    expect(JSON.stringify(stack.object(id))).toMatch(text);
    return stack.object(id);
  });
}

/**
 * Runs passes and advances the clock until the object stalls. The status may name a failing pod
 * before its workload counts as failed.
 */
async function untilStalled(
  stack: TestStack,
  object: JsonObject,
  clock: ReturnType<typeof stoppedClock>,
): Promise<ObjectStatus> {
  return eventually("it stalls", async () => {
    await stack.pass();
    const status = stack.object(idIn(stack.namespace, object));
    if (status?.phase !== "Stalled") clock.advance(1_000);
    return status?.phase === "Stalled" && status;
  });
}

async function commitAndApply(stack: TestStack, objects: readonly JsonObject[]): Promise<void> {
  const revision = await stack.commit(manifestFiles(...objects));
  await until(stack, objects[0] ?? {}, new RegExp(`"appliedRevision":"${revision}"`));
}

function kibana(config: string, image = ""): JsonObject {
  const podTemplate = { spec: { volumes: [{ name: "extra", configMap: { name: config } }] } };
  return {
    apiVersion: "kibana.k8s.elastic.co/v1",
    kind: "Kibana",
    metadata: { name: "solo" },
    spec: { version: "9.4.0", count: 2, image, podTemplate },
  };
}

function kibanaPods(config: string, image: string): JsonObject {
  const volumes = [{ name: "extra", configMap: { name: config } }];
  return deployment("solo-kb", { pod: { volumes, containers: [{ name: "kibana", image }] } });
}

function source(version: string): JsonObject {
  const containers = [{ name: "api", image: `api:${version}` }];
  return deployment("api", { spec: { replicas: 0 }, pod: { containers } });
}

describeReal("a custom resource that runs pods", () => {
  test("is not rolled out while its new pods crash, although its operator reports green", async () => {
    const clock = stoppedClock();
    const stack = await openTestStack({ clock });
    const [before, after] = [kibana("extra-1"), kibana("extra-2")];
    const [old, target] = [settings("extra-1", { a: "b" }), `${KIBANA}/solo`];
    await commitAndApply(stack, [before, old, follower(target, "one")]);
    await operate(await live(stack, before), kibanaPods("extra-1", "kibana:9.4.0"));
    await rollOut(targetIn(stack.namespace, before));
    await passUntil(stack, "in sync", ({ inSync }) => inSync);

    const files = manifestFiles(after, settings("extra-2", { a: "b" }), follower(target, "two"));
    const revision = await stack.commit({ ...files, "configmap-extra-1.yaml": null });
    await until(stack, after, new RegExp(revision));
    await rollOut(targetIn(stack.namespace, after));
    await until(stack, after, /its operator has not updated its workloads yet/);
    expect(await stepOfFollower(stack)).toBe("one");

    const owner = await live(stack, after);
    await warn(owner, "Unhealthy", "cannot reach https://elastic:hunter2hunter2@es\nagain");
    await operate(owner, kibanaPods("extra-2", "kibana:crash-9.4.0"));
    await until(stack, after, /CrashLoopBackOff/);
    const { cause } = await untilStalled(stack, after, clock);
    expect(cause).toMatchObject({ reason: "CrashLoopBackOff" });
    expect(cause?.pod).toMatch(/^solo-kb-/);
    expect(cause?.message).toContain("Unhealthy: cannot reach https://(credentials)@es\\nagain");
    expect((await stack.pass()).inSync).toBe(false);
    expect(await stepOfFollower(stack)).toBe("one");
    expect(await admin().find(targetIn(stack.namespace, old))).toBeDefined();

    // Old pods that still crash after the fix is applied must not stall the fix.
    const fixed = kibana("extra-2", "kibana:9.4.0");
    await commitAndApply(stack, [fixed]);
    await rollOut(targetIn(stack.namespace, fixed));
    await until(stack, fixed, /"ApplyingChanges".*its operator has not updated its workloads yet/);
    await operate(owner, kibanaPods("extra-2", "kibana:9.4.0"));
    await passUntil(stack, "in sync", ({ inSync }) => inSync);
    expect(await stepOfFollower(stack)).toBe("two");
  });

  test("an APIcast waits during a transient error and for a pending pod, and stalls on a lasting error", async () => {
    await serve(APICAST, OPEN);
    const clock = stoppedClock();
    const stack = await openTestStack({ clock });
    const gate = resource(APICAST, "gate", { replicas: 1 });
    const error = {
      conditions: [{ type: "Ready", status: "False", reason: "ReconcilliationError" }],
    };
    await commitAndApply(stack, [gate, follower(`${APICAST}/gate`, "one")]);
    await report(stack, gate, error);
    expect((await until(stack, gate, /ReconcilliationError/)).phase).toBe("ApplyingChanges");
    expect(blockersOf(stack, `ConfigMap/${stack.namespace}/follower`)).toEqual([
      expect.stringContaining("APIcast/gate NotReady"),
    ]);

    const resources = { requests: { cpu: "5000" } };
    const containers = [{ name: "apicast", image: "apicast:3.15.0", resources }];
    await operate(await live(stack, gate), deployment("apicast-gate", { pod: { containers } }));
    await report(stack, gate, READY);
    const pending = await until(stack, gate, /"Deployment [^"]*pod apicast-gate-\S+ Unschedulable/);
    expect(pending.phase).toBe("ApplyingChanges");
    expect(await admin().find(targetIn(stack.namespace, follower("", "")))).toBeUndefined();

    await report(stack, gate, error);
    await until(stack, gate, /ReconcilliationError/);
    clock.advance(10_000);
    const { cause } = await until(stack, gate, /"phase":"Stalled"/);
    expect(cause?.message).toContain("ReconcilliationError");
  });

  test("is assessed through the custom resources that it owns, without a catalogue entry", async () => {
    const [app, part] = ["App.chain.test.lockstep.dev", "Part.chain.test.lockstep.dev"];
    await Promise.all([serve(app, OPEN), serve(part, OPEN)]);
    const clock = stoppedClock();
    const stack = await openTestStack({ clock });
    const [top, link] = [resource(app, "shop", {}), resource(part, "shop-web", {})];
    await commitAndApply(stack, [top, follower(`${app}/shop`, "one")]);
    await operate(await live(stack, top), link);
    const broken = { containers: [{ name: "web", image: "web:broken-1" }] };
    await operate(await live(stack, link), deployment("web", { pod: broken }));
    await report(stack, top, READY);
    await until(stack, top, /ImagePullBackOff/);
    const { cause } = await untilStalled(stack, top, clock);
    expect(cause?.pod).toMatch(/^web-/);
    expect(await admin().find(targetIn(stack.namespace, follower("", "")))).toBeUndefined();

    await operate(await live(stack, link), deployment("web"));
    await passUntil(stack, "in sync", ({ inSync }) => inSync);
  });

  test("is assessed by its status alone if its health rule ignores workloads", async () => {
    const kind = "Lab.chain.test.lockstep.dev";
    await serve(kind, OPEN);
    const stack = await openTestStack({
      config: [`health: [{ kind: ${kind}, workloads: ignored }]`],
    });
    const lab = resource(kind, "lab", {});
    await commitAndApply(stack, [lab, follower(`${kind}/lab`, "one")]);
    const broken = { containers: [{ name: "web", image: "web:broken-1" }] };
    await operate(await live(stack, lab), deployment("web", { pod: broken }));
    await report(stack, lab, READY);
    await passUntil(stack, "in sync", ({ inSync }) => inSync);
    expect(await stepOfFollower(stack)).toBe("one");
  });

  test("a change to the Deployment in a Rollout's workloadRef holds the Rollout's dependents", async () => {
    await serve(ROLLOUT, OPEN);
    const stack = await openTestStack();
    const workloadRef = { apiVersion: "apps/v1", kind: "Deployment", name: "api" };
    const rollout = resource(ROLLOUT, "api", { replicas: 1, workloadRef });
    async function run(hash: string, version: string, annotations: JsonObject = {}): Promise<void> {
      const labels = { app: "api", "rollouts-pod-template-hash": hash };
      const spec = objectAt(source(version), "spec", "template", "spec") ?? {};
      await operate(await live(stack, rollout), {
        apiVersion: "apps/v1",
        kind: "ReplicaSet",
        metadata: { name: `api-${hash}`, labels, annotations },
        spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
      });
    }
    async function observe(status: JsonObject): Promise<void> {
      const generation = numberAt(await live(stack, source("")), "metadata", "generation");
      await report(stack, rollout, { workloadObservedGeneration: `${generation}`, ...status });
    }
    await commitAndApply(stack, [rollout, source("2.0.0"), follower(`${ROLLOUT}/api`, "one")]);
    await until(stack, source(""), /"phase":"Ready"/);
    await run("a", "2.0.0");
    await observe({ phase: "Healthy" });
    await passUntil(stack, "in sync", ({ inSync }) => inSync);

    await commitAndApply(stack, [source("2.1.0"), follower(`${ROLLOUT}/api`, "two")]);
    await until(stack, source(""), /"phase":"Ready"/);
    await passes(stack, 2);
    expect(await stepOfFollower(stack)).toBe("one");

    await run("b", "2.1.0");
    await observe({ phase: "Paused", message: "CanaryPauseStep" });
    await until(stack, rollout, /CanaryPauseStep; it waits for promotion/);
    expect(await stepOfFollower(stack)).toBe("one");

    await run("a", "2.0.0", { "scale-down-deadline": "2100-01-01T00:00:00Z" });
    await observe({ phase: "Healthy", message: null });
    await passUntil(stack, "in sync", ({ inSync }) => inSync);
    expect(await stepOfFollower(stack)).toBe("two");
  });

  test("stalls with the operator's reason: an Event, a failure at an old generation, or no status", async () => {
    await serve(RABBITMQ, OPEN);
    const clock = stoppedClock();
    const stack = await openTestStack({ clock });
    const [invalid = {}, silent = {}] = ["invalid", "silent"].map((name) => ({
      apiVersion: "elasticsearch.k8s.elastic.co/v1",
      kind: "Elasticsearch",
      metadata: { name },
      spec: { version: "9.4.0" },
    }));
    await commitAndApply(stack, [resource(RABBITMQ, "bus", { replicas: 3 }), invalid, silent]);
    const bus = resource(RABBITMQ, "bus", { replicas: 3, persistence: { storage: "1Gi" } });
    await commitAndApply(stack, [bus]);
    await warn(await live(stack, invalid), "Validation", "it needs a master node");
    await report(stack, invalid, { phase: "Invalid" });
    const failure = { reason: "FailedReconcilePVC", message: "volumes cannot shrink" };
    await report(stack, bus, {
      observedGeneration: 1,
      conditions: [
        { type: "AllReplicasReady", status: "True" },
        { type: "ClusterAvailable", status: "True" },
        { type: "ReconcileSuccess", status: "False", ...failure },
      ],
    });
    await until(stack, invalid, /phase Invalid/);
    await until(stack, bus, /volumes cannot shrink/);

    clock.advance(61_000);
    await until(stack, invalid, /"Stalled".*Validation: it needs a master node/);
    await until(stack, bus, /"Stalled".*volumes cannot shrink/);
    expect(stack.object(idIn(stack.namespace, silent))?.phase).toBe("ApplyingChanges");
    clock.advance(3_600_000);
    await until(stack, silent, /"Stalled".*no controller has written its status/);
  });

  test("without permission to list workloads, the stack syncs and warns about the kinds that it cannot list", async () => {
    const kind = "Silo.chain.test.lockstep.dev";
    await serve(kind, OPEN);
    const user = await takeUser({ isAdmin: false });
    const apiGroup = "rbac.authorization.k8s.io";
    const role = { apiVersion: `${apiGroup}/v1`, metadata: { name: `no-pods-${user.name}` } };
    const resources = ["configmaps", "namespaces", "leases", "silos", "customresourcedefinitions"];
    const rules = [{ apiGroups: ["*"], resources, verbs: ["*"] }];
    await admin().create({ ...role, kind: "ClusterRole", rules });
    await admin().create({
      ...role,
      kind: "ClusterRoleBinding",
      roleRef: { apiGroup, kind: "ClusterRole", name: role.metadata.name },
      subjects: [{ apiGroup, kind: "User", name: user.name }],
    });
    const stack = await openTestStack({ user });
    const silo = resource(kind, "grain", {});
    await commitAndApply(stack, [silo, follower(`${kind}/grain`, "one")]);
    await report(stack, silo, READY);
    const { lints, refusals } = await passUntil(stack, "in sync", ({ inSync }) => inSync);
    expect(refusals).toEqual([]);
    expect(lints.map(({ what }) => what)).toContainEqual(
      expect.stringContaining(`StatefulSet.apps cannot be listed in namespace ${stack.namespace}`),
    );
  });
});

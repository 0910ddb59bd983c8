import { expect, test } from "vitest";
import {
  type JsonObject,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { idOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import type { ObjectStatus } from "../../../../src/core/state/status/status-document.ts";
import type { ClockPort } from "../../../../src/ports/clock-port.ts";
import { admin, describeReal, reserveUser } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  idIn,
  manifestFiles,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { rollOut } from "../../../support/rollout/elastic-operator.ts";
import {
  ANY_OBJECT_SCHEMA,
  applyOwnedWorkload,
  customResource,
  installCrd,
} from "../../../support/rollout/operator-kinds.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { blockersOf, passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { SYSTEM_CLOCK } from "../../../support/time/system-ports.ts";

const KIBANA = "Kibana.kibana.k8s.elastic.co";
const APICAST = "APIcast.apps.3scale.net";
const ROLLOUT = "Rollout.argoproj.io";
const RABBITMQ = "RabbitmqCluster.rabbitmq.com";
const READY = { conditions: [{ type: "Ready", status: "True" }] };

/** A clock that only the test advances, so that no deadline expires on a slow machine. */
function stoppedClock(): ClockPort & { advance(durationMs: number): void } {
  let nowMs = SYSTEM_CLOCK.now();
  return {
    ...SYSTEM_CLOCK,
    now: () => nowMs,
    advance(durationMs) {
      nowMs += durationMs;
    },
  };
}

/** A ConfigMap that waits for `target`. Its `step` shows which commit was applied. */
function dependent(target: string, step: string): JsonObject {
  return withMetadata(configMapManifest("follower", { step }), {
    annotations: { "lockstep.dev/after": target },
  });
}

async function getLive(stack: TestStack, object: JsonObject): Promise<JsonObject> {
  return admin().get(addressIn(stack.namespace, object));
}

async function dependentStep(stack: TestStack): Promise<string | undefined> {
  return textAt(await getLive(stack, configMapManifest("follower", {})), "data", "step");
}

/** Writes a status as the operator. `observedGeneration` defaults to the current generation. */
async function writeOperatorStatus(
  stack: TestStack,
  object: JsonObject,
  status: JsonObject,
): Promise<void> {
  const observedGeneration = numberAt(await getLive(stack, object), "metadata", "generation") ?? 0;
  await admin().patch(
    addressIn(stack.namespace, object),
    { merge: { status: { observedGeneration, ...status } } },
    { fieldManager: "operator", subresource: "status" },
  );
}

async function createWarningEvent(
  owner: JsonObject,
  reason: string,
  message: string,
): Promise<void> {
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
async function untilStatusMatches(
  stack: TestStack,
  object: JsonObject,
  pattern: RegExp,
): Promise<ObjectStatus> {
  const id = idIn(stack.namespace, object);
  return eventually(`${id} matches ${pattern.source}`, async () => {
    await stack.pass();
    expect(JSON.stringify(stack.object(id))).toMatch(pattern);
    return stack.object(id);
  });
}

/**
 * Runs passes and advances the clock until the object stalls. A single clock jump may come too
 * early, because the status can name a failing pod before the workload counts as failed.
 */
async function untilStalled(
  stack: TestStack,
  object: JsonObject,
  clock: ReturnType<typeof stoppedClock>,
): Promise<ObjectStatus> {
  return eventually("the object stalls", async () => {
    await stack.pass();
    const status = stack.object(idIn(stack.namespace, object));
    if (status?.phase !== "Stalled") clock.advance(1_000);
    return status?.phase === "Stalled" && status;
  });
}

/** Commits the objects, and runs passes until the first of them is applied. */
async function commitAndApply(stack: TestStack, objects: readonly JsonObject[]): Promise<void> {
  const revision = await stack.commit(manifestFiles(...objects));
  await untilStatusMatches(stack, objects[0] ?? {}, new RegExp(`"appliedRevision":"${revision}"`));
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

function kibanaDeployment(config: string, image: string): JsonObject {
  const volumes = [{ name: "extra", configMap: { name: config } }];
  return deployment("solo-kb", { pod: { volumes, containers: [{ name: "kibana", image }] } });
}

/** The Deployment that a Rollout's workloadRef uses as its pod template. */
function templateDeployment(version: string): JsonObject {
  const containers = [{ name: "api", image: `api:${version}` }];
  return deployment("api", { spec: { replicas: 0 }, pod: { containers } });
}

// In the test cluster, a pod with an image tag `crash-…` crash-loops, and one with `broken-…`
// cannot pull its image.
describeReal("a custom resource that runs pods", () => {
  test("is not rolled out while its new pods crash, although its operator reports green", async () => {
    const clock = stoppedClock();
    const stack = await openTestStack({ clock });
    const [before, after] = [kibana("extra-1"), kibana("extra-2")];
    const [oldConfigMap, target] = [configMapManifest("extra-1", { a: "b" }), `${KIBANA}/solo`];
    await commitAndApply(stack, [before, oldConfigMap, dependent(target, "one")]);
    await applyOwnedWorkload(
      await getLive(stack, before),
      kibanaDeployment("extra-1", "kibana:9.4.0"),
    );
    await rollOut(addressIn(stack.namespace, before));
    await passUntil(stack, "in sync", ({ inSync }) => inSync);

    const files = manifestFiles(
      after,
      configMapManifest("extra-2", { a: "b" }),
      dependent(target, "two"),
    );
    const revision = await stack.commit({ ...files, "configmap-extra-1.yaml": null });
    await untilStatusMatches(stack, after, new RegExp(revision));
    await rollOut(addressIn(stack.namespace, after));
    await untilStatusMatches(stack, after, /its operator has not updated its workloads yet/);
    expect(await dependentStep(stack)).toBe("one");

    const owner = await getLive(stack, after);
    await createWarningEvent(
      owner,
      "Unhealthy",
      "cannot reach https://elastic:hunter2hunter2@es\nagain",
    );
    await applyOwnedWorkload(owner, kibanaDeployment("extra-2", "kibana:crash-9.4.0"));
    await untilStatusMatches(stack, after, /CrashLoopBackOff/);
    const { cause } = await untilStalled(stack, after, clock);
    expect(cause).toMatchObject({ reason: "CrashLoopBackOff" });
    expect(cause?.pod).toMatch(/^solo-kb-/);
    expect(cause?.message).toContain("Unhealthy: cannot reach https://(credentials)@es\\nagain");
    expect((await stack.pass()).inSync).toBe(false);
    expect(await dependentStep(stack)).toBe("one");
    expect(await admin().find(addressIn(stack.namespace, oldConfigMap))).toBeDefined();

    // Old pods that still crash after the fix is applied must not stall the fix.
    const fixed = kibana("extra-2", "kibana:9.4.0");
    await commitAndApply(stack, [fixed]);
    await rollOut(addressIn(stack.namespace, fixed));
    await untilStatusMatches(
      stack,
      fixed,
      /"ApplyingChanges".*its operator has not updated its workloads yet/,
    );
    await applyOwnedWorkload(owner, kibanaDeployment("extra-2", "kibana:9.4.0"));
    await passUntil(stack, "in sync", ({ inSync }) => inSync);
    expect(await dependentStep(stack)).toBe("two");
  });

  test("keeps rolling out during a transient error or while a pod is pending, and stalls on a lasting error (APIcast)", async () => {
    await installCrd(APICAST, ANY_OBJECT_SCHEMA);
    const clock = stoppedClock();
    const stack = await openTestStack({ clock });
    const gateway = customResource(APICAST, "gate", { replicas: 1 });
    const error = {
      conditions: [{ type: "Ready", status: "False", reason: "ReconcilliationError" }],
    };
    await commitAndApply(stack, [gateway, dependent(`${APICAST}/gate`, "one")]);
    await writeOperatorStatus(stack, gateway, error);
    expect((await untilStatusMatches(stack, gateway, /ReconcilliationError/)).phase).toBe(
      "ApplyingChanges",
    );
    expect(blockersOf(stack, `ConfigMap/${stack.namespace}/follower`)).toEqual([
      expect.stringContaining("APIcast/gate NotReady"),
    ]);

    const resources = { requests: { cpu: "5000" } };
    const containers = [{ name: "apicast", image: "apicast:3.15.0", resources }];
    await applyOwnedWorkload(
      await getLive(stack, gateway),
      deployment("apicast-gate", { pod: { containers } }),
    );
    await writeOperatorStatus(stack, gateway, READY);
    const pending = await untilStatusMatches(
      stack,
      gateway,
      /"Deployment [^"]*pod apicast-gate-\S+ Unschedulable/,
    );
    expect(pending.phase).toBe("ApplyingChanges");
    expect(await admin().find(addressIn(stack.namespace, dependent("", "")))).toBeUndefined();

    await writeOperatorStatus(stack, gateway, error);
    await untilStatusMatches(stack, gateway, /ReconcilliationError/);
    // A reported failure stalls the object only after ten seconds.
    clock.advance(10_000);
    const { cause } = await untilStatusMatches(stack, gateway, /"phase":"Stalled"/);
    expect(cause?.message).toContain("ReconcilliationError");
  });

  test("is assessed through the custom resources that it owns, without a catalogue entry", async () => {
    const [app, part] = ["App.chain.test.lockstep.dev", "Part.chain.test.lockstep.dev"];
    await Promise.all([installCrd(app, ANY_OBJECT_SCHEMA), installCrd(part, ANY_OBJECT_SCHEMA)]);
    const clock = stoppedClock();
    const stack = await openTestStack({ clock });
    const [parent, child] = [customResource(app, "shop", {}), customResource(part, "shop-web", {})];
    await commitAndApply(stack, [parent, dependent(`${app}/shop`, "one")]);
    await applyOwnedWorkload(await getLive(stack, parent), child);
    const broken = { containers: [{ name: "web", image: "web:broken-1" }] };
    await applyOwnedWorkload(await getLive(stack, child), deployment("web", { pod: broken }));
    await writeOperatorStatus(stack, parent, READY);
    await untilStatusMatches(stack, parent, /ImagePullBackOff/);
    const { cause } = await untilStalled(stack, parent, clock);
    expect(cause?.pod).toMatch(/^web-/);
    expect(await admin().find(addressIn(stack.namespace, dependent("", "")))).toBeUndefined();

    await applyOwnedWorkload(await getLive(stack, child), deployment("web"));
    await passUntil(stack, "in sync", ({ inSync }) => inSync);
  });

  test("is assessed by its status alone if its health rule ignores workloads", async () => {
    const kind = "Lab.chain.test.lockstep.dev";
    await installCrd(kind, ANY_OBJECT_SCHEMA);
    const stack = await openTestStack({
      config: [`health: [{ kind: ${kind}, workloads: ignored }]`],
    });
    const lab = customResource(kind, "lab", {});
    await commitAndApply(stack, [lab, dependent(`${kind}/lab`, "one")]);
    const broken = { containers: [{ name: "web", image: "web:broken-1" }] };
    await applyOwnedWorkload(await getLive(stack, lab), deployment("web", { pod: broken }));
    await writeOperatorStatus(stack, lab, READY);
    await passUntil(stack, "in sync", ({ inSync }) => inSync);
    expect(await dependentStep(stack)).toBe("one");
  });

  test("a change to the Deployment in a Rollout's workloadRef holds the Rollout's dependents", async () => {
    await installCrd(ROLLOUT, ANY_OBJECT_SCHEMA);
    const stack = await openTestStack();
    const workloadRef = { apiVersion: "apps/v1", kind: "Deployment", name: "api" };
    const rollout = customResource(ROLLOUT, "api", { replicas: 1, workloadRef });
    async function applyReplicaSet(
      hash: string,
      version: string,
      annotations: JsonObject = {},
    ): Promise<void> {
      const labels = { app: "api", "rollouts-pod-template-hash": hash };
      const spec = objectAt(templateDeployment(version), "spec", "template", "spec") ?? {};
      await applyOwnedWorkload(await getLive(stack, rollout), {
        apiVersion: "apps/v1",
        kind: "ReplicaSet",
        metadata: { name: `api-${hash}`, labels, annotations },
        spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
      });
    }
    async function writeRolloutStatus(status: JsonObject): Promise<void> {
      const generation = numberAt(
        await getLive(stack, templateDeployment("")),
        "metadata",
        "generation",
      );
      await writeOperatorStatus(stack, rollout, {
        workloadObservedGeneration: `${generation}`,
        ...status,
      });
    }
    await commitAndApply(stack, [
      rollout,
      templateDeployment("2.0.0"),
      dependent(`${ROLLOUT}/api`, "one"),
    ]);
    await untilStatusMatches(stack, templateDeployment(""), /"phase":"Ready"/);
    await applyReplicaSet("a", "2.0.0");
    await writeRolloutStatus({ phase: "Healthy" });
    await passUntil(stack, "in sync", ({ inSync }) => inSync);

    await commitAndApply(stack, [templateDeployment("2.1.0"), dependent(`${ROLLOUT}/api`, "two")]);
    await untilStatusMatches(stack, templateDeployment(""), /"phase":"Ready"/);
    await runPasses(stack, 2);
    expect(await dependentStep(stack)).toBe("one");

    await applyReplicaSet("b", "2.1.0");
    await writeRolloutStatus({ phase: "Paused", message: "CanaryPauseStep" });
    await untilStatusMatches(stack, rollout, /CanaryPauseStep; it waits for promotion/);
    expect(await dependentStep(stack)).toBe("one");

    // Argo Rollouts sets this annotation on an old ReplicaSet that it keeps for a rollback.
    await applyReplicaSet("a", "2.0.0", { "scale-down-deadline": "2100-01-01T00:00:00Z" });
    await writeRolloutStatus({ phase: "Healthy", message: null });
    await passUntil(stack, "in sync", ({ inSync }) => inSync);
    expect(await dependentStep(stack)).toBe("two");
  });

  test("stalls with the operator's reason: an Event, a failure at an old generation, or no status", async () => {
    await installCrd(RABBITMQ, ANY_OBJECT_SCHEMA);
    const clock = stoppedClock();
    const stack = await openTestStack({ clock });
    const [invalid = {}, withoutStatus = {}] = ["invalid", "silent"].map((name) => ({
      apiVersion: "elasticsearch.k8s.elastic.co/v1",
      kind: "Elasticsearch",
      metadata: { name },
      spec: { version: "9.4.0" },
    }));
    await commitAndApply(stack, [
      customResource(RABBITMQ, "bus", { replicas: 3 }),
      invalid,
      withoutStatus,
    ]);
    const bus = customResource(RABBITMQ, "bus", { replicas: 3, persistence: { storage: "1Gi" } });
    await commitAndApply(stack, [bus]);
    await createWarningEvent(await getLive(stack, invalid), "Validation", "it needs a master node");
    await writeOperatorStatus(stack, invalid, { phase: "Invalid" });
    const failure = { reason: "FailedReconcilePVC", message: "volumes cannot shrink" };
    await writeOperatorStatus(stack, bus, {
      observedGeneration: 1,
      conditions: [
        { type: "AllReplicasReady", status: "True" },
        { type: "ClusterAvailable", status: "True" },
        { type: "ReconcileSuccess", status: "False", ...failure },
      ],
    });
    await untilStatusMatches(stack, invalid, /phase Invalid/);
    await untilStatusMatches(stack, bus, /volumes cannot shrink/);

    clock.advance(61_000);
    await untilStatusMatches(stack, invalid, /"Stalled".*Validation: it needs a master node/);
    await untilStatusMatches(stack, bus, /"Stalled".*volumes cannot shrink/);
    expect(stack.object(idIn(stack.namespace, withoutStatus))?.phase).toBe("ApplyingChanges");
    // Without a status, the object stalls only after the progress deadline (10 minutes).
    clock.advance(3_600_000);
    await untilStatusMatches(
      stack,
      withoutStatus,
      /"Stalled".*no controller has written its status/,
    );
  });

  test("without permission to list workloads, the stack syncs and warns about the kinds that it cannot list", async () => {
    const kind = "Silo.chain.test.lockstep.dev";
    await installCrd(kind, ANY_OBJECT_SCHEMA);
    const user = await reserveUser({ isAdmin: false });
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
    const silo = customResource(kind, "grain", {});
    await commitAndApply(stack, [silo, dependent(`${kind}/grain`, "one")]);
    await writeOperatorStatus(stack, silo, READY);
    // `refusals` lists the errors of rejected manifests and requests.
    // `lints` are the stack's warnings.
    const { lints, refusals } = await passUntil(stack, "in sync", ({ inSync }) => inSync);
    expect(refusals).toEqual([]);
    expect(lints.map(({ what }) => what)).toContainEqual(
      expect.stringContaining(`StatefulSet.apps cannot be listed in namespace ${stack.namespace}`),
    );
  });
});

import { expect, test } from "vitest";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import { idIn, manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import { parseState } from "../../../support/rollout/health-states.ts";
import {
  ANY_OBJECT_SCHEMA,
  customResource,
  dependentConfigMap,
  findLive,
  installCrd,
  THING_KIND,
  writeStatus,
} from "../../../support/rollout/operator-kinds.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { blockersOf, passUntil } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import { movableClock } from "../../../support/time/movable-clock.ts";

/** The healthy state of a Gateway API route, in the format of `CASES`. */
const HEALTHY_ROUTE = `| | parents: [{conditions: [{type: Accepted, status: "True", observedGeneration: 1}, {type: ResolvedRefs, status: "True"}]}]`;

/**
 * Rows of kind, unhealthy state, text expected in the blocker, and healthy state. A state is
 * `expected verdict | conditions | other status fields | other object fields`; see `parseState`.
 */
const CASES = [
  ["Kafka.kafka.strimzi.io", "waiting | NotReady=True", "NotReady is True", "| Ready=True"],
  ["SealedSecret.bitnami.com", "failed | Synced=False", "Synced is False", "| Synced=True"],
  [
    "RabbitmqCluster.rabbitmq.com",
    "waiting | AllReplicasReady=False ReconcileSuccess=True",
    "AllReplicasReady is False",
    "| AllReplicasReady=True ReconcileSuccess=True",
  ],
  [
    "Gateway.gateway.networking.k8s.io",
    "waiting | Accepted=True Programmed=False",
    "Programmed is False",
    "| Accepted=True Programmed=True",
  ],
  [
    "HTTPRoute.gateway.networking.k8s.io",
    "waiting | | parents: []",
    "no status yet",
    HEALTHY_ROUTE,
  ],
  [
    "GRPCRoute.gateway.networking.k8s.io",
    `failed | | parents: [{conditions: [{type: Accepted, status: "False", reason: UnsupportedValue}]}]`,
    "UnsupportedValue",
    HEALTHY_ROUTE,
  ],
  [
    "Rollout.argoproj.io",
    "waiting | Available=True | phase: Paused",
    "Paused",
    "| | phase: Healthy",
  ],
  [
    "Rollout.argoproj.io",
    "failed | Available=True | phase: Degraded",
    "Degraded",
    "| | phase: Healthy",
  ],
  [
    "Queue.sqs.aws.upbound.io",
    "waiting | Ready=True Synced=False",
    "Synced is False",
    "| Ready=True Synced=True",
  ],
  [
    "VolumeSnapshot.snapshot.storage.k8s.io",
    "waiting | | readyToUse: false",
    "is false",
    "| | readyToUse: true",
  ],
  [
    "Prometheus.monitoring.coreos.com",
    "waiting | Available=Degraded | | spec: {version: v3.1.0}",
    "Degraded",
    "| Available=True Reconciled=True",
  ],
  [
    "AutoOpsAgentPolicy.autoops.k8s.elastic.co",
    "failed | | observedGeneration: 1, phase: Invalid | spec: {version: 9.2.4}",
    "Invalid",
    "| | phase: Ready",
  ],
  [
    "Logstash.logstash.k8s.elastic.co",
    "waiting | | observedGeneration: 1, health: yellow",
    "yellow",
    "| | health: green",
  ],
  [
    "ElasticsearchAutoscaler.autoscaling.k8s.elastic.co",
    "waiting | Active=True Healthy=False | observedGeneration: 1",
    "Healthy is False",
    "| Active=True Healthy=True",
  ],
  [
    "StackConfigPolicy.stackconfigpolicy.k8s.elastic.co",
    "failed | | observedGeneration: 1, phase: Conflict",
    "Conflict",
    "| | phase: Ready",
  ],
  [THING_KIND, "failed | | observedGeneration: 1, state: error", "error", "| | state: ready"],
  [THING_KIND, "failed | | phase: Failed", "Failed", "| | phase: Ready"],
  [
    THING_KIND,
    "waiting | Ready=True | observedGeneration: 0",
    "observed 0",
    "| | observedGeneration: 1",
  ],
  [THING_KIND, "waiting | | phase: Calm", `ready: 'status.phase == "Calm"'`, "| | phase: Ready"],
  [THING_KIND, "waiting | | phase: Ready, conditions: 3", "unexpected type", "| Ready=True"],
  [
    THING_KIND,
    "waiting | | phase: Ready, conditions: [{type: Degraded, status: true}]",
    "Degraded is True",
    "| Ready=True",
  ],
  [
    "Prometheus.monitoring.coreos.com",
    "waiting | Available=True Reconciled=True | replicas: 2, updatedReplicas: [1]",
    "unexpected type",
    "| | updatedReplicas: 2",
  ],
  [
    "Agent.agent.k8s.elastic.co",
    "waiting | | observedGeneration: 1, health: yellow",
    "yellow",
    "| | health: green",
  ],
] as const;

describeReal("the status that operators write", () => {
  test("holds dependents while it is unhealthy, stalls on a failure, and opens the gate when healthy", async () => {
    // The test cluster already has Elastic's CRDs.
    const kinds = new Set(
      CASES.map(([kind]) => kind).filter((kind) => !kind.endsWith(".elastic.co")),
    );
    await Promise.all([...kinds].map(async (kind) => installCrd(kind, ANY_OBJECT_SCHEMA)));
    const clock = movableClock();
    const stack = await openTestStack({ clock });
    const cases = CASES.map(([kind, unhealthy, blockerText, healthy], index) => {
      const { expectedVerdict, object } = parseState(kind, unhealthy);
      const target = customResource(kind, `case-${index}`, object["spec"] ?? {});
      return {
        expectedVerdict,
        unhealthy,
        blockerText,
        healthy,
        target,
        dependent: dependentConfigMap(`case-${index}`, `${kind}/case-${index}`),
      };
    });
    await stack.commit(
      manifestFiles(...cases.flatMap(({ target, dependent }) => [target, dependent])),
    );
    await passUntil(stack, "the targets exist", ({ writes }) => writes >= cases.length);

    await Promise.all(
      cases.map(async ({ target, unhealthy }) => writeStatus(stack, target, unhealthy)),
    );
    await eventually("every status is assessed", async () => {
      await stack.pass();
      // Time must pass, because a reported failure stalls the object only after ten seconds.
      clock.move(2_000);
      for (const { expectedVerdict, blockerText, target, dependent } of cases) {
        expect(blockersOf(stack, idIn(stack.namespace, dependent))).toEqual([
          expect.stringContaining(blockerText),
        ]);
        expect(stack.object(idIn(stack.namespace, target))?.phase).toBe(
          expectedVerdict === "failed" ? "Stalled" : "ApplyingChanges",
        );
      }
      return true;
    });
    const dependents = cases.map(({ dependent }) => dependent);
    expect(await findLive(stack, dependents)).toEqual([]);

    await Promise.all(
      cases.map(async ({ target, healthy }) => writeStatus(stack, target, healthy)),
    );
    await passUntil(stack, "in sync", ({ inSync }) => inSync);
    expect(await findLive(stack, dependents)).toHaveLength(cases.length);
  });

  test("a gate waits for spec.version only if the CRD has status.version, but always waits for an explicit version range", async () => {
    const [unversionedKind, versionedKind] = [
      "Monitor.health.test.lockstep.dev",
      "Reporter.health.test.lockstep.dev",
    ];
    const conditions = { type: "array", items: ANY_OBJECT_SCHEMA };
    await installCrd(unversionedKind, { type: "object", properties: { conditions } });
    await installCrd(versionedKind, {
      type: "object",
      properties: { conditions, version: { type: "string" } },
    });
    const stack = await openTestStack();
    const targets = [unversionedKind, versionedKind].map((kind) =>
      customResource(kind, "main", { version: "3.1.0" }),
    );
    const ungatedDependent = dependentConfigMap("free", `${unversionedKind}/main`);
    const heldDependents = [
      dependentConfigMap("range", `${unversionedKind}/main@>=3.0.0`),
      dependentConfigMap("awaiting", `${versionedKind}/main`),
    ];
    await stack.commit(manifestFiles(...targets, ungatedDependent, ...heldDependents));
    await passUntil(stack, "the targets exist", ({ writes }) => writes >= 2);
    await Promise.all(
      targets.map(async (target) => writeStatus(stack, target, "| Available=True")),
    );
    await passUntil(
      stack,
      "only the dependents with a version gate are held",
      ({ writes }) =>
        // The two targets and the one dependent that is not held.
        writes === 3 &&
        heldDependents.every((each) =>
          blockersOf(stack, idIn(stack.namespace, each)).join().includes("VersionUnknown"),
        ),
    );
    expect(targets.map((each) => stack.object(idIn(stack.namespace, each))?.phase)).toEqual([
      "Ready",
      "ApplyingChanges",
    ]);
    expect(await findLive(stack, [ungatedDependent, ...heldDependents])).toMatchObject([
      { metadata: { name: "free" } },
    ]);
  });

  test("a ServiceMonitor without a status becomes ready", async () => {
    const monitor = "ServiceMonitor.monitoring.coreos.com";
    await installCrd(monitor, ANY_OBJECT_SCHEMA);
    const stack = await openTestStack();
    const dependent = dependentConfigMap("monitored", `${monitor}/web`);
    await stack.commit(manifestFiles(customResource(monitor, "web", {}), dependent));
    await passUntil(stack, "in sync", ({ inSync }) => inSync);
    expect(await findLive(stack, [dependent])).toHaveLength(1);
  });

  test("a gate does not wait for the spec.version of an APIService", async () => {
    const stack = await openTestStack();
    // The API server serves the group of a CRD itself, so this APIService calls no other server.
    const group = "local.health.test.lockstep.dev";
    await installCrd(`Thing.${group}`, ANY_OBJECT_SCHEMA);
    const name = `v1alpha1.${group}`;
    const spec = { group, version: "v1alpha1", groupPriorityMinimum: 1000, versionPriority: 100 };
    const api = {
      apiVersion: "apiregistration.k8s.io/v1",
      kind: "APIService",
      metadata: { name },
      spec,
    };
    const dependent = dependentConfigMap("client", `APIService.apiregistration.k8s.io/${name}`);
    await stack.commit(manifestFiles(api, dependent));
    await passUntil(stack, "in sync", ({ inSync }) => inSync);
    expect(await findLive(stack, [dependent])).toHaveLength(1);
  });
});

import { expect, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { objectAddressOf } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { requireFeature } from "../../../support/cluster/server-features.ts";
import {
  type HealthFixture,
  openHealthFixture,
  POD_SPEC,
} from "../../../support/rollout/health-fixture.ts";

/** The status of these workloads alone would suggest that their rollout is complete. */
describeReal("Health of workloads that leave old pods in place", () => {
  test("a StatefulSet with a partition is rolling out until the partition is removed", async () => {
    const fixture = await openHealthFixture();
    const workload = statefulSet(fixture, { replicas: 3 });
    await fixture.create(workload);
    await fixture.untilVerdict(workload, "ok");
    await patch(workload, {
      ...nextTemplate(),
      updateStrategy: { type: "RollingUpdate", rollingUpdate: { partition: 2 } },
    });
    await fixture.untilVerdict(
      workload,
      "RollingOut: 1 of 3 pods updated, 2 old pods remaining (partition 2)",
    );
    await patch(workload, { updateStrategy: { rollingUpdate: { partition: 0 } } });
    await fixture.untilVerdict(workload, "ok");
    expect(await fixture.verdictOf(workload)).toBe("ok");
  });

  test("a StatefulSet with OnDelete is rolling out until its old pods are deleted", async () => {
    const fixture = await openHealthFixture();
    const workload = statefulSet(fixture, { replicas: 2, updateStrategy: { type: "OnDelete" } });
    await fixture.create(workload);
    await fixture.untilVerdict(workload, "ok");
    await patch(workload, nextTemplate());
    await fixture.untilVerdict(
      workload,
      "RollingOut: 0 of 2 pods updated, 2 old pods remaining (update strategy OnDelete)",
    );
    await deletePods(fixture, "x-0");
    await fixture.untilVerdict(
      workload,
      "RollingOut: 1 of 2 pods updated, 1 old pod remaining (update strategy OnDelete)",
    );
    await deletePods(fixture, "x-1");
    await fixture.untilVerdict(workload, "ok");
    expect(await fixture.verdictOf(workload)).toBe("ok");
  });

  test("a StatefulSet whose start ordinal changes is healthy once it has the new pods", async () => {
    requireFeature("StatefulSetStartOrdinal");
    const fixture = await openHealthFixture();
    const workload = statefulSet(fixture, { replicas: 2 });
    await fixture.create(workload);
    await fixture.untilVerdict(workload, "ok");
    await patch(workload, { ordinals: { start: 1 } });
    await fixture.untilVerdict(workload, "ok");
    expect(await podNames(fixture)).toEqual(["x-1", "x-2"]);
  });

  test("a DaemonSet with OnDelete is rolling out until its old pods are deleted", async () => {
    const fixture = await openHealthFixture();
    const workload = fixture.object("apps/v1", "DaemonSet", {
      ...selectorAndTemplate(POD_SPEC),
      updateStrategy: { type: "OnDelete" },
    });
    await fixture.create(workload);
    await fixture.untilVerdict(workload, "ok");
    await patch(workload, nextTemplate());
    await fixture.untilVerdict(
      workload,
      "RollingOut: 0 of 1 pods updated, 1 old pod remaining (update strategy OnDelete)",
    );
    await deletePods(fixture, ...(await podNames(fixture)));
    await fixture.untilVerdict(workload, "ok");
    expect(await fixture.verdictOf(workload)).toBe("ok");
  });

  test("a DaemonSet with maxSurge is rolling out while its old pod terminates", async () => {
    const fixture = await openHealthFixture();
    const workload = fixture.object("apps/v1", "DaemonSet", {
      ...selectorAndTemplate(POD_SPEC, { "test.lockstep.dev/stops-after": "2s" }),
      updateStrategy: { type: "RollingUpdate", rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } },
    });
    await fixture.create(workload);
    await fixture.untilVerdict(workload, "ok");
    await patch(workload, nextTemplate());
    await fixture.untilVerdict(workload, "RollingOut: 1 of 1 pods updated, 1 old pod remaining");
    await fixture.untilVerdict(workload, "ok");
    expect(await podNames(fixture)).toHaveLength(1);
  });
});

function statefulSet(fixture: HealthFixture, spec: JsonObject): JsonObject {
  return fixture.object("apps/v1", "StatefulSet", {
    serviceName: "x",
    podManagementPolicy: "Parallel",
    ...selectorAndTemplate(POD_SPEC),
    ...spec,
  });
}

function selectorAndTemplate(spec: JsonObject, annotations: JsonObject = {}): JsonObject {
  const labels = { app: "x" };
  return {
    selector: { matchLabels: labels },
    template: { metadata: { labels, annotations }, spec },
  };
}

function nextTemplate(): JsonObject {
  return { template: { spec: { containers: [{ name: "a", image: "a:2.0.0" }] } } };
}

async function patch(object: JsonObject, spec: JsonObject): Promise<void> {
  await admin().patch(objectAddressOf(object), { merge: { spec } }, { fieldManager: "test" });
}

async function podNames({ namespace }: HealthFixture): Promise<readonly string[]> {
  const pods = await admin().list({ apiVersion: "v1", kind: "Pod", namespace });
  return pods.map((pod) => textAt(pod, "metadata", "name") ?? "").toSorted();
}

async function deletePods({ namespace }: HealthFixture, ...names: string[]): Promise<void> {
  await Promise.all(
    names.map(async (name) => admin().delete({ apiVersion: "v1", kind: "Pod", namespace, name })),
  );
}

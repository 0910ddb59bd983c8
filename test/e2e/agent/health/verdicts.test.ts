import { expect, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { objectAddressOf } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { deployment, service } from "../../../support/manifests/kube-manifests.ts";
import {
  clusterScopedObject,
  JOB_POD_SPEC,
  openHealthFixture,
  POD_SPEC,
  thingCrd,
} from "../../../support/rollout/health-fixture.ts";
import { eventually } from "../../../support/runner/eventually.ts";

/**
 * Checks health against the status that the real API server and controllers write. A verdict is
 * `ok`, `failed: <message>`, or `<reason>: <message>` for an object that is not ready.
 */
describeReal("Health of objects with real controllers", () => {
  test("a PersistentVolume is healthy until its phase is Released, and a claim once it is Bound", async () => {
    const fixture = await openHealthFixture();
    const volume = clusterScopedObject("v1", "PersistentVolume", {
      capacity: { storage: "1Gi" },
      accessModes: ["ReadWriteOnce"],
      storageClassName: "by-hand",
      hostPath: { path: "/tmp/lockstep-none" },
    });
    await fixture.create(volume);
    await fixture.untilVerdict(volume, "ok");
    const boundClaim = fixture.claim("taken", {
      volumeName: textAt(volume, "metadata", "name") ?? "",
    });
    const unbound = fixture.claim("unbound", { storageClassName: "nobody-provides" });
    await fixture.create(boundClaim, unbound);
    await fixture.untilVerdict(boundClaim, "ok");
    await fixture.untilVerdict(volume, "ok");
    expect(await fixture.verdictOf(unbound)).toBe(
      "NotReady: phase Pending, not Bound: StorageClass nobody-provides does not exist",
    );
    await admin().delete(objectAddressOf(boundClaim));
    await fixture.untilVerdict(volume, "NotReady: phase Released, neither Available nor Bound");
  });

  test("an autoscaler is healthy if its workload exists, even at 0 replicas", async () => {
    const fixture = await openHealthFixture();
    const { namespace } = fixture;
    const [web, missingTarget] = [fixture.autoscaler("web"), fixture.autoscaler("none")];
    const idle = fixture.autoscaler("idle");
    await fixture.create(
      deployment("web", { metadata: { namespace } }),
      deployment("idle", { metadata: { namespace }, spec: { replicas: 0 } }),
      web,
      idle,
      missingTarget,
    );
    await fixture.untilVerdict(web, "ok");
    // autoscaling/v1 stores the conditions in an annotation.
    expect(await fixture.verdictOf({ ...web, apiVersion: "autoscaling/v1" })).toBe("ok");
    await fixture.untilVerdict(idle, "ok");
    await fixture.untilVerdict(
      missingTarget,
      /^NotReady: AbleToScale is False: FailedGetScale: .* "none" not found$/,
    );
  });

  test("a disruption budget is ready once its pods are counted, even if it allows no disruption", async () => {
    const fixture = await openHealthFixture();
    const { namespace } = fixture;
    const budget = fixture.object("policy/v1", "PodDisruptionBudget", {
      minAvailable: 1,
      selector: { matchLabels: { app: "web" } },
    });
    await fixture.create(deployment("web", { metadata: { namespace } }), budget);
    await fixture.untilVerdict(budget, "ok");
    const liveBudget = await eventually("one pod is healthy", async () => {
      const live = await admin().get(objectAddressOf(budget));
      return textAt(live, "status", "conditions", 0, "reason") === "InsufficientPods" && live;
    });
    expect(textAt(liveBudget, "status", "conditions", 0, "status")).toBe("False");
    expect(await fixture.verdictOf(budget)).toBe("ok");
  });

  test("an APIService without its Service is not ready, nor is a webhook without its CA bundle", async () => {
    const fixture = await openHealthFixture();
    const { namespace, suffix } = fixture;
    const group = `g${suffix}.test.lockstep.dev`;
    const api: JsonObject = {
      ...clusterScopedObject("apiregistration.k8s.io/v1", "APIService", {
        group,
        version: "v1",
        groupPriorityMinimum: 100,
        versionPriority: 10,
        insecureSkipTLSVerify: true,
        service: { name: "none", namespace },
      }),
      metadata: { name: `v1.${group}` },
    };
    const webhook = fixture.webhook();
    await fixture.create(api, webhook);
    await fixture.untilVerdict(
      api,
      `NotReady: Available is False: ServiceNotFound: service/none in "${namespace}" is not present`,
    );
    expect(await fixture.verdictOf(webhook)).toBe(
      "NotReady: the CA bundle requested by annotation cert-manager.io/inject-ca-from is not injected yet",
    );
    await admin().patch(
      objectAddressOf(webhook),
      { json: [{ op: "add", path: "/webhooks/0/clientConfig/caBundle", value: fixture.caBundle }] },
      { fieldManager: "ca-injector" },
    );
    expect(await fixture.verdictOf(webhook)).toBe("ok");
  });

  test("a terminating namespace is not ready, and a CRD with a name conflict has failed", async () => {
    const fixture = await openHealthFixture();
    const { suffix } = fixture;
    const namespace: JsonObject = {
      apiVersion: "v1",
      kind: "Namespace",
      metadata: { name: `terminating-${suffix}` },
    };
    const finalizedConfigMap: JsonObject = {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: {
        name: "keeper",
        namespace: `terminating-${suffix}`,
        finalizers: ["test.lockstep.dev/keep"],
      },
    };
    await fixture.create(namespace);
    await fixture.untilVerdict(namespace, "ok");
    await admin().create(finalizedConfigMap);
    await admin().delete(objectAddressOf(namespace));
    await fixture.untilVerdict(namespace, "TargetTerminating: it is being deleted");
    await admin().patch(
      objectAddressOf(finalizedConfigMap),
      { json: [{ op: "remove", path: "/metadata/finalizers" }] },
      { fieldManager: "test" },
    );

    const group = `c${suffix}.test.lockstep.dev`;
    const [first, second] = [thingCrd(group, "things"), thingCrd(group, "others")];
    await fixture.create(first);
    await fixture.untilVerdict(first, "ok");
    await fixture.create(second);
    await fixture.untilVerdict(
      second,
      `failed: NamesAccepted is False: ListKindConflict: "ThingList" is already in use`,
    );
    expect(await fixture.verdictOf(first)).toBe("ok");
  });

  test("a Job is healthy only once it completes, and a CronJob at once", async () => {
    const fixture = await openHealthFixture();
    const unschedulable = { nodeSelector: { nowhere: "yes" } };
    const done = fixture.job("done", {});
    const suspended = fixture.job("suspended", { suspend: true });
    const timedOut = fixture.job("late", { activeDeadlineSeconds: 1 }, unschedulable);
    const unscheduledJob = fixture.job("waiting", {}, unschedulable);
    const cron = fixture.object("batch/v1", "CronJob", {
      schedule: "0 0 1 1 *",
      jobTemplate: { spec: { template: { spec: JOB_POD_SPEC } } },
    });
    await fixture.create(done, suspended, timedOut, unscheduledJob, cron);
    await fixture.untilVerdict(done, "ok");
    await fixture.untilVerdict(suspended, "NotReady: it is suspended (spec.suspend)");
    await fixture.untilVerdict(
      timedOut,
      "failed: DeadlineExceeded: Job was active longer than specified deadline",
    );
    await fixture.untilVerdict(unscheduledJob, "NotReady: it has not completed");
    expect(await fixture.verdictOf(cron)).toBe("ok");
  });

  test("a load balancer needs an address, an Ingress does not, and a ReplicationController needs its pods", async () => {
    const fixture = await openHealthFixture();
    const { namespace } = fixture;
    const balancer = service("lb", { type: "LoadBalancer" }, { namespace });
    const ingress = fixture.object("networking.k8s.io/v1", "Ingress", {
      defaultBackend: { service: { name: "lb", port: { number: 80 } } },
    });
    const replicationController = fixture.object("v1", "ReplicationController", {
      replicas: 2,
      selector: { app: "rc" },
      template: { metadata: { labels: { app: "rc" } }, spec: POD_SPEC },
    });
    await fixture.create(balancer, ingress, replicationController);
    expect(await fixture.verdictOf(ingress)).toBe("ok");
    expect(await fixture.verdictOf(balancer)).toBe(
      "NotReady: the load balancer has no address yet",
    );
    await admin().patch(
      objectAddressOf(balancer),
      { merge: { status: { loadBalancer: { ingress: [{ ip: "192.0.2.7" }] } } } },
      { fieldManager: "cloud", subresource: "status" },
    );
    expect(await fixture.verdictOf(balancer)).toBe("ok");
    await fixture.untilVerdict(replicationController, "ok");
  });
});

import { expect, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import { auditMark, auditSince } from "../../../support/cluster/audit-log.ts";
import { nameOf } from "../../../support/cluster/pods-of.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  service,
} from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import {
  commitExactly,
  commitExactlyAndSync,
  findLive,
} from "../../../support/stack/whole-commits.ts";

const CONTAINERS = [{ name: "web", image: "web:1.0.0" }];
const UNSCHEDULABLE = { nodeSelector: { pool: "none" } };

function configMapVolume(name: string): JsonObject {
  return { volumes: [{ name: "config", configMap: { name } }] };
}

/** A Deployment whose pods have the label `app: web`. */
function web(name: string, pod: JsonObject = {}): JsonObject {
  return { ...deployment("web", { pod }), metadata: { name } };
}

function jobSpec(configMapName: string): JsonObject {
  return {
    template: {
      metadata: { annotations: { "test.lockstep.dev/completes-after": "1h" } },
      spec: { restartPolicy: "Never", containers: CONTAINERS, ...configMapVolume(configMapName) },
    },
  };
}

function cronJob(configMapName: string): JsonObject {
  const spec = { schedule: "0 0 29 2 *", jobTemplate: { spec: jobSpec(configMapName) } };
  return { apiVersion: "batch/v1", kind: "CronJob", metadata: { name: "report" }, spec };
}

async function untilOrphanHeld(stack: TestStack, text: string): Promise<StackStatus> {
  return passUntil(stack, `an orphan is held with "${text}"`, ({ orphans }) =>
    orphans.some(({ action, reason }) => action === "hold" && reason.includes(text)),
  );
}

describeReal("Pruning objects that pods use", () => {
  test.concurrent("a ConfigMap that a CronJob's Job uses is not pruned until the Job's pod has finished", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    const { namespace } = stack;
    await commitExactlyAndSync(stack, cronJob("one"), configMapManifest("one", {}));
    const metadata = { name: "run", namespace };
    const job = { apiVersion: "batch/v1", kind: "Job", metadata };
    await admin().create({ ...job, spec: { ...jobSpec("one"), suspend: true } });
    await commitExactly(stack, cronJob("two"), configMapManifest("two", {}));
    await untilOrphanHeld(stack, `waits for Job.batch/${namespace}/run, whose next pod uses it`);

    await admin().patch(addressIn(namespace, job), { merge: { spec: { suspend: false } } });
    const kind = { apiVersion: "v1", kind: "Pod", namespace };
    await eventually("the pod runs", async () =>
      (await admin().list(kind)).some((each) => textAt(each, "status", "phase") === "Running"),
    );
    stack.start();
    const [pod = {}] = await admin().list(kind);
    expect(await findLive(stack, configMapManifest("one", {}))).toBeDefined();

    const succeededPatch = { merge: { status: { phase: "Succeeded" } } };
    await admin().patch({ ...kind, name: nameOf(pod) }, succeededPatch, { subresource: "status" });
    await eventually(
      "the ConfigMap is pruned",
      async () => (await findLive(stack, configMapManifest("one", {}))) === undefined,
      { timeoutMs: 60_000 },
    );
    expect(await admin().list(kind)).toHaveLength(1);
  });

  test.concurrent("a pod from outside Git holds the prune of its ConfigMap, and later passes do not request pods again", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    const { namespace } = stack;
    await commitExactlyAndSync(stack, deployment("web"), configMapManifest("shared", {}));
    const pod = await admin().create({
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name: "debug", namespace },
      spec: { containers: CONTAINERS, ...configMapVolume("shared") },
    });
    await commitExactly(stack, deployment("web"));
    const status = await untilOrphanHeld(stack, `waits for Pod/${namespace}/debug, which uses it`);
    expect(status.inSync).toBe(false);
    await runPasses(stack, 3);
    const mark = await auditMark();
    await runPasses(stack, 3);
    expect(await auditSince(mark, { user: stack.user.name, resource: "pods" })).toEqual([]);

    await admin().delete(addressIn(namespace, pod));
    await passUntil(stack, "the ConfigMap is pruned", ({ inSync }) => inSync);
    expect(await findLive(stack, configMapManifest("shared", {}))).toBeUndefined();
  });

  test.concurrent("sync waits for a terminating pod, and then prunes what it used", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    const { namespace } = stack;
    await commitExactlyAndSync(stack, deployment("web"), configMapManifest("shared", {}));
    const pod = await admin().create({
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name: "slow", namespace, finalizers: ["example.org/drain"] },
      spec: { containers: CONTAINERS, ...configMapVolume("shared") },
    });
    await admin().delete(addressIn(namespace, pod));
    await commitExactly(stack, deployment("web"));
    const syncPromise = stack.sync();
    await stack.until("the prune is held", ({ orphans }) => orphans[0]?.action === "hold");
    await admin().patch(addressIn(namespace, pod), { merge: { metadata: { finalizers: null } } });
    expect(await syncPromise).toMatchObject({ inSync: true, orphans: [] });
  });

  test.concurrent("a stuck rollout holds only the ConfigMap that its pods mount", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    const [mounted, unused] = [configMapManifest("mounted", {}), configMapManifest("unused", {})];
    await commitExactlyAndSync(stack, web("web", configMapVolume("mounted")), mounted, unused);
    await commitExactly(stack, web("web", UNSCHEDULABLE));
    await passUntil(stack, "one orphan is left", ({ orphans }) => orphans.length === 1);
    await runPasses(stack, 2);
    expect(await findLive(stack, mounted)).toBeDefined();
    expect(await findLive(stack, unused)).toBeUndefined();
  });

  test.concurrent("a rollout does not hold the prune of the quota that blocks it", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    const spec = { hard: { pods: "1" } };
    const quota = { apiVersion: "v1", kind: "ResourceQuota", metadata: { name: "pods" }, spec };
    await commitExactlyAndSync(stack, web("web"), quota);
    await commitExactly(stack, web("web", { terminationGracePeriodSeconds: 1 }));
    await passUntil(stack, "the rollout completes", ({ inSync }) => inSync);
    expect(await findLive(stack, quota)).toBeUndefined();
  });
});

describeReal("Pruning objects that are replaced under a new name", () => {
  test.concurrent("a renamed Deployment stays until its successor is ready", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    await commitExactlyAndSync(stack, service("web"), web("web"));
    await commitExactly(stack, service("web"), web("shop-web", UNSCHEDULABLE));
    await untilOrphanHeld(stack, `its successor Deployment.apps/${stack.namespace}/shop-web`);
    await runPasses(stack, 3);
    expect(await findLive(stack, web("web"))).not.toHaveProperty("metadata.deletionTimestamp");
    await commitExactlyAndSync(stack, service("web"), web("shop-web"));
    expect(await findLive(stack, web("web"))).toBeUndefined();
  });

  test.concurrent("a Deployment that moves to a missing namespace stays until it runs there", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({
      registerCleanup: onTestFinished,
      asAdminBecause: "installing the generated roles would create the missing namespace",
    });
    const namespace = `${stack.namespace}-new`;
    const objects = [service("web"), web("web")];
    const moved = objects.map((each) => ({ ...each, metadata: { name: "moved", namespace } }));
    await commitExactlyAndSync(stack, ...objects);
    await commitExactly(stack, ...moved);
    await untilOrphanHeld(stack, `its successor Deployment.apps/${namespace}/moved`);
    await runPasses(stack, 3);
    for (const each of objects) {
      expect(await findLive(stack, each)).not.toHaveProperty("metadata.deletionTimestamp");
    }
    await commitExactlyAndSync(stack, ...moved, {
      apiVersion: "v1",
      kind: "Namespace",
      metadata: { name: namespace },
    });
    for (const each of objects) expect(await findLive(stack, each)).toBeUndefined();
  });

  test.concurrent("a renamed Deployment is pruned early if its successor needs the same host port", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    const pod = {
      containers: [{ ...CONTAINERS[0], ports: [{ containerPort: 80, hostPort: 9471 }] }],
    };
    await commitExactlyAndSync(stack, service("web"), web("web", pod));
    await commitExactlyAndSync(stack, service("web"), web("shop-web", pod));
    expect(await findLive(stack, web("web"))).toBeUndefined();
  });

  test.concurrent("anti-affinity between an orphan and its successor is reported as a deadlock, with the command that resolves it", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    const { namespace } = stack;
    const term = { labelSelector: { matchLabels: { app: "web" } }, topologyKey: "test/node" };
    const pod = {
      affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } },
    };
    const node = { apiVersion: "v1", kind: "Node", name: "fake" };
    await admin().patch(node, { merge: { metadata: { labels: { "test/node": "fake" } } } });
    await commitExactlyAndSync(stack, service("web"), web("web", pod));
    await commitExactly(stack, service("web"), web("shop-web", pod));
    const { objects } = await untilOrphanHeld(
      stack,
      `kubectl delete deployment.apps web --namespace ${namespace}`,
    );
    expect(objects.find(({ id }) => id.endsWith("/shop-web"))?.conditions).toContainEqual(
      expect.objectContaining({ type: "Deadlock" }),
    );
    await admin().delete(addressIn(namespace, web("web")));
    await passUntil(stack, "the successor starts", ({ inSync }) => inSync);
  });

  test.concurrent("generated ConfigMaps that are replaced under a new hash suffix do not count toward the prune limit", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    for (const level of ["info", "debug"]) {
      // Eleven ConfigMaps, one more than the prune limit allows.
      const configMapGenerator = "abcdefghijk".split("").map((name) => ({
        name,
        literals: [`LOG=${level}`],
      }));
      await stack.commit({ "kustomization.yaml": JSON.stringify({ configMapGenerator }) });
      expect(await stack.sync()).toMatchObject({ inSync: true, orphans: [] });
    }
    const kind = { apiVersion: "v1", kind: "ConfigMap", namespace: stack.namespace };
    expect(await admin().list(kind, "lockstep.dev/stack")).toMatchObject(
      Array.from({ length: 11 }, () => ({ data: { LOG: "debug" } })),
    );
  });
});

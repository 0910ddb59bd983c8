import { expect, test } from "vitest";
import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  configMapManifest,
  deployment,
  idIn,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import {
  blockersOf,
  passUntil,
  runPasses,
  writesSince,
} from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import {
  commitExactly,
  commitExactlyAndSync,
  findLive,
} from "../../../support/stack/whole-commits.ts";

const WITH_RECREATE_STRATEGY = deployment("web", { spec: { strategy: { type: "Recreate" } } });

function statefulSet(spec: JsonObject): JsonObject {
  return { ...deployment("db", { spec: { serviceName: "db", ...spec } }), kind: "StatefulSet" };
}

function withVolume(source: JsonObject): JsonObject {
  return deployment("files", { pod: { volumes: [{ name: "data", ...source }] } });
}

function classClaimAndVolume(
  name: string,
  volumeBindingMode: string,
): readonly [JsonObject, JsonObject, JsonObject] {
  const common = { storageClassName: name, accessModes: ["ReadWriteOnce"] };
  return [
    {
      apiVersion: "storage.k8s.io/v1",
      kind: "StorageClass",
      metadata: { name },
      provisioner: "kubernetes.io/no-provisioner",
      volumeBindingMode,
    },
    {
      apiVersion: "v1",
      kind: "PersistentVolumeClaim",
      metadata: { name: "data" },
      spec: { ...common, resources: { requests: { storage: "1Gi" } } },
    },
    {
      apiVersion: "v1",
      kind: "PersistentVolume",
      metadata: { name },
      spec: { ...common, capacity: { storage: "1Gi" }, hostPath: { path: "/data" } },
    },
  ];
}

const CLAIM_CONSUMER = withMetadata(withVolume({ persistentVolumeClaim: { claimName: "data" } }), {
  annotations: { "argocd.argoproj.io/sync-wave": "1" },
});

const ACCOUNT = { apiVersion: "v1", kind: "ServiceAccount", metadata: { name: "robot" } };
const TOKEN = {
  apiVersion: "v1",
  kind: "Secret",
  type: "kubernetes.io/service-account-token",
  metadata: { name: "token", annotations: { "kubernetes.io/service-account.name": "robot" } },
};

describeReal("Changes that could block a rollout forever", () => {
  test.concurrent("server defaults do not block a new strategy or volume source", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    await commitExactlyAndSync(
      stack,
      deployment("web"),
      deployment("api"),
      statefulSet({}),
      withVolume({}),
    );
    const uid = textAt(await findLive(stack, WITH_RECREATE_STRATEGY), "metadata", "uid");
    const onDelete = statefulSet({ updateStrategy: { type: "OnDelete" } });
    const withNull = deployment("api", {
      spec: { strategy: { type: "Recreate", rollingUpdate: null } },
    });
    await commitExactlyAndSync(
      stack,
      WITH_RECREATE_STRATEGY,
      withNull,
      onDelete,
      // `commitExactlyAndSync` adds the ConfigMap `kept` to every commit.
      withVolume({ configMap: { name: "kept" } }),
    );
    expect(await findLive(stack, WITH_RECREATE_STRATEGY)).toMatchObject({
      metadata: { uid },
      spec: { strategy: { type: "Recreate" } },
    });
    expect(objectAt(await findLive(stack, onDelete), "spec", "updateStrategy")).toEqual({
      type: "OnDelete",
    });
  });

  test.concurrent("defaults that the previous tool owns do not block a new strategy", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    await admin().create(deployment("web", { metadata: { namespace: stack.namespace } }), {
      fieldManager: "helm",
    });
    await commitExactlyAndSync(stack, WITH_RECREATE_STRATEGY);
    expect(objectAt(await findLive(stack, WITH_RECREATE_STRATEGY), "spec", "strategy")).toEqual({
      type: "Recreate",
    });
  });

  test.concurrent("a dropped serviceAccountName is not restored from the deprecated serviceAccount field", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    await commitExactlyAndSync(
      stack,
      ACCOUNT,
      deployment("web", { pod: { serviceAccountName: "robot" } }),
    );
    await commitExactlyAndSync(stack, deployment("web"));
    expect(await findLive(stack, deployment("web"))).not.toHaveProperty(
      "spec.template.spec.serviceAccountName",
    );
  });

  test.concurrent("a claim that waits for its first pod does not hold that pod", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    const [storageClass, claim, volume] = classClaimAndVolume(
      stack.namespace,
      "WaitForFirstConsumer",
    );
    await commitExactlyAndSync(stack, storageClass, claim, volume, CLAIM_CONSUMER);
    expect(await findLive(stack, claim)).toMatchObject({ status: { phase: "Bound" } });
  });

  test.concurrent("an unused claim counts as in sync if its StorageClass is outside Git and uses WaitForFirstConsumer", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    const [storageClass, claim] = classClaimAndVolume(stack.namespace, "WaitForFirstConsumer");
    await admin().create(storageClass);
    await commitExactlyAndSync(stack, claim);
    expect(await findLive(stack, claim)).toMatchObject({ status: { phase: "Pending" } });
  });

  test.concurrent("a pending claim whose StorageClass binds immediately holds the next sync wave", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    const [storageClass, claim] = classClaimAndVolume(stack.namespace, "Immediate");
    await commitExactly(stack, storageClass, claim, CLAIM_CONSUMER);
    await stack.pass();
    await passUntil(stack, "the claim is pending", () =>
      blockersOf(stack, idIn(stack.namespace, CLAIM_CONSUMER)).join().includes("not Bound"),
    );
    await runPasses(stack, 2);
    expect(await findLive(stack, CLAIM_CONSUMER)).toBeUndefined();
  });

  test.concurrent("a token Secret is written once, after its ServiceAccount", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    const mark = await auditMark();
    await commitExactly(stack, TOKEN);
    await runPasses(stack, 2);
    await commitExactlyAndSync(stack, TOKEN, ACCOUNT);
    const written = (await writesSince(stack, mark)).map(({ name }) => name);
    // `commitExactly` adds the ConfigMap `kept` to every commit.
    expect(written).toEqual(["kept", "robot", "token"]);
  });

  test.concurrent("an object can wait for a cluster-scoped object outside Git", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    const annotations = { "lockstep.dev/after": "APIService.apiregistration.k8s.io/v1.apps@ready" };
    await commitExactlyAndSync(stack, configMapManifest("late", {}, { annotations }));
    expect(await findLive(stack, configMapManifest("late", {}))).toBeDefined();
  });

  test.concurrent("a chart's post-delete Job is reported and not run", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    const job = {
      apiVersion: "batch/v1",
      kind: "Job",
      metadata: { name: "uninstall", annotations: { "helm.sh/hook": "post-delete" } },
      spec: {
        template: {
          spec: { restartPolicy: "Never", containers: [{ name: "main", image: "storage:1.0.0" }] },
        },
      },
    };
    await commitExactlyAndSync(stack, job);
    expect(await findLive(stack, job)).toBeUndefined();
    expect(JSON.stringify(stack.reconciler.status)).toMatch(/uninstall.*post-delete/);
  });
});

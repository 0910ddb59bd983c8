import { expect, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { uidOf } from "../../../../src/core/model/object/live-object.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { requireFeature } from "../../../support/cluster/server-features.ts";
import { kubectl } from "../../../support/kubectl/kubectl.ts";
import { RECREATE_ALLOWED, statefulSet } from "../../../support/manifests/immutable-objects.ts";
import { withMetadata } from "../../../support/manifests/kube-manifests.ts";
import {
  openTestStack,
  type RegisterCleanup,
  type TestStack,
} from "../../../support/stack/test-stack.ts";
import {
  commitExactly,
  commitExactlyAndSync,
  findLive,
} from "../../../support/stack/whole-commits.ts";

function withClaims({ namespace }: TestStack, storage: string): JsonObject {
  const spec = {
    accessModes: ["ReadWriteOnce"],
    storageClassName: namespace,
    resources: { requests: { storage } },
  };
  const volumeClaimTemplates = [{ metadata: { name: "data" }, spec }];
  return withMetadata(statefulSet("db", { replicas: 2, volumeClaimTemplates }), RECREATE_ALLOWED);
}

function withImage(tag: string, spec: JsonObject = {}): JsonObject {
  const template = {
    metadata: { labels: { app: "db" } },
    spec: { containers: [{ name: "db", image: `db:${tag}` }] },
  };
  return statefulSet("db", { replicas: 2, template, ...spec });
}

async function openWithVolumes(
  registerCleanup: RegisterCleanup,
  canExpand: boolean,
): Promise<TestStack> {
  const stack = await openTestStack({ registerCleanup });
  const name = stack.namespace;
  await admin().create({
    apiVersion: "storage.k8s.io/v1",
    kind: "StorageClass",
    metadata: { name },
    provisioner: "kubernetes.io/no-provisioner",
    allowVolumeExpansion: canExpand,
    // With immediate binding, a pod can stay unschedulable after its claim is bound.
    volumeBindingMode: "WaitForFirstConsumer",
  });
  for (const index of [0, 1]) {
    await admin().create({
      apiVersion: "v1",
      kind: "PersistentVolume",
      metadata: { name: `${name}-${index}` },
      spec: {
        storageClassName: name,
        accessModes: ["ReadWriteOnce"],
        capacity: { storage: "1Gi" },
        hostPath: { path: "/data" },
      },
    });
  }
  await commitExactlyAndSync(stack, withClaims(stack, "1Gi"));
  return stack;
}

async function podUids({ namespace }: TestStack): Promise<readonly string[]> {
  return (await admin().list({ apiVersion: "v1", kind: "Pod", namespace })).map(uidOf);
}

/** The StatefulSet's cause and condition messages, joined. */
function statusMessages(stack: TestStack): string {
  const { cause, conditions = [] } = stack.object(`StatefulSet.apps/${stack.namespace}/db`) ?? {};
  return [cause, ...conditions].map((each) => each?.message ?? "").join("; ");
}

/** Runs the first kubectl command in the status, verbatim. */
async function followAdvice(stack: TestStack): Promise<void> {
  const [, command = ""] = /kubectl ([^;]+)/.exec(statusMessages(stack)) ?? [];
  const { code, stderr } = await kubectl(command.replaceAll("'", "").split(" "));
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
}

describeReal("StatefulSets that need a manual step", () => {
  test.concurrent("for larger claim templates, the status gives a command that expands the claims, and no pod stops", async ({
    onTestFinished,
  }) => {
    const stack = await openWithVolumes(onTestFinished, /* canExpand */ true);
    const podUidsBefore = await podUids(stack);
    const larger = withClaims(stack, "2Gi");
    await commitExactly(stack, larger);
    expect(await stack.sync()).toMatchObject({ inSync: false });
    expect(statusMessages(stack)).toContain("kubectl patch pvc data-db-0 data-db-1 ");

    await followAdvice(stack);
    stack.start();
    await stack.until("the stack is in sync", ({ inSync }) => inSync);
    const requestsPath = ["spec", "volumeClaimTemplates", 0, "spec", "resources", "requests"];
    expect(textAt(await findLive(stack, larger), ...requestsPath, "storage")).toBe("2Gi");
    expect(await podUids(stack)).toEqual(podUidsBefore);
  });

  test.concurrent("claims that cannot be expanded keep the StatefulSet out of sync, even after it is recreated", async ({
    onTestFinished,
  }) => {
    const stack = await openWithVolumes(onTestFinished, /* canExpand */ false);
    const podUidsBefore = await podUids(stack);
    await commitExactly(stack, withClaims(stack, "2Gi"));
    expect(await stack.sync()).toMatchObject({ inSync: false });
    expect(statusMessages(stack)).toContain("does not allow expansion");

    await followAdvice(stack);
    stack.start();
    // `refusals` lists the errors of rejected manifests and requests.
    const { inSync } = await stack.until(
      "the StatefulSet is recreated and stalls",
      ({ refusals, objects }) => {
        return refusals.length === 0 && objects.some(({ phase }) => phase === "Stalled");
      },
    );
    expect(inSync).toBe(false);
    expect(statusMessages(stack)).toContain("data-db-0, data-db-1");
    expect(await podUids(stack)).toEqual(podUidsBefore);
  });

  test.concurrent("a broken pod that remains after a rollback is reported with the command that deletes it", async ({
    onTestFinished,
  }) => {
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    await commitExactlyAndSync(stack, withImage("1.0.0"));
    await commitExactly(stack, withImage("broken-2"));
    await stack.sync();
    await commitExactly(stack, withImage("1.0.0"));
    expect(await stack.sync()).toMatchObject({ inSync: false });
    expect(statusMessages(stack)).toContain(`kubectl delete pod db-1 -n ${stack.namespace}`);

    await followAdvice(stack);
    stack.start();
    await stack.until("the stack is in sync", ({ inSync }) => inSync);
  });

  test.concurrent("the plan warns of data loss when pruning a StatefulSet would delete its claims", async ({
    onTestFinished,
    skip,
  }) => {
    requireFeature("StatefulSetAutoDeletePVC", skip);
    const stack = await openTestStack({ registerCleanup: onTestFinished });
    const policy = { persistentVolumeClaimRetentionPolicy: { whenDeleted: "Delete" } };
    await commitExactlyAndSync(stack, withImage("1.0.0", policy), statefulSet("retained", {}));
    await commitExactly(stack);
    const { orphans } = await stack.preview();
    expect(orphans.map(({ dataLoss }) => dataLoss)).toEqual([
      expect.stringContaining("PersistentVolumeClaims would be deleted"),
      undefined,
    ]);
  });
});

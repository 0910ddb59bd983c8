import { expect, test } from "vitest";
import { releaseObject } from "../../../../src/agent/apply/release.ts";
import { releaseOptionsOf, releaseStack } from "../../../../src/agent/operations/release/stack.ts";
import { type JsonObject, valueAt } from "../../../../src/core/model/object/json.ts";
import {
  annotationOf,
  idOf,
  labelOf,
  uidOf,
} from "../../../../src/core/model/object/live-object.ts";
import type { ReleasedObject } from "../../../../src/core/report/documents/release-document.ts";
import { stackToRelease } from "../../../support/agent/stack-to-release.ts";
import type { ObjectAddress } from "../../../support/cluster/kube-client.ts";
import { installWebhook } from "../../../support/cluster/mutating-webhook.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { entriesOf, entryOf } from "../../../support/ownership/managed-fields.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { interpose, type RequestHooks } from "../../../support/stack/interpose.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

const SKY = configMapManifest("sky", { day: "blue", night: "black" });
const PART_OF_LABEL = "applyset.kubernetes.io/part-of";
const STACK_LABEL = "lockstep.dev/stack";

const asAdminBecause = "lockstep release runs with the credentials of its user";

/** A stack that has synced `sky`, which also has a foreign field. */
async function openStackWithSky(): Promise<{
  readonly stack: TestStack;
  readonly target: ObjectAddress;
}> {
  const stack = await openTestStack({ asAdminBecause });
  await stack.commit(manifestFiles(SKY));
  await stack.sync();
  const target = addressIn(stack.namespace, SKY);
  await admin().patch(target, { merge: { data: { kept: "yes" } } }, { fieldManager: "keeper" });
  return { stack, target };
}

/**
 * Releases `sky` as `lockstep release` does, by removing Lockstep's labels and managedFields entry.
 * Runs a concurrent write once, at the given point between the requests.
 */
async function releaseSky(
  stack: TestStack,
  point: keyof RequestHooks,
  concurrentWrite: () => Promise<unknown>,
): Promise<ReleasedObject> {
  let hasInterfered = false;
  const cluster = interpose(stack.reconciler.setup.ports.agentCluster, {
    [point]: async () => {
      if (hasInterfered) return;
      hasInterfered = true;
      await concurrentWrite();
    },
  });
  const releasedStack = stackToRelease(stack, cluster);
  const ref = { id: { ...idOf(SKY), namespace: stack.namespace }, apiVersion: "v1" };
  const options = { ...releasedStack.ports, ...releaseOptionsOf(releasedStack), isDryRun: false };
  const releaseResult = await releaseObject(ref, options);
  expect(hasInterfered).toBe(true);
  return releaseResult;
}

/** Writes the object as two other managers, by Update and by Apply. */
async function writeAsOthers(target: ObjectAddress): Promise<void> {
  const { namespace = "" } = target;
  const metadata = { labels: { by: "anna" }, annotations: { seen: "here" } };
  await admin().patch(
    target,
    { merge: { metadata, data: { cloud: "white" } } },
    { fieldManager: "anna" },
  );
  const peer = configMapManifest("sky", { night: "black", star: "one" }, { namespace });
  await admin().apply(peer, { fieldManager: "peer", force: true });
}

describeReal("A second writer between two requests of a release", () => {
  test.each(
    sampleRows(
      ["beforeRead", "beforePatch", "afterPatch"] as const,
      (point) => point === "beforePatch",
    ),
  )(
    "%s: Lockstep's managedFields entry and labels are removed, and all values and other entries stay",
    async (point) => {
      const { stack, target } = await openStackWithSky();
      const keeperEntry = entryOf(await admin().get(target), "keeper Update");

      const releaseResult = await releaseSky(stack, point, async () => writeAsOthers(target));

      expect(releaseResult).toMatchObject({ outcome: "released", message: "" });
      const after = await admin().get(target);
      expect(after["data"]).toEqual({
        day: "blue",
        night: "black",
        kept: "yes",
        cloud: "white",
        star: "one",
      });
      expect([labelOf(after, "by"), annotationOf(after, "seen")]).toEqual(["anna", "here"]);
      expect([labelOf(after, STACK_LABEL), labelOf(after, PART_OF_LABEL)]).toEqual([
        undefined,
        undefined,
      ]);
      expect(entryOf(after, "keeper Update")).toEqual(keeperEntry);
      expect(entriesOf(after).toSorted()).toEqual([
        "anna Update",
        "keeper Update",
        "lockstep-released Update",
        "peer Apply",
      ]);
    },
  );

  test("if one Lockstep label is removed concurrently, the release still completes", async () => {
    const { stack, target } = await openStackWithSky();
    const releaseResult = await releaseSky(stack, "beforePatch", async () =>
      admin().patch(
        target,
        { merge: { metadata: { labels: { [STACK_LABEL]: null } } } },
        { fieldManager: "anna" },
      ),
    );
    expect(releaseResult.outcome).toBe("released");
    expect(entriesOf(await admin().get(target))).not.toContain("lockstep Apply");
  });

  test("an object that another stack takes over concurrently is left unchanged, and that stack is reported", async () => {
    const { stack, target } = await openStackWithSky();
    const { namespace } = stack;
    const labels = { [STACK_LABEL]: "other", [PART_OF_LABEL]: "applyset-other-v1" };
    const takeOverManifest = configMapManifest("sky", {}, { namespace, labels });
    const releaseResult = await releaseSky(stack, "beforePatch", async () =>
      admin().apply(takeOverManifest, { fieldManager: "other-agent", force: true }),
    );
    expect(releaseResult).toMatchObject({
      outcome: "not-ours",
      message: "it is now managed by other",
    });
    const after = await admin().get(target);
    expect([labelOf(after, STACK_LABEL), labelOf(after, PART_OF_LABEL)]).toEqual(
      Object.values(labels),
    );
  });

  test("an object that is deleted meanwhile is not recreated", async () => {
    const { stack, target } = await openStackWithSky();
    const releaseResult = await releaseSky(stack, "beforePatch", async () =>
      admin().delete(target),
    );
    // `gone`: the object no longer exists.
    expect(releaseResult.outcome).toBe("gone");
    expect(await admin().find(target)).toBeUndefined();
  });

  test("an object that is recreated meanwhile is left unchanged", async () => {
    const { stack, target } = await openStackWithSky();
    const { namespace } = stack;
    const recreatedObjects: JsonObject[] = [];
    const releaseResult = await releaseSky(stack, "beforePatch", async () => {
      await admin().delete(target);
      const replacement = configMapManifest("sky", { day: "grey" }, { namespace });
      recreatedObjects.push(await admin().create(replacement, { fieldManager: "anna" }));
    });
    expect(releaseResult.outcome).toBe("not-ours");
    expect([await admin().get(target)]).toEqual(recreatedObjects);
  });

  test("an object that another manager writes before every patch is not released, and the result gives advice", async () => {
    const { stack, target } = await openStackWithSky();
    const before = await admin().get(target);
    let count = 0;
    const cluster = interpose(stack.reconciler.setup.ports.agentCluster, {
      beforePatch: async () => {
        count += 1;
        await admin().patch(
          target,
          { merge: { data: { count: String(count) } } },
          { fieldManager: "anna" },
        );
      },
    });
    const releasedStack = stackToRelease(stack, cluster);
    const result = await releaseStack(releasedStack, {
      isDryRun: false,
      beforeEachWrite: async () => undefined,
    });
    // `refused`: the release failed.
    expect(result.objects.map(({ outcome }) => outcome)).toEqual(["refused"]);
    expect(result.objects[0]?.message).toMatch(/stop it, then retry$/);
    const after = await admin().get(target);
    expect(entryOf(after, "lockstep Apply")).toEqual(entryOf(before, "lockstep Apply"));
    // The release gives up after five conflicts.
    expect([valueAt(after, "data", "count"), labelOf(after, STACK_LABEL)]).toEqual([
      "5",
      stack.name,
    ]);
    expect(await admin().find(stateConfigMapOf(stack))).toBeDefined();
  });

  test("a webhook that restores Lockstep's labels is reported as the cause of a failed release", async () => {
    const { stack, target } = await openStackWithSky();
    const value = labelOf(await admin().get(target), PART_OF_LABEL) ?? "";
    await installWebhook({
      namespace: stack.namespace,
      apiGroup: "",
      resource: "configmaps",
      mutate: () => [
        {
          op: "add",
          path: "/metadata/labels",
          value: { [PART_OF_LABEL]: value, [STACK_LABEL]: stack.name },
        },
      ],
    });
    const releaseResult = await releaseSky(stack, "beforeRead", async () => undefined);
    expect(releaseResult.outcome).toBe("refused");
    expect(releaseResult.message).toContain("restored during the update");
  });
});

describeReal("Cleanup of the agent's namespace", () => {
  test("the Lease and the state ConfigMaps of current and earlier names are deleted, but foreign objects with those names stay", async () => {
    const originalStack = await openTestStack({ asAdminBecause });
    await originalStack.commit(manifestFiles(SKY));
    await originalStack.sync();
    const { name, agentNamespace: namespace } = originalStack;
    const renamed = await openTestStack({
      reuseFrom: { ...originalStack, name: `${name}-new` },
      config: [`renamedFrom: [${name}, ${name}-older]`],
    });
    const foreignManifest = configMapManifest(
      `lockstep-${name}-older`,
      { mine: "yes" },
      { namespace },
    );
    const foreignConfigMap = await admin().create(foreignManifest);
    await renamed.lease.hold(`lockstep-${name}-new`);

    const result = await releaseStack(stackToRelease(renamed), {
      isDryRun: false,
      beforeEachWrite: async () => undefined,
    });

    expect(result.objects.map(({ outcome }) => outcome)).toEqual(["released"]);
    expect(entriesOf(await admin().get(addressIn(originalStack.namespace, SKY)))).not.toContain(
      "lockstep Apply",
    );
    await eventually("the stack's state ConfigMaps are deleted", async () => {
      const configMaps = await admin().list({ apiVersion: "v1", kind: "ConfigMap", namespace });
      return configMaps.filter((each) => valueAt(each, "metadata", "name") !== ROOT_CA_CONFIG_MAP)
        .length === 1
        ? true
        : undefined;
    });
    expect(uidOf(await admin().get(addressIn(namespace, foreignManifest)))).toBe(
      uidOf(foreignConfigMap),
    );
    expect(await leasesOf(namespace)).toEqual([]);
  });

  test("a state ConfigMap that is written meanwhile is still deleted, and a Lease with another holder stays", async () => {
    const { stack } = await openStackWithSky();
    const { agentNamespace: namespace, name } = stack;
    const apiVersion = "coordination.k8s.io/v1";
    const lease = { apiVersion, kind: "Lease", namespace, name: `lockstep-${name}` };
    await admin().patch(lease, { merge: { spec: { holderIdentity: "replica-2" } } });
    let hasInterfered = false;
    const cluster = interpose(stack.reconciler.setup.ports.agentCluster, {
      beforeDelete: async () => {
        if (hasInterfered) return;
        hasInterfered = true;
        await admin().patch(stateConfigMapOf(stack), { merge: { data: { note: "late" } } });
      },
    });
    const result = await releaseStack(stackToRelease(stack, cluster), {
      isDryRun: false,
      beforeEachWrite: async () => undefined,
    });
    expect(result).toMatchObject({ objects: [{ outcome: "released" }], mayHaveMoreMembers: false });
    expect(hasInterfered).toBe(true);
    await eventually("the state ConfigMap is gone", async () =>
      (await admin().find(stateConfigMapOf(stack))) === undefined ? true : undefined,
    );
    expect(await leasesOf(namespace)).toEqual([`lockstep-${name}`]);
  });
});

/** The ConfigMap that Kubernetes creates in every namespace. */
const ROOT_CA_CONFIG_MAP = "kube-root-ca.crt";

async function leasesOf(namespace: string): Promise<readonly unknown[]> {
  const apiVersion = "coordination.k8s.io/v1";
  const leases = await admin().list({ apiVersion, kind: "Lease", namespace });
  return leases.map((each) => valueAt(each, "metadata", "name"));
}

function stateConfigMapOf({ agentNamespace: namespace, name }: TestStack): ObjectAddress {
  return { apiVersion: "v1", kind: "ConfigMap", namespace, name: `lockstep-${name}` };
}

import { expect, test } from "vitest";
import { removeWaveOwners } from "../../../../src/agent/operations/wave-owners.ts";
import {
  type Json,
  type JsonObject,
  listAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import { uidOf } from "../../../../src/core/model/object/live-object.ts";
import { auditMark, auditSince, summarizeEntry } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { entriesOf } from "../../../support/ownership/managed-fields.ts";
import {
  create,
  openInSync,
  secret,
  secretConsumer,
} from "../../../support/plan/restart-fixture.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { interpose } from "../../../support/stack/interpose.ts";
import { passUntil } from "../../../support/stack/stack-helpers.ts";
import type { TestStack } from "../../../support/stack/test-stack.ts";

const WEB = secretConsumer("web", "db");
const asAdminBecause = "lockstep disown runs with the credentials of its user";

const SECRETS = [secret("db", { a: "one" }), secret("still-owned", { a: "one" })];
const DB_ID = { group: "", kind: "Secret", namespace: "", name: "db" };

/**
 * An owner reference as written by Wave, a controller that restarts workloads when their Secrets
 * change.
 */
async function waveOwnerReference(stack: TestStack, workload: JsonObject): Promise<JsonObject> {
  const live = await admin().get(addressIn(stack.namespace, workload));
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    name: addressIn(stack.namespace, workload).name,
    uid: uidOf(live),
    blockOwnerDeletion: true,
    controller: false,
  };
}

async function setOwners(stack: TestStack, name: string, owners: readonly Json[]): Promise<void> {
  const merge = { metadata: { ownerReferences: [...owners] } };
  const target = addressIn(stack.namespace, secret(name, {}));
  await admin().patch(target, { merge }, { fieldManager: "manager" });
}

async function readSecret(stack: TestStack, name: string): Promise<JsonObject> {
  return admin().get(addressIn(stack.namespace, secret(name, {})));
}

async function ownersOf(stack: TestStack, name: string): Promise<readonly Json[]> {
  return listAt(await readSecret(stack, name), "metadata", "ownerReferences");
}

async function writesSince(stack: TestStack, mark: number): Promise<readonly string[]> {
  const { namespace, user } = stack;
  const entries = await auditSince(mark, { user: user.name, namespace, isWrite: true });
  return entries.map(summarizeEntry).filter((each) => each.includes("secrets"));
}

/**
 * An unrelated owner reference. The owner must exist, or the garbage collector removes the
 * reference.
 */
async function createUnrelatedOwner(stack: TestStack): Promise<JsonObject> {
  await create(stack, configMapManifest("keeper", {}));
  const uid = uidOf(await admin().get(addressIn(stack.namespace, configMapManifest("keeper", {}))));
  return { apiVersion: "v1", kind: "ConfigMap", name: "keeper", uid };
}

/**
 * Gives the Secret three owner references: two from Wave (to the stack's workload and to another
 * workload), and an unrelated one. `others` are the two that `lockstep disown` must keep.
 */
async function openSecretWithOwners(): Promise<{
  readonly stack: TestStack;
  readonly others: JsonObject[];
}> {
  const stack = await openInSync([WEB], SECRETS, { asAdminBecause });
  await create(stack, deployment("unmanaged"));
  const unmanagedOwner = await waveOwnerReference(stack, deployment("unmanaged"));
  const web = await waveOwnerReference(stack, WEB);
  const unrelatedOwner = await createUnrelatedOwner(stack);
  await setOwners(stack, "db", [unmanagedOwner, web, unrelatedOwner]);
  return { stack, others: [unmanagedOwner, unrelatedOwner] };
}

describeReal("A Secret with Wave's owner references", () => {
  test("lockstep disown removes only Wave's references to the stack's workloads, in one write", async () => {
    const { stack, others } = await openSecretWithOwners();
    const before = await readSecret(stack, "db");
    const mark = await auditMark();
    await stack.pass();
    const dryRunResult = await removeWaveOwners(stack.reconciler, DB_ID, { isDryRun: true });
    expect(await readSecret(stack, "db")).toEqual(before);
    expect(await writesSince(stack, mark)).toEqual([]);

    const result = await removeWaveOwners(stack.reconciler, DB_ID, { isDryRun: false });
    const { namespace } = stack;
    expect(result).toEqual({
      name: stack.name,
      id: `Secret/${namespace}/db`,
      // `source`: whether the Secret exists. `kept`: Wave's owners that are not in the stack.
      source: "present",
      dryRun: false,
      disowned: [`Deployment.apps/${namespace}/web`],
      finalizers: [],
      kept: [`Deployment.apps/${namespace}/unmanaged`],
    });
    expect(dryRunResult).toEqual({ ...result, dryRun: true });
    expect(await writesSince(stack, mark)).toEqual(["patch secrets/db 200"]);
    const after = await readSecret(stack, "db");
    expect(listAt(after, "metadata", "ownerReferences")).toEqual(others);
    for (const field of ["data", "type"]) expect(after[field]).toEqual(before[field]);
    expect(valueAt(after, "metadata", "labels")).toEqual(valueAt(before, "metadata", "labels"));
    expect(entriesOf(after)).not.toContainEqual(expect.stringContaining("lockstep"));

    await removeWaveOwners(stack.reconciler, DB_ID, { isDryRun: false });
    expect(await writesSince(stack, mark)).toHaveLength(1);
  });

  test("a concurrent change of the owner references is not overwritten", async () => {
    const { stack, others } = await openSecretWithOwners();
    const web = await waveOwnerReference(stack, WEB);
    const concurrentOwners = [...others.toReversed(), web];
    let hasRaced = false;
    const cluster = interpose(stack.reconciler.setup.ports.cluster, {
      async beforePatch() {
        if (hasRaced) return;
        hasRaced = true;
        await setOwners(stack, "db", concurrentOwners);
      },
    });
    const { setup } = stack.reconciler;
    const racingStack = { setup: { ...setup, userPortsFor: () => ({ ...setup.ports, cluster }) } };
    await removeWaveOwners(racingStack, DB_ID, { isDryRun: false });
    expect(hasRaced).toBe(true);
    expect(await ownersOf(stack, "db")).toEqual(others.toReversed());
  });

  test("a Secret whose Wave references were removed survives its consumer's deletion, and one that keeps them is garbage-collected", async () => {
    const stack = await openInSync([WEB, deployment("other")], SECRETS, { asAdminBecause });
    const web = await waveOwnerReference(stack, WEB);
    await setOwners(stack, "db", [web]);
    await setOwners(stack, "still-owned", [web]);
    await removeWaveOwners(stack.reconciler, DB_ID, { isDryRun: false });
    expect(await ownersOf(stack, "db")).toEqual([]);
    await stack.commit({ ...manifestFiles(deployment("other")), "deployment-web.yaml": null });
    await passUntil(stack, "the consumer is pruned", ({ inSync }) => inSync);
    await eventually("the Secret that the consumer still owned is gone", async () => {
      const target = addressIn(stack.namespace, secret("still-owned", {}));
      return (await admin().find(target)) === undefined;
    });
    expect((await readSecret(stack, "db"))["data"]).toEqual(secret("db", { a: "one" })["data"]);
  });
});

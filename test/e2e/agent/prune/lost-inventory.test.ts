import { randomBytes } from "node:crypto";
import { expect, onTestFinished, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { annotationOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { renderStatusText } from "../../../../src/core/state/records/stored-status.ts";
import { auditMark, auditSince, summarizeEntry } from "../../../support/cluster/audit-log.ts";
import { objectAddressOf } from "../../../support/cluster/kube-client.ts";
import {
  admin,
  describeReal,
  reserveUser,
  type TestUser,
} from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  idIn,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { passUntil } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { movableClock } from "../../../support/time/movable-clock.ts";

const KEPT = configMapManifest("kept", { a: "1" });
const DROPPED = configMapManifest("dropped", { a: "1" });
const DATABASE = deployment("database");
const WEB = deployment("web", {
  metadata: { annotations: { "lockstep.dev/after": "Deployment.apps/database" } },
});
const SECRET = { apiVersion: "v1", kind: "Secret", metadata: { name: "key" }, stringData: {} };

async function openSyncedStack(...objects: readonly JsonObject[]): Promise<TestStack> {
  const stack = await openTestStack();
  await stack.commit(manifestFiles(KEPT, ...objects));
  await stack.sync();
  return stack;
}

async function removeFromGit(stack: TestStack, ...objects: readonly JsonObject[]): Promise<void> {
  const files = Object.keys(manifestFiles(...objects));
  await stack.commit(Object.fromEntries(files.map((file) => [file, null])), "Drop it");
}

function stateConfigMapOf({ name, agentNamespace }: TestStack): Parameters<typeof addressIn>[1] {
  const metadata = { name: `lockstep-${name}`, namespace: agentNamespace };
  return { apiVersion: "v1", kind: "ConfigMap", metadata };
}

async function deleteStateConfigMap(stack: TestStack): Promise<void> {
  await admin().delete(objectAddressOf(stateConfigMapOf(stack)));
}

/** The kinds in the stored inventory. */
async function inventoryKinds(stack: TestStack): Promise<readonly string[]> {
  const key = "applyset.kubernetes.io/contains-group-kinds";
  const live = await admin().get(objectAddressOf(stateConfigMapOf(stack)));
  return (annotationOf(live, key) ?? "").split(",");
}

/** A user with access to ConfigMaps, Events and Leases only. */
async function createRestrictedUser(): Promise<TestUser> {
  const user = await reserveUser({ isAdmin: false });
  const apiGroup = "rbac.authorization.k8s.io";
  const metadata = { name: user.name };
  const rules = [
    { apiGroups: [""], resources: ["configmaps", "events"], verbs: ["*"] },
    { apiGroups: ["coordination.k8s.io"], resources: ["leases"], verbs: ["*"] },
    { apiGroups: ["events.k8s.io"], resources: ["events"], verbs: ["*"] },
  ];
  const role = { apiVersion: `${apiGroup}/v1`, kind: "ClusterRole", metadata, rules };
  const binding = {
    apiVersion: `${apiGroup}/v1`,
    kind: "ClusterRoleBinding",
    metadata,
    roleRef: { apiGroup, kind: "ClusterRole", name: user.name },
    subjects: [{ kind: "User", apiGroup, name: user.name }],
  };
  await admin().create(role);
  await admin().create(binding);
  return user;
}

/** Registers an aggregated API whose Service has no endpoints. */
async function createUnavailableApi(
  namespace: string,
): Promise<{ group: string; api: JsonObject }> {
  const group = `g${randomBytes(4).toString("hex")}.silent.lockstep.dev`;
  const service = { name: "nobody", namespace, port: 443 };
  const api = {
    apiVersion: "apiregistration.k8s.io/v1",
    kind: "APIService",
    metadata: { name: `v1.${group}` },
    spec: {
      group,
      version: "v1",
      service,
      groupPriorityMinimum: 1,
      versionPriority: 1,
      insecureSkipTLSVerify: true,
    },
  };
  const metadata = { name: "nobody", namespace };
  await admin().create({ apiVersion: "v1", kind: "Service", metadata, spec: SERVICE_SPEC });
  await admin().create(api);
  onTestFinished(async () => admin().delete(objectAddressOf(api)));
  await eventually("discovery has the group", async () => {
    const { body } = await admin().request({ method: "GET", path: "/apis" });
    return JSON.stringify(body).includes(group);
  });
  return { group, api };
}

const MINUTE_MS = 60_000;

/** The gets and lists of one pass. */
async function readsOfPass(stack: TestStack): Promise<readonly string[]> {
  const mark = await auditMark();
  await stack.pass();
  const entries = await auditSince(mark, { user: stack.user.name });
  return entries.filter(({ verb }) => verb === "get" || verb === "list").map(summarizeEntry);
}

const SERVICE_SPEC = { ports: [{ port: 443 }] };

describeReal("Pruning after the state ConfigMap was lost", () => {
  test("the inventory is rebuilt before anything is deleted", async () => {
    const stack = await openSyncedStack(DATABASE, WEB);
    await deleteStateConfigMap(stack);
    await removeFromGit(stack, DATABASE, WEB);
    const config = ["prune: { limit: { percent: 100 } }"];
    const restartedStack = await openTestStack({ reuseFrom: stack, config });
    expect(await restartedStack.sync()).toMatchObject({ inSync: true, orphans: [] });
    expect(await admin().find(addressIn(stack.namespace, DATABASE))).toBeUndefined();
  });

  test("a running agent restores a deleted state ConfigMap with its content", async () => {
    const stack = await openSyncedStack(DATABASE);
    stack.start();
    await admin().patch(addressIn(stack.namespace, KEPT), { merge: { data: { a: "2" } } });
    await stack.until("the edit is reverted", ({ inSync, drift }) => inSync && drift.length > 0);
    // Waits until the status is stored. A pending status write would recreate the ConfigMap, and
    // the test would pass without the agent noticing the deletion.
    const before = await eventually("the status is stored", async () => {
      const live = await admin().get(objectAddressOf(stateConfigMapOf(stack)));
      return (
        textAt(live, "data", "status.json") === renderStatusText(stack.reconciler.status) && live
      );
    });
    await deleteStateConfigMap(stack);
    const after = await eventually("the state ConfigMap is recreated", async () =>
      admin().find(objectAddressOf(stateConfigMapOf(stack))),
    );
    expect(uidOf(after)).not.toBe(uidOf(before));
    expect(textAt(after, "data", "revision")).toBe(textAt(before, "data", "revision"));
    expect(await inventoryKinds(stack)).toEqual(["ConfigMap", "Deployment.apps"]);
  });

  test("kinds that cannot be listed are reported once, are not pruned, and block nothing else", async () => {
    const stack = await openSyncedStack(DROPPED, SECRET);
    await deleteStateConfigMap(stack);
    await removeFromGit(stack, DROPPED, SECRET);
    const restartedStack = await openTestStack({
      reuseFrom: stack,
      user: await createRestrictedUser(),
    });
    const status = await restartedStack.sync();
    // `refusals` is the status field that lists failed requests.
    expect([status.inSync, status.refusals, status.orphans]).toEqual([true, [], []]);
    // `lints` are the stack's warnings.
    expect(status.lints.map(({ what }) => what).toSorted()).toEqual([
      expect.stringMatching(/more kinds cannot be listed \(permission denied\): /),
      expect.stringMatching(/^revisions are not stored/),
    ]);
    expect(await admin().find(addressIn(stack.namespace, DROPPED))).toBeUndefined();
    expect(await admin().find(addressIn(stack.namespace, SECRET))).toBeDefined();
    expect(await inventoryKinds(restartedStack)).toContain("Secret");
    const asAdminBecause = "a kind leaves the rebuilt inventory only if the agent may list it";
    const adminStack = await openTestStack({ reuseFrom: stack, asAdminBecause });
    expect(await adminStack.sync()).toMatchObject({ inSync: true, orphans: [], lints: [] });
    expect(await admin().find(addressIn(stack.namespace, SECRET))).toBeUndefined();
    expect(await inventoryKinds(adminStack)).toEqual(["ConfigMap"]);
  });

  test("while an aggregated API is down, nothing is deleted, and the inventory lists its group", async () => {
    const stack = await openSyncedStack(DROPPED);
    const { group, api } = await createUnavailableApi(stack.namespace);
    await deleteStateConfigMap(stack);
    await removeFromGit(stack, DROPPED);
    const mark = await auditMark();
    const asAdminBecause =
      "otherwise the rebuilt inventory would contain every kind that it may not list";
    const restartedStack = await openTestStack({ reuseFrom: stack, asAdminBecause });
    const status = await passUntil(
      restartedStack,
      "the prune is held",
      ({ orphans }) => orphans.length > 0,
    );
    expect(status.orphans.map(({ id, action }) => `${action} ${id}`)).toEqual([
      `hold ${idIn(stack.namespace, DROPPED)}`,
    ]);
    expect(status.orphans[0]?.reason).toContain(`*.${group} cannot be listed`);
    expect(await inventoryKinds(restartedStack)).toEqual([`*.${group}`, "ConfigMap"]);
    const writes = await auditSince(mark, { user: restartedStack.user.name, isWrite: true });
    expect(writes.filter(({ verb }) => verb === "delete")).toEqual([]);
    await admin().delete(objectAddressOf(api));
    await passUntil(
      restartedStack,
      "all orphans are pruned",
      ({ inSync, orphans }) => inSync && orphans.length === 0,
    );
    expect(await inventoryKinds(restartedStack)).toEqual(["ConfigMap"]);
  });
});

describeReal("Pruning while an aggregated API is down", () => {
  test("the API's kinds stay in the inventory, and an orphan is kept because objects of those kinds might need it", async () => {
    const stack = await openSyncedStack(DROPPED);
    const { group, api } = await createUnavailableApi(stack.namespace);
    // Records `Boat` in the inventory, as an earlier run would have while the API was up.
    await admin().patch(objectAddressOf(stateConfigMapOf(stack)), {
      merge: {
        metadata: {
          annotations: { "applyset.kubernetes.io/contains-group-kinds": `Boat.${group},ConfigMap` },
        },
      },
    });
    await removeFromGit(stack, DROPPED);
    const restartedStack = await openTestStack({ reuseFrom: stack });
    const status = await passUntil(
      restartedStack,
      "the prune is held",
      ({ orphans }) => orphans.length > 0,
    );
    expect(status.orphans[0]?.reason).toContain(`Boat.${group} cannot be listed`);
    await restartedStack.pass();
    expect(await admin().find(addressIn(stack.namespace, DROPPED))).toBeDefined();
    expect(await inventoryKinds(restartedStack)).toEqual([`Boat.${group}`, "ConfigMap"]);
    await admin().delete(objectAddressOf(api));
    await passUntil(
      restartedStack,
      "all orphans are pruned",
      ({ inSync, orphans }) => inSync && orphans.length === 0,
    );
    expect(await inventoryKinds(restartedStack)).toEqual(["ConfigMap"]);
  });

  test("the API is retried with backoff, and passes in between send no request", async () => {
    const stack = await openSyncedStack();
    const { group, api } = await createUnavailableApi(stack.namespace);
    await admin().patch(objectAddressOf(stateConfigMapOf(stack)), {
      merge: {
        metadata: {
          annotations: { "applyset.kubernetes.io/contains-group-kinds": `Boat.${group},ConfigMap` },
        },
      },
    });
    // The test user gets the roles for the inventory when a commit is rendered.
    await stack.commit({ "empty.yaml": "# No object.\n" });
    const clock = movableClock();
    const restartedStack = await openTestStack({ reuseFrom: stack, clock });
    await passUntil(restartedStack, "the stack is in sync", ({ inSync }) => inSync);
    // Seven retries raise the backoff to its maximum of one minute.
    for (let minutes = 0; minutes < 7; minutes += 1) {
      clock.move(MINUTE_MS);
      await restartedStack.pass();
    }
    expect(await readsOfPass(restartedStack)).toEqual([]);
    expect(await readsOfPass(restartedStack)).toEqual([]);
    clock.move(MINUTE_MS);
    expect(await readsOfPass(restartedStack)).toContain("list apiservices 200");
    expect(await readsOfPass(restartedStack)).toEqual([]);
    await admin().delete(objectAddressOf(api));
    clock.move(MINUTE_MS);
    await eventually("the kind leaves the inventory", async () => {
      await restartedStack.pass();
      return (await inventoryKinds(restartedStack)).join() === "ConfigMap";
    });
    expect(await readsOfPass(restartedStack)).toEqual([]);
  });
});

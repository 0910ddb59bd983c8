import { randomBytes } from "node:crypto";
import { expect, test } from "vitest";
import { StackRegistry } from "../../../../src/agent/stacks/registry.ts";
import { objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { uidOf } from "../../../../src/core/model/object/live-object.ts";
import { auditMark, auditSince } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  idIn,
  manifestFiles,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { patchAsForeignManager } from "../../../support/ownership/protected-fields.ts";
import { passUntil } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

const KEPT = configMapManifest("kept", { a: "1" });
const DATABASE = deployment("database");
const WEB = deployment("web", {
  metadata: { annotations: { "lockstep.dev/after": "Deployment.apps/database" } },
});

/**
 * The agent's deletes since the audit mark, in order: name, propagation policy and precondition
 * fields.
 */
async function deletesSince(stack: TestStack, mark: number): Promise<readonly string[]> {
  const entries = await auditSince(mark, { user: stack.user.name, isWrite: true });
  return entries
    .filter(({ verb, code }) => verb === "delete" && code < 300)
    .map(
      ({ name, body }) =>
        `${name} ${JSON.stringify(body?.["propagationPolicy"])} ${Object.keys(
          objectAt(body, "preconditions") ?? {},
        )
          .toSorted()
          .join("+")}`,
    );
}

async function openSyncedStack(): Promise<TestStack> {
  // The tests remove its last workloads.
  const stack = await openTestStack({ config: ["prune: { limit: { percent: 100 } }"] });
  await stack.commit(manifestFiles(KEPT, DATABASE, WEB));
  await stack.sync();
  return stack;
}

function deploymentUsing(name: string): ReturnType<typeof deployment> {
  const envFrom = [{ configMapRef: { name } }];
  return deployment("web", { pod: { containers: [{ name: "web", image: "web:1.0.0", envFrom }] } });
}

async function removeFromGit(stack: TestStack, ...files: readonly string[]): Promise<void> {
  await stack.commit(Object.fromEntries(files.map((file) => [file, null])), "Drop it");
}

describeReal("Prune", () => {
  test("dropped objects are deleted with preconditions and with their pods, dependents first", async () => {
    const stack = await openSyncedStack();
    const mark = await auditMark();
    await removeFromGit(stack, "deployment-database.yaml", "deployment-web.yaml");
    const status = await stack.sync();
    expect(await deletesSince(stack, mark)).toEqual([
      'web "Foreground" resourceVersion+uid',
      'database "Foreground" resourceVersion+uid',
    ]);
    expect(
      await admin().list({ apiVersion: "v1", kind: "Pod", namespace: stack.namespace }),
    ).toEqual([]);
    expect([status.inSync, status.orphans]).toEqual([true, []]);
    expect(await admin().find(addressIn(stack.namespace, KEPT))).toBeDefined();
  });

  test("an object with a finalizer holds later deletes, and their hold reason names that object", async () => {
    const stack = await openSyncedStack();
    const web = addressIn(stack.namespace, WEB);
    await patchAsForeignManager(web, { metadata: { finalizers: ["example.com/hold"] } });
    await removeFromGit(stack, "deployment-database.yaml", "deployment-web.yaml");
    const { orphans } = await passUntil(stack, "web is being deleted", (status) =>
      status.orphans.some(({ reason }) => reason.includes("example.com/hold")),
    );
    expect(orphans.map(({ id, action }) => `${action} ${id}`)).toEqual([
      `hold ${idIn(stack.namespace, DATABASE)}`,
      `prune ${idIn(stack.namespace, WEB)}`,
    ]);
    expect(orphans[0]?.reason).toBe(
      `waits for ${idIn(stack.namespace, WEB)}, which must be pruned first`,
    );
    await stack.pass();
    expect(await admin().find(addressIn(stack.namespace, DATABASE))).toBeDefined();
    await patchAsForeignManager(web, { metadata: { finalizers: null } });
    await passUntil(stack, "all orphans are pruned", ({ inSync }) => inSync);
    expect(await admin().find(addressIn(stack.namespace, DATABASE))).toBeUndefined();
  });

  test("a ConfigMap is pruned after the change that stops using it has rolled out", async () => {
    const stack = await openTestStack();
    await stack.commit(manifestFiles(configMapManifest("one", { a: "1" }), deploymentUsing("one")));
    await stack.sync();
    const mark = await auditMark();
    await stack.commit({
      ...manifestFiles(configMapManifest("two", { a: "2" }), deploymentUsing("two")),
      "configmap-one.yaml": null,
    });
    await stack.sync();
    const entries = await auditSince(mark, { user: stack.user.name, isWrite: true });
    const names = entries
      .filter(({ resource }) => resource !== "events" && resource !== "leases")
      .map(({ verb, name }) => `${verb} ${name}`);
    // Leaves out the writes to the state ConfigMap, `lockstep-<stack>`.
    expect(names.filter((line) => !line.includes("lockstep-"))).toEqual([
      "patch two",
      "patch web",
      "delete one",
    ]);
  });

  test("a prune above the limit waits until a commit trailer confirms it", async () => {
    const stack = await openTestStack();
    const configMaps = Array.from({ length: 12 }, (_, index) =>
      configMapManifest(`s${index + 10}`, { a: "1" }),
    );
    await stack.commit(manifestFiles(KEPT, ...configMaps));
    await stack.sync();
    const mark = await auditMark();
    const deletedFiles = Object.fromEntries(
      Object.keys(manifestFiles(...configMaps)).map((file) => [file, null]),
    );
    await stack.commit(deletedFiles, "Drop them");
    const heldStatus = await stack.sync();
    expect(heldStatus.orphans.map(({ action }) => action)).toEqual(configMaps.map(() => "hold"));
    expect(heldStatus.orphans[0]?.reason).toContain("prune limit exceeded (12 objects of 13)");
    expect(await deletesSince(stack, mark)).toEqual([]);
    await stack.commit(
      { "note.md": "yes" },
      `Drop them, really\n\nLockstep-Confirm-Prune: ${stack.name}`,
    );
    expect(await stack.sync()).toMatchObject({ inSync: true, orphans: [] });
  });

  test("an object that moves to another stack of the agent is never deleted", async () => {
    const suffix = randomBytes(4).toString("hex");
    const names = [`from-${suffix}`, `to-${suffix}`];
    // Stacks that share `agentStacks` belong to one agent.
    const agentStacks = { names, registry: new StackRegistry() };
    const sourceStack = await openTestStack({ name: names[0] ?? "", agentStacks });
    const { namespace, agentNamespace } = sourceStack;
    const destinationStack = await openTestStack({
      name: names[1] ?? "",
      namespace,
      agentNamespace,
      agentStacks,
    });
    const other = configMapManifest("other", { a: "1" });
    await sourceStack.commit(manifestFiles(KEPT, other));
    await destinationStack.commit({ "note.md": "nothing yet" });
    await sourceStack.pass();
    await destinationStack.pass();
    await sourceStack.sync();
    const uid = uidOf(await admin().get(addressIn(namespace, KEPT)));
    const mark = await auditMark();
    await removeFromGit(sourceStack, "configmap-kept.yaml");
    await destinationStack.commit(manifestFiles(KEPT));
    await sourceStack.pass();
    await passUntil(
      destinationStack,
      "the destination stack has taken over the ConfigMap",
      ({ inSync }) => inSync,
    );
    const status = await sourceStack.sync();
    expect([status.inSync, status.orphans]).toEqual([true, []]);
    const moved = await admin().get(addressIn(namespace, KEPT));
    expect([uidOf(moved), textAt(moved, "metadata", "labels", "lockstep.dev/stack")]).toEqual([
      uid,
      names[1],
    ]);
    expect(await deletesSince(sourceStack, mark)).toEqual([]);
  });

  test("an invalid commit deletes nothing", async () => {
    const stack = await openTestStack({ config: [] });
    await stack.commit(manifestFiles(KEPT, DATABASE));
    await stack.sync();
    const mark = await auditMark();
    await stack.commit({ "configmap-kept.yaml": null, "broken.yaml": "apiVersion: v1\nkind: [\n" });
    const status = await stack.sync();
    // `problems` are the errors in the commit.
    expect(status.problems).not.toEqual([]);
    expect(await deletesSince(stack, mark)).toEqual([]);
  });

  test("protected kinds and annotated objects are kept and reported", async () => {
    const stack = await openTestStack();
    const claim = {
      apiVersion: "v1",
      kind: "PersistentVolumeClaim",
      metadata: { name: "data" },
      spec: {
        accessModes: ["ReadWriteOnce"],
        resources: { requests: { storage: "1Gi" } },
        storageClassName: "none",
      },
    };
    const disabled = withMetadata(configMapManifest("disabled", {}), {
      annotations: { "lockstep.dev/prune": "disabled" },
    });
    await stack.commit(manifestFiles(KEPT, claim, disabled));
    await passUntil(stack, "all objects are applied", ({ objects }) =>
      objects.every(({ appliedRevision }) => appliedRevision !== ""),
    );
    await removeFromGit(stack, "persistentvolumeclaim-data.yaml", "configmap-disabled.yaml");
    const { orphans, inSync } = await stack.sync();
    expect(orphans.map(({ id, action }) => `${action} ${id}`)).toEqual([
      `keep ${idIn(stack.namespace, disabled)}`,
      `keep ${idIn(stack.namespace, claim)}`,
    ]);
    expect(inSync).toBe(true);
  });
});

import { expect, test } from "vitest";
import { makeStackPair, openFirst, openSecond } from "../../../support/agent/stack-pair.ts";
import {
  type AuditEntry,
  auditMark,
  auditSince,
  isFinalPodDelete,
} from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  idIn,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

const KEPT = configMapManifest("kept", { a: "1" });
const ONE = configMapManifest("one", { a: "1" });
const TWO = configMapManifest("two", { a: "1" });

async function removeFromGit(stack: TestStack, ...names: readonly string[]): Promise<void> {
  await stack.commit(Object.fromEntries(names.map((name) => [`configmap-${name}.yaml`, null])));
}

function deploymentUsing(
  name: string | undefined,
  annotations = {},
): ReturnType<typeof deployment> {
  const envFrom = name === undefined ? [] : [{ configMapRef: { name } }];
  const containers = [{ name: "web", image: "web:1.0.0", envFrom }];
  const template = { metadata: { labels: { app: "web" }, annotations }, spec: { containers } };
  return deployment("web", { spec: { template } });
}

/** Writes of a stack's agent to the stacks' objects, oldest first. */
async function writesOf(stack: TestStack, mark: number): Promise<readonly AuditEntry[]> {
  const { namespace, user } = stack;
  const entries = await auditSince(mark, { user: user.name, namespace, isWrite: true });
  return entries.filter(({ resource, code }) => resource !== "events" && code < 300);
}

describeReal("Pruning with several stacks in one agent", () => {
  test("a sync or plan of one stack reads the other repositories to find moved objects", async () => {
    // Stacks that share `agentStacks` belong to one agent.
    const agentStacks = await makeStackPair();
    const shop = await openFirst(agentStacks);
    await shop.commit(manifestFiles(KEPT, ONE, TWO));
    await shop.sync();
    const mark = await auditMark();
    await removeFromGit(shop, "one", "two");
    await agentStacks.commitSecond(manifestFiles(TWO));
    const expected = [
      { id: idIn(shop.namespace, ONE), action: "prune" },
      {
        id: idIn(shop.namespace, TWO),
        action: "keep",
        reason: `it is moving to stack ${agentStacks.names[1]}`,
      },
    ];
    expect((await shop.preview()).orphans).toMatchObject(expected);
    const restartedStack = await openTestStack({ reuseFrom: shop, agentStacks });
    expect(await restartedStack.sync()).toMatchObject({ inSync: true, orphans: [expected[1]] });
    expect((await writesOf(shop, mark)).map(({ verb, name }) => `${verb} ${name}`)).toEqual([
      "delete one",
    ]);
    expect(await admin().find(addressIn(shop.namespace, TWO))).toBeDefined();
  });

  test("an orphan stays until another stack's workload has stopped using it", async () => {
    const stackPair = await makeStackPair();
    const shop = await openFirst(stackPair);
    const billing = await openSecond(stackPair, shop);
    await shop.commit(manifestFiles(KEPT, ONE));
    await billing.commit(manifestFiles(deploymentUsing("one")));
    await Promise.all([shop.sync(), billing.sync()]);
    const mark = await auditMark();
    shop.start();
    billing.start();
    await removeFromGit(shop, "one");
    await shop.until("the other stack's manifests hold the prune", ({ orphans }) =>
      orphans.some(({ reason }) => reason.includes("which depends on it in Git")),
    );
    await billing.commit(
      manifestFiles(deploymentUsing(undefined, { "test.lockstep.dev/ready": "never" })),
    );
    const webId = idIn(shop.namespace, deploymentUsing(undefined));
    await shop.until("the other stack's old pods hold the prune", ({ orphans }) =>
      orphans.some(
        ({ reason }) =>
          reason ===
          `waits for ${webId} in stack ${billing.name}, which may use it until its rollout completes`,
      ),
    );
    expect(await admin().find(addressIn(shop.namespace, ONE))).toBeDefined();
    await billing.commit(manifestFiles(deploymentUsing(undefined)));
    await shop.until(
      "the ConfigMap is pruned",
      ({ inSync, orphans }) => inSync && orphans.length === 0,
    );
    await Promise.all([shop.stop(), billing.stop()]);
    expect(await admin().find(addressIn(shop.namespace, ONE))).toBeUndefined();
    expect((await writesOf(shop, mark)).map(({ verb, name }) => `${verb} ${name}`)).toEqual([
      "delete one",
    ]);
  });

  test("a sync of all stacks waits until the other stack's pods stop using the orphan, and then prunes it", async () => {
    const stackPair = await makeStackPair();
    const shop = await openFirst(stackPair);
    const billing = await openSecond(stackPair, shop);
    await shop.commit(manifestFiles(KEPT, ONE));
    await billing.commit(manifestFiles(deploymentUsing("one")));
    await Promise.all([shop.sync(), billing.sync()]);
    await removeFromGit(shop, "one");
    await billing.commit(
      manifestFiles(deploymentUsing(undefined, { "test.lockstep.dev/ready-after": "1s" })),
    );
    const mark = await auditMark();
    const statuses = await Promise.all([shop.sync(), billing.sync()]);
    expect(statuses.map(({ inSync, orphans }) => [inSync, orphans])).toEqual([
      [true, []],
      [true, []],
    ]);
    const entries = await auditSince(mark, { namespace: shop.namespace, isWrite: true });
    const events = entries.flatMap((entry) => {
      if (isFinalPodDelete(entry)) return ["old pod gone"];
      const isAgent = [shop.user.name, billing.user.name].includes(entry.user);
      return isAgent && entry.resource !== "events" ? [`${entry.verb} ${entry.name}`] : [];
    });
    expect([...new Set(events)]).toEqual(["patch web", "old pod gone", "delete one"]);
  });
});

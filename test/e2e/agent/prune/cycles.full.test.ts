import { expect, test } from "vitest";
import { StackRegistry } from "../../../../src/agent/stacks/registry.ts";
import {
  makeStackPair,
  openFirst,
  openSecond,
  type StackPair,
} from "../../../support/agent/stack-pair.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  manifestFiles,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

const KEPT = configMapManifest("kept", { a: "1" });
const ONE = configMapManifest("one", { a: "1" });
const TWO = configMapManifest("two", { a: "1" });

async function removeFromGit(stack: TestStack, name: string): Promise<void> {
  await stack.commit({ [`configmap-${name}.yaml`]: null });
}

describeReal("Pruning a cycle of orphans across two stacks", () => {
  test("running agents prune both orphans without a further commit or event", async () => {
    const { shop, billing } = await openCycle(TWO);
    shop.start();
    billing.start();
    await Promise.all(
      [shop, billing].map(async (each) => each.until("the stack is in sync", isInSync)),
    );
    await removeFromGit(shop, "one");
    await removeFromGit(billing, "two");
    await eventually("both ConfigMaps are pruned", async () => {
      const found = [ONE, TWO].map(async (each) => admin().find(addressIn(shop.namespace, each)));
      return (await Promise.all(found)).every((each) => each === undefined);
    });
    await shop.until("the stack is in sync", isInSync);
    expect(shop.reconciler.status.orphans).toEqual([]);
  });

  test("the cycle is resolved when two agents run one stack each", async () => {
    const { shop, billing, stackPair } = await openCycle(TWO);
    // A second agent has its own registry of stacks.
    const replica = { ...stackPair, registry: new StackRegistry() };
    billing.reconciler.unregister();
    const replicaBilling = await openTestStack({
      reuseFrom: billing,
      agentStacks: withRepositoryOf(replica, shop),
    });
    await removeFromGit(shop, "one");
    await removeFromGit(billing, "two");
    await eventually("both ConfigMaps are pruned", async () => {
      for (const each of [shop, replicaBilling]) {
        await each.pass();
      }
      return [shop, replicaBilling].every(
        ({ reconciler }) => reconciler.status.orphans.length === 0,
      );
    });
    const found = [ONE, TWO].map(async (each) => admin().find(addressIn(shop.namespace, each)));
    expect(await Promise.all(found)).toEqual([undefined, undefined]);
  });

  test("an orphan stays while another stack keeps an orphan that depends on it", async () => {
    const unprunable = withMetadata(TWO, { annotations: { "lockstep.dev/prune": "disabled" } });
    const { shop, billing } = await openCycle(unprunable);
    await removeFromGit(shop, "one");
    await removeFromGit(billing, "two");
    await runPasses(billing, 2);
    await runPasses(shop, 2);
    await runPasses(billing, 2);
    await runPasses(shop, 2);
    expect(reasonsOf(shop)).toEqual([
      expect.stringMatching(/^hold waits for ConfigMap\/[^ ]+\/two in stack billing-/),
    ]);
    expect(await admin().find(addressIn(shop.namespace, ONE))).toBeDefined();
  });
});

function isInSync({ inSync }: TestStack["reconciler"]["status"]): boolean {
  return inSync;
}

function reasonsOf({ reconciler }: TestStack): readonly string[] {
  return reconciler.status.orphans.map(({ action, reason }) => `${action} ${reason}`);
}

/** Opens two stacks whose ConfigMaps `one` and `two` depend on each other. */
async function openCycle(two: typeof TWO): Promise<{
  readonly stackPair: StackPair;
  readonly shop: TestStack;
  readonly billing: TestStack;
  readonly mark: number;
}> {
  const stackPair = await makeStackPair();
  const shop = await openFirst(stackPair);
  const billing = await openSecond(stackPair, shop);
  await shop.commit(manifestFiles(KEPT, ONE));
  await passUntil(shop, "ConfigMap one is applied", isInSync);
  const after = { annotations: { "lockstep.dev/after": "ConfigMap/one@exists" } };
  await billing.commit(
    manifestFiles(configMapManifest("stays", { a: "1" }), withMetadata(two, after)),
  );
  await passUntil(billing, "ConfigMap two is applied", isInSync);
  const reverseEdge = { annotations: { "lockstep.dev/after": "ConfigMap/two@exists" } };
  // A change that closes a cycle is held, so `two` leaves Git for a moment, but stays in the cluster.
  await removeFromGit(billing, "two");
  await billing.reconciler.source.fetch();
  await billing.reconciler.source.activate();
  await shop.commit(manifestFiles(withMetadata(ONE, reverseEdge)));
  await passUntil(shop, "the cycle is applied", isInSync);
  await billing.commit(manifestFiles(withMetadata(two, after)));
  await passUntil(billing, "ConfigMap two is in Git again", isInSync);
  return { stackPair, shop, billing, mark: await auditMark() };
}

/**
 * Returns the pair with only the repository of `other`. A stack is given the repositories of its agent's
 * other stacks, not its own.
 */
function withRepositoryOf(stackPair: StackPair, other: TestStack): StackPair {
  return { ...stackPair, repositories: new Map([[other.name, other.repository]]) };
}

import { expect, test } from "vitest";
import { releaseObject } from "../../../../src/agent/apply/release.ts";
import { releaseOptionsOf } from "../../../../src/agent/operations/release/stack.ts";
import { idOf, labelOf } from "../../../../src/core/model/object/live-object.ts";
import {
  makeStackPair,
  openFirst,
  openSecond,
  type StackPair,
} from "../../../support/agent/stack-pair.ts";
import { stackToRelease } from "../../../support/agent/stack-to-release.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import type { ObjectAddress } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  idIn,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

const SHARED = configMapManifest("shared", { from: "one" });
const SHARED_IN_SECOND_STACK = configMapManifest("shared", { from: "two" });

interface Fixture {
  /** The two stacks' shared setup, which makes them stacks of one agent. */
  readonly agentStacks: StackPair;
  readonly first: TestStack;
  readonly second: TestStack;
  readonly target: ObjectAddress;
}

/** Opens two stacks with the same object in Git. The first stack has applied it. */
async function openBothStacks(): Promise<Fixture> {
  const agentStacks = await makeStackPair();
  const first = await openFirst(agentStacks);
  await first.commit(manifestFiles(SHARED));
  await first.sync();
  await agentStacks.commitSecond(manifestFiles(SHARED_IN_SECOND_STACK));
  const second = await openSecond(agentStacks, first);
  await second.pass();
  expect(blockersOf(second)).toEqual([`OwnedByOther ${first.name}`]);
  return { agentStacks, first, second, target: addressIn(first.namespace, SHARED) };
}

function blockersOf(stack: TestStack): readonly string[] {
  const { blockers = [] } = stack.object(idIn(stack.namespace, SHARED)) ?? {};
  return blockers.map(({ reason, have }) => `${reason} ${have}`);
}

async function removeLabelsAndAnnotations(target: ObjectAddress): Promise<void> {
  const merge = { metadata: { labels: null, annotations: null } };
  await admin().patch(target, { merge }, { fieldManager: "evil" });
}

describeReal("An object whose ownership labels were removed", () => {
  test("its owner restores the labels, and another stack does not take it", async () => {
    const { agentStacks, first, second, target } = await openBothStacks();
    await removeLabelsAndAnnotations(target);
    const mark = await auditMark();
    await runPasses(second, 2);
    const restarted = await openTestStack({ reuseFrom: second, agentStacks });
    await restarted.pass();

    expect([blockersOf(second), blockersOf(restarted)]).toEqual([
      [`OwnedByOther ${first.name}`],
      [`OwnedByOther ${first.name}`],
    ]);
    expect((await admin().get(target))["data"]).toEqual({ from: "one" });
    await eventually("the owner restores the labels", async () => {
      await first.pass();
      return labelOf(await admin().get(target), "lockstep.dev/stack") === first.name;
    });
    await runPasses(second, 2);
    expect((await admin().get(target))["data"]).toEqual({ from: "one" });
    expect(await writesSince(second, mark)).toEqual([]);
  });

  test("another stack can take it once its owner has released it", async () => {
    const { first, second, target } = await openBothStacks();
    await first.stop();
    const releasedStack = stackToRelease(first);
    const ref = { id: { ...idOf(SHARED), namespace: first.namespace }, apiVersion: "v1" };
    await releaseObject(ref, {
      ...releasedStack.ports,
      ...releaseOptionsOf(releasedStack),
      isDryRun: false,
    });
    expect((await second.sync()).inSync).toBe(true);
    expect((await admin().get(target))["data"]).toEqual({ from: "two" });
  });
});

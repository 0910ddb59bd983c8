import { expect, onTestFinished, test } from "vitest";
import {
  isJsonObject,
  type JsonObject,
  listAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { addressIn } from "../../../support/manifests/kube-manifests.ts";
import {
  openInSync,
  passUntilRolled,
  secret,
  secretConsumer,
  setData,
} from "../../../support/plan/restart-fixture.ts";
import { watchTemplates } from "../../../support/rollout/template-watch.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

const WEB = secretConsumer("web", "db");

/** Opens a stack whose workload has been restarted once. */
async function openRestarted(): Promise<TestStack> {
  const stack = await openInSync([WEB], [secret("db", { a: "one" })]);
  await setData(stack, "db", { a: "two" });
  await passUntilRolled(stack, [WEB], 2);
  await runPasses(stack, 2);
  return stack;
}

/** Rewrites `managedFields`, like a tool that is unaware of server-side apply. */
async function rewriteManagedFields(
  stack: TestStack,
  rewrite: (entries: readonly JsonObject[]) => readonly JsonObject[],
): Promise<void> {
  const target = addressIn(stack.namespace, WEB);
  const live = await admin().get(target);
  const entries = listAt(live, "metadata", "managedFields").filter(isJsonObject);
  const json = [{ op: "replace", path: "/metadata/managedFields", value: rewrite(entries) }];
  await admin().patch(target, { json }, { fieldManager: "person" });
  await untilWatchDelivers(stack, target);
}

/** Runs passes until they write nothing. */
async function untilNoWrites(stack: TestStack): Promise<void> {
  await eventually("passes write nothing", async () => {
    const { writes, inSync } = await stack.pass();
    await untilWatchDelivers(stack, addressIn(stack.namespace, WEB));
    const secondPass = await stack.pass();
    return inSync && secondPass.writes === writes;
  });
}

// The count in `passUntilRolled` includes a workload's first pod template, so 2 means one restart.
describeReal("Changes to a workload that affect only managedFields", () => {
  test("an agent with a new manager name keeps the digests and restarts nothing", async () => {
    const stack = await openRestarted();
    const templates = await watchTemplates(stack.namespace, onTestFinished);
    await templates.untilDelivered(await admin().get(addressIn(stack.namespace, WEB)));
    await rewriteManagedFields(stack, (entries) =>
      entries.map((entry) =>
        textAt(entry, "manager") === "lockstep" ? { ...entry, manager: "oldstep" } : entry,
      ),
    );
    const renamed = await openTestStack({
      reuseFrom: stack,
      renamedFrom: ["oldstep"],
      config: ["secrets: { window: 300ms }"],
    });
    await passUntil(renamed, "the stack is in sync", ({ inSync }) => inSync);
    await untilNoWrites(renamed);
    await templates.untilDelivered(await admin().get(addressIn(stack.namespace, WEB)));
    // The watch has seen only the pod template that existed when it began, so the pods did not restart.
    expect(templates.count("web")).toBe(1);
    await setData(renamed, "db", { a: "three" });
    await passUntilRolled(renamed, [WEB], 3);
    await templates.untilDelivered(await admin().get(addressIn(stack.namespace, WEB)));
    expect(templates.count("web")).toBe(2);
  });

  test.each(
    sampleRows(
      [
        { what: "reset", rewrite: () => [{}] },
        {
          what: "stripped of Lockstep's entry",
          rewrite: (entries: readonly JsonObject[]) =>
            entries.filter((entry) => textAt(entry, "manager") !== "lockstep"),
        },
      ],
      ({ what }) => what === "reset",
    ),
  )("the pods do not restart when managedFields is $what", async ({ rewrite }) => {
    const stack = await openRestarted();
    const templates = await watchTemplates(stack.namespace, onTestFinished);
    await templates.untilDelivered(await admin().get(addressIn(stack.namespace, WEB)));
    await rewriteManagedFields(stack, rewrite);
    await untilNoWrites(stack);
    await templates.untilDelivered(await admin().get(addressIn(stack.namespace, WEB)));
    expect(templates.count("web")).toBe(1);
    await setData(stack, "db", { a: "three" });
    await passUntilRolled(stack, [WEB], 3);
    await templates.untilDelivered(await admin().get(addressIn(stack.namespace, WEB)));
    expect(templates.count("web")).toBe(2);
  });
});

describeReal("A manual edit of a Secret that Git manages", () => {
  test("a consumer that was deleted meanwhile is recreated with the digest of the Secret in Git, and does not roll again", async () => {
    const db = secret("db", { a: "one" });
    const stack = await openInSync([db, WEB], []);
    const templates = await watchTemplates(stack.namespace, onTestFinished);
    await setData(stack, "db", { a: "two" });
    await admin().delete(addressIn(stack.namespace, WEB));
    const restartedStack = await openTestStack({
      reuseFrom: stack,
      config: ["secrets: { window: 300ms }"],
    });
    await passUntil(restartedStack, "the stack is in sync", ({ inSync }) => inSync);
    await untilNoWrites(restartedStack);
    await runPasses(restartedStack, 2);
    await templates.untilDelivered(await admin().get(addressIn(stack.namespace, WEB)));
    // One pod template for the deleted Deployment, and one for the recreated Deployment.
    expect(templates.count("web")).toBe(2);
  });
});

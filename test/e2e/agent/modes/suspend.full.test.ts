import { expect, test } from "vitest";
import { suspendStack } from "../../../../src/agent/operations/controls.ts";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { patchAsForeignManager } from "../../../support/ownership/protected-fields.ts";
import { resumeShortlyBefore } from "../../../support/stack/deadline.ts";
import { passUntil, runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { movableClock } from "../../../support/time/movable-clock.ts";

const SKY = configMapManifest("sky", { colour: "blue" });
const GREY = configMapManifest("sky", { colour: "grey" });

async function colourOf({ namespace }: TestStack): Promise<string | undefined> {
  return textAt(await admin().get(addressIn(namespace, SKY)), "data", "colour");
}

describeReal("A suspended stack", () => {
  test("when resuming reverts a manual edit, the stack is not in sync until the edited pods are replaced", async () => {
    const stack = await openTestStack();
    const web = addressIn(stack.namespace, deployment("web"));
    await stack.commit(manifestFiles(deployment("web")));
    await stack.sync();
    await suspendStack(stack.reconciler, { reason: "hot-fix", until: "" });
    await patchAsForeignManager(web, {
      spec: { template: { metadata: { labels: { fix: "yes" } } } },
    });
    await passUntil(
      stack,
      "the manual edit has rolled out",
      ({ drift, objects }) => drift.length > 0 && objects[0]?.phase === "Ready",
    );
    // `undefined` resumes the stack.
    await suspendStack(stack.reconciler, undefined);
    const status = await passUntil(stack, "the manual edit is reverted", ({ drift }) =>
      drift.some(({ action }) => action === "reverted"),
    );
    expect(status).toMatchObject({ inSync: false, objects: [{ phase: "ApplyingChanges" }] });
    expect(await stack.sync()).toMatchObject({ inSync: true });
  });

  test("a running agent writes nothing until the stack is resumed, and reports why", async () => {
    const stack = await openTestStack();
    await stack.commit(manifestFiles(SKY));
    stack.start();
    await stack.until("the stack is in sync", ({ inSync }) => inSync);
    // A second instance of the stack stands in for the `lockstep suspend` command.
    const cli = await openTestStack({ reuseFrom: stack });
    await suspendStack(cli.reconciler, { reason: "freeze", until: "" });
    await stack.until(
      "the agent has seen the change",
      ({ suspended }) => suspended?.reason === "freeze",
    );

    const mark = await auditMark();
    const commit = await stack.commit(manifestFiles(GREY));
    await patchAsForeignManager(addressIn(stack.namespace, SKY), { data: { cloud: "white" } });
    const suspendedStatus = await stack.until(
      "the commit and the drift are seen",
      ({ revision, drift }) => revision === commit && drift.length > 0,
    );
    expect([suspendedStatus.inSync, await writesSince(stack, mark)]).toEqual([false, []]);
    expect(await colourOf(stack)).toBe("blue");

    await suspendStack(cli.reconciler, undefined);
    await stack.until(
      "the stack resumes",
      ({ inSync, suspended }) => inSync && suspended === undefined,
    );
    expect(await colourOf(stack)).toBe("grey");
  });

  test("a timed suspension survives a restart, and ends at its deadline", async () => {
    const stack = await openTestStack();
    await stack.commit(manifestFiles(SKY));
    await stack.sync();
    const clock = movableClock();
    const until = new Date(clock.now() + 600_000).toISOString();
    await suspendStack(stack.reconciler, { reason: "", until });
    await stack.commit(manifestFiles(GREY));
    const restarted = await openTestStack({ reuseFrom: stack, clock });
    await runPasses(restarted, 2);
    expect(restarted.reconciler.status.suspended).toBeDefined();
    expect(await colourOf(restarted)).toBe("blue");
    await resumeShortlyBefore(restarted, clock, until);
    await restarted.until("the stack resumes", ({ inSync }) => inSync);
    expect(await colourOf(restarted)).toBe("grey");
  });
});

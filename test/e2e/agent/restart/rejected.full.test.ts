import { expect, test } from "vitest";
import { denyRollouts } from "../../../support/cluster/admission-policies.ts";
import { auditMark, auditSince } from "../../../support/cluster/audit-log.ts";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import { MINUTE_MS } from "../../../support/drift/fight-fixture.ts";
import { addressIn, idIn } from "../../../support/manifests/kube-manifests.ts";
import {
  countRollouts,
  openInSync,
  passUntilRolled,
  secret,
  secretConsumer,
  setData,
} from "../../../support/plan/restart-fixture.ts";
import { passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import type { TestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";
import { movableClock } from "../../../support/time/movable-clock.ts";

const WEB = secretConsumer("web", "db");
const OTHER = secretConsumer("other", "db");
const DB = secret("db", { a: "one" });

async function changeSecret(stack: TestStack, content: string): Promise<void> {
  await setData(stack, "db", { a: content });
  await untilWatchDelivers(stack, addressIn(stack.namespace, DB));
}

/** Counts the patches of `web` since the audit mark, including dry runs. */
async function countPatchesSince(stack: TestStack, mark: number): Promise<number> {
  const { namespace, user } = stack;
  const entries = await auditSince(mark, { user: user.name, namespace });
  return entries.filter(
    ({ resource, name, verb }) => resource === "deployments" && name === "web" && verb === "patch",
  ).length;
}

// `passUntilRolled` and `countRollouts` count pod templates, including the first one, so 2 means
// one restart.
describeReal("a restart that an admission policy rejects", () => {
  test("is reported, retried with backoff, blocks no other restart, and succeeds once the policy is removed", async () => {
    const clock = movableClock();
    const stack = await openInSync([WEB, OTHER], [DB], {
      config: ["secrets: { window: 0s }"],
      clock,
    });
    const removePolicy = await denyRollouts(addressIn(stack.namespace, WEB));
    await changeSecret(stack, "two");
    const id = idIn(stack.namespace, WEB);
    const otherId = idIn(stack.namespace, OTHER);
    await passUntil(
      stack,
      "the restart of web is rejected, and the other workload has restarted",
      // `refusals` is the status field that lists failed requests.
      ({ refusals }) =>
        refusals.some((each) => each.id === id) &&
        stack.object(otherId)?.phase === "Ready" &&
        stack.object(otherId)?.conditions.length === 0,
    );
    expect(stack.object(id)).toMatchObject({
      phase: "Stalled",
      conditions: [
        {
          type: "RestartDue",
          message: `its pods restart as soon as it can be updated: Secret/${stack.namespace}/db changed`,
        },
      ],
    });
    const mark = await auditMark();
    await runPasses(stack, 5);
    expect(await countPatchesSince(stack, mark)).toBe(0);
    clock.move(MINUTE_MS);
    await runPasses(stack, 3);
    expect(await countPatchesSince(stack, mark)).toBe(1);
    expect([await countRollouts(stack, WEB), await countRollouts(stack, OTHER)]).toEqual([1, 2]);

    await removePolicy();
    clock.move(10 * MINUTE_MS);
    await passUntilRolled(stack, [WEB], 2);
    await runPasses(stack, 3);
    expect([await countRollouts(stack, WEB), await countRollouts(stack, OTHER)]).toEqual([2, 2]);
    expect(stack.reconciler.status.refusals).toEqual([]);
  });
});

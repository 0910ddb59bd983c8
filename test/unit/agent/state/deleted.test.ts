import { describe, expect, test } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { parseRollouts } from "../../../../src/core/state/records/rollout-history.ts";
import { configMapText, type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import {
  liveValue,
  requestRollback,
  setStateText,
  stateText,
} from "../../../support/agent/pins.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { applyObject, editObject } from "../../../support/agent/server-side-apply.ts";
import { openSyncedStack, runFakeCommand } from "../../../support/cli/fake-command.ts";
import { yaml } from "../../../support/plan/graph-builders.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const STATE = "ConfigMap/agents/lockstep-shop";

async function runShop() {
  const fake = openFakeStack();
  async function push(value: string): Promise<void> {
    fake.source.commit({ "a.yaml": configMapText("a", value) });
    await fake.clock.advance(10_000);
  }
  fake.source.commit({ "a.yaml": configMapText("a", "1") });
  const running = runFakeStack(fake);
  await fake.clock.advance(10_000);
  return { ...fake, ...running, push };
}

describe.each(["the watch", "a write"])("if %s meets the deletion of the state first", (first) => {
  async function deleteState({ clock, cluster }): Promise<void> {
    if (first === "the watch") {
      // The fake's watches take their resourceVersion from the objects that are left.
      cluster.put(applyObject(undefined, yaml(configMapText("unrelated", "1"))));
      cluster.remove(STATE);
    } else {
      cluster.onRequest = (line: string) => {
        if (line !== `apply ${STATE}`) return;
        cluster.onRequest = () => undefined;
        cluster.remove(STATE);
      };
      const live = cluster.objects.get(keyFrom("ConfigMap/shop/a"));
      cluster.put(editObject(live, "kubectl-edit", { data: { x: "edited" } }));
    }
    await clock.advance(10_000);
  }

  test("a suspension stays, with one warning", async () => {
    const shop = await runShop();
    setStateText(shop.cluster, "shop", "suspendedSince", "2026-01-01T00:00:00Z");
    await shop.push("2");
    await deleteState(shop);
    expect(stateText(shop.cluster, "shop", "suspendedSince")).toBe("2026-01-01T00:00:00Z");
    expect(liveValue(shop.cluster, "shop/a")).not.toBe("2");
    expect(shop.warnings.filter((each) => each.includes("was deleted"))).toHaveLength(1);
  });

  test("a rollback and the history stay", async () => {
    const shop = await runShop();
    await shop.push("2");
    requestRollback(shop.cluster, "shop", shop.clock.now());
    await shop.clock.advance(10_000);
    await deleteState(shop);
    expect(liveValue(shop.cluster, "shop/a")).toBe("1");
    expect(parseRollouts(stateText(shop.cluster, "shop", "rollouts"))).toHaveLength(3);
  });
});

test("an agent that starts without the state of a stack warns, unless the stack is new", async () => {
  const before = await runShop();
  expect(before.warnings).toEqual([]);
  await before.stop();
  before.cluster.remove(STATE);
  const after = openFakeStack({ reuseFrom: before });
  runFakeStack(after);
  await after.clock.advance(10_000);
  expect(after.warnings).toEqual([expect.stringContaining("its history is lost")]);
});

async function startWithoutState(before: FakeStack) {
  before.cluster.remove(STATE);
  const after = openFakeStack({ reuseFrom: before });
  const running = runFakeStack(after);
  await after.clock.advance(10_000);
  return { ...after, ...running };
}

/** The stack runs "1", is suspended, and has no agent. Git has "2". */
async function openSuspended() {
  const shop = await openSyncedStack({ "a.yaml": configMapText("a", "1") });
  await runFakeCommand(shop, "suspend shop --reason INC-1");
  shop.source.commit({ "a.yaml": configMapText("a", "2") });
  return shop;
}

describe("a state that is deleted while no agent runs", () => {
  const COPY = "Lease.coordination.k8s.io/agents/lockstep-shop.controls";

  test("keeps a suspension that no agent has seen, until it is resumed", async () => {
    const shop = await startWithoutState(await openSuspended());
    expect(liveValue(shop.cluster, "shop/a")).toBe("1");
    expect(stateText(shop.cluster, "shop", "suspendedReason")).toBe("INC-1");
    expect(shop.warnings).toEqual([expect.stringContaining("keeps its suspension or rollback")]);
    await runFakeCommand(shop, "resume shop");
    await shop.clock.advance(10_000);
    expect(liveValue(shop.cluster, "shop/a")).toBe("2");
  });

  test("keeps a rollback, which reverts edits and ends with the next change", async () => {
    const before = await runShop();
    await before.push("2");
    requestRollback(before.cluster, "shop", before.clock.now());
    await before.clock.advance(10_000);
    await before.stop();
    const live = before.cluster.objects.get(keyFrom("ConfigMap/shop/a"));
    before.cluster.put(editObject(live, "kubectl-edit", { data: { x: "edited" } }));
    const shop = await startWithoutState(before);
    expect(liveValue(shop.cluster, "shop/a")).toBe("1");
    await before.push("3");
    expect(liveValue(shop.cluster, "shop/a")).toBe("3");
    await shop.stop();
    await startWithoutState(shop);
    expect(stateText(shop.cluster, "shop", "rollback")).toBe("");
  });

  test("does not suspend a stack again that was resumed without an agent", async () => {
    const before = await openSuspended();
    await runFakeCommand(before, "resume shop");
    const shop = await startWithoutState(before);
    expect(liveValue(shop.cluster, "shop/a")).toBe("2");
  });

  test("does not suspend a stack again whose state was resumed by hand", async () => {
    const before = await openSuspended();
    setStateText(before.cluster, "shop", "suspendedSince", "");
    const agent = runFakeStack(openFakeStack({ reuseFrom: before }));
    await before.clock.advance(10_000);
    await agent.stop();
    const shop = await startWithoutState(before);
    expect(shop.reconciler.status.inSync).toBe(true);
  });

  test("a stack that was released starts clean", async () => {
    const before = await openSuspended();
    await runFakeCommand(before, "release shop", { config: ["mode: off"] });
    expect(before.cluster.objects.has(keyFrom(COPY))).toBe(false);
    const shop = await startWithoutState(before);
    expect(liveValue(shop.cluster, "shop/a")).toBe("2");
  });

  test("a copy that may not be written does not stop a suspension, and is not tried again", async () => {
    const shop = await runShop();
    shop.cluster.onRequest = (line) => {
      if (line === `apply ${COPY}`) throw new ClusterError("forbidden", "not you");
    };
    setStateText(shop.cluster, "shop", "suspendedSince", "2026-01-01T00:00:00Z");
    await shop.push("2");
    await shop.push("3");
    expect(liveValue(shop.cluster, "shop/a")).toBe("1");
    expect(shop.cluster.writes().filter((line) => line.includes(COPY))).toHaveLength(1);
    expect(shop.warnings).toEqual([expect.stringContaining("cannot update this copy")]);
  });
});

import { describe, expect, test } from "vitest";
import { parseRollouts } from "../../../../src/core/plan/inventory/rollout-history.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import {
  liveValue,
  requestRollback,
  setStateText,
  stateText,
} from "../../../support/agent/pins.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { applyObject, editObject } from "../../../support/agent/server-side-apply.ts";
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
  expect(after.warnings).toEqual([expect.stringContaining("suspension or rollback are lost")]);
});

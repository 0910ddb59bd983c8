import { expect, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { MINUTE_MS } from "../../../support/drift/fight-fixture.ts";
import {
  deployment,
  idIn,
  manifestFiles,
  marked,
  settings,
  targetIn,
} from "../../../support/manifests/kube-manifests.ts";
import {
  countRollouts,
  openInSync,
  reader,
  secret,
  setData,
} from "../../../support/plan/restart-fixture.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { passes, passUntil } from "../../../support/stack/follow-stack.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { type MovableClock, movableClock } from "../../../support/time/movable-clock.ts";

const CONFIG = ["secrets: { window: 0s, budget: 3 }", "fights: { window: 10m }"];
const WEB = reader("web", "db");

interface Fixture {
  readonly stack: TestStack;
  readonly clock: MovableClock;
}

async function openScene(...more: readonly JsonObject[]): Promise<Fixture> {
  const clock = movableClock();
  const stack = await openInSync([WEB, ...more], [secret("db", { a: "0" })], {
    config: CONFIG,
    clock,
  });
  return { stack, clock };
}

function conditionOf(stack: TestStack, type: string): string {
  const conditions = stack.object(idIn(stack.namespace, WEB))?.conditions ?? [];
  return conditions.find((each) => each.type === type)?.message ?? "";
}

/** Changes the Secret, and waits until the watch has the change. */
async function flap(stack: TestStack, content: string): Promise<void> {
  await setData(stack, "db", { a: content });
  const key = idIn(stack.namespace, secret("db", {}));
  const wanted = Buffer.from(content).toString("base64");
  await eventually("the change is seen", () =>
    stack.stack.cache.watches.all.some((following) =>
      [...following.state().objects].some(
        ([id, object]) => id === key && textAt(object, "data", "a") === wanted,
      ),
    ),
  );
}

/** As many changes as the budget has, each with its restart. */
async function spendBudget({ stack }: Fixture): Promise<void> {
  for (let round = 1; round <= 3; round += 1) {
    await flap(stack, String(round));
    await passUntil(stack, "it has restarted", ({ inSync }) => inSync);
  }
  expect(await countRollouts(stack, WEB)).toBe(4);
}

describeReal("a Secret that never stops changing", () => {
  test("restarts beyond the budget are rate-limited and reported, and the latest content arrives", async () => {
    const fixture = await openScene();
    const { stack, clock } = fixture;
    await spendBudget(fixture);
    const db = `Secret/${stack.namespace}/db`;
    expect(conditionOf(stack, "RestartsSlowed")).toMatch(
      new RegExp(`^${db} restarted its pods 3 times since .*Z: further restarts are rate-limited$`),
    );
    for (const content of ["4", "5", "6"]) {
      await flap(stack, content);
      await passes(stack, 2);
    }
    expect(await countRollouts(stack, WEB)).toBe(4);
    expect(conditionOf(stack, "RestartDue")).toMatch(
      new RegExp(`^its pods restart again at .*Z \\(rate-limited\\): ${db} changed$`),
    );
    expect(stack.stack.status.inSync).toBe(false);
    clock.move(MINUTE_MS);
    await passUntil(stack, "it has the last content", ({ inSync }) => inSync);
    expect(await countRollouts(stack, WEB)).toBe(5);
    // The next delay is twice as long.
    await flap(stack, "7");
    clock.move(MINUTE_MS);
    await passes(stack, 2);
    expect(await countRollouts(stack, WEB)).toBe(5);
    clock.move(MINUTE_MS);
    await passUntil(stack, "it has the last content", ({ inSync }) => inSync);
    expect(await countRollouts(stack, WEB)).toBe(6);
    clock.move(10 * MINUTE_MS);
    await stack.pass();
    expect(conditionOf(stack, "RestartsSlowed")).toBe("");
    await flap(stack, "8");
    await passUntil(stack, "it restarts at once again", ({ inSync }) => inSync);
    expect(await countRollouts(stack, WEB)).toBe(7);
    const events = await admin().list({
      apiVersion: "v1",
      kind: "Event",
      namespace: stack.namespace,
    });
    expect(events.filter((each) => each["reason"] === "RestartsSlowed")).toHaveLength(1);
  });

  test("a restart of the agent does not reset the budget", async () => {
    const fixture = await openScene();
    await spendBudget(fixture);
    const parent = {
      apiVersion: "v1",
      kind: "ConfigMap",
      namespace: fixture.stack.agentNamespace,
      name: `lockstep-${fixture.stack.name}`,
    };
    fixture.clock.move(1_000);
    await eventually("the state ConfigMap records it", async () => {
      await fixture.stack.pass();
      return textAt(await admin().get(parent), "data", "restarts")?.includes('"slowed"') === true;
    });
    await fixture.stack.stop();
    const stack = await openTestStack({
      like: fixture.stack,
      config: CONFIG,
      clock: fixture.clock,
    });
    await passUntil(stack, "it is in sync", ({ inSync }) => inSync);
    await flap(stack, "4");
    await passes(stack, 3);
    expect(await countRollouts(stack, WEB)).toBe(4);
    fixture.clock.move(MINUTE_MS);
    await passUntil(stack, "it has the last content", ({ inSync }) => inSync);
    expect(await countRollouts(stack, WEB)).toBe(5);
  });

  test("a deferred restart does not hold dependents", async () => {
    const after = { annotations: { "lockstep.dev/after": "Deployment.apps/web" } };
    const fixture = await openScene(marked(settings("app", { a: "one" }), after));
    const { stack } = fixture;
    await spendBudget(fixture);
    await flap(stack, "4");
    await passes(stack, 2);
    const next = marked(settings("app", { a: "two" }), after);
    await stack.commit(manifestFiles(WEB, next));
    await eventually("the dependent has its change", async () => {
      await stack.pass();
      const live = await admin().get(targetIn(stack.namespace, next));
      return textAt(live, "data", "a") === "two";
    });
    expect(await countRollouts(stack, WEB)).toBe(4);
    expect(conditionOf(stack, "RestartDue")).toContain("rate-limited");
  });

  test("a change of another Secret restarts the workload at once, with the latest content of both", async () => {
    const both = reader("web", "db", "other");
    const fixture = await openScene();
    const { stack } = fixture;
    await admin().create({
      ...secret("other", { a: "one" }),
      metadata: {
        name: "other",
        namespace: stack.namespace,
        labels: { "lockstep.dev/watched-by": "lockstep" },
      },
    });
    await stack.commit(manifestFiles(both));
    await passUntil(stack, "it is in sync", ({ inSync }) => inSync);
    for (const content of ["1", "2", "3"]) {
      await flap(stack, content);
      await passUntil(stack, "it has restarted", ({ inSync }) => inSync);
    }
    expect(await countRollouts(stack, both)).toBe(5);
    await flap(stack, "4");
    await passes(stack, 2);
    expect(await countRollouts(stack, both)).toBe(5);
    await setData(stack, "other", { a: "two" });
    await passUntil(stack, "it has both", ({ inSync }) => inSync);
    expect(await countRollouts(stack, deployment("web"))).toBe(6);
    expect(conditionOf(stack, "RestartDue")).toBe("");
  });
});

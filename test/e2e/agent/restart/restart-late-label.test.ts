import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { auditMark, auditSince } from "../../../support/cluster/audit-log.ts";
import type { Target } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { deployment, manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import {
  countRollouts,
  create,
  fromSecret,
  openInSync,
  passUntilRolled,
  secret,
  setData,
  WATCHED,
} from "../../../support/plan/restart-fixture.ts";
import { passes, passUntil } from "../../../support/stack/follow-stack.ts";
import type { TestStack } from "../../../support/stack/test-stack.ts";
import { untilSeen } from "../../../support/stack/until-seen.ts";

/** It starts without the Secret `late`. */
function web(image: string): JsonObject {
  const envFrom = [fromSecret("db"), fromSecret("late", { optional: true })];
  return deployment("web", { pod: { containers: [{ name: "web", image, envFrom }] } });
}

const WEB = web("web:1.0.0");

async function openWithout(): Promise<TestStack> {
  const stack = await openInSync([WEB], [secret("db", { a: "one" })], {
    config: ["secrets: { window: 0s }"],
  });
  await passes(stack, 2);
  return stack;
}

async function label(stack: TestStack): Promise<void> {
  const target: Target = {
    apiVersion: "v1",
    kind: "Secret",
    namespace: stack.namespace,
    name: "late",
  };
  await admin().patch(target, { merge: { metadata: { labels: WATCHED } } }, { as: "person" });
  await untilSeen(stack, target);
}

/** The number of gets of the Secret `late` since the mark. */
async function readsOf(stack: TestStack, mark: number): Promise<number> {
  const entries = await auditSince(mark, { user: stack.user.name, namespace: stack.namespace });
  return entries.filter(
    ({ verb, resource, name }) => verb === "get" && resource === "secrets" && name === "late",
  ).length;
}

describeReal("An optional Secret that is created without a label and labelled later", () => {
  test("pods that started without it restart exactly once", async () => {
    const stack = await openWithout();
    await create(stack, secret("late", { a: "one" }, {}));
    await passes(stack, 3);
    expect(await countRollouts(stack, WEB)).toBe(1);
    await label(stack);
    await passUntilRolled(stack, [WEB], 2);
    await passes(stack, 4);
    expect(await countRollouts(stack, WEB)).toBe(2);
  });

  test.each([
    {
      what: "Git",
      replace: async (stack: TestStack) => stack.commit(manifestFiles(web("web:2.0.0"))),
    },
    {
      what: "another Secret",
      replace: async (stack: TestStack) => setData(stack, "db", { a: "two" }),
    },
  ])("pods that $what has replaced since then do not restart again", async ({ replace }) => {
    const stack = await openWithout();
    await create(stack, secret("late", { a: "one" }, {}));
    await replace(stack);
    await passUntilRolled(stack, [WEB], 2);
    await passes(stack, 2);
    await label(stack);
    await passes(stack, 5);
    expect(await countRollouts(stack, WEB)).toBe(2);
    await setData(stack, "late", { a: "two" });
    await passUntilRolled(stack, [WEB], 3);
    await passes(stack, 3);
    expect(await countRollouts(stack, WEB)).toBe(3);
  });

  test("it is read once when pods are replaced without it, and its creation restarts them", async () => {
    const stack = await openWithout();
    const mark = await auditMark();
    await setData(stack, "db", { a: "two" });
    await passUntilRolled(stack, [WEB], 2);
    await passes(stack, 5);
    expect(await readsOf(stack, mark)).toBe(1);
    await create(stack, secret("late", { a: "one" }));
    await passUntil(stack, "it restarts", ({ inSync }) => !inSync);
    await passUntilRolled(stack, [WEB], 3);
  });
});

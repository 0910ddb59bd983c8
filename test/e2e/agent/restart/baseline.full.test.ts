import { expect, test } from "vitest";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import { idIn, manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import {
  contentAnnotationKeys,
  countRollouts,
  create,
  openInSync,
  passUntilRolled,
  SHORT_WINDOW,
  secret,
  secretConsumer,
  setData,
} from "../../../support/plan/restart-fixture.ts";
import { passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

const WEB = secretConsumer("web", "db");
const DB = secret("db", { password: "one" });

// `passUntilRolled` and `countRollouts` count pod templates, including the first one, so 2 means
// one restart.
describeReal("Changes that restart nothing", () => {
  test("running workloads are taken over without a restart", async () => {
    const stack = await openTestStack({ config: [SHORT_WINDOW] });
    await create(stack, DB);
    await create(stack, WEB);
    await stack.commit(manifestFiles(WEB));
    await passUntil(stack, "the stack is in sync", ({ inSync }) => inSync);
    await runPasses(stack, 3);
    // A restart would add a `lockstep.dev/content-…` annotation to the pod template.
    expect([await countRollouts(stack, WEB), await contentAnnotationKeys(stack, WEB)]).toEqual([
      1,
      [],
    ]);
    await setData(stack, "db", { password: "two" });
    await passUntilRolled(stack, [WEB], 2);
    expect(await contentAnnotationKeys(stack, WEB)).toHaveLength(1);
  });
});

describeReal("Restart annotations and labels within the API server's size limits", () => {
  test("only the first 200 of a workload's 250 Secrets are watched, with a warning", async () => {
    const names = Array.from({ length: 250 }, (_, index) => `db-${index}`);
    const web = secretConsumer("web", ...names);
    const stack = await openInSync([web], [secret("db-199", { a: "one" })]);
    // `lints` are the stack's warnings.
    expect(stack.reconciler.status.lints?.map(({ what }) => what)).toEqual([
      `${idIn(stack.namespace, web)} exceeds the limit of watched Secrets and ConfigMaps per workload: changes to the last 50 that it references do not restart pods`,
    ]);
    await setData(stack, "db-199", { a: "two" });
    await passUntilRolled(stack, [web], 2);
  });

  test("a Secret with a 253-character name restarts both of its consumers", async () => {
    const name = `${"a".repeat(62)}.`.repeat(4).slice(0, 252).padEnd(253, "z");
    const consumers = [secretConsumer("one", name), secretConsumer("two", name)];
    const stack = await openInSync(consumers, [secret(name, { x: "one" })]);
    await setData(stack, name, { x: "two" });
    await passUntilRolled(stack, consumers, 2);
    // Each consumer gets one restart annotation, under the same key.
    const [first, second] = await Promise.all(
      consumers.map(async (each) => contentAnnotationKeys(stack, each)),
    );
    expect([first?.length, second]).toEqual([1, first]);
  });
});

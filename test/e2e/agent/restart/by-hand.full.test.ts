import { expect, test } from "vitest";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import { runKubectl } from "../../../support/kubectl/user-command.ts";
import {
  countRollouts,
  create,
  openInSync,
  passUntilRolled,
  secret,
  secretConsumer,
  setData,
} from "../../../support/plan/restart-fixture.ts";
import { passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import type { TestStack } from "../../../support/stack/test-stack.ts";

const WEB = secretConsumer("web", "db");
const API = secretConsumer("api", "db");
const DB = secret("db", { password: "one" });

function warningsOf({ lints }: StackStatus, { namespace }: TestStack): readonly string[] {
  return lints.map(({ what }) => what.replaceAll(namespace, "shop"));
}

// `passUntilRolled` and `countRollouts` count pod templates, including the first one, so 2 means
// one restart.
describeReal("a person changes a watched Secret", () => {
  test("a rotation and a restart by hand at once replace the pods once", async () => {
    const config = ["secrets: { window: 2s }"];
    const stack = await openInSync([WEB, API], [DB], { config });
    stack.start();
    await setData(stack, "db", { password: "two" });
    await stack.until("the change is seen", ({ inSync }) => !inSync);
    await runKubectl(["rollout", "restart", "deployment/web", `--namespace=${stack.namespace}`]);
    await stack.stop();
    // `api` is not restarted by hand, so its restart shows that the window has passed.
    await passUntilRolled(stack, [API], 2);
    await runPasses(stack, 3);
    expect(await countRollouts(stack, WEB)).toBe(2);
  });

  test("kubectl replace drops the label: the pods restart, and the status warns until it is set to off", async () => {
    const stack = await openInSync([WEB], [DB]);
    const namespace = `--namespace=${stack.namespace}`;
    const input = JSON.stringify(secret("db", { password: "two" }, {}));
    await runKubectl(["replace", namespace, "-f", "-"], { input });
    await passUntilRolled(stack, [WEB], 2);
    expect(warningsOf(await stack.pass(), stack)).toEqual([
      "Secret/shop/db has lost its label lockstep.dev/watched-by, so further changes do not restart Deployment.apps/shop/web; label it lockstep.dev/watched-by=lockstep again, or lockstep.dev/watched-by=off to end this warning",
    ]);
    await runKubectl(["label", "secret/db", namespace, "lockstep.dev/watched-by=off"]);
    await passUntil(stack, "the warning ends", ({ lints }) => lints.length === 0);
    expect(await countRollouts(stack, WEB)).toBe(2);
  });

  test("deleting it gives one warning with its consumers, until it exists again", async () => {
    const stack = await openInSync([WEB, API], [DB]);
    await runKubectl(["delete", "secret/db", `--namespace=${stack.namespace}`]);
    const status = await passUntil(stack, "it warns", ({ lints }) => lints.length > 0);
    expect(warningsOf(status, stack)).toEqual([
      "Secret/shop/db was deleted, so new pods of Deployment.apps/shop/api, Deployment.apps/shop/web cannot start; create it again",
    ]);
    await create(stack, DB);
    await passUntil(stack, "the warning ends", ({ inSync, lints }) => inSync && lints.length === 0);
    expect(await countRollouts(stack, WEB)).toBe(1);
  });
});

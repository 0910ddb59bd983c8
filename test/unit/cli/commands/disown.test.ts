import { expect, test } from "vitest";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { openSyncedStack, runFakeCommand } from "../../../support/cli/fake-command.ts";
import { checkSchema } from "../../../support/documents/check-schema.ts";

// Wave (wave-k8s/wave) restarts workloads when their configuration changes. `disown` removes the
// owner references that it added to a Secret or ConfigMap.

const FILES = { "sky.yaml": configMapText("sky", "blue") };

test("an object without Wave's owner references needs no change", async () => {
  expect(await runFakeCommand(await openSyncedStack(FILES), "disown cm/sky")).toMatchObject({
    code: 0,
    stdout: "shop: ConfigMap/shop/sky has no Wave owner references to workloads of this stack\n",
  });
});

test("a missing Secret is reported as absent", async () => {
  const fake = await openSyncedStack(FILES);
  const { code, stdout } = await runFakeCommand(fake, "disown Secret/nowhere --output json");
  // `source` is whether the Secret exists.
  const stack = { name: "shop", id: "Secret/shop/nowhere", dryRun: false, source: "absent" };
  expect([code, checkSchema("disown-document", stdout)]).toEqual([
    0,
    // `kept` lists the owner references that are not removed.
    { stacks: [{ ...stack, disowned: [], finalizers: [], kept: [] }] },
  ]);
});

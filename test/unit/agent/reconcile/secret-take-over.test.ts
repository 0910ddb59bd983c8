import { expect, test } from "vitest";
import { confirmPrune } from "../../../../src/agent/operations/controls.ts";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { findConfirmation } from "../../../../src/core/state/status/actions.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const [USER, KEY] = [{ user: "YWRh" }, { encryptionKey: "c2VjcmV0LWtleQ==" }];

function secret(data: JsonObject): JsonObject {
  return { apiVersion: "v1", kind: "Secret", metadata: { name: "app", namespace: "shop" }, data };
}

async function takeOver(
  inGit: JsonObject,
  config: readonly string[] = [],
  manager = "kubectl-patch",
) {
  const fake = openFakeStack({ config });
  const { clock, cluster, reconciler, source } = fake;
  const created = { ...secret({}), metadata: { name: "app", namespace: "shop", uid: "1" } };
  cluster.put(editObject(created, manager, { data: { ...USER, ...KEY } }));
  source.commit({ "a.yaml": configMapText("a", "1"), "app.yaml": JSON.stringify(secret(inGit)) });
  runFakeStack(fake);
  await clock.advance(10_000);
  return {
    ...fake,
    keys: () =>
      Object.keys(objectAt(cluster.objects.get(keyFrom("Secret/shop/app")), "data") ?? {}),
    hold: () => reconciler.status.objects.flatMap(({ blockers }) => blockers)[0],
  };
}

test("a take-over that would remove a key holds only that Secret, until it is confirmed", async () => {
  const { clock, cluster, hold, keys, reconciler } = await takeOver(USER);
  expect(keys()).toContain("encryptionKey");
  expect(cluster.objects.has(keyFrom("ConfigMap/shop/a"))).toBe(true);
  expect(hold()).toMatchObject({
    reason: "RemovesKeys",
    have: expect.stringMatching(/^encryptionKey\. /),
  });

  await confirmPrune(reconciler, findConfirmation(reconciler.status)?.commit ?? "none");
  await clock.advance(10_000);
  expect(keys()).toEqual(["user"]);
  expect(reconciler.status.inSync).toBe(true);
});

test.each([
  ["Git has every key", { ...USER, ...KEY }, []],
  [
    "kubectl apply has created it with Git's keys",
    { ...USER, ...KEY },
    [],
    "kubectl-client-side-apply",
  ],
  ["a rule ignores the key", USER, ["ignore: [{ kinds: [Secret], path: /data/encryptionKey }]"]],
])("a Secret is taken over unasked if %s", async (_, inGit, config, manager) => {
  const { keys, reconciler } = await takeOver(inGit, config, manager);
  expect(reconciler.status.inSync).toBe(true);
  expect(keys()).toContain("encryptionKey");
});

import { expect, it } from "vitest";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";
import { expireLease } from "../../../support/agent/leadership.ts";
import { configMapManifest, withMetadata } from "../../../support/manifests/kube-manifests.ts";

it.each([
  { lease: "is kept", isLost: false, expected: ["first", "second"] },
  { lease: "is lost after the first write", isLost: true, expected: ["first"] },
])("writes $expected in one pass if the Lease $lease", async ({ isLost, expected }) => {
  const { reconciler, cluster, source } = openFakeStack();
  const annotations = { "lockstep.dev/after": "ConfigMap/shop/first@exists" };
  source.commit({
    "first.json": JSON.stringify(configMapManifest("first", {})),
    "second.json": JSON.stringify(withMetadata(configMapManifest("second", {}), { annotations })),
  });
  const written: string[] = [];
  cluster.onRequest = (line) => {
    const name = /^apply .*\/(first|second)$/.exec(line)?.[1];
    if (name === undefined) return;
    written.push(name);
    if (isLost) expireLease(reconciler);
  };
  await reconciler.source.fetch();
  await reconciler.pass();
  expect(written).toEqual(expected);
});

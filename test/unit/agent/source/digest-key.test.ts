import { expect, test } from "vitest";
import { INPUTS_LABEL } from "../../../../src/core/state/objects/inputs-secret.ts";
import { FakeHookStack } from "../../../support/agent/fake-hook-stack.ts";
import { applyObject } from "../../../support/agent/server-side-apply.ts";
import { configMapManifest } from "../../../support/manifests/kube-manifests.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

test("a digest key that another process stores during the first pass is used, and not replaced", async () => {
  const stack = new FakeHookStack(["substitute: { from: [{ kind: Secret, name: vars }] }"]);
  const data = { PASSWORD: Buffer.from("correct-horse").toString("base64") };
  stack.create({ apiVersion: "v1", kind: "Secret", metadata: { name: "vars" }, data });
  stack.commit(configMapManifest("settings", { password: "${PASSWORD}" }));
  const { cluster } = stack;
  const k1 = btoa("the key of the other process");
  const labels = { [INPUTS_LABEL]: "shop" };
  const metadata = { name: "lockstep-shop-inputs", namespace: "agents", labels };
  const inputs = { apiVersion: "v1", kind: "Secret", metadata, data: { k1 } };
  cluster.onRequest = (line) => {
    if (!line.startsWith("dry-run")) return;
    cluster.onRequest = () => undefined;
    cluster.put(applyObject(undefined, inputs, "lockstep"));
  };
  await stack.passes(1);
  expect(cluster.writes()).toEqual([]);

  await stack.sync();
  expect(stack.reconciler.status.inSync).toBe(true);
  const stored = cluster.objects.get(keyFrom("Secret/agents/lockstep-shop-inputs"));
  expect(stored).toMatchObject({ data: { k1 } });
});

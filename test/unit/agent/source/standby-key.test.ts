import { expect, test } from "vitest";
import { INPUTS_LABEL } from "../../../../src/core/plan/inventory/inputs-secret.ts";
import { FakeHookStack } from "../../../support/agent/fake-hook-stack.ts";
import { setLeader } from "../../../support/agent/leadership.ts";
import { applyObject } from "../../../support/agent/server-side-apply.ts";
import { configMapManifest } from "../../../support/manifests/kube-manifests.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const HOOK = {
  apiVersion: "batch/v1",
  kind: "Job",
  metadata: { name: "migrate", annotations: { "helm.sh/hook": "pre-install,pre-upgrade" } },
  spec: { template: { spec: { containers: [{ name: "migrate", image: "migrate:1.0.0" }] } } },
};

test("a standby that renders secret values before the leader has stored the digest key does not see the hook as due", async () => {
  const stack = new FakeHookStack(["substitute: { from: [{ kind: Secret, name: vars }] }"]);
  const data = { PASSWORD: Buffer.from("correct-horse").toString("base64") };
  stack.create({ apiVersion: "v1", kind: "Secret", metadata: { name: "vars" }, data });
  stack.commit(HOOK, configMapManifest("settings", { password: "${PASSWORD}" }));
  const standby = stack.reconciler;
  setLeader(standby, false);
  await stack.passes(2);

  stack.restart();
  await stack.sync();
  for (let count = 0; count < 3; count += 1) await standby.pass();
  expect(standby.status.inSync).toBe(true);

  stack.cluster.requests.length = 0;
  await standby.pass();
  expect(stack.cluster.requests).toEqual([]);
});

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

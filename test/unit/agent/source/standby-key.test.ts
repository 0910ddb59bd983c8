import { expect, test } from "vitest";
import { FakeHookStack } from "../../../support/agent/fake-hook-stack.ts";
import { setLeader } from "../../../support/agent/leadership.ts";
import { configMapManifest } from "../../../support/manifests/kube-manifests.ts";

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

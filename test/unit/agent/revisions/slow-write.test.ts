import { expect, test } from "vitest";
import { live } from "../../../support/agent/child-removal.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { liveValue } from "../../../support/agent/pins.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { configMapManifest } from "../../../support/manifests/kube-manifests.ts";

test("a revision stays stored while its slow write is overtaken by the next commit", async () => {
  const agent = runFakeManager();
  const { clock, cluster } = agent;
  const git = agent.repository("shop");
  const stacks = { shop: { history: { revisions: 1 } } };
  git.commit({ "a.yaml": configMapText("a", "1") });
  await agent.install(stacks);

  cluster.onRequest = async (line) => {
    if (line !== "apply ConfigMap/shop/a") return;
    await new Promise<void>((resolve) => void clock.after(8_000, resolve));
  };
  const overtaken = git.commit({ "a.yaml": configMapText("a", "2") });
  await clock.advance(4_000);
  const annotations = { "lockstep.dev/after": "ConfigMap/shop/approval" };
  const gated = JSON.stringify(configMapManifest("a", { x: "3" }, { annotations }));
  git.commit({ "a.yaml": gated, "b.yaml": configMapText("b", "3") });
  git.loseCommit(overtaken);
  await clock.advance(10_000);

  cluster.onRequest = () => undefined;
  agent.manager.setStacks([]);
  await clock.advance(1_000);
  await agent.install(stacks);
  const patch = { data: { x: "by hand" } };
  cluster.put(editObject(live(agent, "ConfigMap/shop/a"), "kubectl-edit", patch));
  await clock.advance(2_000);
  expect(liveValue(cluster, "shop/a")).toBe("2");
});

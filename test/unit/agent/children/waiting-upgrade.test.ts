import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { runArgoParent } from "../../../support/agent/argocd-parent.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { heldIn, sync } from "../../../support/agent/upgrades.ts";

/**
 * The commits, and the cluster that version 0.5.0 (069eb07) left. The manual Application `tools` declares the manual
 * `ledger`, and the automated `dash`, `idle` and `new`. The suspended Kustomization `apps` declares `web`. The
 * Application `night`, whose window is closed, declares `late`. The last commit changes all of them but `idle`, and waits.
 */
const STORED: { commits: Record<string, string>[]; objects: JsonObject[] } = JSON.parse(
  readFileSync(new URL("../../../fixtures/state-of-0.5.0.json", import.meta.url), "utf8"),
);

const BEFORE = { ledger: "1", dash: "1", idle: "1", web: "1", late: "1" };

async function upgrade() {
  const manager = runFakeManager();
  let files = { "clusters/prod/README.md": "" };
  for (const changes of STORED.commits) {
    files = { ...files, ...changes };
    manager.repository("prod").commit(files);
  }
  for (const each of STORED.objects) manager.cluster.put(each);
  await manager.clock.advance(200_000);
  const settings = { children: { from: ["argocd", "flux"] } };
  const agent = await runArgoParent(files, settings, manager);
  await agent.clock.advance(60_000);
  return agent;
}

test("an upgrade deploys nothing that waited, nor does a restart or a commit to another stack", async () => {
  const agent = await upgrade();
  expect(agent.values()).toEqual(BEFORE);
  await agent.restart({ "idle/a.yaml": configMapText("idle", "3") });
  await agent.clock.advance(60_000);
  expect(agent.values()).toEqual({ ...BEFORE, idle: "3" });
  expect(heldIn(agent, "dash")).toHaveLength(1);
});

test.each(["dash", "web", "late", "new"])(
  "a sync deploys what %s waited for, and ends its wait",
  async (stack) => {
    const agent = await upgrade();
    await sync(agent, stack);
    expect(agent.values()).toEqual({ ...BEFORE, [stack]: "2" });
    expect(heldIn(agent, stack)).toEqual([]);
  },
);

test("a newer commit deploys each stack that it changes, except a manual one", async () => {
  const agent = await upgrade();
  const names = ["ledger", "dash", "web", "late"];
  await agent.push(
    Object.fromEntries(names.map((name) => [`${name}/a.yaml`, configMapText(name, "3")])),
  );
  expect(agent.values()).toEqual({ ...BEFORE, dash: "3", web: "3", late: "3" });
});

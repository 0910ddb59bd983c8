import { expect, test } from "vitest";
import { releaseStack } from "../../../../src/agent/operations/release/stack.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { stackToRelease } from "../../../support/agent/stack-to-release.ts";

function files(value: string): Record<string, string> {
  return {
    "clusters/prod/a.yaml": configMapText("a", value),
    "apps/web/b.yaml": configMapText("b", value),
  };
}

/** Syncs the parent `prod` and its child `web`, and then turns them off. */
async function runStacksThatAreOff() {
  const agent = await runParent(files("1"));
  const off = { prod: { ...agent.prod, mode: "off" } };
  await agent.install(off);
  function traces(): readonly string[] {
    const stored = [...agent.cluster.objects.keys()].filter((key) =>
      /lockstep-(?:prod|web)/.test(key),
    );
    return [...stored, ...agent.heldLeases];
  }
  return { ...agent, off, traces };
}

test("released stacks store nothing and hold no Lease, until they are turned on", async () => {
  const agent = await runStacksThatAreOff();
  for (const name of ["web", "prod"]) {
    const stack = stackToRelease({ reconciler: agent.stackOf(name), lease: agent.lease });
    await releaseStack(stack, { isDryRun: false, beforeEachWrite: async () => undefined });
  }
  await agent.push(files("2"));
  expect(agent.traces()).toEqual([]);

  await agent.uninstall();
  await agent.install(agent.off);
  await agent.clock.advance(30_000);
  expect([agent.traces(), agent.cluster.requests]).toEqual([[], []]);

  await agent.install({ prod: agent.prod });
  expect(agent.statusOf("prod")?.inSync).toBe(true);
  expect(agent.traces()).toContain("ConfigMap/agents/lockstep-web");
});

test("a stack that is off, but still has objects, restores a deleted state", async () => {
  const agent = await runStacksThatAreOff();
  const before = new Set(agent.traces());
  agent.cluster.remove("ConfigMap/agents/lockstep-prod");
  await agent.push(files("2"));
  expect(new Set(agent.traces())).toEqual(before);
});

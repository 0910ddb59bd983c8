import { describe, expect, test } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";

// `runParent` runs the stack `prod`, which reads `clusters/prod`. It has a child stack for each
// Stack document there and for each folder in `apps`.

/** A child's folder with ConfigMaps of these names. `null` deletes the folder. */
function folderFiles(name: string, objects: readonly string[] | null) {
  const text = objects?.map((each) => configMapText(each, "1")).join("---\n") ?? null;
  return { [`apps/${name}/a.yaml`]: text };
}

/** Replaces the folder `old` with `new`, while the server refuses the writes that match. */
async function renameFolder(
  oldObjectNames: readonly string[],
  newObjectNames: readonly string[],
  refusedRequests: RegExp,
) {
  const agent = await runParent(folderFiles("old", oldObjectNames));
  agent.cluster.onRequest = (line) => {
    if (refusedRequests.test(line)) throw new ClusterError("forbidden", "no");
  };
  await agent.push({ ...folderFiles("old", null), ...folderFiles("new", newObjectNames) });
  return agent;
}

describe("a renamed folder", () => {
  test.each([
    ["the same names", ["a", "b"], ["a", "b"]],
    ["the stack's name as a prefix", ["old-a", "old-b"], ["new-a", "new-b"]],
  ])(
    "whose objects have %s keeps the old objects until the new ones exist",
    async (_, oldObjectNames, newObjectNames) => {
      const agent = await renameFolder(oldObjectNames, newObjectNames, /ConfigMap\/new\//);
      expect(agent.deletes()).toEqual([]);
      expect(agent.statusOf("old")?.orphans[0]?.reason).toContain("waits for stack new");
      agent.cluster.onRequest = () => undefined;
      for (const tick of agent.schedules) tick();
      await agent.clock.advance(120_000);
      expect(agent.statusOf("prod")).toMatchObject({ inSync: true, children: { total: 1 } });
    },
  );

  test("has its old objects deleted if a new one is rejected, as happens when a port is still in use", async () => {
    const agent = await renameFolder(["a", "b"], ["a", "b"], /apply ConfigMap\/new\/b/);
    expect(agent.has("ConfigMap/old/b")).toBe(false);
  });
});

test("a removal does not wait for an unrelated child that cannot be applied", async () => {
  const agent = await renameFolder(["a", "b"], ["a", "c"], /ConfigMap\/new\//);
  expect(agent.has("ConfigMap/old/a")).toBe(false);
});

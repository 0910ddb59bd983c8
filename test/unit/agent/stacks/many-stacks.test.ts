import { expect, onTestFinished, test, vi } from "vitest";
import { OtherStacks } from "../../../../src/agent/stacks/other-stacks.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

function deploymentText(version: string): string {
  const pod = {
    containers: [
      { name: "web", image: `web:${version}`, envFrom: [{ configMapRef: { name: "a" } }] },
    ],
  };
  return JSON.stringify({
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name: "web" },
    spec: { template: { spec: pod } },
  });
}

const APPS = {
  "apps/a/a.yaml": configMapText("a", "1"),
  "apps/a/old.yaml": configMapText("old", "1"),
  "apps/b/b.yaml": configMapText("b", "1"),
};

test("a first sync, a new image and a revert do not list the other stacks", async () => {
  const spy = vi.spyOn(OtherStacks.prototype, "describe");
  onTestFinished(() => spy.mockRestore());
  const all = vi.fn<() => []>(() => []);
  spy.mockReturnValue({ all, referring: () => [] });
  const agent = await runParent({ ...APPS, "apps/a/web.yaml": deploymentText("1.0.0") });
  await agent.push({ "apps/a/web.yaml": deploymentText("1.1.0") });
  agent.cluster.remove("ConfigMap/a/a");
  await agent.clock.advance(10_000);
  expect(agent.cluster.writes()).toEqual(
    expect.arrayContaining(["apply Deployment.apps/a/web", "apply ConfigMap/a/a"]),
  );
  expect(all).not.toHaveBeenCalled();
});

test("a prune in one child causes no pass of another child", async () => {
  const agent = await runParent(APPS);
  await agent.push({ "apps/a/old.yaml": null });
  expect(agent.cluster.objects.has(keyFrom("ConfigMap/a/old"))).toBe(false);
  expect(agent.passes).not.toContain("b");
});

test("a Git error during one child's prune is not reported on an untouched child", async () => {
  const agent = await runParent(APPS);
  const source = agent.repository("prod");
  let fetches = 0;
  source.onRequest = (line) => {
    // "tip" is the request for the newest commit of the branch.
    if (line === "tip") fetches += 1;
    source.error =
      line === "tip" && fetches > 1 ? new SourceError("unreachable", "down") : undefined;
  };
  await agent.push({ "apps/a/old.yaml": null });
  expect(agent.statusOf("a")?.orphans).toMatchObject([{ action: "hold" }]);
  expect(agent.statusOf("b")).toMatchObject({ inSync: true, refusals: [] });
  expect(agent.passes).not.toContain("b");
});

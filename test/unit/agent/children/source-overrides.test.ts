import { expect, test } from "vitest";
import { application, REPOSITORY, runArgoParent } from "../../../support/agent/argocd-parent.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeCommand } from "../../../support/cli/fake-command.ts";

const SOURCES = ["base", "extra"].map((path) => ({ ...REPOSITORY, path }));
const FILES = {
  "clusters/prod/web.yaml": application("web", { sources: SOURCES }),
  "base/shared.yaml": configMapText("shared", "base"),
  "base/own.yaml": configMapText("own", "base"),
  "extra/other.yaml": configMapText("other", "extra"),
};
const OVERRIDE = { "extra/shared.yaml": configMapText("shared", "extra") };

test("only the last source that defines an object applies it, and the earlier one warns", async () => {
  const agent = await runArgoParent({ ...FILES, ...OVERRIDE });
  await agent.clock.advance(10_000);
  expect(agent.values()).toEqual({ shared: "extra", own: "base", other: "extra" });
  expect(agent.statusOf("prod")?.inSync).toBe(true);
  expect(agent.statusOf("web")?.objects).toHaveLength(1);
  expect(agent.statusText("web")).toMatch(/shop\/shared is defined again.* stack web-extra/);
});

test("an object passes to a later source and back without being deleted", async () => {
  const agent = await runArgoParent(FILES);
  await agent.clock.advance(10_000);
  const writes: string[] = [];
  agent.cluster.onRequest = (line) => {
    if (/^(?:apply|delete) ConfigMap\/shop\/shared$/.test(line)) {
      writes.push(line.split(" ")[0] ?? "");
    }
  };
  await agent.push({ ...OVERRIDE, "base/shared.yaml": configMapText("shared", "overridden") });
  await agent.clock.advance(10_000);
  expect([agent.values()["shared"], agent.statusOf("prod")?.inSync]).toEqual(["extra", true]);
  await agent.push({ "extra/shared.yaml": null });
  await agent.clock.advance(10_000);
  expect([agent.values()["shared"], agent.statusOf("prod")?.inSync]).toEqual(["overridden", true]);
  expect(writes).toEqual(["apply", "apply"]);
  expect(agent.statusText("web")).not.toContain("defined again");
});

test("nothing is applied while a later source has never been readable", async () => {
  const agent = await runArgoParent({ ...FILES, "extra/shared.yaml": "kind: [" });
  await agent.clock.advance(10_000);
  expect(agent.values()).toEqual({});
  expect(agent.statusText("web")).toContain(
    "later source of the Application, whose newest commit is invalid",
  );
  await agent.push(OVERRIDE);
  await agent.clock.advance(10_000);
  expect(agent.values()).toEqual({ shared: "extra", own: "base", other: "extra" });
});

test("an object passes back when its later source is removed", async () => {
  const agent = await runArgoParent({ ...FILES, ...OVERRIDE });
  await agent.clock.advance(10_000);
  await agent.push({
    "clusters/prod/web.yaml": application("web", { sources: SOURCES.slice(0, 1) }),
  });
  await agent.clock.advance(30_000);
  expect(agent.values()["shared"]).toBe("base");
});

test("a preview reads the later source from Git", async () => {
  const agent = await runArgoParent({ ...FILES, ...OVERRIDE });
  await agent.clock.advance(10_000);
  const status = await agent.registry.get("prod").otherStacks.plan(agent.configOf("web"));
  expect(status).toMatchObject({ inSync: true, objects: [{}] });
});

test("validate counts an overridden object once, with a warning", async () => {
  const fake = openFakeStack();
  const sources = SOURCES.map((each) => ({ ...each, repoURL: "https://git.example/team/stack" }));
  const own = application("root", { source: { ...sources[0], path: "." } });
  const { "clusters/prod/web.yaml": _, ...files } = { ...FILES, ...OVERRIDE };
  fake.source.commit({ ...files, "root.yaml": own, "web.yaml": application("web", { sources }) });
  const config = ["children: { from: [argocd] }"];
  const { stdout, stderr } = await runFakeCommand(fake, "validate", { config });
  expect(stdout + stderr).toMatch(/defined again.* stack web-extra\n[^]*3 objects in 3 stacks/);
});

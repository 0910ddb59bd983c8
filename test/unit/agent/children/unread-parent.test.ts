import { expect, test } from "vitest";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { readStatus } from "../../../../src/core/state/records/stored-status.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { liveValue, requestRollback, stateText } from "../../../support/agent/pins.ts";

const CHILDREN = ["web", "team", "one", "other"];

/** Runs `prod` without stored revisions. `one` is a grandchild, and `other` has its own repository. */
async function runFamily() {
  const manager = runFakeManager();
  manager.repository("other").commit({ "a.yaml": configMapText("other", "1") });
  const files = {
    "apps/web/a.yaml": configMapText("a", "1"),
    "team/one/a.yaml": configMapText("one", "1"),
    "clusters/prod/team.yaml": stackDocument("team", {
      source: { path: "team" },
      children: { folders: ["/team/*"] },
    }),
    "clusters/prod/other.yaml": stackDocument("other", {
      source: { url: "https://git.example/team/other" },
    }),
  };
  const children = {
    folders: ["/apps/*"],
    from: ["lockstep"],
    allow: { repositories: ["https://git.example/team/*"] },
  };
  const agent = await runParent(files, { children, history: { revisions: 0 } }, manager);
  expect(agent.statusOf("prod")?.inSync).toBe(true);
  return {
    ...agent,
    async restartWithoutGit(changes = {}) {
      agent.repository("prod").error = new SourceError("unreachable", "down");
      await agent.restart(changes);
      await agent.clock.advance(60_000);
    },
    shown: (name: string) =>
      agent.manager.view.read().stacks.find(({ status }) => status.name === name)?.status,
    managedWrites: () => agent.cluster.writes().filter((line) => !line.includes("/agents/")),
  };
}

test("without Git or a stored revision, all descendants are listed as not enforcing, and keep their records", async () => {
  const agent = await runFamily();
  function records(): readonly string[] {
    return CHILDREN.flatMap((name) =>
      ["child.json", "revision", "rollouts"].map((key) => stateText(agent.cluster, name, key)),
    );
  }
  const before = records();
  await agent.restartWithoutGit();
  expect(agent.statusOf("prod")?.children).toMatchObject({ total: 3, inSync: 0, progressing: 0 });
  for (const name of CHILDREN) {
    const status = { inSync: false, notEnforcing: {}, refusals: [{ code: "held-by-parent" }] };
    expect(agent.shown(name)).toMatchObject({ ...status, problems: [] });
    expect(readStatus(stateText(agent.cluster, name, "status.json"))).toMatchObject(status);
    expect(agent.stackOf(name)?.health.holdsLease).toBe(true);
  }
  expect(records()).toEqual(before);
});

test("such a child is neither pruned nor removed until its parent has read Git", async () => {
  const agent = await runFamily();
  await agent.uninstall();
  agent.repository("other").commit({ "a.yaml": configMapText("last", "1") });
  await agent.restartWithoutGit({ "apps/web/a.yaml": null });
  expect([agent.managedWrites(), agent.deletes(), agent.has("ConfigMap/shop/last")]).toEqual([
    [],
    [],
    false,
  ]);
  expect(agent.has("ConfigMap/web/a")).toBe(true);

  agent.repository("prod").error = undefined;
  await agent.push({});
  await agent.clock.advance(60_000);
  expect([agent.has("ConfigMap/web/a"), agent.statusOf("prod")?.inSync]).toEqual([false, true]);
});

test("its rollback waits for its settings, even if its own repository can be read", async () => {
  const agent = await runFamily();
  agent.repository("other").commit({ "a.yaml": configMapText("other", "2") });
  await agent.clock.advance(10_000);
  await agent.restartWithoutGit();
  requestRollback(agent.cluster, "other", agent.clock.now());
  await agent.clock.advance(20_000);
  expect(agent.shown("other")).toMatchObject({ rollback: { reason: "INC-1" }, notEnforcing: {} });
  expect(liveValue(agent.cluster, "shop/other")).toBe("2");

  agent.repository("prod").error = undefined;
  await agent.push({});
  expect(liveValue(agent.cluster, "shop/other")).toBe("1");
});

test("the children are listed after ten seconds if Git hangs", async () => {
  const agent = await runFamily();
  await agent.uninstall();
  agent.repository("prod").findTip = async () => new Promise(() => undefined);
  agent.declare({ prod: agent.prod });
  await agent.clock.advance(9_000);
  expect(agent.shown("web")).toBeUndefined();
  await agent.clock.advance(3_000);
  expect(agent.shown("web")).toMatchObject({ inSync: false, notEnforcing: {} });
});

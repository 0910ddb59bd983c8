import { describe, expect, test } from "vitest";
import type { Action } from "../../../../src/core/config/access/verbs.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { child, PARENT, WITHOUT_DB } from "../../../support/agent/child-removal.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { requestRollback, stateText } from "../../../support/agent/pins.ts";
import { openPageActions } from "../../../support/cli/page-actions.ts";

// The parent `prod` is in the namespace `shop`. The namespace `payroll` is another team's.
const PAYROLL = { namespace: "payroll" };
const TEAM = child("team", PARENT);
const NESTED = { ...TEAM, ...child("db", PAYROLL, "team") };

async function runPageOn(role: string, files: Parameters<typeof runParent>[0], settings = {}) {
  const agent = await runParent({ ...child("web"), ...files }, settings);
  const { cluster, clock } = agent;
  const replica = role === "leader" ? agent : runFakeManager(agent.world);
  if (role === "standby") await replica.install({ prod: agent.prod });
  const actions = await openPageActions(agent, replica.manager);
  /** Acts on `prod` with rights in these namespaces. The empty one stands for the cluster. */
  async function act(verb: Action, namespaces: readonly string[], plan?: string, command?: object) {
    const result = actions(
      { stack: "prod", verb, user: "alice", reason: "", isPreview: false, plan, command },
      async (stacks) => stacks.every(({ namespace }) => namespaces.includes(namespace)),
    );
    await clock.advance(1_000);
    return result;
  }
  /** Checks that both requests are denied without the right in `payroll`. @returns the outcome with it. */
  async function actOnlyWithPayroll(verb: Action): Promise<string> {
    expect(await act(verb, ["shop"])).toEqual({ outcome: "denied", message: "" });
    const { plan, outcome } = await act(verb, ["shop", "payroll"]);
    expect(outcome).toBe("planned");
    expect((await act(verb, ["shop"], plan)).outcome).toBe("denied");
    expect(stateText(cluster, "prod", "actions")).toBe("");
    return (await act(verb, ["shop", "payroll"], plan)).outcome;
  }
  function stopGit(): void {
    agent.repository("prod").error = new SourceError("unreachable", "Git is down");
  }
  return {
    ...agent,
    replica: replica.manager,
    view: replica.manager.view,
    act,
    actOnlyWithPayroll,
    stopGit,
  };
}

test("the confirmation of a reset needs the right on the older commit's children", async () => {
  const source = { url: "https://git.example/team/prod", path: "clusters/prod", mirror: true };
  const page = await runPageOn("leader", child("db", PAYROLL), { source });
  await page.push(WITHOUT_DB);
  await page.uninstall();
  Object.assign(page.repository("prod"), { tip: page.firstCommit, relation: "descendant" });
  await page.install({ prod: page.prod });
  expect(page.has("ConfigMap/payroll/db")).toBe(false);
  expect((await page.act("confirm", ["shop"])).outcome).toBe("denied");
});

describe.each(["leader", "standby"])("on a %s", (role) => {
  const runPage = runPageOn.bind(undefined, role);

  test("a suspension is shortened only with the right to resume the children that would come", async () => {
    const page = await runPage({});
    const actions = await openPageActions(page, page.replica);
    async function suspend(until: string | undefined, namespaces: readonly string[]) {
      const result = actions(
        { stack: "prod", verb: "suspend", user: "alice", reason: "", isPreview: false, until },
        async (stacks, verb) =>
          verb !== "resume" || stacks.every(({ namespace }) => namespaces.includes(namespace)),
      );
      await page.clock.advance(1_000);
      return (await result).outcome;
    }
    expect(await suspend(undefined, [])).toBe("done");
    await page.push(child("db", PAYROLL));
    expect(await suspend("5s", ["shop"])).toBe("denied");
    expect(await suspend("5s", ["shop", "payroll"])).toBe("done");
  });

  describe("a rollback", () => {
    test.each([
      ["creates a child again", child("db", PAYROLL), WITHOUT_DB],
      ["moves a child back", child("db", PAYROLL), child("db")],
      ["creates a grandchild again", NESTED, { "team/db.yaml": null }],
      ["creates a child with its child again", NESTED, { "clusters/prod/team.yaml": null }],
    ])("that %s needs the right there", async (_, files, change) => {
      const page = await runPage(files);
      await page.push(change);
      await page.clock.advance(10_000);
      expect(page.configOf("db")?.namespace).not.toBe("payroll");
      expect(await page.actOnlyWithPayroll("rollback")).toBe("done");
    });

    test("is judged by the stored revisions while Git is down", async () => {
      // A standby knows no stored revision of a child that is a parent.
      const page = await runPage(role === "leader" ? NESTED : child("db", PAYROLL));
      await page.push(role === "leader" ? { "team/db.yaml": null } : WITHOUT_DB);
      page.stopGit();
      expect(await page.actOnlyWithPayroll("rollback")).toBe("done");
    });

    test("needs the right in the whole cluster if its stacks are unknown", async () => {
      const page = await runPage(NESTED);
      await page.push({ "clusters/prod/team.yaml": null });
      await page.clock.advance(10_000);
      page.stopGit();
      expect(await page.act("rollback", ["shop"])).toMatchObject({
        outcome: "refused",
        message: expect.stringContaining("in the whole cluster"),
      });
      expect((await page.act("rollback", [""])).outcome).toBe("planned");
    });

    test("needs no right on a child that was removed before its target", async () => {
      const page = await runPage({ ...TEAM, ...child("db", PAYROLL) });
      await page.push(WITHOUT_DB);
      await page.push({ "web/a.yaml": configMapText("web", "2") });
      expect((await page.act("rollback", ["shop"])).outcome).toBe("planned");
    });
  });

  test.each(role === "leader" ? [false, true] : [false])(
    "a resume needs the right on a child that the rollback removed (Git is down: %s)",
    async (isDown) => {
      const page = await runPage({});
      await page.push(child("db", PAYROLL));
      requestRollback(page.cluster, "prod", page.clock.now());
      await page.clock.advance(20_000);
      expect(page.configOf("db")).toBeUndefined();
      if (isDown) page.stopGit();
      expect(await page.actOnlyWithPayroll("resume")).toBe("done");
    },
  );

  test("a sync needs the right on a child that the agent has not fetched yet", async () => {
    const page = await runPage({}, { apply: { manual: true } });
    page.commit(child("db", PAYROLL));
    expect(await page.actOnlyWithPayroll("sync")).toBe("done");
  });

  test("a command's action needs the right on the children of its commit too", async () => {
    const page = await runPage(child("db", PAYROLL));
    await page.push(WITHOUT_DB);
    await page.clock.advance(10_000);
    page.commit(child("later", PAYROLL));
    for (const verb of ["rollback", "sync", "resume"] as const) {
      expect(await page.act(verb, ["shop"], undefined, {})).toEqual({
        outcome: "denied",
        message: "",
      });
    }
    const both = ["shop", "payroll"];
    const { plan } = (await page.act("rollback", both, undefined, {})).document.value;
    expect(stateText(page.cluster, "prod", "actions")).toBe("");
    expect((await page.act("rollback", ["shop"], plan, {})).outcome).toBe("denied");
    expect((await page.act("rollback", both, plan, {})).outcome).toBe("done");
  });

  test("a command approves a manual stack only if it names it", async () => {
    const page = await runPage({}, { apply: { manual: true } });
    await page.act("sync", [""], undefined, { isForAll: true });
    await page.clock.advance(10_000);
    expect(page.has("ConfigMap/shop/web")).toBe(false);
    await page.act("sync", [""], undefined, {});
    await page.clock.advance(10_000);
    expect(page.has("ConfigMap/shop/web")).toBe(true);
  });

  test("a rejected child belongs to the namespace that it declares, if that is allowed", async () => {
    const typo = { dependOn: [] };
    const page = await runPage(child("old"), { allow: { namespaces: ["shop", "payroll"] } });
    await page.push({
      ...child("typo", { ...PAYROLL, ...typo }),
      ...child("account", { ...PAYROLL, serviceAccount: "unlisted" }),
      ...child("outside", { namespace: "other", ...typo }),
      ...child("empty", { namespace: "" }),
      ...child("old", { ...PAYROLL, ...typo }),
    });
    for (const _ of ["at first", "after a restart"]) {
      const { stacks } = page.view.read();
      const moved = stacks.filter(({ namespace }) => namespace !== "shop");
      expect(
        moved.map(({ namespace, status }) => `${namespace}/${status.name}`).toSorted(),
      ).toEqual(["payroll/account", "payroll/typo"]);
      await page.restart();
    }
  });
});

test("a standby plans the resume of a child", async () => {
  const agent = await runParent(child("web"), {});
  const standby = runFakeManager(agent.world);
  await standby.install({ prod: agent.prod });
  const act = await openPageActions(agent, standby.manager);
  const request = { stack: "web", user: "alice", reason: "" };
  await act({ ...request, verb: "suspend", isPreview: false }, async () => true);
  await agent.push(child("web", { commonMetadata: { labels: { tier: "front" } } }));
  const form = act(
    { ...request, verb: "resume", isPreview: true, showsSteps: true },
    async () => true,
  );
  await agent.clock.advance(1_000);
  expect((await form).message).toContain("1. change ConfigMap/shop/web");
});

test.each([undefined, { isForAll: true }])(
  "of two suspensions at the same moment, the longer stays: %j",
  async (command) => {
    const agent = await runParent(child("web"), {});
    const act = await openPageActions(agent);
    const request = { stack: "web", verb: "suspend", user: "alice", reason: "", command } as const;
    const results = [undefined, "1h"].map(async (until) =>
      act({ ...request, isPreview: false, until }, async (_, verb) => verb !== "resume"),
    );
    await agent.clock.advance(1_000);
    await Promise.all(results);
    expect(stateText(agent.cluster, "web", "suspendedSince")).not.toBe("");
    expect(stateText(agent.cluster, "web", "suspendedUntil")).toBe("");
  },
);

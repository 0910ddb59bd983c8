import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { assess } from "../../../../src/core/state/verdict/assessment.ts";
import {
  application,
  argoObject,
  REPOSITORY,
  runArgoParent,
} from "../../../support/agent/argocd-parent.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { argoController } from "../../../support/agent/other-agents.ts";
import { applyObject } from "../../../support/agent/server-side-apply.ts";
import { actOnPage } from "../../../support/cli/page-actions.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";
import { kustomization } from "../../../support/stack/flux-objects.ts";

const MANUAL = { syncPolicy: {} };
const FINALIZER = { finalizers: ["resources-finalizer.argocd.argoproj.io"] };
const DASH_MOVED = {
  "tools/dash.yaml": application("dash", { source: { ...REPOSITORY, path: "next" } }, FINALIZER),
};

/** The manual root `tools` declares the manual `ledger` and the automated `dash`. */
const FILES = {
  "clusters/prod/tools.yaml": application("tools", MANUAL),
  "tools/ledger.yaml": application("ledger", MANUAL),
  "tools/dash.yaml": application("dash", {}, FINALIZER),
  "ledger/a.yaml": configMapText("ledger", "1"),
  "dash/a.yaml": configMapText("dash", "1"),
  "next/a.yaml": configMapText("dash", "next"),
};

function declare(name: string, spec: JsonObject = {}): string {
  return JSON.stringify(kustomization(name, spec));
}

function declareWith(...paths: string[]): Record<string, string> {
  const sources = paths.map((path) => ({ ...REPOSITORY, path }));
  return {
    "clusters/prod/app.yaml": application("app", { ...MANUAL, source: null, sources }, FINALIZER),
  };
}

async function start(...[files, settings, manager]: Parameters<typeof runArgoParent>) {
  const agent = await runArgoParent(files, settings, manager);
  async function sync(stack: string, prune?: true): Promise<string> {
    const request = { stack, verb: "sync", prune } as const;
    const { plan, message } = await actOnPage(agent, request);
    expect((await actOnPage(agent, { ...request, plan })).outcome).toBe("done");
    await agent.clock.advance(20_000);
    return message;
  }
  return { ...agent, sync };
}

async function startSynced(files = {}) {
  const agent = await start({ ...FILES, ...files });
  await agent.sync("tools");
  await agent.sync("ledger");
  return agent;
}

describe("a manual root", () => {
  test("deploys nothing until its first sync, and then only its automated Applications", async () => {
    const agent = await start(FILES);
    await agent.push({ "dash/a.yaml": configMapText("dash", "2") });
    expect(agent.values()).toEqual({});
    await agent.sync("tools");
    expect(agent.values()).toEqual({ dash: "2" });
  });

  test("neither holds an automated Application, nor approves a manual one", async () => {
    const agent = await startSynced();
    await agent.push({
      "ledger/a.yaml": configMapText("ledger", "2"),
      "dash/a.yaml": configMapText("dash", "2"),
    });
    expect(agent.values()).toEqual({ ledger: "1", dash: "2" });
    expect(agent.statusOf("tools")).not.toHaveProperty("approval");
    await agent.sync("tools");
    expect(agent.values()).toEqual({ ledger: "1", dash: "2" });
    await agent.sync("ledger");
    expect(agent.statusOf("prod")?.inSync).toBe(true);
  });

  test("holds changed and new declarations until it is synced, also across a restart", async () => {
    const agent = await startSynced();
    await agent.push({
      ...DASH_MOVED,
      "tools/new.yaml": application("new"),
      "new/a.yaml": configMapText("new", "1"),
    });
    expect(agent.statusOf("tools")).toMatchObject({ inSync: false, approval: { changes: 2 } });
    expect(assess(agent.stackOf("tools").status).group).toBe("approval");
    await agent.restart({ "dash/a.yaml": configMapText("dash", "2") });
    await agent.clock.advance(10_000);
    expect(agent.values()).toEqual({ ledger: "1", dash: "2" });
    expect(await agent.sync("tools")).toContain("declarations of dash");
    expect(agent.values()).toEqual({ ledger: "1", dash: "next", new: "1" });
    expect(agent.statusOf("prod")?.inSync).toBe(true);
  });

  test("holds them while its commit is invalid", async () => {
    const agent = await startSynced();
    await agent.push({
      ...DASH_MOVED,
      "tools/bad.yaml": "{",
      "dash/a.yaml": configMapText("dash", "2"),
    });
    expect(agent.values()).toEqual({ ledger: "1", dash: "2" });
  });

  test("removes an Application only in a sync that prunes", async () => {
    const agent = await startSynced();
    await agent.push({ "tools/dash.yaml": null });
    await agent.sync("tools");
    expect(agent.values()).toEqual({ ledger: "1", dash: "1" });
    expect(agent.statusOf("dash")?.approval).toMatchObject({ stack: "tools", prune: true });
    await agent.sync("tools", true);
    expect(agent.values()).toEqual({ ledger: "1" });
    expect(agent.statusOf("prod")?.inSync).toBe(true);
  });

  test.each([
    ["unchanged", {}, "2", true],
    ["with a declaration that Argo CD has not applied", DASH_MOVED, "1", false],
  ])("is taken over %s", async (_, change, value, inSync) => {
    const manager = runFakeManager();
    const findKind = manager.cluster.findKind.bind(manager.cluster);
    manager.cluster.findKind = async (kind) =>
      findKind(kind.group === "argoproj.io" ? { ...kind, version: "v1alpha1" } : kind);
    const live = ["clusters/prod/tools.yaml", "tools/dash.yaml", "tools/ledger.yaml"] as const;
    for (const path of live) manager.cluster.put(JSON.parse(FILES[path]));
    for (const name of ["dash", "ledger"]) {
      const object = {
        apiVersion: "v1",
        kind: "ConfigMap",
        metadata: { name, namespace: "shop" },
        data: { x: "1" },
      };
      manager.cluster.put(applyObject(undefined, object, "argocd-controller"));
    }
    manager.cluster.put(argoController(1));
    const agent = await start(FILES, {}, manager);
    await agent.push({ ...change, "README.md": "" });
    expect(agent.statusOf("tools")?.otherAgent?.state).toBe("running");
    manager.cluster.put(argoController(0));
    await agent.clock.advance(20_000);
    await agent.push({ "dash/a.yaml": configMapText("dash", "2") });
    expect(agent.values()).toEqual({ ledger: "1", dash: value });
    expect(agent.statusOf("prod")?.inSync).toBe(inSync);
  });
});

test("Lockstep's own apply.manual covers Applications, and its sync approves them", async () => {
  const agent = await start(FILES, { apply: { manual: true } });
  expect(agent.values()).toEqual({});
  await agent.sync("prod");
  expect(agent.values()).toEqual({ ledger: "1", dash: "1" });
  await agent.push({ "dash/a.yaml": configMapText("dash", "2") });
  expect(agent.values()).toEqual({ ledger: "1", dash: "1" });
});

test("a manual Application keeps an orphan, and is out of sync, until a sync prunes", async () => {
  const agent = await startSynced({ "ledger/b.yaml": configMapText("old", "1") });
  await agent.push({ "ledger/b.yaml": null });
  await agent.sync("ledger");
  expect(agent.values()).toHaveProperty("old");
  expect(agent.statusOf("ledger")).toMatchObject({ inSync: false, approval: { prune: true } });
  expect(assess(agent.stackOf("ledger").status).group).toBe("approval");
  expect(await agent.sync("ledger", true)).not.toContain("--prune");
  expect(agent.values()).not.toHaveProperty("old");
  expect(agent.statusOf("ledger")?.inSync).toBe(true);
});

test("a manual Application that loses one of its sources deletes nothing by itself", async () => {
  const { "ledger/a.yaml": ledger, "dash/a.yaml": dash } = FILES;
  const agent = await start({
    ...declareWith("ledger", "dash"),
    "ledger/a.yaml": ledger,
    "dash/a.yaml": dash,
  });
  for (const { name } of agent.manager.stacks.slice(1)) await agent.sync(name);
  await agent.push(declareWith("ledger"));
  await agent.clock.advance(60_000);
  expect(agent.values()).toEqual({ ledger: "1", dash: "1" });
});

test("a manual Application of the top-level folder keeps its orphans", async () => {
  const source = { ...REPOSITORY, path: "clusters/prod" };
  const agent = await start({
    "clusters/prod/root.yaml": application("root", { ...MANUAL, source }),
    "clusters/prod/a.yaml": configMapText("old", "1"),
    "clusters/prod/b.yaml": configMapText("kept", "1"),
  });
  await agent.push({ "clusters/prod/a.yaml": null });
  expect(agent.values()).toEqual({ old: "1", kept: "1" });
});

test("the sync window of an Application holds its declarations, and not the Applications below", async () => {
  const open = { sourceRepos: ["*"], destinations: [{ server: "*", name: "*", namespace: "*" }] };
  const syncWindows = [
    { kind: "deny", schedule: "* * * * *", duration: "1h", applications: ["tools"] },
  ];
  const agent = await start({ ...FILES, "clusters/prod/tools.yaml": application("tools") });
  await agent.push({
    "clusters/prod/project.yaml": argoObject("AppProject", "default", { ...open, syncWindows }),
  });
  await agent.push({ ...DASH_MOVED, "dash/a.yaml": configMapText("dash", "2") });
  expect(agent.values()).toEqual({ dash: "2" });
  await agent.push({ "clusters/prod/project.yaml": argoObject("AppProject", "default", open) });
  expect(agent.values()).toEqual({ dash: "next" });
});

test("a suspended Kustomization holds its objects and declarations, and not the Kustomizations below", async () => {
  const agent = await runParent(
    {
      "clusters/prod/apps.yaml": declare("apps"),
      "apps/web.yaml": declare("web"),
      "apps/own.yaml": configMapText("own", "1"),
      "web/a.yaml": configMapText("web", "1"),
      "next/a.yaml": configMapText("web", "next"),
    },
    { children: { from: ["flux"] } },
  );
  function valueOf(name: string): unknown {
    return agent.cluster.objects.get(keyFrom(`ConfigMap/shop/${name}`))?.["data"];
  }
  await agent.push({
    "clusters/prod/apps.yaml": declare("apps", { suspend: true }),
    "apps/web.yaml": declare("web", { path: "./next" }),
    "apps/own.yaml": configMapText("own", "2"),
  });
  await agent.restart({ "web/a.yaml": configMapText("web", "2") });
  await agent.clock.advance(10_000);
  expect(valueOf("own")).toEqual({ x: "1" });
  expect(valueOf("web")).toEqual({ x: "2" });
  await agent.push({ "clusters/prod/apps.yaml": declare("apps") });
  expect(valueOf("web")).toEqual({ x: "next" });
});

import { describe, expect, test, vi } from "vitest";
import { RenderError } from "../../../../src/core/manifests/render/error.ts";
import type { Renderer } from "../../../../src/ports/renderer.ts";
import { application, runArgoParent } from "../../../support/agent/argocd-parent.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { liveValue, requestRollback } from "../../../support/agent/pins.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";

const TYPO = "apiVersion: v1\nkind: ConfigMap\ndata: [";

function app(name: string, value: string) {
  return { [`apps/${name}/a.yaml`]: configMapText("a", value) };
}

function own(value: string) {
  return { "clusters/prod/own.yaml": configMapText("own", value) };
}

function withVariable(name: string, X: string): string {
  const spec = { source: { path: name }, substitute: { vars: { X } } };
  return stackDocument(name, spec);
}

describe.each(["push", "restart"] as const)(
  "after a %s with a typo in a parent's manifest",
  (step) => {
    test("children follow Git and new ones are installed, but its objects stay", async () => {
      const agent = await runParent({ ...own("1"), ...app("a", "1") });
      await agent.push({ "clusters/prod/typo.yaml": TYPO, ...own("2") });
      await agent[step]({ ...app("a", "fix"), ...app("new", "1") });
      const values = ["shop/own", "a/a", "new/a"].map((id) => liveValue(agent.cluster, id));
      expect(values).toEqual(["1", "fix", "1"]);
      expect(agent.statusOf("a")?.inSync).toBe(true);
      expect(agent.statusOf("prod")).toMatchObject({ inSync: false, problems: [{}] });
    });

    test("no child is removed until it is repaired", async () => {
      const agent = await runParent({ ...app("a", "1"), ...app("b", "1") });
      await agent[step]({ "clusters/prod/typo.yaml": TYPO, "apps/a/a.yaml": null });
      expect(agent.deletes()).toEqual([]);
      expect(agent.statusOf("a")?.problems[0]?.expected).toContain("no invalid file");
      await agent.push({ "clusters/prod/typo.yaml": null });
      expect(agent.has("ConfigMap/a/a")).toBe(false);
    });

    test("a new folder that the unreadable file names gets no default settings", async () => {
      const agent = await runParent(app("a", "1"));
      await agent[step]({ "clusters/prod/typo.yaml": `${TYPO}\npath: apps/db`, ...app("db", "1") });
      expect(agent.configOf("db")).toBeUndefined();
    });

    test("the same holds for a file that is too long to scan", async () => {
      const agent = await runParent(app("a", "1"));
      await agent.push({
        "clusters/prod/typo.yaml": `# ${"x".repeat(2 ** 20)}\n${TYPO}\npath: apps/db`,
      });
      await agent[step]({ ...app("a", "fix"), ...app("db", "1"), ...app("d", "1") });
      // A worker parses the file, in real time.
      await vi.waitFor(async () => {
        await agent.clock.advance(1_000);
        expect(agent.statusOf("prod")?.problems[0]?.where).toMatch(/typo\.yaml:\d+:/);
        expect(liveValue(agent.cluster, "a/a")).toBe("fix");
        expect(liveValue(agent.cluster, "d/a")).toBe("1");
      }, 20_000);
      expect(agent.configOf("db")).toBeUndefined();
    });
  },
);

describe("an app of apps with an unreadable file", () => {
  const FILES = {
    "clusters/prod/web.yaml": application("web"),
    "web/a.yaml": configMapText("web", "1"),
  };

  test("installs a sound Application, and a running one releases", async () => {
    const agent = await runArgoParent(FILES);
    await agent.push({ "clusters/prod/broken.yaml": "kind: Application\nspec: [" });
    await agent.push({
      "clusters/prod/new.yaml": application("new"),
      "new/a.yaml": configMapText("new", "1"),
      "web/a.yaml": configMapText("web", "2"),
    });
    expect(agent.values()).toEqual({ new: "1", web: "2" });
  });

  test("keeps the last valid form of the Application in it, also after a restart", async () => {
    const agent = await runArgoParent(FILES);
    await agent.push({ "clusters/prod/web.yaml": "kind: Application\nspec: [" });
    await agent.restart({ "web/a.yaml": configMapText("web", "2") });
    expect(agent.values()).toEqual({ web: "2" });
  });
});

test("a restart never returns a child to a declaration that it has left behind an invalid parent", async () => {
  const agent = await runParent({
    "clusters/prod/db.yaml": withVariable("db", "old"),
    "db/a.yaml": configMapText("a", "${X}"),
  });
  await agent.push({
    "clusters/prod/typo.yaml": TYPO,
    "clusters/prod/db.yaml": withVariable("db", "new"),
  });
  expect(liveValue(agent.cluster, "shop/a")).toBe("new");
  await agent.restart({ "clusters/prod/db.yaml": TYPO });
  await agent.restart();
  expect(liveValue(agent.cluster, "shop/a")).toBe("new");
});

test("if the parent's render fails as a whole, its children keep their declarations and follow Git", async () => {
  const kustomize: Renderer = {
    markers: ["kustomization.yaml"],
    async prepare({ path }, { commit, source }) {
      const more = await source.findFile(commit, "clusters/prod/k/more.yaml");
      async function run() {
        if (more) throw new RenderError({ where: path, what: "fails", expected: "" });
        return [{ path, text: withVariable("db", "kept"), isBuilt: true }];
      }
      return { key: commit, accessedPaths: new Set(), run };
    },
  };
  const manager = runFakeManager();
  manager.hooks.renderers = [kustomize, ...PLAIN_RENDERERS];
  const files = {
    "clusters/prod/k/kustomization.yaml": "",
    "db/a.yaml": configMapText("a", "${X}"),
  };
  const agent = await runParent(files, {}, manager);
  await agent.restart({
    "clusters/prod/k/more.yaml": "",
    "db/a.yaml": configMapText("a", "${X} 2"),
  });
  expect(agent.statusOf("prod")?.problems).toHaveLength(1);
  expect(liveValue(agent.cluster, "shop/a")).toBe("kept 2");
});

test("a typo in one document of a file stops only that declaration", async () => {
  const sound = `apiVersion: lockstep.dev/v1\nkind: Stack\nmetadata: { name: db }\nspec: { source: { path: db } }\n`;
  const agent = await runParent({
    "clusters/prod/all.yaml": sound,
    "db/a.yaml": configMapText("a", "1"),
  });
  await agent.push({
    "clusters/prod/all.yaml": `${sound}---\napiVersion: lockstep.dev/v1\nkind: Stack\nspec: [`,
    "db/a.yaml": configMapText("a", "2"),
  });
  expect(liveValue(agent.cluster, "shop/a")).toBe("2");
});

test("a removal that is confirmed at an invalid commit goes ahead after the repair", async () => {
  const names = Array.from({ length: 11 }, (_, index) => `apps/a/x${"abcdefghijk"[index]}.yaml`);
  const files = names.map((path) => [path, configMapText(path.slice(7, 9), "1")]);
  const agent = await runParent({ ...Object.fromEntries(files), ...app("b", "1") });
  const removal = Object.fromEntries(names.map((path) => [path, null]));
  const message = "Remove a\n\nLockstep-Confirm-Prune: a";
  await agent.push({ ...removal, "clusters/prod/typo.yaml": TYPO }, message);
  await agent.push({ "clusters/prod/typo.yaml": null });
  expect(agent.has("ConfigMap/a/xa")).toBe(false);
});

test("a child can be approved at the newest commit while its parent is invalid", async () => {
  const db = stackDocument("db", { source: { path: "db" }, apply: { manual: true } });
  const agent = await runParent({
    "clusters/prod/db.yaml": db,
    "db/a.yaml": configMapText("a", "1"),
  });
  const requestedSync = await agent.push({ "clusters/prod/typo.yaml": TYPO });
  await agent.editState("db", { requestedSync });
  expect(liveValue(agent.cluster, "shop/a")).toBe("1");
});

function dbPruning(isPruned: boolean, X = "1") {
  const spec = {
    source: { path: "db" },
    prune: { enabled: isPruned },
    substitute: { vars: { X } },
  };
  return { "clusters/prod/db.yaml": stackDocument("db", spec) };
}

function webPruning(prune: boolean) {
  return {
    "clusters/prod/web.yaml": application("web", { syncPolicy: { automated: { prune } } }),
  };
}

describe("in a closed window", () => {
  /** Denies rollouts from 00:18 to 00:23. The fake clock starts at 00:16:40. */
  const FREEZE = { kind: "deny", schedule: "18 0 * * *", duration: "5m", allowOverride: true };
  const OVERRIDE = "Fix\n\nLockstep-Override-Window: db";

  async function runFrozen(isPruned: boolean, before = {}) {
    const files = { "db/a.yaml": configMapText("a", "${X}"), "db/b.yaml": configMapText("b", "1") };
    const agent = await runParent({ ...dbPruning(isPruned), ...files }, { windows: [FREEZE] });
    await agent.push(before);
    await agent.clock.advance(18.5 * 60_000 - agent.clock.now());
    return {
      ...agent,
      openWindow: async () => agent.clock.advance(23.2 * 60_000 - agent.clock.now()),
    };
  }

  test.each(["push", "restart"] as const)(
    "pruning that a %s turns on waits for the window",
    async (step) => {
      const agent = await runFrozen(false, { "db/b.yaml": null });
      await agent[step]({ "clusters/prod/typo.yaml": TYPO, ...dbPruning(true) });
      await agent.clock.advance(30_000);
      expect(agent.configOf("db")?.prune.isEnabled).toBe(false);
      expect(agent.statusOf("db")?.problems[0]?.what).toContain("window");
      await agent.openWindow();
      expect(agent.configOf("db")?.prune.isEnabled).toBe(true);
      expect(agent.statusOf("db")?.problems).toEqual([]);
    },
  );

  test("pruning waits too while the parent is rolled back", async () => {
    const agent = await runFrozen(false, { ...own("1"), "db/b.yaml": null });
    requestRollback(agent.cluster, "prod", agent.clock.now());
    await agent.clock.advance(10_000);
    await agent.push(dbPruning(true));
    expect(agent.configOf("db")?.prune.isEnabled).toBe(false);
  });

  test("a child whose settings wait does not roll out the commit under its old ones", async () => {
    const agent = await runFrozen(true);
    const files = { ...dbPruning(false), "db/b.yaml": configMapText("b", "2") };
    await agent.push({ "clusters/prod/typo.yaml": TYPO, ...files }, OVERRIDE);
    expect(liveValue(agent.cluster, "shop/b")).toBe("1");
    await agent.openWindow();
    expect(liveValue(agent.cluster, "shop/b")).toBe("2");
  });

  test("an Application's automatic pruning waits for the window", async () => {
    const files = { ...webPruning(false), "web/a.yaml": configMapText("web", "1") };
    const agent = await runArgoParent(files, { windows: [FREEZE] });
    await agent.clock.advance(18.5 * 60_000 - agent.clock.now());
    await agent.push({ "clusters/prod/typo.yaml": TYPO, ...webPruning(true) });
    expect(agent.configOf("web")?.prune.isEnabled).toBe(false);
    await agent.clock.advance(5 * 60_000);
    expect(agent.configOf("web")?.prune.isEnabled).toBe(true);
  });

  test("a child whose settings wait still restores a deleted object", async () => {
    const agent = await runFrozen(false);
    await agent.push({ "clusters/prod/typo.yaml": TYPO, ...dbPruning(true) });
    agent.cluster.remove("ConfigMap/shop/a");
    await agent.clock.advance(10_000);
    expect(liveValue(agent.cluster, "shop/a")).toBe("1");
  });

  test("a trailer still ships a fix in a child's variables", async () => {
    const agent = await runFrozen(true);
    await agent.push({ "clusters/prod/typo.yaml": TYPO, ...dbPruning(true, "fix") }, OVERRIDE);
    expect(liveValue(agent.cluster, "shop/a")).toBe("fix");
  });
});

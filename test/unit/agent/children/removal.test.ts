import { describe, expect, test } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { labelOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import {
  CLAIM,
  CONFIRM_PRUNE_COMMIT_MESSAGE,
  child,
  live,
  PARENT,
  WITHOUT_DB,
} from "../../../support/agent/child-removal.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { codesOf } from "../../../support/plan/message-codes.ts";

const FOLDER_CHILD_FILES = { "apps/a/a.yaml": configMapText("a", "1") };

describe("a child that is no longer declared", () => {
  test("has its objects deleted, then its state ConfigMap, but not its namespace", async () => {
    const agent = await runParent({ ...FOLDER_CHILD_FILES, ...child("db") });
    await agent.push({ "apps/a/a.yaml": null });
    expect(agent.deletes()).toEqual(["ConfigMap/a/a", "ConfigMap/agents/lockstep-a"]);
    expect(agent.cluster.requests.filter((line) => line.startsWith("delete ")).at(-2)).toBe(
      "delete Secret/agents/lockstep-a.revisions",
    );
    expect([agent.has("Namespace/a"), agent.has("ConfigMap/agents/lockstep-a")]).toEqual([
      true,
      false,
    ]);
    expect(agent.statusOf("prod")).toMatchObject({ inSync: true, children: { total: 1 } });
  });

  test.each(["slow", "refused"])(
    "is removed although the list request that follows its prunes is %s",
    async (fault) => {
      const agent = await runParent({ ...FOLDER_CHILD_FILES, ...child("db") });
      let isFaulty = true;
      agent.cluster.onRequest = async (line) => {
        if (!isFaulty || line !== "list ConfigMap" || agent.has("ConfigMap/a/a")) return;
        if (fault === "refused") throw new ClusterError("unreachable", "down");
        await new Promise<void>((resolve) => void agent.clock.after(5_000, resolve));
      };
      await agent.push({ "apps/a/a.yaml": null });
      isFaulty = false;
      for (const runSchedule of agent.schedules) runSchedule();
      await agent.clock.advance(10_000);
      expect(agent.has("ConfigMap/agents/lockstep-a")).toBe(false);
      expect(agent.statusOf("prod")?.inSync).toBe(true);
    },
  );

  test("is found and removed after a restart", async () => {
    const agent = await runParent({ ...FOLDER_CHILD_FILES, ...child("db") });
    await agent.restart(WITHOUT_DB);
    expect(["ConfigMap/shop/db", "ConfigMap/agents/lockstep-db"].filter(agent.has)).toEqual([]);
    expect(agent.has("ConfigMap/a/a")).toBe(true);
  });

  test("keeps its parent out of sync until it is pruned, and syncs again if it is declared again", async () => {
    const agent = await runParent(child("db"));
    agent.cluster.onRequest = (line) => {
      if (line.startsWith("delete ")) throw new ClusterError("forbidden", "no");
    };
    await agent.push(WITHOUT_DB);
    expect(agent.statusOf("db")).toMatchObject({ removed: true, inSync: false });
    expect(agent.statusOf("prod")?.inSync).toBe(false);
    await agent.push({ ...child("db"), "db/a.yaml": configMapText("db", "2") });
    expect(live(agent, "ConfigMap/shop/db")["data"]).toEqual({ x: "2" });
    expect(agent.statusOf("db")?.removed).toBeUndefined();
    expect(agent.statusOf("prod")?.inSync).toBe(true);
  });

  test("is removed after its dependents and its own children", async () => {
    const agent = await runParent({
      ...child("db"),
      ...child("team", { ...PARENT, dependsOn: ["db"] }),
      ...child("web", {}, "team"),
    });
    await agent.push({ ...WITHOUT_DB, "clusters/prod/team.yaml": null });
    expect(agent.deletes()).toEqual(
      ["web", "team", "db"].flatMap((name) => [
        `ConfigMap/shop/${name}`,
        `ConfigMap/agents/lockstep-${name}`,
      ]),
    );
    expect(agent.statusOf("prod")).toMatchObject({ inSync: true, children: { total: 0 } });
  });

  test("stays while a declared stack depends on it", async () => {
    const agent = await runParent({ ...child("db"), ...child("web", { dependsOn: ["db"] }) });
    await agent.push(WITHOUT_DB);
    expect(codesOf(agent.statusOf("db")?.orphans[0]?.why)).toContain("DependentStack(web)");
    await agent.push(child("web"));
    expect(agent.has("ConfigMap/shop/db")).toBe(false);
  });

  test("stays while a stack depends on its removed parent, and is removed after that stack", async () => {
    const agent = await runParent({
      ...child("team", PARENT),
      ...child("db", { dependsOn: ["team"] }, "team"),
      ...child("web", { dependsOn: ["team"] }),
    });
    await agent.push({ "clusters/prod/team.yaml": null });
    expect(agent.deletes()).toEqual([]);
    await agent.push({ "clusters/prod/web.yaml": null });
    expect(agent.deletes().filter((id) => id.includes("/shop/"))).toEqual(
      ["web", "db", "team"].map((name) => `ConfigMap/shop/${name}`),
    );
  });

  test("is removed when its parent drops `children` in Git", async () => {
    const agent = await runParent({ ...child("team", PARENT), ...child("web", {}, "team") });
    await agent.push({ ...child("team"), "team/web.yaml": null });
    expect(agent.deletes()).toEqual(["ConfigMap/shop/web", "ConfigMap/agents/lockstep-web"]);
    expect(agent.statusOf("prod")?.inSync).toBe(true);
  });

  test("is removed even if it reads another repository", async () => {
    const agent = await runParent(
      {},
      { children: { from: ["lockstep"], allow: { repositories: ["https://git.example/team/*"] } } },
    );
    agent.repository("other").commit({ "a.yaml": configMapText("db", "1") });
    await agent.push(child("db", { source: { url: "https://git.example/team/other" } }));
    await agent.push(WITHOUT_DB);
    expect(agent.deletes()).toEqual(["ConfigMap/shop/db", "ConfigMap/agents/lockstep-db"]);
  });

  test.each([
    ["an annotation that disables pruning", {}, "{ lockstep.dev/prune: disabled }"],
    ["a mode annotation", {}, "{ lockstep.dev/mode: create-only }"],
    ["prune.enabled: false", { prune: { enabled: false } }, "{}"],
  ])("releases an object instead of deleting it, given %s", async (_, spec, annotations) => {
    const agent = await runParent({
      ...child("db", spec),
      "db/a.yaml": configMapText("db", "1", annotations),
    });
    await agent.restart({ ...WITHOUT_DB, "db/a.yaml": null });
    expect(live(agent, "ConfigMap/shop/db")["data"]).toEqual({ x: "1" });
    expect(labelOf(live(agent, "ConfigMap/shop/db"), "lockstep.dev/stack")).toBeUndefined();
    expect(agent.has("ConfigMap/agents/lockstep-db")).toBe(false);
  });

  test("deletes nothing while its parent is in observe mode", async () => {
    const agent = await runParent(child("db"));
    await agent.install({ prod: { ...agent.prod, mode: "observe" } });
    await agent.push(WITHOUT_DB);
    expect(
      agent.cluster.writes().filter((line) => !line.includes("apply ConfigMap/agents")),
    ).toEqual([]);
    await agent.install({ prod: agent.prod });
    expect(agent.has("ConfigMap/shop/db")).toBe(false);
  });

  test("deletes nothing while its parent is suspended", async () => {
    const agent = await runParent(child("db"));
    await agent.editState("prod", { suspendedSince: "2026-01-01T00:00:00Z" });
    await agent.push(WITHOUT_DB);
    expect(agent.deletes()).toEqual([]);
    await agent.editState("prod", { suspendedSince: "" });
    expect(agent.has("ConfigMap/shop/db")).toBe(false);
  });

  test("stays when `children` or the parent leaves the configuration", async () => {
    const agent = await runParent(FOLDER_CHILD_FILES);
    await agent.install({ prod: { source: agent.prod.source } });
    await agent.uninstall();
    expect(["ConfigMap/a/a", "ConfigMap/agents/lockstep-a"].every(agent.has)).toBe(true);
  });

  test("is not pruned with permissions that its parent has lost", async () => {
    const agent = await runParent(child("db", { allow: { namespaces: ["shop"] } }));
    await agent.uninstall();
    agent.commit(WITHOUT_DB);
    await agent.install({ prod: { ...agent.prod, allow: { namespaces: ["other"] } } });
    expect(agent.has("ConfigMap/shop/db")).toBe(true);
    expect(agent.statusOf("db")?.problems[0]?.what).toContain("adds shop");
  });
});

describe("an unreadable declaration", () => {
  const SYNTAX_ERROR = "apiVersion: lockstep.dev/v1\nkind: Stack\nmetadata: { name: db\n";

  test.each([
    ["a syntax error", SYNTAX_ERROR],
    ["a misspelled group", stackDocument("db", {}).replace("lockstep.dev", "lockstep.dv")],
    ["an invalid name", stackDocument("DB", {})],
    ["a file that is not a manifest", "{{ template"],
  ])("with %s does not count as removed, even after a restart", async (_, text) => {
    const agent = await runParent(child("db"));
    agent.cluster.unservedKinds.add("Stack.lockstep.dv");
    await agent.push({ "clusters/prod/db.yaml": text });
    expect(agent.statusOf("prod")?.inSync).toBe(false);
    await agent.restart();
    expect(["ConfigMap/shop/db", "ConfigMap/agents/lockstep-db"].every(agent.has)).toBe(true);
    expect(agent.statusOf("prod")?.inSync).toBe(false);
  });

  test("does not hold its siblings, and is reported on the parent", async () => {
    const agent = await runParent(FOLDER_CHILD_FILES);
    await agent.push({
      "clusters/prod/db.yaml": `${SYNTAX_ERROR}spec: { dependsOn: [a] }`,
      "apps/a/a.yaml": configMapText("a", "2"),
    });
    expect(live(agent, "ConfigMap/a/a")["data"]).toEqual({ x: "2" });
    expect(agent.statusOf("prod")?.children?.rejected[0]?.where).toContain("clusters/prod/db.yaml");
  });

  const BROKEN_DECLARATIONS = [
    ["a syntax error", { "clusters/prod/x.yaml": SYNTAX_ERROR.replace("db", "x") }],
    ["an invalid name", { "apps/_x/x.yaml": configMapText("x", "1") }],
    ["a name in use", { "clusters/prod/x.yaml": stackDocument("prod", {}) }],
  ] as const;

  test.each(BROKEN_DECLARATIONS)(
    "with %s does not hold the removal of another child",
    async (_, files) => {
      const agent = await runParent({ "apps/web/w.yaml": configMapText("web", "1") });
      await agent.push({ ...files, "apps/web/w.yaml": null });
      expect(agent.deletes()).toEqual(["ConfigMap/web/web", "ConfigMap/agents/lockstep-web"]);
    },
  );

  test.each([
    [
      "that is cut off and names another stack",
      { "clusters/prod/db.yaml": SYNTAX_ERROR.replace("db", "x") },
    ],
    ["in a new file", { ...WITHOUT_DB, "clusters/prod/x.yaml": SYNTAX_ERROR }],
  ])("%s does not make the child count as removed", async (_, changes) => {
    const agent = await runParent(child("db"));
    await agent.push(changes);
    expect(agent.configOf("db")?.parent).toMatchObject({ invalid: { hasLastGood: true } });
  });

  test("that mentions a folder's name does not change the namespace of that folder's validly declared child", async () => {
    const agent = await runParent({
      "clusters/prod/db.yaml": stackDocument("db", { source: { path: "apps/db" } }),
      "apps/db/a.yaml": configMapText("db", "1"),
    });
    await agent.push({ "clusters/prod/x.yaml": SYNTAX_ERROR });
    expect(agent.configOf("db")?.namespace).toBe("db");
  });

  describe.each(["apps/files", "clusters/prod/files"])("with its files in %s", (path) => {
    test.each(["source", "path", "spec"])(
      "does not let another stack apply those files if %s is misspelled",
      async (key) => {
        const document = stackDocument("db", {
          namespace: "x",
          createNamespace: true,
          source: { path },
        });
        const agent = await runParent({
          "clusters/prod/db.yaml": document,
          [`${path}/a.yaml`]: configMapText("db", "1"),
        });
        await agent.push({ "clusters/prod/db.yaml": document.replace(`"${key}"`, `"${key}z"`) });
        await agent.restart();
        const ids = ["x", "files", "shop"].map((namespace) => `ConfigMap/${namespace}/db`);
        expect(ids.filter(agent.has)).toEqual(["ConfigMap/x/db"]);
      },
    );
  });

  describe.each(["db", "other"])(
    "of stack %s, whose files are in a folder that children.folders matches,",
    (name) => {
      const DOCUMENT = stackDocument(name, { namespace: "shop", source: { path: "apps/db" } });

      test.each([
        ["a similar group", DOCUMENT.replace("lockstep.dev", "lockstep.io")],
        ["another group", DOCUMENT.replace("lockstep.dev", "example.com")],
        ["a template", "{{ template"],
      ])("with %s does not make the folder a child with default settings", async (_, text) => {
        const agent = await runParent({
          "clusters/prod/db.yaml": DOCUMENT,
          "apps/db/a.yaml": configMapText("db", "1"),
        });
        agent.cluster.unservedKinds.add("Stack.lockstep.io").add("Stack.example.com");
        await agent.push({ "clusters/prod/db.yaml": text });
        await agent.restart();
        expect(["ConfigMap/shop/db", "ConfigMap/db/db"].map(agent.has)).toEqual([true, false]);
        expect(agent.statusOf(name)?.problems).not.toEqual([]);
      });
    },
  );

  test.each(["lockstep.io/v1", "lokstep.dev/v1", "v1"])(
    "with the apiVersion %s is an invalid child, even if it is new",
    async (apiVersion) => {
      const document = stackDocument("db", { source: { path: "apps/db" } });
      const agent = await runParent({
        "clusters/prod/db.yaml": document.replace("lockstep.dev/v1", apiVersion),
        "apps/db/a.yaml": configMapText("db", "1"),
      });
      expect(agent.has("ConfigMap/db/db")).toBe(false);
      expect(agent.statusOf("db")?.problems[0]?.what).toBe(`${apiVersion} has no kind Stack`);
    },
  );

  test.each([["apps/db"], ["clusters/prod/files"]])(
    "does not let its files in %s be applied with other settings",
    async (path) => {
      const agent = await runParent({
        "clusters/prod/db.yaml": stackDocument("db", {
          namespace: "x",
          createNamespace: true,
          source: { path },
        }),
        [`${path}/a.yaml`]: configMapText("db", "1"),
      });
      await agent.push({
        "clusters/prod/db.yaml": `${SYNTAX_ERROR}spec: { source: { path: ${path} } }`,
      });
      const ids = ["x", "db", "shop"].map((namespace) => `ConfigMap/${namespace}/db`);
      expect(ids.filter(agent.has)).toEqual(["ConfigMap/x/db"]);
    },
  );
});

describe("the prune limit of a parent", () => {
  const paths = Array.from({ length: 4 }, (_, index) => `apps/a${index}/a.yaml`);
  const LIMIT = { prune: { limit: { objects: 3 } } };

  function appFiles(text: string | null, count = paths.length) {
    return Object.fromEntries(paths.slice(0, count).map((path) => [path, text]));
  }

  test("allows the removal of children up to the limit", async () => {
    const agent = await runParent(appFiles(configMapText("a", "1")), LIMIT);
    await agent.push(appFiles(null, 3));
    expect(agent.statusOf("prod")).toMatchObject({ inSync: true, children: { total: 1 } });
  });

  test.each([
    ["removed children", null],
    ["declared children", configMapText("b", "1")],
  ])(
    "counts the orphans of all %s together, even if one child is slow to start or plan",
    async (_, text) => {
      const agent = await runParent(appFiles(configMapText("a", "1")), LIMIT);
      async function delay(name: string): Promise<void> {
        if (name.includes("a3")) {
          await new Promise<void>((resolve) => void agent.clock.after(1_000, resolve));
        }
      }
      agent.hooks.onOpen = delay;
      agent.cluster.onRequest = async (line) =>
        line.startsWith("read ") ? delay(line) : undefined;
      await agent.push(appFiles(text));
      expect(agent.deletes()).toEqual([]);
      expect(codesOf(agent.statusOf("a0")?.orphans[0]?.why)).toMatch(
        /4 objects of \d.*all its children.*AddTrailer\(prod,/,
      );
      await agent.push({}, CONFIRM_PRUNE_COMMIT_MESSAGE);
      expect(agent.deletes().filter((id) => id.endsWith("/a"))).toHaveLength(4);
    },
  );

  test("is lifted for one child by a trailer with its name, and for all by a confirmation in the parent's state", async () => {
    const agent = await runParent(appFiles(configMapText("a", "1")), {
      prune: { limit: { objects: 1 } },
    });
    const commit = await agent.push(appFiles(null), "Remove them\n\nLockstep-Confirm-Prune: a1");
    expect(agent.deletes()).toEqual(["ConfigMap/a1/a", "ConfigMap/agents/lockstep-a1"]);
    await agent.editState("prod", { confirmedPrune: commit });
    expect(agent.statusOf("prod")).toMatchObject({ inSync: true, children: { total: 0 } });
  });

  test("always requires a confirmation to remove a child with data, as when its folder is renamed", async () => {
    const agent = await runParent({ ...FOLDER_CHILD_FILES, "apps/a/claim.yaml": CLAIM });
    await agent.push({
      "apps/a/a.yaml": null,
      "apps/a/claim.yaml": null,
      "apps/b/a.yaml": FOLDER_CHILD_FILES["apps/a/a.yaml"],
    });
    expect(agent.deletes()).toEqual([]);
    expect(codesOf(agent.statusOf("a")?.orphans[0]?.why)).toContain(
      "RemovedWithData(PersistentVolumeClaim/a/data, a)",
    );
    await agent.push({}, CONFIRM_PRUNE_COMMIT_MESSAGE);
    expect(agent.deletes()).toEqual(["ConfigMap/a/a", "ConfigMap/agents/lockstep-a"]);
  });
});

describe("a renamed child", () => {
  test("does not run a hook Job again", async () => {
    const metadata = {
      name: "migrate",
      annotations: { "helm.sh/hook": "pre-install,pre-upgrade" },
    };
    const job = { apiVersion: "batch/v1", kind: "Job", metadata, spec: { template: {} } };
    const agent = await runParent({ ...child("db"), "db/job.yaml": JSON.stringify(job) });
    const created = live(agent, "Job.batch/shop/migrate");
    const status = { succeeded: 1, conditions: [{ type: "Complete", status: "True" }] };
    const newMetadata = { ...objectAt(created, "metadata"), resourceVersion: "1000000" };
    agent.cluster.put({ ...created, metadata: newMetadata, status });
    await agent.clock.advance(10_000);
    await agent.push({ "clusters/prod/db.yaml": stackDocument("pg", { source: { path: "db" } }) });
    expect(agent.deletes()).toEqual(["ConfigMap/agents/lockstep-db"]);
    expect(uidOf(live(agent, "Job.batch/shop/migrate"))).toBe(uidOf(created));
    expect(agent.statusOf("prod")?.inSync).toBe(true);
  });

  const HOOK = configMapText("hook", "1", "{ helm.sh/hook: 'pre-install,pre-upgrade' }");
  const RENAME = { "clusters/prod/db.yaml": stackDocument("pg", { source: { path: "db" } }) };

  test.each(["push", "restart"] as const)("takes over all objects after a %s", async (step) => {
    const agent = await runParent(
      { ...child("db"), "db/claim.yaml": CLAIM, "db/hook.yaml": HOOK },
      { prune: { limit: { objects: 0 } } },
    );
    const ids = ["ConfigMap/shop/db", "ConfigMap/shop/hook", "PersistentVolumeClaim/shop/data"];
    const uids = ids.map((id) => uidOf(live(agent, id)));
    await agent[step](RENAME);
    expect(ids.map((id) => uidOf(live(agent, id)))).toEqual(uids);
    expect(ids.map((id) => labelOf(live(agent, id), "lockstep.dev/stack"))).toEqual([
      "pg",
      "pg",
      "pg",
    ]);
    expect(agent.has("ConfigMap/agents/lockstep-db")).toBe(false);
  });
});

async function declareChildWithNameOfFormerStack(settings: JsonObject = {}) {
  const agent = await runParent({});
  agent
    .repository("db")
    .commit({ "a.yaml": configMapText("db", "1"), "b.yaml": configMapText("b", "1") });
  await agent.install({ prod: agent.prod, db: {} });
  await agent.install({ prod: { ...agent.prod, ...settings } });
  await agent.push(child("db"));
  return agent;
}

describe("the name of a child", () => {
  test("is rejected if a formerly configured stack had it", async () => {
    const agent = await declareChildWithNameOfFormerStack();
    expect(agent.cluster.writes().filter((line) => !line.endsWith("lockstep-prod"))).toEqual([]);
    expect(agent.statusOf("prod")?.children?.rejected[0]?.what).toContain("the name db is in use");
  });

  test("may be that of a formerly configured stack if children.allow.stacks lists it", async () => {
    const agent = await declareChildWithNameOfFormerStack({
      children: { from: ["lockstep"], allow: { stacks: ["db"] } },
    });
    expect(agent.deletes()).toEqual(["ConfigMap/shop/b"]);
    expect(labelOf(live(agent, "ConfigMap/agents/lockstep-db"), "lockstep.dev/child-of")).toBe(
      "prod",
    );
  });

  test.each([
    ["ConfigMap", "lockstep-config"],
    ["Secret", "lockstep-config-inputs"],
  ])("is rejected if the child's state would overwrite the unrelated %s %s", async (kind, name) => {
    const agent = await runParent({});
    const object = {
      apiVersion: "v1",
      kind,
      metadata: { name, namespace: "agents", resourceVersion: "1" },
    };
    agent.cluster.put(object);
    await agent.push(child("config"));
    expect(agent.cluster.writes().filter((line) => line.includes("config"))).toEqual([]);
    expect(agent.statusOf("prod")?.inSync).toBe(false);
  });

  test("is taken over by a configured stack of that name, whose objects survive when the child's declaration is removed", async () => {
    const agent = await runParent(child("db"));
    agent.repository("db").commit({ "a.yaml": configMapText("db", "2") });
    await agent.install({ prod: agent.prod, db: {} });
    await agent.push(WITHOUT_DB);
    await agent.install({ prod: agent.prod });
    expect(live(agent, "ConfigMap/shop/db")["data"]).toEqual({ x: "2" });
  });

  test("stays with the recorded parent after a restart, although another parent declares it too", async () => {
    const agent = await runParent({ ...child("team", PARENT), ...child("db", {}, "team") });
    await agent.restart({
      "clusters/prod/db.yaml": stackDocument("db", { source: { path: "x" } }),
      "x/x.yaml": configMapText("x", "1"),
    });
    expect(agent.configOf("db")?.parent?.name).toBe("team");
    expect(["ConfigMap/shop/db", "ConfigMap/shop/x"].filter(agent.has)).toEqual([
      "ConfigMap/shop/db",
    ]);
  });

  test("moves to a parent with the same permissions, including a renamed one", async () => {
    const agent = await runParent({ ...child("team", PARENT), ...child("db") });
    await agent.push({ ...WITHOUT_DB, ...child("db", {}, "team") });
    await agent.push({
      "clusters/prod/team.yaml": stackDocument("crew", { ...PARENT, source: { path: "team" } }),
    });
    expect(agent.deletes()).toEqual(["ConfigMap/agents/lockstep-team"]);
    expect(agent.statusOf("db")).toMatchObject({ parent: "crew", inSync: true });
    expect(agent.statusOf("prod")?.inSync).toBe(true);
  });

  test("does not move to a parent with different permissions", async () => {
    const agent = await runParent({
      ...child("team", { ...PARENT, allow: { namespaces: ["shop"] } }),
      ...child("db"),
      "db/claim.yaml": CLAIM,
    });
    await agent.push({ ...WITHOUT_DB, ...child("db", {}, "team") });
    expect(agent.configOf("db")?.parent).toMatchObject({ name: "prod", isRemoved: true });
    expect(agent.statusOf("team")?.children?.rejected[0]?.what).toContain("a child of prod");
  });
});

import { describe, expect, test } from "vitest";
import { ClusterError, SourceError } from "../../../../src/core/model/base/errors.ts";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { describeStack } from "../../../../src/core/report/messages/overview.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { workload } from "../../../support/agent/workload-parent.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

// `runParent` runs the stack `prod`, which reads `clusters/prod`. It has a child stack for each
// Stack document there and for each folder in `apps`.
// The state ConfigMap of a stack is `agents/lockstep-<name>`.

type Agent = Awaited<ReturnType<typeof runParent>>;

function liveValue({ cluster }: Agent, id: string): string | undefined {
  return textAt(cluster.objects.get(keyFrom(`ConfigMap/${id}`)), "data", "x");
}

const FOLDER_CHILD_FILES = {
  "apps/a/a.yaml": configMapText("a", "1"),
  "apps/b/b.yaml": configMapText("b", "1"),
};

const DB_CHILD_FILES = {
  "clusters/prod/db.yaml": stackDocument("db", { source: { path: "db" } }),
  "db/db.yaml": configMapText("db", "1"),
};

describe("a parent stack", () => {
  test("runs a child for each folder and each Stack document, and manages none of those files itself", async () => {
    const agent = await runParent({
      ...FOLDER_CHILD_FILES,
      ...DB_CHILD_FILES,
      "apps/README.md": "",
      "apps/.git-hooks/x": "",
    });
    expect(["a/a", "b/b", "shop/db"].map((id) => liveValue(agent, id))).toEqual(["1", "1", "1"]);
    expect(agent.statusOf("prod")).toMatchObject({
      inSync: true,
      objects: [],
      children: { total: 3, inSync: 3 },
    });
    expect(agent.statusOf("db")).toMatchObject({ parent: "prod", revision: agent.firstCommit });
  });

  test("causes no pass and no request in a child that a commit does not touch", async () => {
    const agent = await runParent({ ...FOLDER_CHILD_FILES, ...DB_CHILD_FILES });
    const commit = await agent.push({ "apps/a/a.yaml": configMapText("a", "2") });
    expect(liveValue(agent, "a/a")).toBe("2");
    expect(new Set(agent.passes)).toEqual(new Set(["prod", "a"]));
    expect(agent.cluster.requests.filter((line) => /[/-](?:b|db)\b/.test(line))).toEqual([]);
    expect(agent.statusOf("prod")).toMatchObject({ inSync: true, revision: commit });
  });

  test("runs a scheduled pass only in itself and in the children that are not in sync", async () => {
    const observeModeDocument = stackDocument("db", { source: { path: "db" }, mode: "observe" });
    const agent = await runParent({
      ...FOLDER_CHILD_FILES,
      ...DB_CHILD_FILES,
      "clusters/prod/db.yaml": observeModeDocument,
    });
    for (const tick of agent.schedules) tick();
    await agent.clock.advance(1_000);
    expect(new Set(agent.passes)).toEqual(new Set(["prod", "db"]));
  });

  test("runs no scheduled pass in a child that only waits for its pods", async () => {
    const agent = await runParent({ "apps/web/web.yaml": workload("web", "1.0.0") });
    expect(agent.statusOf("web")?.objects.at(-1)?.phase).toBe("ApplyingChanges");
    for (const tick of agent.schedules) tick();
    await agent.clock.advance(1_000);
    expect(new Set(agent.passes)).toEqual(new Set(["prod"]));
  });

  test("reports its own last fetch and pass times as those of an idle child", async () => {
    const agent = await runParent(FOLDER_CHILD_FILES);
    const beforeMs = agent.clock.now();
    await agent.push({ "apps/a/a.yaml": configMapText("a", "2") });
    const health = agent.manager.health.find(({ name }) => name === "b");
    expect(health?.fetchedAtMs).toBeGreaterThanOrEqual(beforeMs);
    expect(health?.passEndedAtMs).toBeGreaterThanOrEqual(beforeMs);
  });

  test("is the only stack whose fetch fails if it starts during an outage", async () => {
    const agent = await runParent(FOLDER_CHILD_FILES);
    agent.repository("prod").onRequest = (line) => {
      // "tip" is the request for the newest commit of the branch.
      if (line === "tip") throw new SourceError("unreachable", "down");
    };
    await agent.restart();
    const { health } = agent.manager;
    expect(health.map(({ isFetchFailing }) => isFetchFailing)).toEqual([true, false, false]);
  });

  test("leaves the files of its children out of its own folder", async () => {
    const agent = await runParent(
      {
        "clusters/prod/own.yaml": configMapText("own", "1"),
        "clusters/prod/apps/a/a.yaml": configMapText("a", "1"),
        "clusters/prod/db.yaml": stackDocument("db", { source: { path: "clusters/prod/db" } }),
        "clusters/prod/db/db.yaml": configMapText("db", "1"),
      },
      { children: { folders: ["apps/*"], from: ["lockstep"] } },
    );
    expect(agent.statusOf("prod")?.objects.map(({ id }) => id)).toEqual(["ConfigMap/shop/own"]);
    expect(agent.statusOf("prod")).toMatchObject({ inSync: true, children: { total: 2 } });
  });

  test("forwards a commit to a grandchild, and runs no pass in the grandchild's parent for an unrelated commit", async () => {
    const agent = await runParent({
      ...FOLDER_CHILD_FILES,
      "clusters/prod/team.yaml": stackDocument("team", {
        source: { path: "team" },
        children: { from: ["lockstep"] },
      }),
      "team/db.yaml": DB_CHILD_FILES["clusters/prod/db.yaml"],
      "db/db.yaml": DB_CHILD_FILES["db/db.yaml"],
    });
    await agent.push({ "apps/a/a.yaml": configMapText("a", "2") });
    expect(agent.passes).not.toContain("team");
    await agent.push({ "db/db.yaml": configMapText("db", "2") });
    expect(liveValue(agent, "shop/db")).toBe("2");
    expect(agent.statusOf("prod")?.inSync).toBe(true);
  });

  test("never applies a child's new commit with the declaration from an earlier commit", async () => {
    const agent = await runParent(DB_CHILD_FILES);
    await agent.push({
      "clusters/prod/db.yaml": stackDocument("db", { source: { path: "db" }, mode: "observe" }),
      "db/db.yaml": configMapText("db", "2"),
    });
    expect(liveValue(agent, "shop/db")).toBe("1");
    expect(agent.statusOf("prod")).toMatchObject({
      inSync: false,
      children: { notInSync: [{ name: "db", isProgressing: false }] },
    });
  });

  test("in observe mode lets none of its descendants write", async () => {
    const agent = await runParent(
      {
        ...FOLDER_CHILD_FILES,
        ...DB_CHILD_FILES,
        "clusters/prod/db.yaml": stackDocument("db", { source: { path: "db" }, mode: "enforce" }),
      },
      { mode: "observe", modes: [{ kind: "ConfigMap", mode: "enforce" }] },
    );
    expect([...agent.cluster.objects.keys()].filter((key) => !key.includes("/agents/"))).toEqual(
      [],
    );
    expect(agent.statusOf("prod")?.children).toMatchObject({ total: 3, inSync: 0 });
  });

  // Columns: the parent's mode, the object's mode annotation, its live value after each of two
  // commits. Under a parent in enforce mode, the child is in observe mode.
  test.each([
    ["observe", "enforce", [undefined, undefined]],
    ["observe", "create-only", [undefined, undefined]],
    ["create-only", "enforce", ["1", "1"]],
    ["enforce", "enforce", ["1", "2"]],
  ])(
    "in mode %s limits the effect of the mode annotation %s on a child's object",
    async (mode, annotatedMode, values) => {
      const annotations = `{ lockstep.dev/mode: ${annotatedMode} }`;
      const spec = { source: { path: "db" }, ...(mode === "enforce" && { mode: "observe" }) };
      const agent = await runParent(
        {
          "clusters/prod/db.yaml": stackDocument("db", spec),
          "db/db.yaml": configMapText("db", "1", annotations),
        },
        { mode },
      );
      const valueAfterFirstCommit = liveValue(agent, "shop/db");
      await agent.push({ "db/db.yaml": configMapText("db", "2", annotations) });
      expect([valueAfterFirstCommit, liveValue(agent, "shop/db")]).toEqual(values);
    },
  );

  test("is out of sync during a child's slow revert", async () => {
    const agent = await runParent(DB_CHILD_FILES);
    agent.cluster.onRequest = async (line) => {
      if (!line.includes("shop/db")) return;
      await new Promise<void>((resolve) => void agent.clock.after(20_000, resolve));
    };
    agent.cluster.remove("ConfigMap/shop/db");
    await agent.clock.advance(2_000);
    const inSync = ["db", "prod"].map((name) => agent.statusOf(name)?.inSync);
    await agent.clock.advance(100_000);
    expect(inSync).toEqual([false, false]);
  });

  test("is in sync again after a child has restarted with nothing to apply", async () => {
    const agent = await runParent(DB_CHILD_FILES);
    agent.hooks.onOpen = async () =>
      new Promise<void>((resolve) => void agent.clock.after(5_000, resolve));
    const spec = { source: { path: "db" }, gates: { progressDeadline: "7m" } };
    await agent.push({ "clusters/prod/db.yaml": stackDocument("db", spec) });
    expect(agent.statusOf("prod")?.inSync).toBe(true);
  });

  test("does not report a child as progressing if the child cannot start", async () => {
    const agent = await runParent({});
    agent.hooks.onOpen = async () => {
      await new Promise<void>((resolve) => void agent.clock.after(3_000, resolve));
      throw new SourceError("unreachable", "no token");
    };
    await agent.push(DB_CHILD_FILES);
    const { children } = agent.statusOf("prod") ?? {};
    await agent.clock.advance(5_000);
    expect(children?.notInSync).toEqual([{ name: "db", isProgressing: false }]);
  });

  // Columns: title, the document's spec, the `namespace/name` at which the ConfigMap ends up.
  test.each([
    ["keeps the folder's namespace", { dependsOn: ["b"] }, "a/a"],
    ["may set another namespace", { namespace: "x", createNamespace: true }, "x/a"],
  ])("lets a Stack document configure a folder's child; the document %s", async (_, spec, id) => {
    const agent = await runParent(FOLDER_CHILD_FILES);
    await agent.push({
      "clusters/prod/a.yaml": stackDocument("a", { source: { path: "apps/a" }, ...spec }),
    });
    expect(["a/a", "x/a", "shop/a"].filter((each) => liveValue(agent, each))).toEqual([id]);
    expect(agent.statusOf("prod")).toMatchObject({ inSync: true, children: { total: 2 } });
  });

  test("does not create a namespace that a folder's Stack document names", async () => {
    const document = stackDocument("a", { source: { path: "apps/a" }, namespace: "x" });
    const agent = await runParent({ ...FOLDER_CHILD_FILES, "clusters/prod/a.yaml": document });
    expect([agent.has("Namespace/b"), agent.has("Namespace/x")]).toEqual([true, false]);
  });
});

describe("a child with an invalid declaration", () => {
  const MISSPELLED_DECLARATION = {
    "clusters/prod/db.yaml": stackDocument("db", { sorce: { path: "db" } }),
  };

  test("applies no new commit but still reverts drift, while its siblings proceed", async () => {
    const agent = await runParent({ ...FOLDER_CHILD_FILES, ...DB_CHILD_FILES });
    await agent.push({
      ...MISSPELLED_DECLARATION,
      "db/db.yaml": configMapText("db", "2"),
      "apps/a/a.yaml": configMapText("a", "2"),
    });
    agent.cluster.remove("ConfigMap/shop/db");
    await agent.clock.advance(10_000);
    expect([liveValue(agent, "a/a"), liveValue(agent, "shop/db")]).toEqual(["2", "1"]);
    expect(agent.statusOf("db")?.problems).toMatchObject([
      { where: "clusters/prod/db.yaml:1:1", expected: 'did you mean "source"?' },
    ]);
    expect(agent.statusOf("prod")?.inSync).toBe(false);
  });

  test("applies nothing if it never had a valid declaration", async () => {
    const agent = await runParent({ ...DB_CHILD_FILES, ...MISSPELLED_DECLARATION });
    expect(agent.statusOf("db")).toMatchObject({ inSync: false, objects: [] });
    await agent.push(DB_CHILD_FILES);
    expect(agent.statusOf("prod")?.inSync).toBe(true);
  });
});

function withDependencies(dbDependsOn: readonly string[], webDependsOn: readonly string[]) {
  return {
    ...DB_CHILD_FILES,
    "clusters/prod/own.yaml": configMapText("own", "1"),
    "clusters/prod/db.yaml": stackDocument("db", {
      source: { path: "db" },
      dependsOn: dbDependsOn,
    }),
    "clusters/prod/web.yaml": stackDocument("web", {
      source: { path: "web" },
      dependsOn: webDependsOn,
    }),
    "web/web.yaml": configMapText("web", "1"),
  };
}

test("a write that fails with an expired token is retried within seconds, and fails no rollout", async () => {
  const agent = await runParent(withDependencies([], []));
  agent.cluster.onRequest = (line) => {
    if (line === "apply ConfigMap/shop/db") throw new ClusterError("unauthorized", "expired");
  };
  await agent.push({ "db/db.yaml": configMapText("db", "2") });
  expect(agent.statusOf("db")?.objects).toMatchObject([{ phase: "Pending" }]);
  expect(agent.stackOf("db")?.rollouts.records[0]?.outcome).not.toBe("failed");
  agent.cluster.onRequest = () => undefined;
  await agent.clock.advance(15_000);
  expect(liveValue(agent, "shop/db")).toBe("2");
});

describe("dependsOn of a child", () => {
  test("orders siblings; naming the parent waits for the parent's own objects, not for its children", async () => {
    const agent = await runParent(withDependencies(["web"], ["prod"]));
    expect(agent.statusOf("prod")?.inSync).toBe(true);
    await agent.push({
      "db/db.yaml": configMapText("db", "2"),
      "web/web.yaml": configMapText("web", "2"),
    });
    const writes = agent.cluster.writes().filter((line) => line.includes("/shop/"));
    expect(writes).toEqual(["apply ConfigMap/shop/web", "apply ConfigMap/shop/db"]);
  });

  test("does not wait for a sibling that a commit leaves alone", async () => {
    const agent = await runParent(withDependencies(["web"], []));
    await agent.push({ "db/db.yaml": configMapText("db", "2") });
    expect(liveValue(agent, "shop/db")).toBe("2");
  });

  test("names the entry that forms a cycle", async () => {
    const agent = await runParent(withDependencies(["prod", "web"], ["db"]));
    expect(agent.statusOf("db")?.objects[0]?.blockers).toMatchObject([
      { reason: "Cycle", to: expect.stringContaining("web") },
    ]);
  });

  // Columns: title, `dependsOn` of `db`, `dependsOn` of `web`, the reason why `db` is held.
  test.each([
    ["an unknown stack", ["cache"], [], "TargetNotFound"],
    ["a stack that depends on the child", ["web"], ["db"], "Cycle"],
    ["the child itself", ["db"], [], "Cycle"],
  ])("holds the child if it names %s", async (_, dbDependsOn, webDependsOn, reason) => {
    const agent = await runParent(withDependencies(dbDependsOn, webDependsOn));
    expect(liveValue(agent, "shop/db")).toBeUndefined();
    expect(agent.statusOf("db")?.objects[0]?.blockers).toMatchObject([{ reason }]);
    expect(agent.statusOf("prod")?.children?.progressing).toBe(0);
    const status = agent.statusOf("db");
    expect(status && describeStack({ status }).group).toBe("failing");
  });
});

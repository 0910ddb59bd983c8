import { expect, onTestFinished, test, vi } from "vitest";
import { ReleaseRenderer } from "../../../../src/agent/source/release-renderer.ts";
import { listCommitsOf } from "../../../../src/core/changes/authors.ts";
import { parseChangeLog } from "../../../../src/core/changes/log.ts";
import { shortCommit } from "../../../../src/core/model/base/text.ts";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { child } from "../../../support/agent/child-removal.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const TYPO = "kind: [";

/** The folders of the children lie within that of their parent. */
function map(stack: string, value: string, name = "x") {
  return { [`clusters/prod/apps/${stack}/${name}.yaml`]: configMapText(name, value) };
}

async function start(others = {}) {
  const files = { ...map("a", "1"), ...map("b", "1"), ...others };
  const children = { folders: ["/clusters/prod/apps/*"], from: ["lockstep"] };
  const agent = await runParent(files, { children });
  agent.repository("prod").hasParents = true;
  function readLog(stack: string) {
    const state = agent.cluster.objects.get(keyFrom(`ConfigMap/agents/lockstep-${stack}`));
    return parseChangeLog(textAt(state, "data", "changes"))?.changes ?? [];
  }
  /** The stored changes after the first, oldest first, as a commit with its objects. */
  function listChanges(stack: string) {
    const changes = readLog(stack).slice(0, -1).toReversed();
    return changes.map(({ commit, error, objects }) => [
      commit,
      error ? "invalid" : objects?.map(({ id }) => id),
    ]);
  }
  return { ...agent, readLog, listChanges };
}

test.each(["one by one", "together", "while the agent is down"])(
  "commits that are pushed %s each get their own entry, in the stacks that they change",
  async (way) => {
    const agent = await start();
    const commits = [];
    if (way === "while the agent is down") await agent.uninstall();
    for (const files of [
      map("a", "2"),
      { "clusters/prod/apps/a/README.md": "" },
      map("b", "2"),
      { "clusters/prod/apps/a/typo.yaml": TYPO },
      { "clusters/prod/apps/a/typo.yaml": null, ...map("a", "1", "z") },
      { "README.md": "" },
    ]) {
      commits.push(way === "one by one" ? await agent.push(files) : agent.commit(files));
    }
    if (way === "while the agent is down") await agent.restart();
    await agent.clock.advance(10_000);
    expect(agent.listChanges("a")).toEqual([
      [commits[0], ["ConfigMap/a/x"]],
      [commits[3], "invalid"],
      [commits[4], ["ConfigMap/a/z"]],
    ]);
    expect(agent.listChanges("b")).toEqual([[commits[2], ["ConfigMap/b/x"]]]);
    expect(agent.statusOf("prod")?.change?.commit).toBe(commits[4]);
    expect(agent.readLog("prod").filter(({ only }) => only !== "children")).toHaveLength(1);
  },
);

test("the commits around an invalid one are recorded once, and the status names the invalid one", async () => {
  const agent = await start();
  const first = agent.commit(map("a", "2"));
  const invalid = agent.commit({ "clusters/prod/apps/a/typo.yaml": TYPO });
  const later = await agent.push(map("a", "3"));
  expect(agent.statusOf("a")?.tipChange?.commit).toBe(invalid);
  const repair = await agent.push({ "clusters/prod/apps/a/typo.yaml": null });
  expect(agent.listChanges("a").map(([commit]) => commit)).toEqual([first, invalid, later, repair]);
});

test("a child's rejected declaration does not fail the later commits of its sibling", async () => {
  const agent = await runParent({
    ...child("a"),
    ...child("b"),
    "b/x.yaml": configMapText("x", "1"),
  });
  agent.repository("prod").hasParents = true;
  await agent.push(child("a", { mode: "misspelt" }));
  const commit = await agent.push({ "b/x.yaml": configMapText("x", "2") });
  await agent.clock.advance(10_000);
  expect(agent.stackOf("prod").rollouts.records[0]).toMatchObject({ commit, outcome: "succeeded" });
});

test("a rollout does not list a commit that a force-push has dropped", async () => {
  const agent = await start();
  await agent.editState("a", { suspendedSince: "2026-01-01T00:00:00Z" });
  const dropped = await agent.push(map("a", "2"));
  agent.repository("prod").loseCommit(dropped);
  const tip = await agent.push(map("a", "3"));
  await agent.editState("a", { suspendedSince: "" });
  const [record] = agent.stackOf("a").rollouts.records;
  expect(record?.change).toMatchObject({ commit: tip, after: dropped });
  expect(record?.change?.earlier).toBeUndefined();
});

test("a commit and its revert in one push are both recorded", async () => {
  const agent = await start();
  const commits = [agent.commit(map("a", "2")), await agent.push(map("a", "1"), "Revert")];
  expect(agent.listChanges("a")).toEqual(commits.map((each) => [each, ["ConfigMap/a/x"]]));
  const [revert, change] = agent.readLog("a").map(({ objects }) => objects?.[0]);
  expect(revert?.after).toBe(change?.before);
});

function declare(x: string, y: string) {
  return child("c", { substitute: { vars: { x, y } } });
}

test.each(["one by one", "together"])(
  "edits of a child's declaration that are pushed %s each get their own entry",
  async (way) => {
    const files = {
      "c/a.yaml": configMapText("x", "v${x}"),
      "c/w.yaml": configMapText("w", "v${y}"),
    };
    const agent = await start({ ...declare("1", "1"), ...files });
    const commits = [];
    for (const each of [
      declare("2", "1"),
      { "c/z.yaml": configMapText("z", "1") },
      child("c", { mode: "misspelt" }),
      declare("2", "2"),
    ]) {
      const { "c/a.yaml": _, ...changes } = each;
      commits.push(way === "one by one" ? await agent.push(changes) : agent.commit(changes));
    }
    await agent.clock.advance(10_000);
    expect(agent.listChanges("c")).toEqual([
      [commits[0], ["ConfigMap/shop/x"]],
      [commits[1], ["ConfigMap/shop/z"]],
      [commits[2], "invalid"],
      [commits[3], ["ConfigMap/shop/w"]],
    ]);
  },
);

test.each([
  ["a README in the same child", [{ "clusters/prod/apps/a/README.md": "" }]],
  ["a README in another child", [{ "clusters/prod/apps/b/README.md": "" }]],
  ["a change and its revert", [map("b", "2"), map("b", "1")]],
])("a parent's rollout does not name %s", async (_, idle) => {
  const agent = await start();
  function listNamed() {
    return listCommitsOf(agent.stackOf("prod").rollouts.records[0]).map(({ commit }) => commit);
  }
  const withThem = agent.commit(map("a", "2"));
  for (const each of idle) agent.commit(each);
  await agent.clock.advance(10_000);
  expect(listNamed()).toEqual([withThem]);
  expect(agent.statusOf("prod")?.change?.commit).toBe(withThem);
  const afterThem = await agent.push(map("a", "3"));
  expect(listNamed()).toEqual([afterThem]);
});

test("a file that is ignored, because it is no manifest, is no change", async () => {
  const agent = await start();
  await agent.push({ "clusters/prod/apps/a/notes.yaml": "a: [" });
  expect(agent.listChanges("a")).toEqual([]);
});

test("a push of 20 commits renders only the stack that they touch, and its parent once", async () => {
  const agent = await start();
  const renders = vi.spyOn(ReleaseRenderer.prototype, "checkOutToCompare");
  onTestFinished(() => renders.mockRestore());
  for (let index = 0; index < 20; index += 1) agent.commit(map("a", `v${index}`));
  await agent.clock.advance(10_000);
  // The tip's own render is not among these.
  expect(renders).toHaveBeenCalledTimes(19);
  expect(new Set(renders.mock.contexts).size).toBe(1);
  expect(agent.listChanges("a")).toHaveLength(20);
  expect(agent.statusOf("b")?.tip).toBe(agent.firstCommit);
});

test("beyond 20 commits of one push, the oldest are a range", async () => {
  const agent = await start();
  const commits = Array.from({ length: 23 }, (_, index) => agent.commit(map("a", `v${index}`)));
  await agent.clock.advance(10_000);
  expect(agent.listChanges("a").map(([commit]) => commit)).toEqual(commits.slice(3));
  expect(agent.readLog("a").at(-2)).toMatchObject({
    after: agent.firstCommit,
    others: [2, 1, 0].map((index) => ({ commit: commits[index] })),
  });
});

test("a state without a log gets one from its rollouts", async () => {
  const agent = await start();
  const first = await agent.push(map("a", "2"));
  await agent.uninstall();
  await agent.editState("a", { changes: "" }, 0);
  await agent.restart();
  const second = await agent.push(map("a", "1", "z"));
  expect(agent.listChanges("a")).toEqual([
    [first, undefined],
    [second, ["ConfigMap/a/z"]],
  ]);
});

function db(tag: string, annotations = {}) {
  return { "web/db.yaml": workload("db", tag, annotations) };
}

test.each([
  ["a later ConfigMap", [db("1.0.9"), { "web/a.yaml": configMapText("web", "2") }], [0]],
  ["an earlier ConfigMap", [{ "web/a.yaml": configMapText("web", "2") }, db("1.0.9")], [1]],
  ["a change that leaves its pods alone", [db("1.0.9"), db("1.0.9", { team: "a" })], [0]],
  ["a change and its revert", [db("1.0.8"), db("1.0.0"), db("1.0.9")], [2]],
  ["another change of its pods", [db("1.0.8"), db("1.0.9")], [1, 0]],
  ["an invalid file", [{ ...db("1.0.9"), "web/t.yaml": TYPO }, { "web/t.yaml": null }], [1, 0]],
])(
  "a crash that is pushed with %s blames the commits that may have caused it",
  async (_, pushed, blamed) => {
    const agent = await runParentWithStatefulSets(
      { ...child("web"), ...db("1.0.0") },
      { onFailure: {} },
    );
    agent.repository("prod").hasParents = true;
    const commits = pushed.map((files, index) => agent.commit(files, `Change ${index}`));
    await agent.wait(50_000);
    const expected = blamed.map((index) => commits[index]);
    for (const name of ["web", "prod"]) {
      const [record] = agent.stackOf(name).rollouts.records;
      expect(record?.blamed?.map(({ commit }) => commit)).toEqual(expected);
    }
    const names = expected.map((each) => shortCommit(each)).join(" or ");
    expect(JSON.stringify(agent.statusOf("web"))).toContain(`"${names} changed its pods`);
  },
);

test("a crash is blamed on its own commit if the workload was held until a later one", async () => {
  const after = { "lockstep.dev/after": "StatefulSet/first@rolled-out" };
  const files = {
    ...child("web"),
    ...db("1.0.0", after),
    "web/first.yaml": workload("first", "1.0.0"),
  };
  const agent = await runParentWithStatefulSets(files, { onFailure: {} });
  const bad = await agent.push({
    ...db("1.0.9", after),
    "web/first.yaml": workload("first", "1.1.0"),
  });
  await agent.push({ "web/a.yaml": configMapText("web", "2") });
  await agent.wait(60_000);
  expect(agent.stackOf("web").rollouts.records[0]).toMatchObject({
    number: 3,
    watch: { faults: [{ id: "StatefulSet.apps/shop/db", commit: bad }] },
  });
});

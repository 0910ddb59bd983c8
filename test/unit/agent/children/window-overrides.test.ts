import { expect, test } from "vitest";
import { pause } from "../../../../src/agent/runtime/timers.ts";
import { ClusterError, SourceError } from "../../../../src/core/model/base/errors.ts";
import {
  CHART,
  CHART_RENDERER,
  SOURCE_WITH_CHARTS,
} from "../../../support/agent/chart-renderer.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { liveValue, requestRollback, setStateText } from "../../../support/agent/pins.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { kustomization } from "../../../support/stack/flux-objects.ts";

/** Denies rollouts from 00:17 to 00:22. The fake clock starts at 00:16:40. */
const FREEZE = { kind: "deny", schedule: "17 0 * * *", duration: "5m", allowOverride: true };

function app(name: string, value: string) {
  return { [`apps/${name}/a.yaml`]: configMapText("a", value) };
}

function chart(version: string) {
  const helm = { chart: { ...CHART, version }, releaseName: "db", values: { x: "{{version}}" } };
  return { "clusters/prod/db.yaml": stackDocument("db", { helm }) };
}

function teamApps(value: string) {
  return {
    "team/one/a.yaml": configMapText("one", value),
    "team/two/a.yaml": configMapText("two", value),
  };
}

function overriding(name: string): string {
  return `Fix\n\nLockstep-Override-Window: ${name}`;
}

/** Runs `prod` with the children `mail` and `web`, in a freeze that holds a change of `mail`. */
async function runFrozen(files = {}) {
  const manager = runFakeManager();
  manager.hooks.renderers = [CHART_RENDERER, ...PLAIN_RENDERERS];
  const agent = await runParent(
    { ...app("mail", "1"), ...app("web", "1"), ...files },
    { source: SOURCE_WITH_CHARTS, windows: [FREEZE] },
    manager,
  );
  await agent.clock.advance(15_000);
  await agent.push(app("mail", "2"));
  return {
    ...agent,
    values: (ids = ["mail/a", "web/a"]) => ids.map((id) => liveValue(agent.cluster, id)),
    openWindow: async () => agent.clock.advance(22.5 * 60_000 - agent.clock.now()),
    /** The applies of managed objects since the last call or restart. */
    takeWrites: () =>
      agent.cluster.requests.splice(0).filter((line) => /^apply \w+\/(?!agents\/)/.test(line)),
  };
}

test("a trailer releases one child, through later commits, restarts and the opening of the window", async () => {
  const agent = await runFrozen();
  const fix = await agent.push(app("web", "fix"), overriding("web"));
  expect(agent.values()).toEqual(["1", "fix"]);
  expect(agent.statusOf("web")).toMatchObject({ inSync: true, revision: fix });
  expect(agent.statusOf("prod")?.window?.ignoredOverride).toBeUndefined();

  await agent.restart(app("mail", "3"));
  expect([agent.values(), agent.statusOf("web")?.inSync]).toEqual([["1", "fix"], true]);
  await agent.push(app("web", "later"));
  await agent.restart();
  expect(agent.values()).toEqual(["1", "fix"]);
  for (const name of ["mail", "web"]) expect(agent.statusOf(name)?.window).toBeDefined();
  expect(agent.stackOf("prod")?.rollouts.records).toHaveLength(1);

  await agent.openWindow();
  expect([agent.values(), agent.statusOf("prod")?.inSync]).toEqual([["3", "later"], true]);
  expect(agent.takeWrites()).toHaveLength(2);
});

test("an invalid tip behind a window takes the children that it changes out of sync", async () => {
  const agent = await runFrozen(app("api", "1"));
  await agent.push({ ...app("web", "2"), "clusters/prod/bad.yaml": "kind: ConfigMap" });
  expect(["api", "web"].map((name) => agent.statusOf(name)?.inSync)).toEqual([true, false]);
  agent.repository("prod").error = new SourceError("unreachable", "down");
  await agent.push({});
  expect(agent.statusOf("web")?.inSync).toBe(false);
  agent.repository("prod").error = undefined;
  await agent.push({ "clusters/prod/bad.yaml": configMapText("bad", "1") }, overriding("web"));
  expect([agent.values(), agent.statusOf("web")?.inSync]).toEqual([["1", "2"], true]);
});

test("a released child is not in sync while the window holds its removal", async () => {
  const agent = await runFrozen();
  await agent.push(app("web", "fix"), overriding("web"));
  await agent.push({ "apps/web/a.yaml": null });
  expect(agent.statusOf("web")).toMatchObject({ inSync: false, window: { inheritedFrom: "prod" } });
});

test("behind an invalid parent, children keep to its window, and a trailer still releases one", async () => {
  const agent = await runFrozen();
  await agent.push({ "clusters/prod/bad.yaml": "kind: ConfigMap" });
  await agent.push(app("web", "fix"), overriding("web"));
  await agent.restart();
  expect(agent.values()).toEqual(["1", "fix"]);
  await agent.openWindow();
  expect(agent.values()).toEqual(["2", "fix"]);
});

test("a parent that is repaired in a closed window does not take its children back", async () => {
  const agent = await runFrozen();
  await agent.push({ "clusters/prod/bad.yaml": "kind: ConfigMap" });
  await agent.push({ ...app("web", "fix"), ...app("new", "1") }, overriding("prod"));
  await agent.restart({ "clusters/prod/bad.yaml": configMapText("own", "1") });
  await agent.clock.advance(30_000);
  expect(agent.values(["web/a", "new/a", "shop/own"])).toEqual(["fix", "1", undefined]);
  expect(agent.statusOf("new")?.removed).toBeUndefined();
});

test("a released child is not written again when the window opens", async () => {
  const agent = await runFrozen();
  await agent.push(app("web", "fix"), overriding("web"));
  await agent.restart();
  await agent.openWindow();
  expect([agent.values(), agent.takeWrites().length]).toEqual([["2", "fix"], 1]);
});

test("a trailer releases a change of the child's declaration", async () => {
  const agent = await runFrozen(chart("1.0.0"));
  await agent.push(chart("1.0.1"), overriding("db"));
  expect(agent.values(["mail/a", "shop/db"])).toEqual(["1", "1.0.1"]);
  await agent.restart(chart("2.0.0"));
  expect(agent.values(["mail/a", "shop/db"])).toEqual(["1", "1.0.1"]);
  await agent.openWindow();
  expect(agent.values(["mail/a", "shop/db"])).toEqual(["2", "2.0.0"]);
});

/** Declares `api` with pruning on or off. */
function pruning(enabled: boolean, more = {}) {
  const spec = { source: { path: "api" }, namespace: "shop", prune: { enabled }, ...more };
  return { "clusters/prod/api.yaml": stackDocument("api", spec) };
}

/** Releases a fix of `api` that leaves the orphan `old`, because pruning is off. */
async function runWithReleasedOrphan(prunesBefore = false) {
  const agent = await runFrozen({
    ...pruning(prunesBefore),
    "api/a.yaml": configMapText("a", "1"),
    "api/old.yaml": configMapText("old", "1"),
  });
  const fix = { "api/a.yaml": configMapText("a", "fix"), "api/old.yaml": null };
  await agent.push({ ...pruning(false), ...fix }, overriding("api"));
  expect(agent.values(["shop/a", "shop/old"])).toEqual(["fix", "1"]);
  return agent;
}

test.each([
  ["a new declaration", false, {}],
  ["the earlier declaration", true, {}],
  [
    "a full revert",
    true,
    {
      ...app("mail", "1"),
      "api/a.yaml": configMapText("a", "1"),
      "api/old.yaml": configMapText("old", "1"),
    },
  ],
])("%s of a released child waits for the window, also after a restart", async (...row) => {
  const [, prunesBefore, files] = row;
  const agent = await runWithReleasedOrphan(prunesBefore);
  function expectHeld(): void {
    expect(agent.configOf("api")?.prune.isEnabled).toBe(false);
    expect(agent.values(["shop/a", "shop/old"])).toEqual(["fix", "1"]);
    expect(agent.statusOf("api")).toMatchObject({
      inSync: false,
      window: { inheritedFrom: "prod" },
    });
  }
  await agent.push({ ...pruning(true), ...files });
  expectHeld();
  await agent.restart();
  expectHeld();
  await agent.openWindow();
  expect(agent.configOf("api")?.prune.isEnabled).toBe(true);
  expect(agent.statusOf("prod")?.inSync).toBe(true);
  expect(agent.stackOf("prod")?.state.current?.content.releasedChildren).toBeUndefined();
});

test.each([
  ["a repeated trailer", true, overriding("api")],
  ["a revert", false, undefined],
])("%s ends the hold of a released child's declaration", async (_, prunes, message) => {
  const agent = await runWithReleasedOrphan();
  await agent.push(pruning(true));
  await agent.push(pruning(prunes), message);
  expect(agent.configOf("api")?.prune.isEnabled).toBe(prunes);
  expect(agent.statusOf("api")?.window).toBeUndefined();
});

test("a released declaration that began no rollout outlasts a later one and a restart", async () => {
  const agent = await runFrozen({ ...pruning(true), "api/a.yaml": configMapText("a", "1") });
  await agent.push(pruning(false), overriding("api"));
  await agent.restart(pruning(true, { apply: { force: true } }));
  expect(agent.configOf("api")?.prune.isEnabled).toBe(false);
});

function flux(suspend: boolean) {
  const objects = ["a", "b"].map((name) => JSON.stringify(kustomization(name, { suspend })));
  return { "clusters/prod/flux.yaml": objects.join("\n---\n") };
}

test("a suspension in Git waits for the window in a released child, as in any other", async () => {
  const files = { "a/a.yaml": configMapText("a", "1"), "b/b.yaml": configMapText("b", "1") };
  const settings = { children: { from: ["flux"] }, windows: [FREEZE] };
  const agent = await runParent({ ...flux(false), ...files }, settings);
  await agent.clock.advance(15_000);
  await agent.push({ "a/a.yaml": configMapText("a", "fix") }, overriding("a"));
  await agent.push(flux(true));
  expect(agent.configOf("b")?.parent).not.toHaveProperty("suspendedInGit");
  expect(agent.configOf("a")?.parent).not.toHaveProperty("suspendedInGit");
});

test.each([
  ["a later declaration", pruning(true), "fix"],
  ["a sibling's change", app("mail", "3"), "next"],
])("%s decides whether a trailer still counts for a resumed child", async (_, files, expected) => {
  const agent = await runWithReleasedOrphan();
  await agent.editState("api", { suspendedSince: new Date(agent.clock.now()).toISOString() });
  await agent.push({ "api/a.yaml": configMapText("a", "next") }, overriding("api"));
  await agent.push(files);
  await agent.editState("api", { suspendedSince: "" });
  expect(agent.values(["shop/a"])).toEqual([expected]);
});

test("a released child keeps its fix if a force-push removes the trailer's commit", async () => {
  const agent = await runWithReleasedOrphan();
  await agent.push(pruning(true));
  await agent.uninstall();
  setStateText(agent.cluster, "prod", "releasedChildren", `api=${"f".repeat(40)}`);
  await agent.restart();
  expect(agent.values(["shop/a", "shop/old"])).toEqual(["fix", "1"]);
  expect(agent.configOf("api")?.prune.isEnabled).toBe(false);
  await agent.push({}, overriding("api"));
  expect(agent.configOf("api")?.prune.isEnabled).toBe(true);
});

test("a released child can be suspended while its declaration is held", async () => {
  const agent = await runWithReleasedOrphan();
  await agent.push(pruning(true));
  await agent.editState("api", { suspendedSince: new Date(agent.clock.now()).toISOString() });
  expect(agent.statusOf("api")?.suspended).toBeDefined();
});

test("a released child does not prune an object that moves to one whose declaration is held", async () => {
  const moving = configMapText("b", "1").replace("name: b", "name: b, namespace: web");
  const agent = await runFrozen({
    ...pruning(true),
    "api/a.yaml": configMapText("a", "1"),
    "apps/web/b.yaml": moving,
  });
  await agent.push(pruning(false), overriding("api"));
  const move = { "apps/web/b.yaml": null, "api/b.yaml": moving };
  await agent.push({ ...pruning(true), ...move }, overriding("web"));
  await agent.openWindow();
  expect(agent.deletes()).toEqual([]);
});

test("a trailer releases a grandchild without its siblings", async () => {
  const team = stackDocument("team", {
    source: { path: "team" },
    children: { folders: ["/team/*"] },
  });
  const agent = await runFrozen({ "clusters/prod/team.yaml": team, ...teamApps("1") });
  await agent.push(teamApps("2"), overriding("one"));
  const ids = ["mail/a", "one/one", "two/two"];
  expect(agent.values(ids)).toEqual(["1", "2", "1"]);
  await agent.restart(app("mail", "3"));
  expect([agent.values(ids), agent.statusOf("one")?.inSync]).toEqual([["1", "2", "1"], true]);
});

/** Releases `db` and its dependent `api`. The requests that contain `failing` fail. */
async function runWithWaitingDependent(failing: string) {
  const api = stackDocument("api", {
    source: { path: "apps/api" },
    namespace: "shop",
    dependsOn: ["db"],
  });
  const agent = await runFrozen({
    ...app("db", "1"),
    ...app("api", "1"),
    "clusters/prod/api.yaml": api,
  });
  agent.cluster.onRequest = (line) => {
    if (line.includes(failing)) throw new ClusterError("unreachable", "down");
  };
  const fix = {
    ...app("db", "fix"),
    "apps/db/b.yaml": configMapText("b", "fix"),
    ...app("api", "fix"),
  };
  await agent.push(fix, `${overriding("db")}\nLockstep-Override-Window: api`);
  expect(agent.values(["shop/a"])).toEqual(["1"]);
  return agent;
}

test("a later commit and a restart do not cancel a released child that waits for one that has begun", async () => {
  const agent = await runWithWaitingDependent("apply ConfigMap/db/b");
  await agent.push(app("api", "later"));
  await agent.uninstall();
  agent.cluster.onRequest = () => undefined;
  await agent.restart();
  await agent.clock.advance(60_000);
  expect(agent.values(["mail/a", "db/b", "shop/a"])).toEqual(["1", "fix", "fix"]);
});

test("a commit to a sibling does not cancel an override that no child has begun", async () => {
  const agent = await runWithWaitingDependent("apply ConfigMap/agents/lockstep-db");
  await agent.push(app("mail", "3"));
  agent.cluster.onRequest = () => undefined;
  await agent.clock.advance(60_000);
  expect(agent.values(["db/a", "shop/a", "mail/a"])).toEqual(["fix", "fix", "1"]);
});

test("a trailer ends the rollback of the child that it names", async () => {
  const agent = await runFrozen();
  await agent.push(app("web", "bad"), overriding("web"));
  requestRollback(agent.cluster, "web", agent.clock.now());
  await agent.restart(app("mail", "3"));
  expect(agent.values()).toEqual(["1", "1"]);
  await agent.push(app("web", "fix"), overriding("web"));
  expect([agent.values(), agent.statusOf("web")?.inSync]).toEqual([["1", "fix"], true]);
});

test("a released change of a child's declaration ends that child's rollback", async () => {
  const agent = await runFrozen(chart("1.0.0"));
  await agent.push(chart("1.0.1"), overriding("db"));
  requestRollback(agent.cluster, "db", agent.clock.now());
  await agent.clock.advance(10_000);
  expect(agent.values(["shop/db"])).toEqual(["1.0.0"]);
  await agent.push(chart("1.0.2"), overriding("db"));
  expect(agent.values(["mail/a", "shop/db"])).toEqual(["1", "1.0.2"]);
});

test("a released child keeps its fix if the window opens while Git is down", async () => {
  const agent = await runFrozen();
  await agent.push(app("web", "fix"), overriding("web"));
  agent.repository("prod").findTip = async () =>
    Promise.reject(new SourceError("unreachable", "down"));
  await agent.restart();
  await agent.openWindow();
  expect(agent.values()).toEqual(["1", "fix"]);
});

test("a released child does not prune an object that moves to a held child", async () => {
  const moving = configMapText("b", "1").replace("name: b", "name: b, namespace: web");
  const agent = await runFrozen({ "apps/web/b.yaml": moving });
  const move = { "apps/web/b.yaml": null, "apps/mail/b.yaml": moving };
  await agent.push({ ...app("web", "fix"), ...move }, overriding("web"));
  expect(agent.values()).toEqual(["1", "fix"]);
  await agent.openWindow();
  expect([agent.deletes(), agent.statusOf("prod")?.inSync]).toEqual([[], true]);
});

test("a released child prunes an object that no held stack may have", async () => {
  const agent = await runFrozen({ "apps/web/b.yaml": configMapText("old", "1") });
  await agent.push({ "apps/web/b.yaml": configMapText("new", "1") }, overriding("web"));
  expect([agent.has("ConfigMap/web/old"), agent.statusOf("web")?.inSync]).toEqual([false, true]);
});

test("naming the parent releases every child once, and none of them from later commits", async () => {
  const agent = await runFrozen();
  await agent.push(app("web", "fix"), overriding("prod"));
  await agent.push(app("web", "later"));
  expect(agent.values()).toEqual(["2", "fix"]);
  expect(agent.statusOf("web")?.window?.inheritedFrom).toBe("prod");
});

test.each([
  ["a held fix", app("web", "fix"), "fix"],
  ["a commit that changes no stack", { "NOTES.md": "" }, "bad"],
])("after %s, the parent's trailer does not deploy a resumed child", async (_, files, later) => {
  const agent = await runFrozen();
  await agent.push(app("web", "bad"), overriding("web"));
  requestRollback(agent.cluster, "web", agent.clock.now());
  await agent.clock.advance(5_000);
  await agent.push({ "README.md": "" }, overriding("prod"));
  await agent.push(files);
  setStateText(agent.cluster, "web", "rollback", "");
  await agent.clock.advance(10_000);
  expect(agent.values()).toEqual(["2", "1"]);
  await agent.restart();
  expect([agent.values(), agent.statusOf("web")?.inSync]).toEqual([["2", "1"], false]);
  await agent.openWindow();
  expect(agent.values()).toEqual(["2", later]);
});

test.each([
  ["deploys it", undefined, "2"],
  ["is cancelled by a held change of that child", app("mail", "3"), "1"],
  ["outlasts a held change of a sibling", app("web", "later"), "2"],
  ["outlasts a commit that changes no stack", { "NOTES.md": "" }, "2"],
])("when a suspended child is resumed, the parent's trailer %s", async (_, files, expected) => {
  const agent = await runFrozen();
  setStateText(agent.cluster, "mail", "suspendedSince", new Date(agent.clock.now()).toISOString());
  await agent.clock.advance(5_000);
  await agent.push(app("web", "fix"), overriding("prod"));
  if (files !== undefined) await agent.push(files);
  expect(agent.values()).toEqual(["1", "fix"]);
  setStateText(agent.cluster, "mail", "suspendedSince", "");
  await agent.clock.advance(10_000);
  expect(agent.values()).toEqual([expected, "fix"]);
});

test("a child whose held files are invalid reports the window", async () => {
  const agent = await runFrozen();
  await agent.push({ "apps/web/a.yaml": "kind: [" });
  expect(agent.statusOf("web")).toMatchObject({ inSync: false, window: { inheritedFrom: "prod" } });
});

test("a child is not in sync while its held parent is slow to compare it", async () => {
  const agent = await runFrozen(app("db", "1"));
  const slowRead = new AbortController();
  agent.repository("prod").onRequest = async (line) =>
    line === "blob" ? pause(agent.clock, 60_000, slowRead.signal) : undefined;
  await agent.push(app("web", "2"));
  expect(["web", "db"].map((name) => agent.statusOf(name)?.inSync)).toEqual([false, true]);
  slowRead.abort();
  await agent.push(app("web", "1"));
  expect(agent.statusOf("web")?.inSync).toBe(true);
});

test("a child whose held files cannot be read reports the window", async () => {
  const agent = await runFrozen();
  agent.repository("prod").onRequest = (line) => {
    if (line === "blob") throw new SourceError("unreachable", "down");
  };
  await agent.push(app("web", "unreadable"));
  expect(agent.statusOf("web")).toMatchObject({ inSync: false, window: { inheritedFrom: "prod" } });
});

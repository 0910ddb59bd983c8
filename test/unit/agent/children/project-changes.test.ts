import { expect, onTestFinished, test } from "vitest";
import { pause } from "../../../../src/agent/runtime/timers.ts";
import { Trigger } from "../../../../src/agent/runtime/trigger.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import {
  application,
  argoObject,
  REPOSITORY,
  runArgoParent,
} from "../../../support/agent/argocd-parent.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";

const IN_ARGOCD = { destination: { name: "in-cluster", namespace: "argocd" } };
const WEB = {
  "clusters/prod/web.yaml": application("web"),
  "web/a.yaml": configMapText("web", "1"),
};
const NEW_OBJECT = { "web/b.yaml": configMapText("added", "1") };
const NO_CONFIG_MAPS = { namespaceResourceBlacklist: [{ group: "", kind: "ConfigMap" }] };

function project(spec: JsonObject = {}, name = "default"): string {
  const destinations = [{ server: "*", namespace: "*" }];
  return argoObject("AppProject", name, { sourceRepos: ["*"], destinations, ...spec });
}

function onlyIn(...namespaces: readonly string[]): JsonObject {
  return { destinations: namespaces.map((namespace) => ({ server: "*", namespace })) };
}

/** Runs the Application `slow`. After the first commit, each of its renders takes `delay.ms`. */
async function runWithSlowSibling(files: Record<string, string>) {
  const agent = await runArgoParent({});
  const delay = { ms: 0 };
  const source = agent.repository("prod");
  const slowSource = new Proxy(source, {
    get(target, key) {
      const value = Reflect.get(target, key);
      if (key !== "readTree") return typeof value === "function" ? value.bind(target) : value;
      return async (commit: string) => {
        if (delay.ms > 0) await pause(agent.clock, delay.ms);
        return target.readTree(commit);
      };
    },
  });
  agent.hooks.portsOf = ({ name }) => (name === "slow" ? { source: slowSource } : {});
  await agent.push({
    "clusters/prod/slow.yaml": application("slow", IN_ARGOCD),
    "slow/README.md": "",
    ...files,
  });
  delay.ms = 5_000;
  onTestFinished(async () => {
    agent.hooks.onOpen = () => undefined;
    await agent.clock.advance(60_000);
  });
  return { ...agent, delay };
}

test.each<[string, Record<string, string>]>([
  ["tightens", { "slow/p.yaml": project() }],
  ["first declares", {}],
  [
    "tightens, from below another Application,",
    {
      "slow/p.yaml": project(),
      "clusters/prod/slow.yaml": application("apps", IN_ARGOCD),
      "apps/slow.yaml": application("slow", IN_ARGOCD),
    },
  ],
])("a commit in which a sibling %s the project adds nothing that it forbids", async (_, files) => {
  const agent = await runWithSlowSibling({ ...WEB, ...files });
  await agent.push({ "slow/p.yaml": project(NO_CONFIG_MAPS), ...NEW_OBJECT });
  await agent.clock.advance(30_000);
  expect(agent.values()).toEqual({ web: "1" });
  expect(agent.statusOf("web")?.problems).not.toEqual([]);
});

test("a change that the new project permits follows once the sibling has read it", async () => {
  const agent = await runWithSlowSibling({ ...WEB, "slow/p.yaml": project() });
  const commit = agent.commit({ "slow/p.yaml": project({ description: "x" }), ...NEW_OBJECT });
  await agent.clock.advance(2_000);
  expect(agent.statusText("web")).toContain("may change this Application's AppProject");
  await agent.clock.advance(10_000);
  expect(agent.values()).toEqual({ web: "1", added: "1" });
  expect(agent.statusOf("web")).toMatchObject({ inSync: true, revision: commit });
});

test("a slow sibling with another project holds nothing", async () => {
  const agent = await runWithSlowSibling({ ...WEB, "slow/p.yaml": project({}, "other") });
  agent.commit({ "slow/p.yaml": project(NO_CONFIG_MAPS, "other"), ...NEW_OBJECT });
  await agent.clock.advance(2_000);
  expect(agent.values()).toEqual({ web: "1", added: "1" });
});

test.each<[string, Record<string, string>, JsonObject?]>([
  ["broken", { "slow/broken.yaml": "{" }],
  ["rejected", { "clusters/prod/slow.yaml": application("slow", { destination: {} }) }],
  ["manual", { "clusters/prod/slow.yaml": application("slow", { ...IN_ARGOCD, syncPolicy: {} }) }],
  ["suspended", {}, { suspendedSince: "2020-01-01T00:00:00Z" }],
])("a %s sibling with the project holds nothing", async (_, files, state) => {
  const agent = await runWithSlowSibling({ ...WEB, "slow/p.yaml": project() });
  agent.delay.ms = 0;
  if (state) await agent.editState("slow", state);
  await agent.push({ "slow/p.yaml": project({ description: "x" }), ...files, ...NEW_OBJECT });
  expect(agent.values()).toEqual({ web: "1", added: "1" });
});

test("a commit waits for a sibling that fetches the same branch later", async () => {
  const repoURL = "https://git.example/team/apps";
  const agent = await runArgoParent({}, { children: { allow: { repositories: [repoURL] } } });
  const apps = agent.repository("apps");
  const first = { "web/a.yaml": configMapText("web", "1"), "slow/p.yaml": project() };
  apps.commit(first);
  apps.watch = () => () => undefined;
  await agent.push({
    "clusters/prod/web.yaml": application("web", {
      source: { ...REPOSITORY, repoURL, path: "web" },
    }),
    "clusters/prod/slow.yaml": application("slow", {
      ...IN_ARGOCD,
      source: { ...REPOSITORY, repoURL, path: "slow" },
    }),
  });
  apps.commit({ ...first, "slow/p.yaml": project(NO_CONFIG_MAPS), ...NEW_OBJECT });
  agent.stackOf("web")?.source.fetchTrigger.fire();
  await agent.clock.advance(10_000);
  expect(agent.values()).toEqual({ web: "1" });
  expect(agent.statusOf("web")?.problems).not.toEqual([]);
});

test.each<[string, JsonObject]>([
  ["a kind", NO_CONFIG_MAPS],
  ["a destination", onlyIn("argocd")],
])("a commit that permits and uses %s is never reported as rejected", async (_, limit) => {
  const agent = await runWithSlowSibling({ "slow/p.yaml": project(limit) });
  const problems: unknown[] = [];
  agent.hooks.onStatus = (status) => problems.push(...status.problems);
  await agent.push({ "slow/p.yaml": project(), ...WEB });
  await agent.clock.advance(30_000);
  expect(problems).toEqual([]);
  expect(agent.values()).toEqual({ web: "1" });
});

// It may start with a stored revision, whose projects its files do not show.
test.each(["default", "other"])(
  "after a restart, an unread sibling with the project %s holds changes until it has started",
  async (name) => {
    const agent = await runWithSlowSibling({ ...WEB, "slow/p.yaml": project({}, name) });
    const start = new Trigger();
    agent.hooks.onOpen = async (each) => (each === "slow" ? start.wait() : undefined);
    onTestFinished(() => start.fire());
    await agent.restart({ "web/a.yaml": configMapText("web", "2") });
    await agent.clock.advance(180_000);
    expect(agent.values()).toEqual({ web: "1" });
    agent.hooks.onOpen = () => undefined;
    start.fire();
    await agent.clock.advance(30_000);
    expect(agent.values()).toEqual({ web: "2" });
  },
);

const APPS = {
  "slow/p.yaml": project(onlyIn("argocd", "shop", "team")),
  "clusters/prod/apps.yaml": application("apps", {
    destination: { name: "in-cluster", namespace: "team" },
  }),
  "apps/web.yaml": application("web"),
  "web/a.yaml": configMapText("web", "1"),
};
const NEW_CHILD = { "apps/new.yaml": application("new"), "new/a.yaml": configMapText("new", "1") };

test("a rejected app of apps starts no child of its rejected commit, also after a restart", async () => {
  const agent = await runWithSlowSibling(APPS);
  await agent.push({ "slow/p.yaml": project(onlyIn("argocd", "shop")), ...NEW_CHILD });
  await agent.clock.advance(30_000);
  expect(agent.values()).toEqual({ web: "1" });

  agent.hooks.onOpen = async (name) => (name === "slow" ? pause(agent.clock, 20_000) : undefined);
  await agent.restart();
  await agent.clock.advance(60_000);
  await agent.push({ "web/a.yaml": configMapText("web", "2") });
  expect(agent.values()).toEqual({ web: "2" });

  await agent.push({ "slow/p.yaml": APPS["slow/p.yaml"] });
  await agent.clock.advance(30_000);
  expect(agent.values()).toEqual({ web: "2", new: "1" });
});

test.each<[string, Record<string, string>]>([
  ["sound", {}],
  ["broken", { "apps/broken.yaml": "{" }],
])("a %s commit whose project forbids Applications starts no new one", async (_, files) => {
  const agent = await runWithSlowSibling(APPS);
  const ban = { namespaceResourceBlacklist: [{ group: "argoproj.io", kind: "Application" }] };
  await agent.push({ "slow/p.yaml": project(ban), ...NEW_CHILD, ...files });
  await agent.clock.advance(30_000);
  expect(agent.values()).toEqual({ web: "1" });

  await agent.push({ "slow/p.yaml": project() });
  await agent.clock.advance(30_000);
  expect(agent.values()).toEqual({ web: "1", new: "1" });
});

test("an app of apps starts its new child under a project that the same commit changes", async () => {
  const agent = await runWithSlowSibling(APPS);
  await agent.push({ "slow/p.yaml": project(), ...NEW_CHILD });
  await agent.clock.advance(30_000);
  expect(agent.values()).toEqual({ web: "1", new: "1" });
});

test("an app of apps that its own new child's project rejects comes to rest", async () => {
  const { "slow/p.yaml": _, ...apps } = APPS;
  const agent = await runWithSlowSibling(apps);
  agent.hooks.onOpen = async (name) => (name === "slow" ? pause(agent.clock, 60_000) : undefined);
  await agent.restart({
    "apps/projects.yaml": application("projects", IN_ARGOCD),
    "projects/p.yaml": project(onlyIn("argocd", "shop")),
  });
  await agent.clock.advance(10_000);
  agent.events.length = 0;
  await agent.clock.advance(30_000);
  expect(agent.events).toEqual([]);
});

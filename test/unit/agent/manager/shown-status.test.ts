import { beforeAll, expect, test } from "vitest";
import { Trigger } from "../../../../src/agent/runtime/trigger.ts";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { loadLayoutLibrary } from "../../../../src/web/graph/layout.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { series } from "../../../support/agent/fake-external.ts";
import { type FakeManager, runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { release, runReleasingParent } from "../../../support/agent/releasing-parent.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { release as releaseApp, runSeconds, runWaveAgent } from "../../../support/agent/wave.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";
import { pageLines, renderPage } from "../../../support/web/page-text.ts";

type Leader = FakeManager & { readonly prod: JsonObject };

const TABS = ["overview", "graph", "history", "drift", "diagnostics"];

const TWO_CHILDREN = {
  "apps/db/a.yaml": configMapText("a", "1"),
  "apps/web/b.yaml": configMapText("b", "1"),
};

beforeAll(loadLayoutLibrary);

async function joinStandby(leader: Leader): Promise<FakeManager> {
  const standby = runFakeManager(leader.world);
  Object.assign(standby.hooks, leader.hooks);
  await standby.install({ prod: leader.prod });
  return standby;
}

function shownStatus({ manager }: FakeManager, name: string) {
  return manager.view.read().stacks.find(({ status }) => status.name === name)?.status;
}

async function fail(): Promise<never> {
  throw new ClusterError("unreachable", "no response");
}

function listInSync({ manager }: FakeManager): string[] {
  return manager.view
    .read()
    .stacks.flatMap(({ status }) => (status.inSync ? status.name : []))
    .toSorted();
}

/** The diffs of pending changes are not stored. */
function withoutDiffs(status) {
  return { ...status, objects: status.objects.map((each) => ({ ...each, diff: undefined })) };
}

/** All data and pages of a replica, without the figures of its process. */
function describeReplica({ manager }: FakeManager) {
  const document = manager.view.read();
  const stacks = document.stacks
    .toSorted((a, b) => a.status.name.localeCompare(b.status.name))
    .map((each) => ({
      ...each,
      status: withoutDiffs({ ...each.status, writes: 0 }),
      passes: [],
      lastPassAt: each.lastPassAt && "2030-01-01T00:00:00Z",
      isStandby: false,
    }));
  const routes = [
    { kind: "home" },
    ...stacks.flatMap(({ status: { name } }) => TABS.map((tab) => ({ kind: "stack", name, tab }))),
  ];
  return {
    stacks: JSON.parse(JSON.stringify(stacks)),
    pages: routes.map((route) => pageLines(renderPage({ ...document, stacks }, route))),
  };
}

async function expectSame(leader: FakeManager, standby: FakeManager): Promise<void> {
  for (const { load } of standby.manager.view.read().stacks) void load("objects");
  await leader.clock.advance(0);
  expect(standby.manager.view.read().stacks.every(({ isStandby }) => isStandby)).toBe(true);
  expect(describeReplica(standby)).toEqual(describeReplica(leader));
}

function edit({ cluster }: FakeManager, id: string, patch: JsonObject): void {
  cluster.put(editObject(cluster.objects.get(keyFrom(id)), "kubectl-edit", patch));
}

test("a standby shows the leader's reverted drift, checks, holds and rollback", async () => {
  const prometheus = { url: "http://prometheus:9090", query: "errors", max: 0.01 };
  const check = { name: "errors", every: "5s", object: "StatefulSet.apps/db", prometheus };
  const leader = await runReleasingParent({ gates: { analysis: [check] } });
  leader.external.answer("errors", () => series(leader.tags().startsWith("2.0.0") ? 0.5 : 0));
  const standby = await joinStandby(leader);
  await leader.wait(90);
  await expectSame(leader, standby);

  edit(leader, "StatefulSet.apps/shop/web", { spec: { replicas: 3 } });
  await leader.wait(10);
  expect(shownStatus(standby, "front")?.drift).toMatchObject([{ action: "reverted" }]);
  await expectSame(leader, standby);

  await leader.deploy(release({ db: "2.0.0", api: "2.0.0", web: "2.0.0" }), 11);
  expect(shownStatus(standby, "shop")?.checks).toMatchObject([{ state: "failing" }]);
  await expectSame(leader, standby);

  await leader.wait(60);
  expect(shownStatus(standby, "shop")?.rollback).toBeDefined();
  await expectSame(leader, standby);
});

test("a standby shows the leader's promotion, and idle replicas write nothing", async () => {
  const leader = await runWaveAgent({ promote: { branch: "production", after: "40s" } });
  const standby = await joinStandby(leader);
  await runSeconds(60, leader);
  const commit = leader.commit(releaseApp("web", "1.1.0"));
  for (const seconds of [15, 60]) {
    await runSeconds(seconds, leader);
    expect(shownStatus(standby, "prod")?.promotion).toMatchObject({ commit });
    await expectSame(leader, standby);
  }
  leader.cluster.requests.length = 0;
  for (const poll of [...leader.schedules, ...standby.schedules]) poll();
  await runSeconds(60, leader);
  expect(leader.cluster.writes()).toEqual([]);
});

test("a standby shows what the API server refused, and a stack that waits for a sync", async () => {
  const spec = { namespace: "shop", source: { path: "manual" }, apply: { manual: true } };
  const leader = await runParent({
    "apps/db/a.yaml": configMapText("a", "1"),
    "clusters/prod/manual.yaml": stackDocument("manual", spec),
    "manual/b.yaml": configMapText("b", "1"),
  });
  const standby = await joinStandby(leader);
  await expectSame(leader, standby);
  const apply = leader.cluster.apply.bind(leader.cluster);
  leader.cluster.apply = async (request) => {
    if (request.ref.id.name !== "a" || request.isDryRun) return apply(request);
    throw new ClusterError("invalid", "x is not allowed");
  };
  await leader.push({ "apps/db/a.yaml": configMapText("a", "2") });
  expect(shownStatus(standby, "db")?.refusals).toMatchObject([{ code: "invalid" }]);
  await expectSame(leader, standby);
});

test("replicas that started at different commits show the same commit for a child", async () => {
  const leader = await runParent({ "apps/db/a.yaml": configMapText("a", "1") });
  await leader.restart({ "README.md": "1" });
  await leader.push({ "README.md": "2" });
  expect(shownStatus(leader, "db")?.revision).toBe(leader.firstCommit);
  await expectSame(leader, await joinStandby(leader));
});

test("only a standby's diagnostics say that another replica leads", async () => {
  const leader = await runParent({});
  const hasNote = [leader, await joinStandby(leader)].map(({ manager }) => {
    const route = { kind: "stack", name: "prod", tab: "diagnostics" } as const;
    return pageLines(renderPage(manager.view.read(), route)).join().includes("Another replica");
  });
  expect(hasNote).toEqual([false, true]);
});

test.each(["lockstep-prod", "lockstep.children."])(
  "a standby does not repeat the 'in sync' of a leader that no longer renews %s",
  async (lease) => {
    const leader = await runParent({ "apps/db/a.yaml": configMapText("a", "1") });
    const standby = await joinStandby(leader);
    expect(shownStatus(standby, "db")?.inSync).toBe(true);
    const { hold } = leader.lease;
    leader.lease.hold = async (name, ...rest) =>
      name.startsWith(lease) ? fail() : hold(name, ...rest);
    await leader.clock.advance(9_000);
    expect(shownStatus(standby, "db")).toMatchObject({ inSync: false, reconciling: true });
  },
);

test("a standby does not repeat an 'in sync' that the leader has failed to replace", async () => {
  const leader = await runParent(TWO_CHILDREN);
  const standby = await joinStandby(leader);
  leader.cluster.onRequest = async (line) => {
    if (/ConfigMap\/(db|agents\/lockstep-db)/.test(line)) await fail();
  };
  edit(leader, "ConfigMap/db/a", { data: { key: "edited" } });
  await leader.clock.advance(6_000);
  expect(listInSync(standby)).toEqual(["web"]);
  leader.cluster.onRequest = () => undefined;
  await leader.clock.advance(15_000);
  expect(listInSync(standby)).toEqual(["db", "prod", "web"]);
});

test.each([
  ["prod", []],
  ["db", ["web"]],
])(
  "a standby does not repeat the 'in sync' that a new leader inherits, while %s starts",
  async (slow, inSync) => {
    const first = await runParent(TWO_CHILDREN);
    await first.stop();
    const [leader, start] = [runFakeManager(first.world), new Trigger()];
    leader.hooks.onOpen = async (name) => (name === slow ? start.wait() : undefined);
    await leader.install({ prod: first.prod });
    const standby = await joinStandby(first);
    await leader.clock.advance(10_000);
    const whileStarting = listInSync(standby);
    start.fire();
    await leader.clock.advance(10_000);
    expect([whileStarting, listInSync(standby)]).toEqual([inSync, ["db", "prod", "web"]]);
  },
);

test("after an outage, a standby does not take an old renewal for a sign of life", async () => {
  const leader = await runParent(TWO_CHILDREN);
  const standby = await joinStandby(leader);
  const { hold } = standby.lease;
  standby.lease.hold = fail;
  await leader.clock.advance(5_000);
  leader.lease.hold = fail;
  await leader.clock.advance(4_000);
  standby.lease.hold = hold;
  await leader.clock.advance(4_000);
  expect(shownStatus(standby, "web")).toMatchObject({ inSync: false, refusals: [] });
});

test("a standby with a visitor follows the commit that the leader stores", async () => {
  const leader = await runParent({ "clusters/prod/a.yaml": configMapText("a", "1") });
  const standby = await joinStandby(leader);
  await expectSame(leader, standby);
  const revision = await leader.push({ "clusters/prod/a.yaml": configMapText("a", "2") });
  expect((await standby.manager.readDesired("prod"))?.revision).toBe(revision);
  await expectSame(leader, standby);
});

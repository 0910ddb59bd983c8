import { describe, expect, test } from "vitest";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { objectAt } from "../../../../src/core/model/object/json.ts";
import {
  CHART,
  CHART_RENDERER,
  SOURCE_WITH_CHARTS,
} from "../../../support/agent/chart-renderer.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { liveValue, requestRollback } from "../../../support/agent/pins.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { runPreviewedParent } from "../../../support/agent/previewed-parent.ts";
import { largeFiles } from "../../../support/agent/revision-store.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const OUTAGE = new SourceError("unreachable", "Git is down");

function dbChartAt(version) {
  const helm = { chart: { ...CHART, version }, releaseName: "db", values: { x: "{{version}}" } };
  return { "clusters/prod/db.yaml": stackDocument("db", { helm }) };
}

function webAt(value) {
  return { "apps/web/a.yaml": configMapText("a", value) };
}

/** A parent with the chart `db` and the plain child `web`. */
async function runFamily(files = {}) {
  const registry = { renders: 0, withdrawn: new Set() };
  const manager = runFakeManager();
  const chartRenderer = {
    ...CHART_RENDERER,
    async prepare(marker, context) {
      registry.renders += 1;
      if (registry.withdrawn.has(context.helm.chart.version.split("@")[0])) {
        throw new SourceError("not-found", "no such chart");
      }
      await context.release?.(JSON.stringify(context.helm));
      return CHART_RENDERER.prepare(marker, context);
    },
  };
  manager.hooks.renderers = [chartRenderer, ...PLAIN_RENDERERS];
  const initialFiles = { ...dbChartAt("1.0.0"), ...webAt("1"), ...files };
  const agent = await runParent(initialFiles, { source: SOURCE_WITH_CHARTS }, manager);
  async function wait() {
    await agent.clock.advance(30_000);
  }
  await wait();
  return {
    ...agent,
    registry,
    wait,
    git: agent.repository("prod"),
    values: () => ["shop/db", "web/a"].map((id) => liveValue(agent.cluster, id)),
    /** Deletes the objects of both children by hand. */
    async deleteObjects() {
      for (const id of ["shop/db", "web/a"]) agent.cluster.remove(`ConfigMap/${id}`);
      await wait();
    },
    async rollBack(stack) {
      requestRollback(agent.cluster, stack, agent.clock.now());
      await wait();
    },
  };
}

describe("after a restart", () => {
  test.each([
    ["is down", (git) => void (git.error = OUTAGE)],
    ["hangs", (git) => void (git.onRequest = async () => new Promise(() => undefined))],
  ])("while Git %s, every child is listed and enforced, and none is in sync", async (_, fail) => {
    const agent = await runFamily({ "apps/web/b.yaml": configMapText("b", "1") });
    // The objects of `web` now carry two commits, and neither is the stack's.
    await agent.push(webAt("2"));
    await agent.push({ "apps/web/empty.yaml": "# nothing" });
    fail(agent.git);
    await agent.restart();
    await agent.wait();
    agent.cluster.remove("ConfigMap/web/b");
    await agent.deleteObjects();
    expect([...agent.values(), liveValue(agent.cluster, "web/b")]).toEqual(["1.0.0", "2", "1"]);
    const statuses = ["prod", "db", "web"].map((name) => agent.statusOf(name));
    expect(statuses).toMatchObject([{ inSync: false }, { inSync: false }, { inSync: false }]);
    expect(statuses[0].children.total).toBe(2);
  });

  test.each([
    ["the last commit changed a chart", dbChartAt("2.0.0")],
    ["later commits changed other files", { "README.md": "unrelated" }],
  ])("nothing is rendered or stored again if %s", async (_, changes) => {
    const agent = await runFamily();
    await agent.push(changes);
    agent.registry.renders = 0;
    agent.git.requests.length = 0;
    agent.cluster.requests.length = 0;
    await agent.uninstall();
    await agent.install({ prod: agent.prod });
    await agent.wait();
    expect(agent.registry.renders).toBe(0);
    expect(agent.git.requests).not.toContain("blob");
    expect(
      agent.cluster.requests.filter((each) => /^(apply|create|patch).*revisions/.test(each)),
    ).toEqual([]);
    expect(agent.statusOf("prod").inSync).toBe(true);
  });

  test("a commit that arrived meanwhile is rendered and applied", async () => {
    const agent = await runFamily();
    await agent.restart({ ...dbChartAt("2.0.0"), ...webAt("2") });
    await agent.wait();
    expect(agent.values()).toEqual(["2.0.0", "2"]);
  });

  test("a withdrawn chart is still enforced", async () => {
    const agent = await runFamily();
    agent.registry.withdrawn.add("1.0.0");
    await agent.restart();
    await agent.deleteObjects();
    expect([...agent.values(), agent.statusOf("db").inSync]).toEqual(["1.0.0", "1", true]);
  });

  test("a prune waits until Git has been read", async () => {
    const agent = await runFamily({ "apps/web/left.yaml": configMapText("left", "1") });
    const live = agent.cluster.objects.get(keyFrom("ConfigMap/web/left"));
    await agent.push({ "apps/web/left.yaml": null });
    agent.git.error = OUTAGE;
    await agent.uninstall();
    agent.cluster.put({ ...live, metadata: { ...objectAt(live, "metadata"), uid: "left" } });
    await agent.restart();
    await agent.wait();
    expect(agent.statusOf("web").orphans).toMatchObject([{ why: { code: "SourceUnread" } }]);
    agent.git.error = undefined;
    await agent.push({ "README.md": "back" });
    await agent.wait();
    expect(agent.has("ConfigMap/web/left")).toBe(false);
  });
});

describe.each(["prod", "db"])("a rollback of %s", (stack) => {
  test("needs neither the commit nor the chart, also after another restart", async () => {
    const agent = await runFamily();
    const good = await agent.push(webAt("good"));
    await agent.push({ ...dbChartAt("2.0.0"), ...webAt("bad") });
    for (const commit of [agent.firstCommit, good]) agent.git.loseCommit(commit);
    agent.registry.withdrawn.add("1.0.0");
    await agent.restart();
    await agent.rollBack(stack);
    const expected = ["1.0.0", stack === "prod" ? "good" : "bad"];
    expect(agent.values()).toEqual(expected);
    await agent.restart();
    await agent.deleteObjects();
    expect(agent.values()).toEqual(expected);
    expect(agent.statusOf(stack)).toMatchObject({ rollout: "complete", refusals: [] });
  });
});

test.each([
  ["web", "bad"],
  ["web", "good"],
  ["prod", "good"],
])(
  "only a fix ends a rollback of %s after a force-push has removed the %s commit",
  async (stack, lost) => {
    const agent = await runFamily();
    const commits = { good: await agent.push(webAt("good")), bad: await agent.push(webAt("bad")) };
    await agent.rollBack(stack);
    agent.git.loseCommit(commits[lost]);
    await agent.push({ "README.md": "unrelated" });
    await agent.wait();
    expect(agent.values()[1]).toBe("good");
    await agent.push(webAt("fixed"));
    await agent.wait();
    expect([agent.values()[1], agent.statusOf(stack).rollback]).toEqual(["fixed", undefined]);
  },
);

function declareAt(path) {
  return {
    "clusters/prod/shop.yaml": stackDocument("shop", { namespace: "shop", source: { path } }),
  };
}

test("a child that one commit renames and breaks still reverts edits", async () => {
  const agent = await runParentWithStatefulSets({
    "a/db.yaml": workload("db", "1.0.0"),
    ...declareAt("a"),
  });
  await agent.deploy({
    "clusters/prod/shop.yaml": stackDocument("store", { namespace: "shop", source: { path: "a" } }),
    "a/invalid.yaml": `${configMapText("a", "1")}broken: [`,
  });
  await agent.wait();
  await agent.setTag("shop/db", "0.9.0");
  expect([agent.tagOf("shop/db"), agent.statusOf("store").inSync]).toEqual(["1.0.0", false]);
});

async function moveTo(text) {
  const agent = await runParentWithStatefulSets({
    "old/db.yaml": workload("db", "1.0.0"),
    ...declareAt("old"),
  });
  await agent.deploy({ "old/db.yaml": null, "new/db.yaml": text, ...declareAt("new") });
  return agent;
}

describe("after a commit has moved a folder", () => {
  test("and the new folder is invalid, an edit is reverted to the last good commit", async () => {
    const agent = await moveTo(`${configMapText("a", "1")}broken: [`);
    await agent.setTag("shop/db", "0.9.0");
    expect(agent.tagOf("shop/db")).toBe("1.0.0");
    expect(agent.statusOf("shop")).toMatchObject({
      inSync: false,
      drift: [{ action: "reverted" }],
    });
    expect(agent.stackOf("shop").rollouts.records).toHaveLength(1);
  });

  test("a rollback returns to the files of the old folder, and enforces them", async () => {
    const agent = await moveTo(workload("db", "1.5.0"));
    expect(agent.statusOf("shop").movedCommits).toEqual([agent.firstCommit]);
    requestRollback(agent.cluster, "shop", agent.clock.now());
    await agent.wait();
    expect(agent.tagOf("shop/db")).toBe("1.0.0");
    await agent.restart();
    await agent.wait();
    await agent.setTag("shop/db", "0.9.0");
    expect(agent.tagOf("shop/db")).toBe("1.0.0");
    expect(agent.statusOf("shop")).toMatchObject({
      rollout: "complete",
      drift: [{ action: "reverted" }],
    });
  });
});

test("a held object is enforced without Git, at a revision older than all rollback targets", async () => {
  const after = { "lockstep.dev/after": "StatefulSet.apps/shop/db@lockstep" };
  const agent = await runParentWithStatefulSets(
    {
      "a/db.yaml": workload("db", "1.0.0"),
      "a/api.yaml": workload("api", "1.0.0", after),
      ...declareAt("a"),
    },
    { history: { revisions: 1 }, onFailure: {} },
  );
  await agent.deploy({ "a/db.yaml": workload("db", "1.1.0") });
  // A version that ends in 9 never becomes ready.
  for (const tag of ["2.0.9", "2.1.9", "2.2.9"]) {
    await agent.deploy({
      "a/db.yaml": workload("db", tag),
      "a/api.yaml": workload("api", "2.0.0", after),
    });
  }
  agent.repository("prod").error = OUTAGE;
  await agent.restart();
  await agent.wait();
  await agent.setTag("shop/api", "0.9.0");
  expect([agent.tagOf("shop/db"), agent.tagOf("shop/api")]).toEqual(["2.2.9", "1.0.0"]);
});

test("the preview of a pull request reads no stored revision, which has the real secrets", async () => {
  const agent = await runPreviewedParent();
  expect(await agent.preview({ "apps/a/a.yaml": configMapText("a", "new") })).toContain(
    "ConfigMap/a/a",
  );
  expect(agent.cluster.requests.filter((each) => /revisions|list Secret/.test(each))).toEqual([]);
});

test("the parts that a commit replaces are deleted only after its writes, and none is left", async () => {
  const agent = runFakeManager();
  const source = agent.repository("shop");
  source.commit(largeFiles(8, "1"));
  await agent.install({ shop: { history: { revisions: 1 } } });
  const counts = [];
  for (const version of ["2", "3", "4"]) {
    agent.cluster.requests.length = 0;
    source.commit(largeFiles(8, version));
    await agent.clock.advance(10_000);
    counts.push(
      [...agent.cluster.objects.keys()].filter((key) => key.includes(".revisions")).length,
    );
  }
  const { requests } = agent.cluster;
  const firstWrite = requests.findIndex((each) => each.startsWith("apply ConfigMap/shop/"));
  expect(requests.findIndex((each) => each.startsWith("delete Secret"))).toBeGreaterThan(
    firstWrite,
  );
  expect(counts[2]).toBe(counts[0]);
});

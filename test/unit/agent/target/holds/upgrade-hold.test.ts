import { describe, expect, test } from "vitest";
import { SourceError } from "../../../../../src/core/model/base/errors.ts";
import { describeStack } from "../../../../../src/core/report/messages/overview.ts";
import { describeState } from "../../../../../src/core/report/messages/stack-state.ts";
import { explainUpgradeHold } from "../../../../../src/core/rollout/reasons.ts";
import { application, runArgoParent } from "../../../../support/agent/argocd-parent.ts";
import { CHART_RENDERER, SOURCE_WITH_CHARTS } from "../../../../support/agent/chart-renderer.ts";
import { runParent } from "../../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { requestRollback } from "../../../../support/agent/pins.ts";
import { PLAIN_RENDERERS } from "../../../../support/agent/plain-renderers.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import {
  heldIn,
  prepareUpgrade,
  start,
  stopEarlierVersion,
  sync,
  upgrade,
} from "../../../../support/agent/upgrades.ts";
import { deployment } from "../../../../support/manifests/kube-manifests.ts";
import { keyFrom } from "../../../../support/plan/snapshot-builder.ts";
import { sampleRows } from "../../../../support/runner/soak.ts";
import { kustomization } from "../../../../support/stack/flux-objects.ts";

function job(name, annotations = {}) {
  const spec = { restartPolicy: "Never", containers: [{ name, image: "job:1.0.0" }] };
  const metadata = { name, annotations };
  return JSON.stringify({
    apiVersion: "batch/v1",
    kind: "Job",
    metadata,
    spec: { template: { spec } },
  });
}

function live(agent, name, namespace = "shop") {
  return agent.cluster.objects.get(keyFrom(`ConfigMap/${namespace}/${name}`));
}

async function finishJobs(agent) {
  for (const each of agent.cluster.objects.values()) {
    if (each.kind !== "Job" || each.status !== undefined) continue;
    agent.cluster.put({ ...each, status: { conditions: [{ type: "Complete", status: "True" }] } });
  }
  await agent.clock.advance(10_000);
}

async function runFlux(files = {}) {
  const all = {
    "clusters/prod/web.yaml": JSON.stringify(kustomization("web")),
    "clusters/prod/mail.yaml": JSON.stringify(
      kustomization("mail", { dependsOn: [{ name: "web" }] }),
    ),
    "web/a.yaml": configMapText("a", "old"),
    "web/b.yaml": configMapText("b", "1"),
    "mail/m.yaml": configMapText("m", "1"),
    ...files,
  };
  return runParent(all, { children: { from: ["flux"] } });
}

describe("a Kustomization that the new rules render differently", () => {
  const DIFFERENCE = { "web/a.yaml": configMapText("a", "new") };
  // An object with a variable records the digest of its manifest, which then cannot be rebuilt.
  const WITH_VARIABLE = {
    "clusters/prod/web.yaml": JSON.stringify(
      kustomization("web", { postBuild: { substitute: { V: "v" } } }),
    ),
    "web/a.yaml": configMapText("a", "old-${V}"),
  };
  const VARIABLE_DIFFERENCE = { "web/a.yaml": configMapText("a", "new-${V}") };

  test.each(
    sampleRows(
      [
        ["a changed value", DIFFERENCE, "ConfigMap/shop/a"],
        ["a new object", { "web/c.yaml": configMapText("c", "1") }, "ConfigMap/shop/c"],
        ["a dropped object", { "web/a.yaml": null }, "ConfigMap/shop/a"],
      ],
      ([title]) => /changed|dropped/.test(title),
    ),
  )(
    "holds and names %s, through a commit to another object, until a sync",
    async (_, reading, id) => {
      const agent = await runFlux();
      const writes = await upgrade(agent, reading);
      await agent.push({
        "README.md": "unrelated",
        "web/b.yaml": `# A comment\n${configMapText("b", "1")}`,
      });
      await agent.restart();
      expect(writes).toEqual([]);
      expect(heldIn(agent, "web")).toEqual([id]);
      expect(agent.statusOf("web")).toMatchObject({ inSync: false, drift: [] });

      const commit = await agent.push({ "web/b.yaml": configMapText("b", "2") });
      await agent.restart();
      expect([writes, heldIn(agent, "web")]).toEqual([["apply ConfigMap/shop/b"], [id]]);
      expect(agent.statusOf("web").rollout).toBe("complete");
      expect(agent.stackOf("web").state.rollouts[0]).toMatchObject({
        commit,
        outcome: "succeeded",
      });

      await sync(agent, "prod");
      expect(writes.slice(1).map((line) => line.split(" ")[1])).toEqual([id]);
      expect(agent.statusOf("web")).toMatchObject({ inSync: true, drift: [] });
    },
  );

  test.each([
    ["changes", configMapText("a", "newer"), "newer"],
    ["removes", null, undefined],
  ])("releases an object when a commit %s it", async (_, text, value) => {
    const agent = await runFlux();
    await upgrade(agent, { ...DIFFERENCE, "web/c.yaml": configMapText("c", "1") });
    await agent.push({ "web/a.yaml": text });
    expect([live(agent, "a")?.data.x, heldIn(agent, "web")]).toEqual([value, ["ConfigMap/shop/c"]]);
  });

  test("creates a held object once a changed one waits for it", async () => {
    const agent = await runFlux({ "web/job.yaml": job("seed") });
    await finishJobs(agent);
    await upgrade(agent, { ...DIFFERENCE, "web/c.yaml": configMapText("c", "1") });
    const after = { "lockstep.dev/after": "ConfigMap/shop/a, ConfigMap/shop/c" };
    await agent.push({ "web/next.yaml": job("next", after) });
    expect(agent.has("Job.batch/shop/next")).toBe(true);
    expect(heldIn(agent, "web")).toEqual(["ConfigMap/shop/a"]);
  });

  test("prunes what a commit removes, beside a held prune", async () => {
    const agent = await runFlux({ "web/c.yaml": configMapText("c", "1") });
    const writes = await upgrade(agent, { "web/a.yaml": null });
    await agent.push({ "web/c.yaml": null });
    expect(writes).toEqual(["delete ConfigMap/shop/c"]);
  });

  test("rolls back a later commit, and nothing else", async () => {
    const agent = await runFlux();
    await upgrade(agent, DIFFERENCE);
    await agent.push({ "web/b.yaml": configMapText("b", "2") });
    requestRollback(agent.cluster, "web", agent.clock.now());
    await agent.clock.advance(10_000);
    expect(["a", "b"].map((name) => live(agent, name).data.x)).toEqual(["old", "1"]);
    expect(describeState(agent.statusOf("web")).text).not.toMatch(/rolling back/i);
  });

  test("keeps its hold through a sync of its parent while it is suspended", async () => {
    const agent = await runFlux();
    await upgrade(agent, DIFFERENCE);
    await agent.editState("web", { suspendedSince: "2026-01-01T00:00:00Z" });
    await sync(agent, "prod");
    await agent.editState("web", { suspendedSince: "" });
    expect(heldIn(agent, "web")).toEqual(["ConfigMap/shop/a"]);
    await sync(agent, "prod");
    expect(live(agent, "a").data.x).toBe("new");
  });

  test("applies nothing new to a held object that is edited, if no revision is stored", async () => {
    const agent = await runFlux();
    const writes = await upgrade(agent, DIFFERENCE);
    await agent.restart();
    agent.cluster.put(editObject(live(agent, "a"), "kubectl-edit", { data: { x: "edited" } }));
    await agent.clock.advance(10_000);
    expect([writes, heldIn(agent, "web")]).toEqual([[], ["ConfigMap/shop/a"]]);
  });

  test("gives the planner the same hold in each pass, so that it need not plan everything again", async () => {
    const agent = await runFlux();
    await upgrade(agent, DIFFERENCE);
    const { source } = agent.stackOf("web");
    const hold = source.holds.upgrade.forPlanner.upgrade;
    await source.activate();
    expect(hold.holds("ConfigMap/shop/a")).toBe(true);
    expect(source.holds.upgrade.forPlanner.upgrade).toBe(hold);
  });

  test("says so in its summary, reverts drift, and lets a dependent stack roll out", async () => {
    const agent = await runFlux();
    await upgrade(agent, DIFFERENCE);
    const { text } = describeState(agent.statusOf("web"));
    expect(text).toMatch(/^held at /);
    expect(text).toContain(explainUpgradeHold("apply 1 object differently"));
    expect(describeStack({ status: agent.statusOf("web") }).group).toBe("on-hold");
    expect(agent.statusOf("prod").children.onHold).toEqual({ upgrade: 1 });
    agent.cluster.put(editObject(live(agent, "b"), "kubectl-edit", { data: { x: "edited" } }));
    await agent.push({ "mail/m.yaml": configMapText("m", "2") });
    expect(["a", "b", "m"].map((name) => live(agent, name).data.x)).toEqual(["old", "1", "2"]);
    agent.cluster.remove("ConfigMap/shop/b");
    await agent.clock.advance(10_000);
    expect(agent.has("ConfigMap/shop/b")).toBe(true);
  });

  const NEW_VARIABLE = {
    "clusters/prod/web.yaml": JSON.stringify(
      kustomization("web", { postBuild: { substitute: { V: "v", W: "2" } } }),
    ),
  };

  test.each(
    sampleRows(
      [
        ["its files", { "web/b.yaml": configMapText("b", "b2") }, "b2"],
        ["its declaration", NEW_VARIABLE, "b2"],
        ["another stack", { "clusters/prod/agent.yaml": configMapText("agent", "2") }, "b1"],
      ],
      ([title]) => title.startsWith("its"),
    ),
  )("applies only what a commit to %s changes during the upgrade", async (_, meanwhile, value) => {
    const agent = await runFlux({ ...WITH_VARIABLE, "web/b.yaml": configMapText("b", "b${W:=1}") });
    await upgrade(agent, VARIABLE_DIFFERENCE, meanwhile);
    expect(["a", "b"].map((name) => live(agent, name).data.x)).toEqual(["old-v", value]);
  });

  test("sees a declaration that changed during the upgrade, once Git can be read", async () => {
    const agent = await runFlux({ ...WITH_VARIABLE, "web/b.yaml": configMapText("b", "b${W:=1}") });
    const earlier = await prepareUpgrade(agent, {}, NEW_VARIABLE);
    let failures = 1;
    agent.repository("prod").onRequest = (line) => {
      if (line !== `tree ${earlier.slice(0, 7)}` || failures === 0) return;
      failures -= 1;
      throw new SourceError("unreachable", "no route to host");
    };
    await start(agent);
    await agent.restart();
    expect([failures, live(agent, "b").data.x]).toEqual([0, "b2"]);
  });

  test("no longer needs the commit of the upgrade once each child has compared its declaration", async () => {
    const agent = await runFlux();
    const earlier = await prepareUpgrade(agent, {}, {});
    await start(agent);
    await agent.push({ "web/b.yaml": configMapText("b", "2") });
    const requests = [];
    agent.repository("prod").onRequest = (line) => void requests.push(line);
    const commit = await agent.push({ "web/b.yaml": configMapText("b", "3") });
    expect(requests).toContain(`tree ${commit.slice(0, 7)}`);
    expect(requests).not.toContain(`tree ${earlier.slice(0, 7)}`);
  });

  test("finishes a change that was waiting at the upgrade, though it follows a held object", async () => {
    const after = { "lockstep.dev/after": "ConfigMap/shop/a, Job.batch/shop/seed" };
    const agent = await runFlux(WITH_VARIABLE);
    await agent.push({ "web/seed.yaml": job("seed"), "web/next.yaml": job("next", after) });
    const writes = await upgrade(agent, VARIABLE_DIFFERENCE);
    await finishJobs(agent);
    expect(writes).toEqual(["apply Job.batch/shop/next"]);
    expect(heldIn(agent, "web")).toEqual(["ConfigMap/shop/a"]);
  });

  test("finishes a rollout that had begun, but was not in the status yet", async () => {
    const agent = await runFlux();
    await stopEarlierVersion(agent);
    const { data } = agent.cluster.objects.get(keyFrom("ConfigMap/agents/lockstep-web"));
    data.revision = agent.commit({ "web/b.yaml": configMapText("b", "2") });
    await start(agent);
    expect(live(agent, "b").data.x).toBe("2");
  });

  test("reverts scaling to 0, which leaves the field's owner as it is", async () => {
    const agent = await runFlux({ "web/db.yaml": JSON.stringify(deployment("db")) });
    await upgrade(agent, DIFFERENCE);
    const key = keyFrom("Deployment.apps/shop/db");
    const { metadata, spec, ...db } = agent.cluster.objects.get(key);
    const scaled = {
      metadata: { ...metadata, resourceVersion: "1" },
      spec: { ...spec, replicas: 0 },
    };
    agent.cluster.put({ ...db, ...scaled });
    await agent.clock.advance(10_000);
    expect(agent.cluster.objects.get(key).spec.replicas).toBe(1);
  });

  test("restores a held object that is deleted", async () => {
    const agent = await runFlux(WITH_VARIABLE);
    await upgrade(agent, VARIABLE_DIFFERENCE);
    agent.cluster.remove("ConfigMap/shop/a");
    await agent.clock.advance(10_000);
    expect(agent.has("ConfigMap/shop/a")).toBe(true);
  });

  test.each([
    ["no change", {}, "1"],
    ["a change", { "web/b.yaml": configMapText("b", "2") }, "2"],
  ])("when a stack is resumed for which Git has %s", async (_, change, value) => {
    const agent = await runFlux();
    await agent.editState("web", { suspendedSince: "2026-01-01T00:00:00Z" });
    await agent.push(change);
    expect(await upgrade(agent, DIFFERENCE)).toEqual([]);
    await agent.editState("web", { suspendedSince: "" });
    expect(["a", "b"].map((name) => live(agent, name).data.x)).toEqual(["old", value]);
  });

  test("does not create a Job that was a hook, and was deleted by its policy", async () => {
    const agent = await runFlux({ "web/job.yaml": job("migrate") });
    await finishJobs(agent);
    await stopEarlierVersion(agent);
    agent.cluster.remove("Job.batch/shop/migrate");
    delete agent.cluster.objects.get(keyFrom("ConfigMap/agents/lockstep-web")).data.endedJobs;
    expect(await start(agent)).toEqual([]);
    expect(heldIn(agent, "web")).toEqual(["Job.batch/shop/migrate"]);
  });

  test("a stack without a difference keeps no hold", async () => {
    const agent = await runFlux();
    expect(await upgrade(agent, {})).toEqual([]);
    expect(agent.statusOf("prod").inSync).toBe(true);
    const { data } = agent.cluster.objects.get(keyFrom("ConfigMap/agents/lockstep-web"));
    expect(JSON.parse(data.upgrade)).not.toHaveProperty("hold");
  });
});

test("a hook that the new rules make due runs with the next change, not at the upgrade", async () => {
  const agent = await runArgoParent({
    "clusters/prod/web.yaml": application("web"),
    "web/a.yaml": configMapText("a", "1"),
    "web/job.yaml": job("migrate", { "helm.sh/hook": "pre-install" }),
  });
  await finishJobs(agent);
  const reading = { "web/job.yaml": job("migrate", { "helm.sh/hook": "pre-install,pre-upgrade" }) };
  const writes = await upgrade(agent, reading);
  await agent.restart();
  expect(writes).toEqual([]);
  expect(heldIn(agent, "web")).toEqual(["Job.batch/shop/migrate"]);

  await agent.push({ "web/a.yaml": configMapText("a", "2") });
  expect(agent.values()).toEqual({ a: "1" });
  await finishJobs(agent);
  expect(agent.values()).toEqual({ a: "2" });
  expect(agent.statusOf("web").inSync).toBe(true);
});

async function runWeb() {
  const agent = await runArgoParent({
    "clusters/prod/web.yaml": application("web"),
    "web/a.yaml": configMapText("a", "1"),
    "web/b.yaml": configMapText("b", "1"),
    "web/job.yaml": job("migrate", { "helm.sh/hook": "pre-install" }),
  });
  await finishJobs(agent);
  return agent;
}

describe("an Application with hooks", () => {
  const READING = { "web/job.yaml": job("migrate", { "helm.sh/hook": "pre-install,pre-upgrade" }) };

  test("restores what a pre-hook that ran through the upgrade has changed", async () => {
    const agent = await runWeb();
    await agent.push({ "web/stop.yaml": job("stop", { "helm.sh/hook": "pre-upgrade" }) });
    await finishJobs(agent);
    await agent.push({ "web/a.yaml": configMapText("a", "2") });
    await upgrade(agent, {});
    agent.cluster.put(editObject(live(agent, "b"), "hook", { data: { x: "stopped" } }));
    await finishJobs(agent);
    await finishJobs(agent);
    expect(agent.values()).toEqual({ a: "2", b: "1" });
  });

  test("reverts an edit of a held object once a commit's pre-hook has ended", async () => {
    const files = {
      "clusters/prod/web.yaml": application("web"),
      "web/a.yaml": configMapText("a", "1"),
      "web/b.yaml": configMapText("b", "1"),
      "web/stop.yaml": job("stop", { "helm.sh/hook": "pre-upgrade" }),
    };
    const agent = await runArgoParent(files);
    await finishJobs(agent);
    await stopEarlierVersion(agent);
    const reading = { "web/b.yaml": configMapText("b", "new") };
    agent.repository("prod").replaceTip({ ...files, ...reading });
    await start(agent);
    await agent.push({ ...reading, "web/a.yaml": configMapText("a", "2") });
    await finishJobs(agent);
    agent.cluster.put(editObject(live(agent, "b"), "kubectl-edit", { data: { x: "edited" } }));
    await agent.clock.advance(10_000);
    expect(agent.values()).toEqual({ a: "2", b: "1" });
  });

  test("is installed again if all its objects are deleted during the hold", async () => {
    const agent = await runWeb();
    await upgrade(agent, READING);
    for (const key of ["ConfigMap/shop/a", "ConfigMap/shop/b", "Job.batch/shop/migrate"]) {
      agent.cluster.remove(key);
    }
    await agent.clock.advance(10_000);
    expect(agent.values()).toEqual({});
    await finishJobs(agent);
    expect(agent.values()).toEqual({ a: "1", b: "1" });
  });
});

function declare(x) {
  const source = { repoURL: "registry.example/charts", chart: "db", targetRevision: "1.0.0" };
  return {
    "clusters/prod/db.yaml": application("db", {
      source: { ...source, helm: { valuesObject: { x } } },
    }),
  };
}

async function runChart(x, settings = {}) {
  const manager = runFakeManager();
  manager.hooks.renderers = [CHART_RENDERER, ...PLAIN_RENDERERS];
  const defaults = { source: SOURCE_WITH_CHARTS, children: { from: ["argocd"] } };
  return runParent(declare(x), { ...defaults, ...settings }, manager);
}

test("values that the new rules read differently do not end a rollback", async () => {
  const agent = await runChart("good");
  await agent.push(declare("false"));
  requestRollback(agent.cluster, "db", agent.clock.now());
  await agent.clock.advance(10_000);
  const writes = await upgrade(agent, declare("off"));
  await agent.restart();
  expect([writes, live(agent, "db").data.x]).toEqual([[], "good"]);
  await agent.push(declare("fixed"));
  expect(live(agent, "db").data.x).toBe("fixed");
});

test("values that the new rules read differently are not applied when a window opens", async () => {
  // The fake clock starts at 00:16:40.
  const windows = [{ kind: "deny", schedule: "20 0 * * *", duration: "5m" }];
  const agent = await runChart("false", { windows });
  await agent.clock.advance(240_000);
  const writes = await upgrade(agent, declare("off"));
  await agent.clock.advance(360_000);
  expect(writes).toEqual([]);
  expect(heldIn(agent, "db")).toEqual(["ConfigMap/shop/db"]);
});

test("values that the new rules read differently are held until they change", async () => {
  const agent = await runChart("false");
  const writes = await upgrade(agent, declare("off"));
  await agent.restart();
  expect(writes).toEqual([]);
  expect(heldIn(agent, "db")).toEqual(["ConfigMap/shop/db"]);
  agent.cluster.put(editObject(live(agent, "db"), "kubectl-edit", { data: { x: "edited" } }));
  await agent.clock.advance(10_000);
  expect(live(agent, "db").data.x).toBe("false");
  await agent.push(declare("on"));
  expect(live(agent, "db").data.x).toBe("on");
});

async function rollBackRange() {
  const source = { url: "https://git.example/team/prod", path: "clusters/prod", semver: "*" };
  const agent = await runParent({ "clusters/prod/a.yaml": configMapText("a", "good") }, { source });
  await agent.push({ "clusters/prod/a.yaml": configMapText("a", "bad") });
  requestRollback(agent.cluster, "prod", agent.clock.now());
  await agent.clock.advance(10_000);
  return agent;
}

describe("a ref that resolves to another commit after the upgrade", () => {
  const FILES = {
    "clusters/prod/a.yaml": configMapText("a", "1"),
    "apps/web/b.yaml": configMapText("b", "1"),
  };
  const OTHER = {
    "clusters/prod/a.yaml": configMapText("a", "2"),
    "apps/web/b.yaml": null,
    "apps/new/c.yaml": configMapText("c", "1"),
  };

  async function upgradeWithRef(ref, version) {
    const source = { url: "https://git.example/team/prod", path: "clusters/prod", ...ref };
    const agent = await runParent(FILES, { source });
    agent.cluster.namespaces.add("new");
    return { agent, writes: await upgrade(agent, {}, OTHER, version) };
  }

  test("a version range of 0.2.0 stays, with its children, until a sync", async () => {
    const { agent, writes } = await upgradeWithRef({ semver: ">=1.0.0-0" }, 3);
    await agent.restart();
    expect(writes).toEqual([]);
    expect(heldIn(agent, "prod")).toEqual(["ConfigMap/shop/a"]);
    await sync(agent, "prod");
    expect([live(agent, "a").data.x, live(agent, "c", "new").data.x]).toEqual(["2", "1"]);
  });

  test("a version range moves to the commit that the earlier version had chosen", async () => {
    const agent = await rollBackRange();
    expect(await upgrade(agent, {})).toEqual([]);
    await agent.editState("prod", { rollback: "" });
    expect(live(agent, "a").data.x).toBe("bad");
  });

  test("a version range does not end a rollback", async () => {
    const agent = await rollBackRange();
    const writes = await upgrade(
      agent,
      {},
      { "clusters/prod/a.yaml": configMapText("a", "rc") },
      3,
    );
    await agent.restart();
    expect([writes, agent.statusOf("prod").rollback?.reason]).toEqual([[], "INC-1"]);
    await agent.push({ "clusters/prod/a.yaml": configMapText("a", "fixed") });
    expect(live(agent, "a").data.x).toBe("fixed");
  });

  test("a branch is followed", async () => {
    const { agent } = await upgradeWithRef({ branch: "main" }, 7);
    expect([live(agent, "a").data.x, live(agent, "c", "new").data.x]).toEqual(["2", "1"]);
  });
});

test("a ConfigMap with Flux's label, which the earlier rules left out, is held in a configured stack", async () => {
  const metadata = { name: "help", labels: { "app.kubernetes.io/part-of": "flux" } };
  const help = JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata });
  const files = { "clusters/prod/map.yaml": configMapText("map", "1") };
  const agent = await runParent(files, { children: { from: ["flux"] } });
  expect(await upgrade(agent, { "clusters/prod/help.yaml": help })).toEqual([]);
  expect(heldIn(agent, "prod")).toEqual(["ConfigMap/shop/help"]);
  await sync(agent, "prod");
  expect(live(agent, "help")).toBeDefined();
});

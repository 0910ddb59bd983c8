import { expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { listIncidentNotes, noteText } from "../../../../../src/core/report/messages/incidents.ts";
import { runParent, stackDocument } from "../../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import {
  liveValue,
  requestRollback,
  setStateText,
  stateText,
} from "../../../../support/agent/pins.ts";
import { runPreviewedParent } from "../../../../support/agent/previewed-parent.ts";
import { release, runReleasingParent } from "../../../../support/agent/releasing-parent.ts";
import { runReportingParent } from "../../../../support/agent/reporting-parent.ts";
import { runParentWithStatefulSets, workload } from "../../../../support/agent/workload-parent.ts";

/** The files of the child `web`. A pod whose tag ends in 9 never becomes ready. */
function tags(byName: Record<string, string>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(byName).map(([name, tag]) => [`apps/web/${name}.yaml`, workload(name, tag)]),
  );
}

/** The same for ConfigMaps, in any folder. */
function values(folder: string, byName: Record<string, string>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(byName).map(([name, x]) => [`${folder}/${name}.yaml`, configMapText(name, x)]),
  );
}

function scaled(tag: string): Record<string, string> {
  return { "apps/web/mill.yaml": workload("mill", tag).replace('"replicas": 1', '"replicas": 3') };
}

function delayed(tag: string): Record<string, string> {
  const text = workload("mill", tag).replace('"replicas"', '"minReadySeconds": 5, "replicas"');
  return { "apps/web/mill.yaml": text };
}

function declare(vars: JsonObject): Record<string, string> {
  const spec = { source: { path: "web" }, namespace: "shop", substitute: { vars } };
  return { "clusters/prod/web.yaml": stackDocument("web", spec) };
}

async function runWeb(settings: JsonObject = {}) {
  const agent = await runParentWithStatefulSets(tags({ mill: "1.0.0", oven: "1.0.0" }), settings);
  return {
    ...agent,
    notes: () => listIncidentNotes(agent.statusOf("web")).map(noteText).join(),
    running: () => `${agent.tagOf("web/mill")} ${agent.tagOf("web/oven")}`,
  };
}

async function runRolledBack() {
  const agent = await runWeb();
  await agent.deploy(tags({ mill: "1.0.9", oven: "1.1.0" }));
  expect(agent.running()).toBe("1.0.0 1.0.0");
  return agent;
}

test.each(["1.1.0", "1.0.0"])(
  "a bump of another workload waits, also after a restart, until the one to blame is at %s",
  async (mill) => {
    const agent = await runRolledBack();
    const { since } = agent.statusOf("web").rollback;
    await agent.deploy({ "apps/web/README.md": "" });
    expect(agent.notes()).not.toContain("waits");
    const bump = await agent.deploy(tags({ oven: "1.2.0" }));
    await agent.restart();
    await agent.wait();
    expect(agent.statusOf("web")?.rollback?.since).toBe(since);
    expect(agent.notes()).toContain(
      `It ends when Git changes StatefulSet/web/mill. Commit ${bump.slice(0, 7)} waits until then. To deploy the undone change again, run lockstep resume web`,
    );
    await agent.deploy(tags({ mill }));
    expect(agent.running()).toBe(`${mill} 1.2.0`);
  },
);

test("a hot-fix of the scale that Git has ends no rollback, and blocks no later one", async () => {
  const agent = await runRolledBack();
  await agent.hotfix("web/mill");
  expect(agent.statusOf("web")?.hotfixes?.[0]?.inGit).toBeUndefined();
  await agent.edit("web/mill", { spec: { replicas: 3 } });
  expect(agent.statusOf("web")?.hotfixes?.[0]?.inGit).toBeUndefined();
  await agent.deploy(scaled("1.0.9"));
  expect(agent.running()).toBe("1.0.0 1.0.0");
  expect(agent.find("web/mill")).toMatchObject({ spec: { replicas: 3 } });
  expect(agent.statusOf("web")?.hotfixes).toMatchObject([{ state: "merged", inGit: true }]);
  const worse = await agent.deploy(scaled("1.1.9"));
  expect(agent.statusOf("web")?.rollback?.from).toBe(worse);
});

test("a hot-fix expires after all if the commit that ends the rollback drops its edit", async () => {
  const agent = await runRolledBack();
  await agent.hotfix("web/mill", "2m");
  await agent.edit("web/mill", { spec: { replicas: 3 } });
  await agent.deploy(scaled("1.0.9"));
  await agent.deploy(tags({ mill: "1.1.0" }));
  await agent.wait();
  expect(agent.find("web/mill")).toMatchObject({ spec: { replicas: 1 } });
});

test.each([
  { isHotfixed: true, running: "1.0.0" },
  { isHotfixed: false, running: "1.1.0" },
])(
  "a commit that keeps the undone image runs $running (hot-fix: $isHotfixed)",
  async ({ isHotfixed, running }) => {
    const agent = await runWeb({ onFailure: {} });
    await agent.deploy(tags({ mill: "1.1.0" }));
    requestRollback(agent.cluster, "web", agent.clock.now());
    await agent.wait();
    if (isHotfixed) {
      await agent.hotfix("web/mill");
      await agent.edit("web/mill", { spec: { minReadySeconds: 5 } });
    }
    await agent.deploy(delayed("1.1.0"));
    expect(agent.find("web/mill")).toMatchObject({ spec: { minReadySeconds: 5 } });
    expect(agent.notes().includes("During the hot-fix")).toBe(isHotfixed);
    await agent.hotfix("web/mill", "end");
    await agent.deploy({ "apps/web/README.md": "" });
    expect(agent.tagOf("web/mill")).toBe(running);
    await agent.deploy(delayed("1.2.0"));
    expect(agent.tagOf("web/mill")).toBe("1.2.0");
  },
);

test("a hot-fix keeps a rollback from starting only until Git has its edits", async () => {
  const agent = await runWeb();
  const annotations = { note: "INC-1" };
  await agent.hotfix("web/oven");
  await agent.edit("web/oven", { metadata: { annotations } });
  await agent.deploy(tags({ mill: "1.0.9" }));
  expect(agent.statusOf("web")?.onFailure?.noRollback).toBe("a hot-fix is active");
  await agent.deploy({ "apps/web/oven.yaml": workload("oven", "1.0.0", annotations) });
  expect(agent.running()).toBe("1.0.0 1.0.0");
});

test("a child that answers its parent's rollback waits for the workload that went back", async () => {
  const agent = await runWeb({ onFailure: {} });
  await agent.deploy(tags({ mill: "1.1.0" }));
  requestRollback(agent.cluster, "prod", agent.clock.now());
  await agent.wait();
  await agent.deploy(tags({ oven: "1.1.0" }));
  expect(agent.running()).toBe("1.0.0 1.0.0");
  await agent.deploy(tags({ mill: "1.2.0" }));
  expect(agent.running()).toBe("1.2.0 1.1.0");
});

test("a rollback that version 0.5.0 stored gets its cause, and stays", async () => {
  const agent = await runRolledBack();
  await agent.uninstall();
  const { awaitedFix, ...earlier } = JSON.parse(stateText(agent.cluster, "web", "rollback"));
  setStateText(agent.cluster, "web", "rollback", JSON.stringify(earlier));
  agent.commit(tags({ oven: "1.2.0" }));
  await agent.install({ prod: agent.prod });
  await agent.wait();
  expect(agent.statusOf("web")?.rollback).toMatchObject({ since: earlier.since, awaitedFix });
});

test("a revert that came with another change before the rollback ends it only at the stack's next change", async () => {
  const agent = await runParent(values("apps/web", { a: "good", b: "1" }));
  await agent.push(values("apps/web", { a: "bad" }));
  await agent.uninstall();
  agent.commit(values("apps/web", { a: "good", b: "2" }));
  requestRollback(agent.cluster, "web", agent.clock.now());
  await agent.install({ prod: agent.prod });
  await agent.push({ "apps/web/README.md": "" });
  expect(liveValue(agent.cluster, "web/b")).toBe("1");
  await agent.push(values("apps/web", { b: "3" }));
  expect(liveValue(agent.cluster, "web/b")).toBe("3");
});

test("a change of variables that makes the earlier commits invalid waits too", async () => {
  const agent = await runParent({
    ...declare({ A: "good", B: "b" }),
    ...values("web", { a: "${A}" }),
    "web/b.yaml": configMapText('"${B}"', "1"),
  });
  await agent.push(declare({ A: "bad", B: "b" }));
  requestRollback(agent.cluster, "web", agent.clock.now());
  await agent.clock.advance(10_000);
  await agent.push({
    ...declare({ A: "bad", C: "b" }),
    "web/b.yaml": configMapText('"${C}"', "2"),
  });
  await agent.restart({ "web/README.md": "" });
  expect(liveValue(agent.cluster, "shop/a")).toBe("good");
  await agent.push(declare({ A: "fixed", C: "b" }));
  expect(liveValue(agent.cluster, "shop/a")).toBe("fixed");
  expect(liveValue(agent.cluster, "shop/b")).toBe("2");
});

test.each([
  ["prod", "clusters/prod"],
  ["web", "apps/web"],
])(
  "the status of a commit that waits for the rollback of %s says how to go on",
  async (stack, folder) => {
    const agent = await runReportingParent({
      ...values(folder, { a: "good", b: "1" }),
      ...values("apps/mail", { c: "1" }),
    });
    await agent.push(values(folder, { a: "bad" }));
    requestRollback(agent.cluster, stack, agent.clock.now());
    await agent.clock.advance(10_000);
    const bump = await agent.push({
      ...values(folder, { b: "2" }),
      ...values("apps/mail", { c: "2" }),
    });
    expect(agent.forge.statuses.findLast((each) => each.startsWith(bump.slice(0, 7)))).toMatch(
      new RegExp(
        `failure not applied.* until Git changes ConfigMap/\\w+/a, or you run lockstep resume ${stack}$`,
      ),
    );
  },
);

test.each([
  [
    "b",
    "would wait.** It is applied when Git changes `ConfigMap/web/a`. Or run `lockstep resume web`",
  ],
  ["a", "Merging ends the stack's rollback"],
])("the preview of a change to %s says what the rollback means for it", async (name, note) => {
  const agent = await runPreviewedParent(values("apps/web", { a: "good", b: "1" }));
  await agent.advanceBase(values("apps/web", { a: "bad" }));
  expect(await agent.preview(values("apps/web", { [name]: "2" }))).not.toContain("rollback");
  requestRollback(agent.cluster, "web", agent.clock.now());
  await agent.clock.advance(10_000);
  await agent.publish();
  expect(agent.comments[0]).toContain(note);
});

test("a rollback names the commit that is to blame, and not one that came before it began", async () => {
  const agent = await runReleasingParent();
  await agent.wait(90);
  agent.node.runsMs.set("db:2.0.0", 0);
  const bad = await agent.deploy(release({ db: "2.0.0" }), 4);
  await agent.deploy(values("shop", { notes: "a" }), 120);
  expect(agent.statusOf("shop")?.undone).toMatchObject({
    commit: bad,
    versions: [{ version: "2.0.0" }],
    cause: expect.stringContaining("shop/db"),
  });
});

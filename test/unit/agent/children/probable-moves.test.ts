import { randomUUID } from "node:crypto";
import { describe, expect, test } from "vitest";
import { previewStack } from "../../../../src/agent/operations/preview.ts";
import { StackSet } from "../../../../src/core/config/stack-set.ts";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { labelOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import type { Renderer } from "../../../../src/ports/renderer.ts";
import { CLAIM, live } from "../../../support/agent/child-removal.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";
import { codesOf } from "../../../support/plan/message-codes.ts";
import { sampleRows } from "../../../support/runner/soak.ts";

type Agent = Awaited<ReturnType<typeof runParent>>;

function database(name = "db"): string {
  const manifest: JsonObject = JSON.parse(workload(name, "1"));
  const volumeClaimTemplates = [{ metadata: { name: "data" } }];
  return JSON.stringify({
    ...manifest,
    spec: { ...objectAt(manifest, "spec"), volumeClaimTemplates },
  });
}

const OPERATOR_DATABASE =
  "{ apiVersion: postgresql.cnpg.io/v1, kind: Cluster, metadata: { name: db } }";

function folder(name: string, ...manifests: readonly string[]) {
  return { [`apps/${name}/a.yaml`]: manifests.length === 0 ? null : manifests.join("\n---\n") };
}

function holdOf(agent: Agent, stack: string): string | undefined {
  const blockers = agent.statusOf(stack).objects.flatMap((each) => each.blockers);
  return blockers.find(({ reason }) => reason === "ProbableMove")?.have;
}

function advisedDocument(agent: Agent, stack: string) {
  return { [`clusters/prod/${stack}.yaml`]: /\{.*\}/.exec(holdOf(agent, stack) ?? "")?.[0] ?? "" };
}

function writesIn(agent: Agent, namespace: string): readonly string[] {
  return agent.cluster.writes().filter((line) => new RegExp(`/${namespace}(/|$)`).test(line));
}

describe.each(
  sampleRows(
    [
      [
        "a StatefulSet with claims",
        "StatefulSet.apps/old/db",
        [database(), configMapText("a", "1")],
      ],
      ["an operator's database", "Cluster.postgresql.cnpg.io/old/db", [OPERATOR_DATABASE]],
      ["only a claim", "PersistentVolumeClaim/old/data", [CLAIM]],
    ],
    ([title]) => /StatefulSet/.test(title),
  ),
)("a renamed folder with %s", (_, id, manifests) => {
  const RENAME = { ...folder("old"), ...folder("new", ...manifests) };

  async function rename() {
    const agent = await runParentWithStatefulSets(folder("old", ...manifests));
    await agent.deploy(RENAME);
    return agent;
  }

  test("is held across a restart and later commits", async () => {
    const agent = await rename();
    await agent.restart();
    await agent.deploy(folder("other", configMapText("b", "1")));
    await agent.wait(130_000);
    expect(holdOf(agent, "new")).toContain(`without the data of ${id} in stack old`);
    expect(writesIn(agent, "new")).toEqual([]);
    expect(agent.deletes()).toEqual([]);
    expect(agent.has("ConfigMap/other/b")).toBe(true);
  });

  test("is held if it happens while the agent is down", async () => {
    const agent = await runParentWithStatefulSets(folder("old", ...manifests));
    await agent.restart(RENAME);
    await agent.wait(60_000);
    expect(holdOf(agent, "new")).toContain(id);
    expect(writesIn(agent, "new")).toEqual([]);
  });

  test("keeps its data with the document that the status shows", async () => {
    const agent = await rename();
    const uid = uidOf(live(agent, id));
    await agent.deploy(advisedDocument(agent, "new"));
    expect(uidOf(live(agent, id))).toBe(uid);
    expect(labelOf(live(agent, id), "lockstep.dev/stack")).toBe("new");
    expect(agent.deletes()).toEqual(["ConfigMap/agents/lockstep-old"]);
    expect(writesIn(agent, "new")).toEqual([]);
    expect(agent.configOf("old")).toBeUndefined();
  });

  test("starts empty once the trailer that the status shows confirms the prune", async () => {
    const agent = await rename();
    await agent.push(
      {},
      `Start again\n\n${/trailer "(.*)"/.exec(holdOf(agent, "new") ?? "")?.[1]}`,
    );
    await agent.wait();
    expect(agent.has(id.replace("/old/", "/new/"))).toBe(true);
  });

  test("starts empty once the prune is confirmed on the parent", async () => {
    const agent = await rename();
    await agent.editState("prod", { confirmedPrune: agent.statusOf("prod").tip });
    expect(agent.has(id.replace("/old/", "/new/"))).toBe(true);
  });

  test("leaves nothing behind if the rename is reverted", async () => {
    const agent = await rename();
    await agent.deploy({ ...folder("new"), ...folder("old", ...manifests) });
    expect(agent.configOf("new")).toBeUndefined();
    expect(agent.has(id)).toBe(true);
  });
});

test.each(
  sampleRows(
    [
      ["has no data", [workload("db", "1")], [workload("db", "1")]],
      [
        "has the same database, but another application",
        [database(), workload("shop", "1")],
        [database(), workload("blog", "1")],
      ],
      [
        "has a database with another image",
        [database()],
        [database().replace("example/", "other/")],
      ],
      [
        "only has a claim of the same name",
        [CLAIM, configMapText("a", "1")],
        [CLAIM, configMapText("b", "1")],
      ],
    ],
    ([title]) => /no data|another application/.test(title),
  ),
)("a new child is installed beside a removed one if it %s", async (_, before, after) => {
  const agent = await runParentWithStatefulSets(folder("old", ...before));
  await agent.deploy({ ...folder("old"), ...folder("new", ...after) });
  expect(agent.statusOf("new").objects.filter(({ blockers }) => blockers.length > 0)).toEqual([]);
});

test.each([
  ["runs", {}],
  ["is broken", folder("old", "kind: [")],
])("a copy of a folder is installed at once while the original %s", async (_, changes) => {
  const agent = await runParentWithStatefulSets(folder("old", database()));
  await agent.push({ ...changes, ...folder("new", database()) });
  expect(agent.has("StatefulSet.apps/new/db")).toBe(true);
});

describe("a copy of a database whose folder is renamed", () => {
  const FILES = [database(), configMapText("a", "1"), configMapText("b", "1")];
  const RENAME = { ...folder("old"), ...folder("new", ...FILES) };

  async function rename(changes = {}) {
    const agent = await runParentWithStatefulSets(folder("old", ...FILES));
    await agent.deploy({ ...RENAME, ...changes });
    return agent;
  }

  test.each(["deploy", "restart"] as const)("is installed if a later %s adds it", async (step) => {
    const agent = await rename();
    await agent.deploy(folder("new", database(), configMapText("a", "2")));
    await agent[step](folder("copy", ...FILES));
    await agent.wait();
    expect(agent.has("StatefulSet.apps/copy/db")).toBe(true);
    expect(writesIn(agent, "new")).toEqual([]);
    expect(agent.deletes()).toEqual([]);
  });

  test("is installed if the same commit adds it, and it matches less well", async () => {
    const agent = await rename(folder("copy", database(), configMapText("a", "1")));
    expect(agent.has("StatefulSet.apps/copy/db")).toBe(true);
    expect(writesIn(agent, "new")).toEqual([]);
  });

  test("is held too if nothing tells the two apart", async () => {
    const agent = await rename(folder("copy", ...FILES));
    await agent.restart();
    await agent.wait();
    expect(writesIn(agent, "copy")).toEqual([]);
    expect(writesIn(agent, "new")).toEqual([]);
  });
});

describe("a command that opens a new child without an agent", () => {
  const KEPT = configMapText("a", "1");
  const RENAME = { ...folder("old"), ...folder("new", database()) };

  test.each([
    ["its folder was renamed", RENAME, "", true],
    ["the database has left another child", { ...RENAME, ...folder("old", KEPT) }, "", true],
    ["the prune is confirmed", RENAME, "Lockstep-Confirm-Prune: old", false],
    ["it is a copy", folder("new", database()), "", false],
    [
      "it has another image",
      { ...RENAME, ...folder("new", database().replace("example/", "other/")) },
      "",
      false,
    ],
  ])("holds it only as a probable move, if %s", async (_, changes, trailer, isHeld) => {
    const agent = await runParentWithStatefulSets(folder("old", database(), KEPT));
    const { config: old, stacks: running } = agent.stackOf("old").setup;
    const root = running.current.get("prod");
    await agent.uninstall();
    agent.commit(changes, `Move\n\n${trailer}`);
    const config = JSON.parse(JSON.stringify(old).replaceAll(/\bold\b/g, "new"));
    const isRemoved = changes["apps/old/a.yaml"] === null;
    const current = new StackSet([root, config, ...(isRemoved ? [] : [old])]);
    const stacks = { current, pinnedChildren: new Map() };
    const managed = { config, stacks, sourceOf: () => agent.repository("prod") };
    const { reconciler } = openFakeStack({
      reuseFrom: agent.world.ports,
      managed,
      term: undefined,
    });
    const { objects } = await previewStack(reconciler);
    const hold = objects
      .find(({ id }) => id === "StatefulSet.apps/new/db")
      .blockers.find(({ reason }) => reason === "ProbableMove");
    expect(hold?.have.includes('"namespace":"old"') ?? false).toBe(isHeld);
  });
});

test.each([
  ["goes once it is confirmed", "Lockstep-Confirm-Prune: twin", false],
  ["waits without a confirmation", "", true],
])("a child that is removed after the held rename of its twin %s", async (_, trailer, isKept) => {
  const web = workload("web", "1");
  const files = { ...folder("old", database(), web), ...folder("twin", web) };
  const agent = await runParentWithStatefulSets(files);
  await agent.deploy({ ...folder("old"), ...folder("new", database(), web) });
  await agent.push(folder("twin"), `Remove\n\n${trailer}`);
  await agent.wait();
  expect(agent.has("StatefulSet.apps/twin/web")).toBe(isKept);
  expect(writesIn(agent, "new")).toEqual([]);
});

test("the old stack's request for a confirmation names the child that would start empty", async () => {
  const agent = await runParentWithStatefulSets(folder("old", database()));
  await agent.deploy({ ...folder("old"), ...folder("new", database()) });
  expect(codesOf(agent.statusOf("old").orphans[0]?.why)).toContain("StartsEmpty(new)");
});

test("each of two children that share out a removed child's data is held", async () => {
  const agent = await runParentWithStatefulSets(folder("old", database(), CLAIM));
  await agent.deploy({ ...folder("old"), ...folder("new", database()) });
  await agent.deploy(folder("files", CLAIM));
  expect(holdOf(agent, "files")).toContain("PersistentVolumeClaim/old/data");
});

test("a database that leaves a child for a new folder is held", async () => {
  const agent = await runParent(folder("old", OPERATOR_DATABASE, configMapText("a", "1")));
  await agent.push({
    ...folder("old", configMapText("a", "1")),
    ...folder("new", OPERATOR_DATABASE),
  });
  expect(writesIn(agent, "new")).toEqual([]);
  expect(agent.deletes()).toEqual([]);
});

test("adding children.folders to a stack holds only the folder with the database", async () => {
  const files = {
    "clusters/prod/pg/a.yaml": OPERATOR_DATABASE,
    "clusters/prod/web/a.yaml": configMapText("web", "1"),
    "clusters/prod/own.yaml": configMapText("own", "1"),
  };
  const agent = await runParent(files, { children: undefined });
  await agent.uninstall();
  await agent.install({ prod: { ...agent.prod, children: { folders: ["*"] } } });
  await agent.clock.advance(130_000);
  expect(holdOf(agent, "pg")).toContain("add lockstep to children.from of stack prod");
  expect(writesIn(agent, "pg")).toEqual([]);
  expect(agent.has("ConfigMap/web/web")).toBe(true);

  const document = advisedDocument(agent, "pg");
  await agent.install({
    prod: { ...agent.prod, children: { folders: ["*"], from: ["lockstep"] } },
  });
  await agent.push(document);
  const cluster = live(agent, "Cluster.postgresql.cnpg.io/shop/db");
  expect(labelOf(cluster, "lockstep.dev/stack")).toBe("pg");
  expect(agent.deletes().filter((each) => each.startsWith("Cluster"))).toEqual([]);
});

describe("a chart that names its claim after the release", () => {
  const RENDERER: Renderer = {
    markers: ["Chart.yaml"],
    prepare: async ({ path }, { helm }) => ({
      key: randomUUID(),
      run: async () => [
        {
          path,
          text: CLAIM.replace(" data", ` ${helm.releaseName}-data`),
          isBuilt: true,
          isInRelease: true,
          hasExternalInputs: true,
        },
      ],
    }),
  };

  async function runCharts(files: Record<string, string>) {
    const manager = runFakeManager();
    manager.hooks.renderers = [...PLAIN_RENDERERS, RENDERER];
    return runParent(files, {}, manager);
  }

  test("keeps the release's name with the document that the status shows", async () => {
    const agent = await runCharts({ "apps/old/Chart.yaml": "name: db" });
    await agent.push({ "apps/old/Chart.yaml": null, "apps/new/Chart.yaml": "name: db" });
    await agent.push(advisedDocument(agent, "new"));
    const claim = live(agent, "PersistentVolumeClaim/old/old-data");
    expect(labelOf(claim, "lockstep.dev/stack")).toBe("new");
    expect(writesIn(agent, "new")).toEqual([]);
  });

  test("is held if its document is renamed", async () => {
    const spec = { source: { path: "db" } };
    const agent = await runCharts({
      "db/Chart.yaml": "name: db",
      "clusters/prod/db.yaml": stackDocument("old", spec),
    });
    await agent.push({ "clusters/prod/db.yaml": stackDocument("new", spec) });
    expect(holdOf(agent, "new")).toContain("the Helm release name old in clusters/prod/db.yaml");
    expect(agent.has("PersistentVolumeClaim/shop/new-data")).toBe(false);
  });
});

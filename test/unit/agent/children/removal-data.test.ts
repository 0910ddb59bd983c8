import { randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { describe, expect, test } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { labelOf } from "../../../../src/core/model/object/live-object.ts";
import type { Renderer } from "../../../../src/ports/renderer.ts";
import {
  CLAIM,
  CONFIRM_PRUNE_COMMIT_MESSAGE,
  child,
  live,
  PARENT,
  runWithCreationTimes,
  WITHOUT_DB,
} from "../../../support/agent/child-removal.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { codesOf } from "../../../support/plan/message-codes.ts";

// `runParent` runs the stack `prod`, which reads `clusters/prod`. It has a child stack for each
// Stack document there and for each folder in `apps`.
// The state ConfigMap of a stack is `agents/lockstep-<name>`.
// `child(name, spec, folder)` gives a child's Stack document and a ConfigMap named after the child.

/** Renders each file as a chart's template, with a new password in place of `RANDOM`. */
const CHART_RENDERER: Renderer = {
  markers: [],
  prepare: async ({ path, entry }, { source }) => ({
    key: randomUUID(),
    async run() {
      const template = Buffer.from(await source.readBytes(entry.oid)).toString();
      const [text = "", ...pinnedTexts] = [randomUUID(), "q".repeat(36), "z".repeat(36)].map(
        (password) => template.replace("RANDOM", btoa(password)),
      );
      return [{ path, text, hasExternalInputs: true, ...(text !== template && { pinnedTexts }) }];
    },
  }),
};

const PASSWORD_SECRET_TEXT =
  "{ apiVersion: v1, kind: Secret, metadata: { name: db }, data: { password: RANDOM } }";
const SECRET_ID = "Secret/shop/db";
const STATE_OBJECT_IDS = ["ConfigMap/agents/lockstep-db", "Secret/agents/lockstep-db-inputs"];

function manifest(apiVersion: string, kind: string, spec: JsonObject): string {
  return JSON.stringify({ apiVersion, kind, metadata: { name: "db" }, spec });
}

function statefulSet(whenDeleted: "Retain" | "Delete"): string {
  return manifest("apps/v1", "StatefulSet", {
    volumeClaimTemplates: [{ metadata: { name: "data" } }],
    persistentVolumeClaimRetentionPolicy: { whenDeleted },
  });
}

/** Runs the child `db`, whose chart has a generated password and the given manifest. */
async function runChartChild(
  dataManifest: string,
  files: Readonly<Record<string, string>> = child("db"),
  parentSettings: JsonObject = {},
) {
  const manager = runWithCreationTimes();
  manager.hooks.renderers = [CHART_RENDERER];
  return runParent(
    { ...files, "db/secret.yaml": PASSWORD_SECRET_TEXT, "db/data.yaml": dataManifest },
    parentSettings,
    manager,
  );
}

describe("removing a child", () => {
  test.each([
    ["a StatefulSet", manifest("apps/v1", "StatefulSet", {})],
    ["an operator's database", manifest("postgresql.cnpg.io/v1", "Cluster", {})],
    ["a database whose operator keeps the claims", manifest("k8s.mariadb.com/v1", "MariaDB", {})],
  ])("whose chart renders %s needs a confirmation", async (_, dataManifest) => {
    const agent = await runChartChild(dataManifest);
    await agent.push(WITHOUT_DB);
    expect(agent.deletes()).toEqual([]);
    expect(codesOf(agent.statusOf("db")?.orphans[0]?.why)).toMatch(
      /RemovedWithData\(\S+\/shop\/db, db\).*AddTrailer\(db,.*RunConfirm\(prod,/,
    );
    await agent.push({}, CONFIRM_PRUNE_COMMIT_MESSAGE);
    expect(agent.statusOf("prod")).toMatchObject({ inSync: true, children: { total: 0 } });
  });

  test("is not confirmed by the prune confirmation of an earlier commit", async () => {
    const agent = await runChartChild(CLAIM);
    const earlierCommit = await agent.push(
      { "db/a.yaml": configMapText("db", "2") },
      CONFIRM_PRUNE_COMMIT_MESSAGE,
    );
    await agent.editState("db", { confirmedPrune: earlierCommit });
    await agent.editState("prod", { confirmedPrune: earlierCommit });
    await agent.push(WITHOUT_DB);
    await agent.restart();
    expect(agent.deletes()).toEqual([]);
    expect(agent.has("ConfigMap/shop/db")).toBe(true);
  });

  test("is not confirmed by a trailer that names a different parent", async () => {
    const agent = await runChartChild(CLAIM, { ...child("db"), ...child("team", PARENT) });
    await agent.push(WITHOUT_DB, "Remove it\n\nLockstep-Confirm-Prune: team");
    expect(agent.deletes()).toEqual([]);
  });
});

describe("the generated password of a removed child", () => {
  test("is not reported as a pending prune while Flux may be running", async () => {
    const agent = await runChartChild(CLAIM, child("db"), {
      children: { from: ["lockstep", "flux"] },
    });
    agent.cluster.unlistableKinds.add("Deployment.apps");
    await agent.push(WITHOUT_DB, CONFIRM_PRUNE_COMMIT_MESSAGE);
    const actions = agent.statusOf("db").orphans.map(({ id, action }) => [id, action]);
    expect(Object.fromEntries(actions)).toMatchObject({
      "ConfigMap/shop/db": "hold",
      [SECRET_ID]: "keep",
    });
  });

  test.each([
    ["a protected claim", CLAIM],
    ["the claims of a StatefulSet", statefulSet("Retain")],
  ])(
    "is kept together with %s, and is reused when the child is declared again",
    async (_, dataManifest) => {
      const agent = await runChartChild(dataManifest);
      const password = live(agent, SECRET_ID)["data"];
      expect(STATE_OBJECT_IDS.filter(agent.has)).toEqual(STATE_OBJECT_IDS);
      await agent.push(WITHOUT_DB, CONFIRM_PRUNE_COMMIT_MESSAGE);
      expect([...STATE_OBJECT_IDS, "ConfigMap/shop/db"].filter(agent.has)).toEqual([]);
      await agent.restart(child("db"));
      expect(live(agent, SECRET_ID)["data"]).toEqual(password);
      expect(labelOf(live(agent, SECRET_ID), "lockstep.dev/stack")).toBe("db");
    },
  );

  test.each([
    ["path", { ...child("db", { source: { path: "x" } }), "x/x.yaml": configMapText("x", "1") }],
    ["namespace", child("db", { namespace: "other", createNamespace: true })],
  ])("is kept with the claims if the child's %s changed before the removal", async (_, changes) => {
    const agent = await runChartChild(statefulSet("Retain"));
    const password = live(agent, SECRET_ID)["data"];
    await agent.push(changes, CONFIRM_PRUNE_COMMIT_MESSAGE);
    expect(agent.has("StatefulSet.apps/shop/db")).toBe(false);
    await agent.restart(WITHOUT_DB);
    await agent.push({}, CONFIRM_PRUNE_COMMIT_MESSAGE);
    expect(STATE_OBJECT_IDS.filter(agent.has)).toEqual([]);
    await agent.push(child("db"));
    expect(live(agent, SECRET_ID)["data"]).toEqual(password);
  });

  test("is pruned as usual after the removal was reverted", async () => {
    const agent = await runChartChild(statefulSet("Retain"));
    await agent.push(WITHOUT_DB);
    await agent.push(child("db"), "Revert");
    await agent.push({ "db/secret.yaml": null });
    expect(agent.deletes()).toEqual([SECRET_ID]);
  });

  test("stays if the agent stops right after it has deleted the StatefulSet", async () => {
    const agent = await runChartChild(statefulSet("Retain"));
    agent.cluster.onRequest = (line) => {
      const isWrite = /^(?:apply|delete|patch) /.test(line);
      if (isWrite && !agent.has("StatefulSet.apps/shop/db")) {
        throw new ClusterError("unreachable", "down");
      }
      if (line === `delete ${SECRET_ID}`) throw new ClusterError("unreachable", "down");
    };
    await agent.push(WITHOUT_DB, CONFIRM_PRUNE_COMMIT_MESSAGE);
    expect(agent.has("StatefulSet.apps/shop/db")).toBe(false);
    await agent.uninstall();
    agent.cluster.onRequest = () => undefined;
    await agent.install({ prod: agent.prod });
    expect([SECRET_ID, ...STATE_OBJECT_IDS].filter(agent.has)).toEqual([SECRET_ID]);
  });

  test.each([
    ["the child has no data", configMapText("b", "1")],
    ["the child's StatefulSet has no claims", manifest("apps/v1", "StatefulSet", {})],
    ["the child's data is deleted too", statefulSet("Delete")],
  ])("is deleted if %s", async (_, dataManifest) => {
    const agent = await runChartChild(dataManifest);
    await agent.push(WITHOUT_DB, CONFIRM_PRUNE_COMMIT_MESSAGE);
    expect([SECRET_ID, ...STATE_OBJECT_IDS].filter(agent.has)).toEqual([]);
  });

  test("is not left in the inputs Secret, where a later parent of the same name could read it", async () => {
    const agent = await runChartChild(CLAIM, {
      ...child("team", PARENT),
      ...child("db", {}, "team"),
    });
    await agent.push({ "clusters/prod/team.yaml": null }, CONFIRM_PRUNE_COMMIT_MESSAGE);
    const remainingKeys = [...agent.cluster.objects.keys()].filter((key) =>
      key.includes("/agents/"),
    );
    expect(remainingKeys.filter((key) => !key.includes("lockstep-prod"))).toEqual([
      "Secret/agents/lockstep-digest-keys",
    ]);
  });
});

describe("a child that stays declared", () => {
  const FILES = { ...child("db"), "db/data.yaml": statefulSet("Delete") };
  const STATEFUL_SET = "StatefulSet.apps/shop/db";

  async function runDatabase(files: Readonly<Record<string, string>> = FILES) {
    return runParent(files, {}, runWithCreationTimes());
  }

  test.each([
    ["namespace", child("db", { namespace: "other", createNamespace: true })],
    ["path", { ...child("db", { source: { path: "x" } }), "x/x.yaml": configMapText("x", "1") }],
  ])("needs a confirmation to prune its data after a change of its %s", async (_, changes) => {
    const agent = await runDatabase();
    await agent.push(changes);
    await agent.restart();
    expect([STATEFUL_SET, "ConfigMap/shop/db"].every(agent.has)).toBe(true);
    expect(codesOf(agent.statusOf("db")?.orphans[0]?.why)).toMatch(
      /AbandonedData.*AddTrailer\(db,.*RunConfirm\(db,/,
    );
    await agent.push({}, CONFIRM_PRUNE_COMMIT_MESSAGE);
    expect(agent.has("ConfigMap/shop/db")).toBe(false);
  });

  test("needs a confirmation when its folder loses the Stack document that set its namespace", async () => {
    const agent = await runDatabase({
      "clusters/prod/db.yaml": stackDocument("db", {
        namespace: "shop",
        source: { path: "apps/db" },
      }),
      "apps/db/claim.yaml": CLAIM,
      "apps/db/secret.yaml": PASSWORD_SECRET_TEXT.replace("RANDOM", btoa("x")),
    });
    await agent.push(WITHOUT_DB);
    expect(agent.has("Secret/db/db")).toBe(true);
    expect(agent.deletes()).toEqual([]);
  });

  test("does not accept a confirmation in its parent's commit if it reads another repository", async () => {
    const children = {
      from: ["lockstep"],
      allow: { repositories: ["https://git.example/team/*"] },
    };
    const agent = await runParent({}, { children });
    agent.repository("other").commit({ "a.yaml": configMapText("db", "1") });
    await agent.push(
      child("db", { source: { url: "https://git.example/team/other" } }),
      CONFIRM_PRUNE_COMMIT_MESSAGE,
    );
    agent.repository("other").commit({ "README.md": "" });
    await agent.clock.advance(10_000);
    expect(agent.deletes()).toEqual([]);
    expect(codesOf(agent.statusOf("db")?.orphans[0]?.why)).toContain("AddTrailer(db,");
  });

  test("prunes a single StatefulSet as any stack does", async () => {
    const agent = await runDatabase();
    await agent.push({
      "db/data.yaml": null,
      "db/web.yaml": manifest("apps/v1", "Deployment", {}),
    });
    expect(agent.deletes()).toEqual([STATEFUL_SET]);
  });

  test("prunes as usual while a claim that it left behind is kept", async () => {
    const agent = await runDatabase({ ...child("db"), "db/claim.yaml": CLAIM });
    const files = { "x/x.yaml": configMapText("x", "1"), "x/z.yaml": configMapText("z", "1") };
    await agent.push(
      { ...child("db", { source: { path: "x" } }), ...files },
      CONFIRM_PRUNE_COMMIT_MESSAGE,
    );
    await agent.push({ "x/z.yaml": null });
    expect(agent.statusOf("db")?.orphans).toMatchObject([{ action: "keep" }]);
    expect(agent.deletes()).toEqual(["ConfigMap/shop/db", "ConfigMap/shop/z"]);
  });
});

describe.each([
  ["a stack without children", { children: undefined }],
  ["a parent", {}],
])("a chart that %s drops", (_, settings) => {
  const container = { name: "db", image: "db", envFrom: [{ secretRef: { name: "db" } }] };
  const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "data" } }];
  const claim = "{ apiVersion: v1, kind: PersistentVolumeClaim, metadata: { name: data } }";

  function workload(kind: string, spec: JsonObject, podSpec: JsonObject = {}): string {
    const template = { spec: { containers: [container], ...podSpec } };
    return manifest("apps/v1", kind, { ...spec, template });
  }

  test.each([
    ["a kept claim", [workload("Deployment", {}, { volumes }), claim], true],
    [
      "a StatefulSet's claims",
      [workload("StatefulSet", { volumeClaimTemplates: [{ metadata: { name: "data" } }] })],
      true,
    ],
    ["a kept claim that its user does not mount", [workload("Deployment", {}), claim], false],
  ])(
    "keeps its password only if it belongs to data that stays: %s",
    async (__, objects, isKept) => {
      const chart = Object.fromEntries(
        [PASSWORD_SECRET_TEXT, ...objects].map((text, index) => [
          `clusters/prod/${index}.yaml`,
          text,
        ]),
      );
      const manager = runWithCreationTimes();
      manager.hooks.renderers = [CHART_RENDERER];
      const files = { ...chart, "clusters/prod/other.yaml": configMapText("other", "1") };
      const agent = await runParent(files, { ...settings, namespace: "shop" }, manager);
      const before = live(agent, SECRET_ID)?.["data"];
      await agent.push(
        Object.fromEntries(Object.keys(chart).map((path) => [path, null])),
        CONFIRM_PRUNE_COMMIT_MESSAGE,
      );
      expect(agent.deletes().join()).toMatch(/Deployment|StatefulSet/);
      await agent.restart();
      await agent.clock.advance(60_000);
      expect([agent.has(SECRET_ID), agent.statusOf("prod")?.inSync]).toEqual([isKept, true]);
      await agent.push(chart);
      expect(isDeepStrictEqual(live(agent, SECRET_ID)?.["data"], before)).toBe(isKept);
    },
  );
});

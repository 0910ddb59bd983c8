import { describe, expect, test } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import {
  CLAIM,
  CONFIRM_PRUNE_COMMIT_MESSAGE,
  child,
  live,
  WITHOUT_DB,
} from "../../../support/agent/child-removal.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { requestRollback } from "../../../support/agent/pins.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { argoHook, helmHook, hookJob } from "../../../support/manifests/hook-manifests.ts";

const BACKUP = "Job.batch/shop/backup";
const STATE = "ConfigMap/agents/lockstep-db";
const PRE = hookJob("backup", helmHook("pre-delete"));
const POST = hookJob("sweep", helmHook("post-delete"));
const CRD = {
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: { name: "carts.shop.example" },
  spec: { group: "shop.example", names: { kind: "Cart", plural: "carts" }, scope: "Namespaced" },
};

/** Runs the child `db`, which has the ConfigMap `db` and these objects. */
async function runChild(
  objects: readonly (JsonObject | string)[],
  spec: JsonObject = {},
  settings: JsonObject = {},
) {
  const texts = objects.map((each) => (typeof each === "string" ? each : JSON.stringify(each)));
  const agent = await runParent(
    { ...child("db", spec), "db/more.yaml": texts.join("\n---\n") },
    settings,
  );
  const writes: string[] = [];
  agent.cluster.onRequest = (line) => {
    const [, verb, name] = /^(apply|delete) \S+\/shop\/(.+)$/.exec(line) ?? [];
    if (verb !== undefined) writes.push(`${verb === "delete" ? "-" : "+"}${name}`);
  };
  return {
    ...agent,
    /** The writes in the child's namespace since the last call. */
    writes: () => writes.splice(0).join(" "),
    async end(name: string, type = "Complete"): Promise<void> {
      const status = { conditions: [{ type, status: "True" }] };
      agent.cluster.put(editObject(live(agent, `Job.batch/shop/${name}`), "job", { status }));
      await agent.clock.advance(10_000);
    },
    async annotate(key: string, value: string): Promise<void> {
      const annotations = { [`lockstep.dev/${key}`]: value };
      agent.cluster.put(editObject(live(agent, STATE), "admin", { metadata: { annotations } }));
      await agent.clock.advance(10_000);
    },
  };
}

test("each hook runs once, around the prunes, although the agent restarts at every step", async () => {
  const agent = await runChild([PRE, POST]);
  expect([agent.has(BACKUP), agent.statusOf("db")?.lints]).toEqual([false, []]);
  await agent.restart({ ...WITHOUT_DB, "db/more.yaml": null });
  await agent.restart();
  expect(agent.writes()).toBe("+backup");
  await agent.uninstall();
  await agent.end("backup");
  await agent.restart();
  await agent.restart();
  expect(agent.writes()).toBe("-db -backup +sweep");
  expect(agent.statusOf("prod")?.inSync).toBe(false);
  await agent.end("sweep");
  expect(agent.writes()).toBe("-sweep");
  expect([agent.has(STATE), agent.statusOf("prod")?.inSync]).toEqual([false, true]);
});

test("a Job of several phases runs in each, after its support objects", async () => {
  const events = "post-install,pre-delete,post-delete";
  const script = configMapText("script", "1", "{ helm.sh/hook: 'pre-delete,post-delete' }");
  const agent = await runChild([hookJob("backup", helmHook(events)), script]);
  await agent.end("backup");
  await agent.push(WITHOUT_DB);
  expect(agent.writes()).toBe("+script -backup +backup");
  await agent.end("backup");
  expect(agent.writes()).toBe("-db -script -backup +script +backup");
  await agent.end("backup");
  expect(agent.has(STATE)).toBe(false);
});

test("Argo CD's hooks run too, under a stable name", async () => {
  const agent = await runChild([hookJob("backup-", argoHook("PreDelete"))]);
  await agent.push(WITHOUT_DB);
  expect(agent.writes()).toBe("+backup-pre-delete");
});

test("a commit that changes only the hook decides what runs", async () => {
  const agent = await runChild([PRE]);
  await agent.push({ "db/more.yaml": JSON.stringify(hookJob("dump", helmHook("pre-delete"))) });
  await agent.restart(WITHOUT_DB);
  expect(agent.writes()).toBe("+dump");
});

async function fail(...others: readonly JsonObject[]) {
  const agent = await runChild([PRE, ...others]);
  if (agent.has("Job.batch/shop/migrate")) await agent.end("migrate");
  agent.writes();
  await agent.push(WITHOUT_DB);
  await agent.end("backup", "Failed");
  await agent.restart({ "README.md": "another commit" });
  expect(agent.writes()).toBe("+backup");
  return agent;
}

describe("a failed hook", () => {
  test("holds the removal until it is retried", async () => {
    const agent = await fail();
    expect(JSON.stringify(agent.statusOf("db")?.objects)).toMatch(
      /(?=.*lockstep retry db).*hooks=skip/,
    );
    await agent.annotate("retry-hooks", "1");
    await agent.end("backup");
    expect(agent.writes()).toBe("-backup +backup -db -backup");
  });

  test("can be skipped, with the later ones", async () => {
    const agent = await fail(POST);
    await agent.annotate("delete-hooks", "skip");
    expect([agent.writes(), agent.has(STATE)]).toEqual(["-db -backup", false]);
  });

  test("runs again at the next removal, and the child's return reruns no other hook", async () => {
    const agent = await fail(hookJob("migrate", helmHook("pre-install,pre-upgrade")));
    await agent.push(child("db"));
    expect([agent.writes(), agent.statusOf("prod")?.inSync]).toEqual(["-backup", true]);
    await agent.push(WITHOUT_DB);
    expect(agent.writes()).toBe("+backup");
  });
});

describe("no hook runs", () => {
  const withoutOld = { "db/more.yaml": JSON.stringify(PRE) };

  test.each<[string, Record<string, string | null>]>([
    [
      "a rename",
      { "clusters/prod/db.yaml": stackDocument("pg", { source: { path: "db" } }), ...withoutOld },
    ],
    ["a move", { ...WITHOUT_DB, "clusters/prod/a.yaml": configMapText("db", "1") }],
  ])("for %s that also drops an object", async (_, changes) => {
    const agent = await runChild([PRE, POST, configMapText("old", "1")]);
    await agent.push(changes);
    expect([agent.writes(), agent.has(STATE)]).toEqual(["+db -old", false]);
  });

  test.each<[JsonObject, boolean]>([
    [{ prune: { enabled: false } }, true],
    [{ helm: { disableHooks: ["delete"] } }, false],
  ])("with %j", async (spec, staysLive) => {
    const agent = await runChild([PRE], spec);
    await agent.push(WITHOUT_DB);
    expect([BACKUP, STATE, "ConfigMap/shop/db"].map(agent.has)).toEqual([false, false, staysLive]);
  });

  test("for a child that leaves Git with the mode off, as before `release`", async () => {
    const agent = await runChild([PRE, POST]);
    await agent.push(child("db", { mode: "off" }));
    await agent.restart(WITHOUT_DB);
    expect([agent.writes(), agent.has("ConfigMap/shop/db")]).toEqual(["", true]);
  });

  test("for a rollback of the parent that removes the child", async () => {
    const agent = await runParent(child("web"));
    const hooks = [PRE, POST].map((each) => JSON.stringify(each)).join("\n---\n");
    await agent.push({ ...child("db"), "db/more.yaml": hooks });
    expect(live(agent, STATE)["data"]).toMatchObject({ deleteHooks: expect.any(String) });
    requestRollback(agent.cluster, "prod", agent.clock.now());
    await agent.clock.advance(60_000);
    expect(agent.has("ConfigMap/shop/db")).toBe(false);
    expect(agent.cluster.writes().filter((line) => line.includes("Job"))).toEqual([]);
  });

  test("while another stack depends on the child", async () => {
    const agent = await runChild([PRE]);
    await agent.push(child("web", { dependsOn: ["db"] }));
    await agent.push(WITHOUT_DB);
    expect(agent.writes()).toBe("+web");
  });
});

async function removeWithoutRight() {
  const agent = await runChild([PRE]);
  agent.cluster.allows = ({ resource }) => resource !== "jobs";
  await agent.restart();
  expect(agent.statusOf("db")).toMatchObject({
    inSync: true,
    lints: [{ what: expect.stringContaining(`will wait for the delete hook ${BACKUP}`) }],
  });
  await agent.push(WITHOUT_DB);
  expect(agent.writes()).toBe("");
  return agent;
}

describe("a hook that lacks a right", () => {
  test("holds the removal until the right, which it names, is granted", async () => {
    const agent = await removeWithoutRight();
    expect(agent.statusOf("db")?.orphans[0]?.reason).toContain(
      "may not list Job.batch in namespace shop",
    );
    agent.cluster.allows = () => true;
    await agent.clock.advance(31_000);
    expect(agent.writes()).toBe("+backup");
  });

  test("can be skipped", async () => {
    const agent = await removeWithoutRight();
    await agent.annotate("delete-hooks", "skip");
    expect(agent.writes()).toBe("-db");
  });

  test("holds the removal if only its write is refused", async () => {
    const agent = await runChild([PRE]);
    agent.cluster.onRequest = (line) => {
      if (line === `apply ${BACKUP}`) throw new ClusterError("forbidden", "cannot create jobs");
    };
    await agent.push(WITHOUT_DB);
    await agent.clock.advance(60_000);
    expect(agent.has("ConfigMap/shop/db")).toBe(true);
    expect(JSON.stringify(agent.statusOf("db")?.objects)).toMatch(
      /(?=.*cannot create jobs).*hooks=skip/,
    );
  });
});

test.each<[string, JsonObject, JsonObject]>([
  ["allow.kinds", { allow: { kinds: ["ConfigMap"] } }, {}],
  ["history.revisions", {}, { history: { revisions: 0 } }],
])(
  "a hook that %s rules out holds the removal until it is skipped",
  async (cause, spec, settings) => {
    const agent = await runChild([PRE], spec, settings);
    await agent.push(WITHOUT_DB);
    expect(agent.statusOf("db")?.orphans[0]?.reason).toContain(cause);
    await agent.annotate("delete-hooks", "skip");
    expect(agent.writes()).toBe("-db");
  },
);

test("a lost revision holds the removal until the hook is skipped", async () => {
  const agent = await runChild([PRE]);
  await agent.uninstall();
  for (const key of agent.cluster.objects.keys()) {
    if (key.includes("lockstep-db.revisions")) agent.cluster.remove(key);
  }
  await agent.restart(WITHOUT_DB);
  expect(agent.statusOf("db")?.orphans[0]?.reason).toContain("its stored revision cannot be read");
  await agent.annotate("delete-hooks", "skip");
  expect([agent.writes(), agent.has(STATE)]).toEqual(["-db", false]);
});

describe.each([
  ["a claim", CLAIM],
  ["a CRD", CRD],
])("if %s is kept", (_, kept) => {
  test.each(["trailer", "annotation"])("a hook needs the %s that names it", async (way) => {
    const agent = await runChild([PRE, kept]);
    await agent.push(WITHOUT_DB, CONFIRM_PRUNE_COMMIT_MESSAGE);
    expect(agent.writes()).toBe("");
    const trailer = `Lockstep-Confirm-Prune: ${BACKUP}`;
    expect(JSON.stringify(agent.statusOf("db")?.orphans)).toContain(trailer);
    await (way === "trailer"
      ? agent.push({}, `${CONFIRM_PRUNE_COMMIT_MESSAGE}\n${trailer}`)
      : agent.annotate("delete-hooks", BACKUP));
    expect(agent.writes()).toBe("+backup");
    await agent.end("backup");
    expect(objectAt(live(agent, STATE), "data")).toBeUndefined();
  });
});

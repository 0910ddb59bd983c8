import { randomUUID } from "node:crypto";
import { describe, expect, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import type { Renderer } from "../../../../src/ports/renderer.ts";
import { child, live, PARENT } from "../../../support/agent/child-removal.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { removeRevisions } from "../../../support/agent/pins.ts";

// `runParent` runs the stack `prod`, which reads `clusters/prod`. It has a child stack for each
// Stack document there and for each folder in `apps`.
// The state ConfigMap of a stack is `agents/lockstep-<name>`.
// `child(name, spec, folder)` gives a child's Stack document and a ConfigMap named after the child.

type Agent = Awaited<ReturnType<typeof runParent>>;

const MISSPELLED_DECLARATION = child("db", { sorce: {} });
const UNPARSABLE_DECLARATION = {
  "clusters/prod/db.yaml": "apiVersion: lockstep.dev/v1\nkind: Stack\nmetadata: { name: db\n",
};
const NEW_VALUE = { "db/a.yaml": configMapText("db", "2") };
const INVALID_FILE = "apiVersion: v1\nkind: Secret\ndata: [";

/** Deletes the child's ConfigMap. @returns its restored value, or `undefined` if it stays deleted. */
async function deleteAndReadRestoredValue(agent: Agent, id = "ConfigMap/shop/db") {
  agent.cluster.remove(id);
  await agent.clock.advance(10_000);
  return textAt(live(agent, id), "data", "x");
}

/** Renders each file as a chart's template, and replaces `VALUE` with the Helm value `x`. */
const CHART_RENDERER: Renderer = {
  markers: [],
  prepare: async ({ path, entry }, { helm, source }) => ({
    key: randomUUID(),
    async run() {
      const template = Buffer.from(await source.readBytes(entry.oid)).toString();
      const text = template.replace("VALUE", textAt(helm.values, "x") ?? "default");
      return [{ path, text, hasExternalInputs: true }];
    },
  }),
};

async function runWithInputs(spec: JsonObject, placeholder: string): Promise<Agent> {
  const manager = runFakeManager();
  if ("helm" in spec) manager.hooks.renderers = [CHART_RENDERER];
  const files = { ...child("db", spec), "db/a.yaml": configMapText("db", placeholder) };
  return runParent(files, {}, manager);
}

/** Columns: the kind of input, the child's spec, the manifest text that the input replaces. */
const INPUT_CASES: readonly [string, JsonObject, string][] = [
  ["Helm values", { helm: { values: { x: "mine" } } }, "VALUE"],
  // biome-ignore lint/suspicious/noTemplateCurlyInString: a variable of the manifest
  ["variables", { substitute: { vars: { X: "mine" } } }, "${X:=default}"],
];

describe("after a restart, a child with an invalid declaration", () => {
  test.each([
    ["a misspelled key", MISSPELLED_DECLARATION],
    ["a syntax error", UNPARSABLE_DECLARATION],
  ])("still enforces its last revision with its last valid settings: %s", async (_, broken) => {
    const spec = { namespace: "x", createNamespace: true };
    const agent = await runParent(child("db", spec));
    await agent.push({ ...broken, ...NEW_VALUE });
    await agent.restart();
    await agent.restart();
    expect(await deleteAndReadRestoredValue(agent, "ConfigMap/x/db")).toBe("1");
    expect(agent.statusOf("db")).toMatchObject({ inSync: false, problems: [{}] });
    await agent.push({ ...child("db", spec), ...NEW_VALUE });
    expect(agent.statusOf("prod")?.inSync).toBe(true);
    expect(await deleteAndReadRestoredValue(agent, "ConfigMap/x/db")).toBe("2");
  });

  test.each(INPUT_CASES)("takes its %s from its inputs Secret", async (_, spec, placeholder) => {
    const agent = await runWithInputs(spec, placeholder);
    await agent.restart(MISSPELLED_DECLARATION);
    expect(await deleteAndReadRestoredValue(agent)).toBe("mine");
    expect(JSON.stringify(live(agent, "ConfigMap/agents/lockstep-db"))).not.toContain("mine");
  });

  test.each(INPUT_CASES)("writes nothing if its %s are lost", async (_, spec, placeholder) => {
    const agent = await runWithInputs(spec, placeholder);
    await agent.uninstall();
    agent.cluster.remove("Secret/agents/lockstep-db-inputs");
    removeRevisions(agent.cluster);
    await agent.restart(MISSPELLED_DECLARATION);
    expect(await deleteAndReadRestoredValue(agent)).toBeUndefined();
  });

  test("still runs its own children", async () => {
    const agent = await runParent({ ...child("team", PARENT), ...child("db", {}, "team") });
    await agent.restart({ ...child("team", { sorce: {} }), ...NEW_VALUE });
    expect(await deleteAndReadRestoredValue(agent)).toBe("2");
    expect(agent.deletes()).toEqual([]);
  });

  test("does not keep permissions that its parent has lost", async () => {
    const agent = await runParent(child("db", { allow: { namespaces: ["shop"] } }));
    await agent.uninstall();
    await agent.install({ prod: { ...agent.prod, allow: { namespaces: ["other"] } } });
    expect(await deleteAndReadRestoredValue(agent)).toBeUndefined();
  });
});

test.each(["push", "restart"] as const)(
  "a child of another repository enforces its tip after a %s with an invalid declaration",
  async (step) => {
    const children = { from: ["lockstep"], allow: { repositories: ["https://git.example/*/*"] } };
    const agent = await runParent({}, { children });
    agent.repository("other").commit({ "a.yaml": configMapText("db", "1") });
    await agent.push(child("db", { source: { url: "https://git.example/team/other" } }));
    await agent[step](MISSPELLED_DECLARATION);
    expect(await deleteAndReadRestoredValue(agent)).toBe("1");
    expect(agent.statusOf("db")).toMatchObject({ inSync: false, problems: [{}] });
  },
);

describe("an invalid commit that changes a child's settings applies nothing", () => {
  // Columns: title, the child's spec before the commit, its spec in the commit.
  test.each<[string, JsonObject, JsonObject]>([
    ["a new namespace", {}, { namespace: "x", createNamespace: true }],
    ["a new path", {}, { source: { path: "next" } }],
    ["enforce mode instead of observe", { mode: "observe" }, {}],
  ])("if it sets %s, even after a restart", async (_, before, after) => {
    const agent = await runParent({
      ...child("db", before),
      "next/a.yaml": configMapText("next", "1"),
    });
    function appliedKeys(): readonly string[] {
      return [...agent.cluster.objects.keys()].filter((key) => !key.includes("/agents/"));
    }
    const expected = appliedKeys();
    await agent.push({
      ...child("db", after),
      "db/b.yaml": INVALID_FILE,
      "next/b.yaml": INVALID_FILE,
    });
    await agent.restart();
    expect(appliedKeys()).toEqual(expected);
    await agent.push({ "db/b.yaml": null, "next/b.yaml": null });
    expect(agent.statusOf("prod")?.inSync).toBe(true);
  });
});

test.each<[string, JsonObject]>([
  ["namespace", { namespace: "x", createNamespace: true }],
  ["path", { source: { path: "next" } }],
])(
  "a child enforces its stored revision after an invalid commit changes its %s",
  async (_, spec) => {
    const agent = await runParent(child("db"));
    await agent.push({
      ...child("db", spec),
      "db/b.yaml": INVALID_FILE,
      "next/b.yaml": INVALID_FILE,
    });
    expect(await deleteAndReadRestoredValue(agent)).toBe("1");
    await agent.restart();
    expect(await deleteAndReadRestoredValue(agent)).toBe("1");
  },
);

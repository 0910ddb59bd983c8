import { describe, expect, test } from "vitest";
import { RenderError } from "../../../../src/core/manifests/render/error.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import {
  application,
  argoObject,
  REPOSITORY,
  runArgoParent,
} from "../../../support/agent/argocd-parent.ts";
import { CHART, CHART_RENDERER } from "../../../support/agent/chart-renderer.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { heldIn, start, stopEarlierVersion } from "../../../support/agent/upgrades.ts";
import { codesOf } from "../../../support/plan/message-codes.ts";
import { kustomization } from "../../../support/stack/flux-objects.ts";

const GONE = "ConfigMap/shop/gone";
const CLAIM = "{ apiVersion: v1, kind: PersistentVolumeClaim, metadata: { name: pgdata } }";
const NAMELESS = "{ apiVersion: v1, kind: Secret, metadata: {} }";
const TEMPLATED = `{ apiVersion: v1, kind: ConfigMap, metadata: { name: "{{ .Values.name }}" } }`;
const FINALIZED = { finalizers: ["resources-finalizer.argocd.argoproj.io"] };
const FILES = {
  "x/a.yaml": inShop("own"),
  "y/a.yaml": inShop("kept"),
  "y/gone.yaml": inShop("gone"),
};
const OTHER_URL = "https://git.example/team/other";
const SETTINGS = {
  children: { from: ["argocd", "flux", "lockstep"], allow: { repositories: [OTHER_URL] } },
  prune: { allowKinds: ["PersistentVolumeClaim"] },
};

function inShop(name: string): string {
  return `{ apiVersion: v1, kind: ConfigMap, metadata: { name: ${name}, namespace: shop } }`;
}

function argo(name: string, path = name, more: JsonObject = {}): string {
  return application(name, { source: { ...REPOSITORY, path }, ...more }, FINALIZED);
}

function flux(name: string, path = name, more: JsonObject = {}): string {
  return JSON.stringify(kustomization(name, { path, ...more }));
}

function stack(name: string, path = name, more: JsonObject = {}): string {
  return stackDocument(name, { source: { path }, namespace: "shop", ...more });
}

function chart(name: string, more: JsonObject = {}): string {
  const spec = { namespace: "shop", helm: { chart: CHART, values: { x: name } }, ...more };
  return stackDocument(name, spec);
}

/** All declarations are in one file, so removing one of them changes the file of the others. */
function declare(...documents: readonly string[]) {
  return { "clusters/prod/all.yaml": documents.join("\n---\n") };
}

describe.each([
  ["Argo CD", argo],
  ["Flux", flux],
  ["Stack documents", stack],
])("with %s", (_, of) => {
  const typos: [string, string, Record<string, string>][] = [
    ["its path", of("x", "typo"), {}],
    ["a key", of("x", "x", { odd: true }), { "x/b.yaml": TEMPLATED }],
    ["a manifest", of("x"), { "x/b.yaml": NAMELESS }],
    ["its YAML", of("x"), { "x/b.yaml": "a: [" }],
    ["a template", of("x"), { "x/b.yaml": `${TEMPLATED}\n---\n${NAMELESS}` }],
  ];
  async function run() {
    return runArgoParent({ ...FILES, ...declare(of("x"), of("y")) }, SETTINGS);
  }

  describe.each(typos)("a stack with a typo in %s", (__, x, files) => {
    const typo = { ...declare(x, of("y")), ...files };

    test("does not hold a later removal of another stack", async () => {
      const agent = await run();
      await agent.push(typo);
      await agent.push(declare(x));
      expect(agent.has(GONE)).toBe(false);
      expect(agent.has("ConfigMap/shop/own")).toBe(true);
    });

    test("does not hold a later prune, although no agent saw the commits", async () => {
      const agent = await run();
      agent.repository("prod").hasParents = true;
      await agent.uninstall();
      agent.commit(typo);
      agent.commit({ "y/gone.yaml": null });
      await agent.restart({ "README.md": "" });
      await agent.clock.advance(10_000);
      expect(agent.has(GONE)).toBe(false);
    });

    test("holds a prune of the same commit, also after more commits and a restart", async () => {
      const agent = await run();
      await agent.push({ ...typo, "y/gone.yaml": null });
      await agent.push({ "y/a.yaml": `${inShop("kept")}\n# changed` });
      await agent.restart(declare(x));
      await agent.clock.advance(60_000);
      expect(agent.has("ConfigMap/shop/kept")).toBe(false);
      expect(agent.has(GONE)).toBe(true);
    });
  });

  test.each([
    ["its declaration changes with the removal", [declare(of("x", "other-typo"))]],
    ["its declaration changes afterwards", [declare(of("x", "typo")), declare(of("x", "other"))]],
  ])("a broken stack holds a removal if %s", async (__, commits) => {
    const agent = await run();
    await agent.push(declare(of("x", "typo"), of("y")));
    for (const each of commits) agent.commit(each);
    await agent.clock.advance(60_000);
    expect(codesOf(agent.statusOf("y")?.orphans[0]?.why)).toContain("MayBeMoving(x,");
  });
});

test.each([
  ["a copy of the object", configMapText("gone", "1"), "gone"],
  ["a mention of its name", configMapText("url", "gone"), ""],
  ["a copy of the claim", CLAIM, "pgdata"],
  ["a template, which could yield the claim", TEMPLATED, "pgdata"],
])("a stack that broke earlier, and has %s, holds: %j", async (_, text, held) => {
  const files = { ...FILES, "y/claim.yaml": CLAIM, ...declare(argo("x"), argo("y")) };
  const agent = await runArgoParent(files, SETTINGS);
  await agent.push({ "x/b.yaml": NAMELESS, "x/c.yaml": text });
  await agent.push(
    { "y/gone.yaml": null, "y/claim.yaml": null },
    "Remove them\n\nLockstep-Confirm-Prune: y",
  );
  const orphans = agent.statusOf("y")?.orphans.map(({ id }) => id.replace(/.*\//, ""));
  expect(orphans?.join()).toBe(held);
});

function declareElsewhere(path: string) {
  return declare(argo("x", "", { source: { repoURL: OTHER_URL, path } }), argo("y"));
}

test.each([
  ["an earlier commit", false],
  ["the same commit", true],
])("a typo in the path of another repository in %s holds a prune: %s", async (_, isHeld) => {
  const agent = await runArgoParent({}, SETTINGS);
  agent.repository("other").commit({ "x/a.yaml": inShop("own") });
  await agent.push({ ...FILES, ...declareElsewhere("x") });
  if (!isHeld) await agent.push(declareElsewhere("typo"));
  await agent.push({ ...declareElsewhere("typo"), "y/gone.yaml": null });
  await agent.clock.advance(30_000);
  expect(agent.has(GONE)).toBe(isHeld);
});

function declareSet(paths: Record<string, string>) {
  const elements = Object.entries(paths).map(([name, folder]) => ({ name, folder }));
  const { spec } = JSON.parse(argo("", "{{folder}}"));
  const template = { metadata: { name: "{{name}}", ...FINALIZED }, spec };
  const generators = [{ list: { elements } }];
  return declare(argoObject("ApplicationSet", "apps", { generators, template }));
}

test.each([
  ["stays as it is", "typo", false],
  ["changes too", "other-typo", true],
])("an element that leaves a set while a broken one %s", async (_, path, isHeld) => {
  const agent = await runArgoParent({ ...FILES, ...declareSet({ x: "typo", y: "y" }) }, SETTINGS);
  expect(agent.has(GONE)).toBe(true);
  await agent.push(declareSet({ x: path }));
  await agent.clock.advance(30_000);
  expect(agent.has(GONE)).toBe(isHeld);
});

test("an application that was copied to a file that does not parse keeps its objects", async () => {
  const agent = await runArgoParent({ ...FILES, ...declare(argo("x"), argo("y")) }, SETTINGS);
  await agent.push({ "x/y.yaml": argo("y").slice(0, -1) });
  await agent.push(declare(argo("x")));
  expect(agent.has(GONE)).toBe(true);
});

test("a broken stack holds a prune if a file of values outside its folder changes with it", async () => {
  const source = { ...REPOSITORY, path: "x", helm: { valueFiles: ["../values/x.yaml"] } };
  const files = { ...FILES, ...declare(application("x", { source, odd: true }), argo("y")) };
  const agent = await runArgoParent({ ...files, "x/Chart.yaml": "" }, SETTINGS);
  await agent.push({ "y/gone.yaml": null, "values/x.yaml": "a: 1" });
  expect(agent.has(GONE)).toBe(true);
});

test("a removal holds if it may have come while the parent could not be read", async () => {
  const manager = runFakeManager();
  const agent = await runArgoParent({}, SETTINGS, manager);
  const failing = {
    markers: ["kustomization.yaml"],
    async prepare() {
      throw new RenderError({ where: "kustomization.yaml", what: "fails", expected: "" });
    },
  };
  manager.hooks.renderers = [failing, CHART_RENDERER, ...PLAIN_RENDERERS];
  await agent.restart({ ...declare(stack("x"), chart("cache")), "x/a.yaml": NAMELESS });
  const unreadable = { "clusters/prod/kustomization.yaml": "" };
  await agent.push({ ...declare(stack("x")), ...unreadable, "x/b.yaml": TEMPLATED });
  expect(agent.statusOf("prod")?.problems).toHaveLength(1);
  await agent.push({ "clusters/prod/kustomization.yaml": null });
  await agent.clock.advance(30_000);
  expect(agent.has("ConfigMap/shop/cache")).toBe(true);
});

test("a broken stack does not hold a later removal in a commit with more objects than a change lists", async () => {
  const manager = runFakeManager();
  const agent = await runArgoParent({}, SETTINGS, manager);
  manager.hooks.renderers = [CHART_RENDERER, ...PLAIN_RENDERERS];
  const many = Object.fromEntries(
    Array.from({ length: 51 }, (_, index) => [`clusters/prod/${index}.yaml`, inShop(`n${index}`)]),
  );
  await agent.push(declare(chart("x", { odd: true }), chart("cache")));
  await agent.push({ ...many, ...declare(chart("x", { odd: true })) });
  await agent.clock.advance(10_000);
  expect(agent.has("ConfigMap/shop/cache")).toBe(false);
});

test("a broken chart does not hold the later removal of another chart", async () => {
  const manager = runFakeManager();
  const agent = await runArgoParent({}, SETTINGS, manager);
  manager.hooks.renderers = [CHART_RENDERER, ...PLAIN_RENDERERS];
  await agent.push(declare(chart("x", { odd: true }), chart("cache")));
  expect(agent.has("ConfigMap/shop/cache")).toBe(true);
  await agent.restart(declare(chart("x", { odd: true })));
  await agent.clock.advance(10_000);
  expect(agent.has("ConfigMap/shop/cache")).toBe(false);
});

test.each([
  ["not-found", false],
  ["unreachable", true],
] as const)("a stack whose own repository is %s holds a later prune: %s", async (code, isHeld) => {
  const agent = await runArgoParent({ ...FILES, ...declare(stack("y")) }, SETTINGS);
  agent.repository("other").error = new SourceError(code, "no");
  await agent.push(declare(stack("x", "", { source: { url: OTHER_URL } }), stack("y")));
  await agent.push({ "y/gone.yaml": null });
  expect(agent.has(GONE)).toBe(isHeld);
});

test.each([
  ["prune", { "y/gone.yaml": null }],
  ["removal", declare(argo("x", "typo"))],
])("an upgrade does not start a %s that was waiting for a broken stack", async (_, change) => {
  const agent = await runArgoParent({ ...FILES, ...declare(argo("x", "typo"), argo("y")) });
  const source = agent.repository("prod");
  source.onRequest = (line) => {
    if (line === "history") throw new SourceError("unreachable", "not read by earlier versions");
  };
  await agent.push(change);
  expect(agent.has(GONE)).toBe(true);
  await stopEarlierVersion(agent, 6);
  source.onRequest = () => undefined;
  await start(agent);
  await agent.clock.advance(60_000);
  expect(heldIn(agent, "y")).toContain(GONE);
});

import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import type { Renderer } from "../../../../../src/ports/renderer.ts";
import {
  CHART,
  CHART_RENDERER,
  SOURCE_WITH_CHARTS,
} from "../../../../support/agent/chart-renderer.ts";
import { runParent, stackDocument } from "../../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { liveValue, requestRollback } from "../../../../support/agent/pins.ts";
import { PLAIN_RENDERERS } from "../../../../support/agent/plain-renderers.ts";

const VARS_SECRET = { kind: "Secret", name: "vars" };

/**
 * Runs `prod` with a Secret and a ConfigMap, both named `vars`, in the cluster. If
 * `helm.versionSuffix` is set, the chart renders `<version>+<commit>` as its value.
 */
async function runProd(files: Record<string, string>, settings: JsonObject = {}) {
  const manager = runFakeManager();
  const { clock, cluster } = manager;
  const registry = { newest: "1.0.0" };
  const renderer: Renderer = {
    ...CHART_RENDERER,
    resolveVersion: async () => registry.newest,
    async prepare(file, context) {
      const { helm, commit } = context;
      if (helm.versionSuffix === undefined) return CHART_RENDERER.prepare(file, context);
      const values = { x: `${helm.chart?.version}+${commit}` };
      const job = await CHART_RENDERER.prepare(file, { ...context, helm: { ...helm, values } });
      return { ...job, accessedPaths: new Set(["."]) };
    },
  };
  manager.hooks.renderers = [renderer, ...PLAIN_RENDERERS];
  let version = 0;
  async function rotateVars(value: string): Promise<void> {
    version += 1;
    const metadata = {
      name: "vars",
      namespace: "shop",
      uid: "v",
      resourceVersion: `${9_000 + version}`,
    };
    cluster.put({ apiVersion: "v1", kind: "Secret", metadata, data: { X: btoa(value) } });
    cluster.put({ apiVersion: "v1", kind: "ConfigMap", metadata, data: { X: value } });
    await clock.advance(20_000);
  }
  await rotateVars("first");
  const agent = await runParent(files, { source: SOURCE_WITH_CHARTS, ...settings }, manager);
  return {
    ...agent,
    rotateVars,
    value: (name: string) => liveValue(cluster, `shop/${name}`),
    async publishChartVersion(newest: string): Promise<void> {
      registry.newest = newest;
      await agent.restart();
    },
    async rollBack(stack: string): Promise<void> {
      requestRollback(cluster, stack, clock.now());
      await clock.advance(20_000);
    },
  };
}

function parentFilesWith(value: string) {
  return { "clusters/prod/a.yaml": configMapText("a", value) };
}

function dbChartWith(helm: JsonObject, version = "1.0.0") {
  const settings = { chart: { ...CHART, version }, releaseName: "db", ...helm };
  return { "clusters/prod/db.yaml": stackDocument("db", { helm: settings }) };
}

async function runRolledBackAndRotated() {
  const prod = await runProd(parentFilesWith("good ${X}"), { substitute: { from: [VARS_SECRET] } });
  await prod.push(parentFilesWith("bad ${X}"));
  await prod.rollBack("prod");
  await prod.rotateVars("second");
  return prod;
}

describe("a rotated Secret or ConfigMap", () => {
  test("does not end a rollback, and neither does a later change that has no effect on the stack", async () => {
    const prod = await runRolledBackAndRotated();
    expect(prod.value("a")).toBe("good first");
    expect(prod.statusOf("prod")?.lints[0]?.what).toContain("keeps the earlier ones");
    await prod.restart({ "README.md": "" });
    await prod.uninstall();
    await prod.install({
      prod: { ...prod.prod, substitute: { from: [VARS_SECRET], vars: { UNUSED: "1" } } },
    });
    expect(prod.value("a")).toBe("good first");
    await prod.clock.advance(60_000);
    expect(prod.cluster.requests).toEqual([]);
    await prod.push(parentFilesWith("fixed ${X}"));
    expect(prod.value("a")).toBe("fixed second");
  });

  test("does not prevent a change of the configured variables from ending the rollback", async () => {
    const prod = await runRolledBackAndRotated();
    await prod.install({
      prod: { ...prod.prod, substitute: { from: [VARS_SECRET], vars: { X: "set" } } },
    });
    expect(prod.value("a")).toBe("bad set");
  });

  test("that a child's declaration uses does not end the child's rollback, but a commit does", async () => {
    const prod = await runProd(dbChartWith({ values: { x: "good ${X}" } }), {
      substitute: { from: [{ ...VARS_SECRET, kind: "ConfigMap" }] },
    });
    await prod.push(dbChartWith({ values: { x: "bad ${X}" } }));
    await prod.rollBack("db");
    await prod.push({ "README.md": "" });
    await prod.rotateVars("second");
    await prod.restart({ "README.md": "again" });
    expect(prod.value("db")).toBe("good first");
    await prod.push(dbChartWith({ values: { x: "fixed ${X}" } }));
    expect(prod.value("db")).toBe("fixed second");
  });

  test("in valuesFrom does not end a rollback, but a commit to the parent's ConfigMap of values does", async () => {
    const valuesFrom = [
      { ...VARS_SECRET, valuesKey: "X", targetPath: "x" },
      { kind: "ConfigMap", name: "a", valuesKey: "z", targetPath: "x", optional: true },
    ];
    const prod = await runProd({ ...parentFilesWith("1"), ...dbChartWith({ valuesFrom }) });
    await prod.rotateVars("bad");
    await prod.rollBack("db");
    await prod.rotateVars("worse");
    expect(prod.value("db")).toBe("first");
    await prod.push({ "clusters/prod/a.yaml": configMapText("a", "fixed").replace("x:", "z:") });
    expect(prod.value("db")).toBe("fixed");
  });
});

test("with a version range, only a chart version newer than the failed one ends a rollback", async () => {
  const prod = await runProd(dbChartWith({ values: { x: "{{version}}" } }, "1.x"));
  await prod.publishChartVersion("1.2.0");
  await prod.rollBack("db");
  for (const version of ["1.2.0", "1.1.0", "1.2.0", `1.2.0@sha256:${"a".repeat(64)}`]) {
    await prod.publishChartVersion(version);
    expect([version, prod.value("db")]).toEqual([version, "1.0.0"]);
  }
  await prod.publishChartVersion("1.2.1");
  expect([prod.value("db"), prod.statusOf("db")?.inSync]).toEqual(["1.2.1", true]);
});

test.each(["db", "prod"])(
  "with helm.versionSuffix: commit, an unrelated commit does not end the rollback of %s",
  async (stack) => {
    const helm = { versionSuffix: "commit" };
    const prod = await runProd(dbChartWith(helm));
    await prod.push(dbChartWith(helm, "2.0.0"));
    await prod.rollBack(stack);
    await prod.push({ "README.md": "" });
    expect(prod.value("db")).toBe(`1.0.0+${prod.firstCommit}`);
    const fixCommit = await prod.push(dbChartWith(helm, "2.0.1"));
    expect(prod.value("db")).toBe(`2.0.1+${fixCommit}`);
  },
);

test("a child with its own repository goes back with its declaration until that repository changes it, and can be rolled back on its own", async () => {
  const url = "https://git.example/team/other";
  const children = { from: ["lockstep"], allow: { repositories: [url] } };
  const prod = await runProd(parentFilesWith("good"), { children });
  const otherRepository = prod.repository("other");
  async function pushOther(value: string, otherFiles = {}): Promise<void> {
    otherRepository.commit({ "b.yaml": configMapText("b", value), ...otherFiles });
    await prod.clock.advance(10_000);
  }
  function declare(X: string) {
    const spec = { source: { url }, substitute: { vars: { X } } };
    return { "clusters/prod/web.yaml": stackDocument("web", spec) };
  }
  await pushOther("1 ${X}");
  await prod.push({ ...declare("good"), ...parentFilesWith("better") });
  await prod.push({ ...declare("bad"), ...parentFilesWith("bad") });
  await prod.rollBack("prod");
  expect([prod.value("b"), prod.statusOf("web")?.rollback?.inheritedFrom]).toEqual([
    "1 good",
    "prod",
  ]);
  await pushOther("2 ${X}");
  expect([prod.value("b"), prod.statusOf("web")?.rollback]).toEqual(["2 bad", undefined]);
  expect(prod.statusOf("prod")?.rollback).toBeDefined();
  await prod.rollBack("web");
  await pushOther("2 ${X}", { "README.md": "" });
  await prod.restart();
  expect(prod.value("b")).toBe("1 good");
  await pushOther("3 ${X}");
  expect(prod.value("b")).toBe("3 bad");
});

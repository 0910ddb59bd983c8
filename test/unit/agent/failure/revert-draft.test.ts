import { expect, test } from "vitest";
import { stringify } from "yaml";
import { RenderError } from "../../../../src/core/manifests/render/error.ts";
import type { Renderer } from "../../../../src/ports/renderer.ts";
import { SOURCE_WITH_CHARTS } from "../../../support/agent/chart-renderer.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFailingParent } from "../../../support/agent/failing-parent.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { dataObject, FLUX_SOURCES, helmRelease } from "../../../support/agent/flux-inputs.ts";
import { applyObject } from "../../../support/agent/server-side-apply.ts";

// The fake cluster rejects a ConfigMap with the value `bad` or `2.0.0`.
const FLUX_SETTINGS = { source: SOURCE_WITH_CHARTS, children: { from: ["flux"] } };

/** A HelmRelease whose chart renders a ConfigMap with the chart's version as its value. */
function releaseText(name: string, version: string): string {
  return stringify(JSON.parse(helmRelease(name, { values: { x: "{{version}}" } }, version)));
}

test("the revert pull request restores changed, added and removed files, but none of another stack", async () => {
  const agent = await runFailingParent({
    "apps/web/a.yaml": configMapText("a", "1"),
    "apps/web/old.yaml": configMapText("old", "1"),
    "apps/db/a.yaml": configMapText("a", "1"),
  });
  await agent.pushAndWait({
    "apps/web/a.yaml": configMapText("a", "bad"),
    "apps/web/old.yaml": null,
    "apps/web/new.yaml": configMapText("new", "1"),
    "apps/db/a.yaml": configMapText("a", "2"),
    "README.md": "unrelated",
  });
  const restored = ["a", "new", "old"].map((name) => `apps/web/${name}.yaml`);
  expect(Object.keys(agent.proposed()).toSorted()).toEqual(restored);
});

test("the revert pull request restores the failed HelmRelease's version, and not that of another release", async () => {
  const otherPaths = Array.from({ length: 30 }, (_, index) => `clusters/prod/c${index}.yaml`);
  function configMaps(value: string): Record<string, string> {
    return Object.fromEntries(
      otherPaths.map((path, index) => [path, configMapText(`c${index}`, value)]),
    );
  }
  const agent = await runFailingParent(
    {
      ...FLUX_SOURCES,
      ...configMaps("1"),
      "clusters/prod/web.yaml": releaseText("web", "1.0.0"),
      "clusters/prod/db.yaml": releaseText("db", "1.0.0"),
    },
    FLUX_SETTINGS,
  );
  await agent.pushAndWait({
    ...configMaps("2"),
    "clusters/prod/web.yaml": releaseText("web", "2.0.0"),
    "clusters/prod/db.yaml": releaseText("db", "1.1.0"),
  });
  expect(agent.proposed()).toEqual({ "clusters/prod/web.yaml": { from: agent.firstCommit } });
  expect(agent.statusOf("shop-web-helm")?.rollback).toMatchObject({ automatic: true });
  expect(["web", "db"].map((name) => agent.valueOf(`shop/${name}`))).toEqual(["1.0.0", "1.1.0"]);

  await agent.pushAndWait({ "clusters/prod/web.yaml": releaseText("web", "1.0.0") });
  expect([agent.statusOf("prod")?.inSync, agent.pulls()[0]?.state]).toEqual([true, "closed"]);
});

function releasesText(...versions: readonly string[]): string {
  return versions.map((version, index) => releaseText(`r${index}`, version)).join("---\n");
}

test("the revert pull request restores only the failed releases in a file that declares several", async () => {
  const path = "clusters/prod/releases.yaml";
  const agent = await runFailingParent(
    { ...FLUX_SOURCES, [path]: releasesText("1.0.0", "1.0.0", "1.0.0") },
    FLUX_SETTINGS,
  );
  await agent.pushAndWait({ [path]: releasesText("2.0.0", "1.1.0", "2.0.0") });
  expect(agent.proposed()).toEqual({ [path]: releasesText("1.0.0", "1.1.0", "1.0.0") });
});

const RELEASE_WITH_VALUES_FROM = helmRelease("web", {
  valuesFrom: [{ kind: "ConfigMap", name: "values" }],
});

function valuesConfigMap(x: string) {
  return dataObject("ConfigMap", "values", { "values.yaml": `x: "${x}"` });
}

test("the revert pull request restores the parent's ConfigMap from which a release takes its values", async () => {
  const path = "clusters/prod/values.yaml";
  const agent = await runFailingParent(
    {
      ...FLUX_SOURCES,
      "clusters/prod/web.yaml": RELEASE_WITH_VALUES_FROM,
      [path]: stringify(valuesConfigMap("1")),
    },
    FLUX_SETTINGS,
  );
  await agent.pushAndWait({ [path]: stringify(valuesConfigMap("bad")) });
  expect(Object.keys(agent.proposed())).toEqual([path]);
});

test("a failure from values in the cluster opens no pull request, and says why", async () => {
  const agent = await runFailingParent({ ...FLUX_SOURCES }, FLUX_SETTINGS);
  const validValues = applyObject(undefined, valuesConfigMap("1"));
  agent.cluster.put(validValues);
  await agent.push({ "clusters/prod/web.yaml": RELEASE_WITH_VALUES_FROM });
  agent.cluster.put(applyObject(validValues, valuesConfigMap("bad")));
  await agent.clock.advance(60_000);
  expect(agent.statusOf("shop-web-helm")).toMatchObject({
    rollback: { automatic: true },
    onFailure: { noPullRequest: expect.stringMatching(/only inputs have changed/) },
  });
  expect(agent.pulls()).toEqual([]);
});

test("a child that follows a tag opens no pull request, and says why", async () => {
  const url = "https://git.example/team/other";
  const children = { from: ["lockstep"], allow: { repositories: [url] } };
  const agent = await runFailingParent({}, { children });
  agent.repository("other").commit({ "a.yaml": configMapText("a", "1") });
  await agent.push({
    "clusters/prod/web.yaml": stackDocument("web", { source: { url, tag: "v1" } }),
  });
  agent.repository("other").commit({ "a.yaml": configMapText("a", "bad") });
  await agent.clock.advance(60_000);
  expect(agent.statusOf("web")?.onFailure?.noPullRequest).toBe(
    "its source is tag v1, not a branch",
  );
  expect(agent.pulls()).toEqual([]);
});

test("the revert pull request restores a chart that renders only if `lookup` finds its objects", async () => {
  const path = "apps/web/values.yaml";
  let isInstalled = false;
  const chart: Renderer = {
    markers: ["Chart.yaml"],
    async prepare(_, { entries, source }) {
      const { oid = "" } = (await entries()).find((each) => each.path === path) ?? {};
      const value = Buffer.from(await source.readBytes(oid)).toString();
      const text = configMapText("a", value);
      return {
        key: value,
        chartKey: value,
        accessedPaths: new Set([path]),
        async run(release) {
          const request = { apiVersion: "v1", kind: "ConfigMap", namespace: "web", name: "a" };
          if (isInstalled && ((await release?.lookups?.read(request)) ?? []).length === 0) {
            throw new RenderError({ where: path, what: "the password is lost", expected: "" });
          }
          return [{ path: "apps/web/templates/a.yaml", text, isBuilt: true }];
        },
      };
    },
  };
  // A parent's revert is found by trial renders.
  const files = {
    "clusters/prod/web.yaml": stackDocument("web", {
      namespace: "web",
      createNamespace: true,
      source: { path: "apps/web" },
      children: { from: ["lockstep"] },
    }),
    "apps/web/Chart.yaml": "name: web",
    [path]: "1",
  };
  const agent = await runFailingParent(files, {}, chart);
  isInstalled = true;
  await agent.pushAndWait({ [path]: "bad" });
  expect(Object.keys(agent.proposed())).toEqual([path]);
});

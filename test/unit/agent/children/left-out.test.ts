import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { applicationSet, templateFor } from "../../../support/agent/application-sets.ts";
import {
  AUTOMATED,
  application,
  REPOSITORY,
  runArgoParent,
} from "../../../support/agent/argocd-parent.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { kustomization } from "../../../support/stack/flux-objects.ts";

const FINALIZER = { finalizers: ["resources-finalizer.argocd.argoproj.io"] };
const ELSEWHERE = { destination: { name: "edge", namespace: "shop" } };
const KUBECONFIG = { kubeConfig: { secretRef: { name: "edge" } } };
const APPLICATION_PATH = "clusters/prod/web.yaml";
const FILES = {
  "clusters/prod/own.yaml": configMapText("own", "1"),
  "web/a.yaml": configMapText("a", "1"),
  "inner/b.yaml": configMapText("b", "1"),
};

function setWith(spec: JsonObject): string {
  const template = templateFor("{{name}}", "web", spec);
  return applicationSet({ generators: [{ list: { elements: [{ name: "web" }] } }], template });
}

function webWith(paths: readonly string[], syncPolicy: JsonObject): string {
  const sources = paths.map((path) => ({ ...REPOSITORY, path }));
  return application("web", { sources, syncPolicy }, FINALIZER);
}

describe.each(["push", "restart"] as const)("after a %s", (step) => {
  const inner = application("inner", {}, FINALIZER);

  test.each([
    [
      "an Application",
      "argocd",
      application("web", {}, FINALIZER),
      application("web", ELSEWHERE, FINALIZER),
      inner,
    ],
    ["a generated Application", "argocd", setWith({}), setWith(ELSEWHERE), inner],
    [
      "a Kustomization",
      "flux",
      JSON.stringify(kustomization("web")),
      JSON.stringify(kustomization("web", KUBECONFIG)),
      JSON.stringify(kustomization("inner")),
    ],
  ])(
    "%s that moves to another cluster is released with its children",
    async (...[, tool, before, after, child]) => {
      const files = { ...FILES, [APPLICATION_PATH]: before, "web/inner.yaml": child };
      const agent = await runArgoParent(files, { children: { from: [tool] } });
      await agent[step]({ [APPLICATION_PATH]: after });
      await agent.clock.advance(120_000);
      expect(agent.values()).toEqual({ own: "1", a: "1", b: "1" });
      expect([agent.configOf("web"), agent.configOf("inner")]).toEqual([undefined, undefined]);
      expect(agent.statusOf("prod")?.inSync).toBe(true);
    },
  );
});

test.each([
  [AUTOMATED, false],
  [{ automated: {} }, true],
])("an Application with %j that loses a source keeps its objects: %s", async (policy, isKept) => {
  const agent = await runArgoParent({
    ...FILES,
    [APPLICATION_PATH]: webWith(["web", "inner"], policy),
  });
  await agent.push({ [APPLICATION_PATH]: webWith(["web"], policy) });
  await agent.clock.advance(120_000);
  expect([agent.has("ConfigMap/shop/b"), agent.configOf("web-inner")]).toEqual([isKept, undefined]);
});

test.each([
  [FINALIZER, false],
  [{}, true],
])("a removed manual Application with %j keeps its objects: %s", async (metadata, isKept) => {
  const agent = await runArgoParent({
    ...FILES,
    [APPLICATION_PATH]: application("web", {}, metadata),
  });
  await agent.push({ [APPLICATION_PATH]: application("web", { syncPolicy: {} }, metadata) });
  await agent.push({ [APPLICATION_PATH]: null });
  await agent.clock.advance(120_000);
  expect([agent.has("ConfigMap/shop/a"), agent.configOf("web")]).toEqual([isKept, undefined]);
});

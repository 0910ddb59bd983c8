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
const OTHER_CLUSTER_DESTINATION = { destination: { name: "edge", namespace: "shop" } };
const OTHER_CLUSTER_KUBECONFIG = { kubeConfig: { secretRef: { name: "edge" } } };
const APPLICATION_PATH = "clusters/prod/web.yaml";
const FILES = {
  "clusters/prod/own.yaml": configMapText("own", "1"),
  "web/a.yaml": configMapText("a", "1"),
  "inner/b.yaml": configMapText("b", "1"),
};

function applicationSetWith(spec: JsonObject): string {
  const template = templateFor("{{name}}", "web", spec);
  return applicationSet({ generators: [{ list: { elements: [{ name: "web" }] } }], template });
}

function applicationWithSources(paths: readonly string[], syncPolicy: JsonObject): string {
  const sources = paths.map((path) => ({ ...REPOSITORY, path }));
  return application("web", { sources, syncPolicy }, FINALIZER);
}

describe.each(["push", "restart"] as const)("after a %s", (step) => {
  const inner = application("inner", {}, FINALIZER);

  // Columns: title, the tool, the declaration of `web` before and after the move, the declaration
  // of its child `inner`.
  test.each([
    [
      "an Application",
      "argocd",
      application("web", {}, FINALIZER),
      application("web", OTHER_CLUSTER_DESTINATION, FINALIZER),
      inner,
    ],
    [
      "a generated Application",
      "argocd",
      applicationSetWith({}),
      applicationSetWith(OTHER_CLUSTER_DESTINATION),
      inner,
    ],
    [
      "a Kustomization",
      "flux",
      JSON.stringify(kustomization("web")),
      JSON.stringify(kustomization("web", OTHER_CLUSTER_KUBECONFIG)),
      JSON.stringify(kustomization("inner")),
    ],
  ])(
    "%s that moves to another cluster stops running here, as do its children, and their objects stay",
    async (...[, tool, before, after, childDeclaration]) => {
      const files = { ...FILES, [APPLICATION_PATH]: before, "web/inner.yaml": childDeclaration };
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
])(
  "an Application with the syncPolicy %j keeps the objects of a removed source: %s",
  async (policy, isKept) => {
    const agent = await runArgoParent({
      ...FILES,
      [APPLICATION_PATH]: applicationWithSources(["web", "inner"], policy),
    });
    await agent.push({ [APPLICATION_PATH]: applicationWithSources(["web"], policy) });
    await agent.clock.advance(120_000);
    expect([agent.has("ConfigMap/shop/b"), agent.configOf("web-inner")]).toEqual([
      isKept,
      undefined,
    ]);
  },
);

test.each([
  [FINALIZER, false],
  [{}, true],
])(
  "a removed Application without automated sync, with the metadata %j, keeps its objects: %s",
  async (metadata, isKept) => {
    const agent = await runArgoParent({
      ...FILES,
      [APPLICATION_PATH]: application("web", {}, metadata),
    });
    await agent.push({ [APPLICATION_PATH]: application("web", { syncPolicy: {} }, metadata) });
    await agent.push({ [APPLICATION_PATH]: null });
    await agent.clock.advance(120_000);
    expect([agent.has("ConfigMap/shop/a"), agent.configOf("web")]).toEqual([isKept, undefined]);
  },
);

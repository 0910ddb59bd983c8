import { describe, expect, test } from "vitest";
import { withArgoSettings } from "../../../../src/agent/operations/release/argo-settings.ts";
import { releaseStack } from "../../../../src/agent/operations/release/stack.ts";
import { findSuccessors } from "../../../../src/core/children/successors.ts";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { labelOf } from "../../../../src/core/model/object/live-object.ts";
import { readRecordedChild } from "../../../../src/core/state/records/child-record.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { stackToRelease } from "../../../support/agent/stack-to-release.ts";
import { fluxFiles, yamlOf } from "../../../support/agent/tool-repository.ts";
import { configMapManifest } from "../../../support/manifests/kube-manifests.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";
import { kustomization } from "../../../support/stack/flux-objects.ts";

const OWNER_LABEL = "kustomize.toolkit.fluxcd.io/name";

function configMapText(name: string): string {
  return yamlOf(configMapManifest(name, { a: "1" }, { namespace: "shop" }));
}

test("a released child gives each object to its owner in Git, and an orphan to no tool", async () => {
  const agent = runFakeManager();
  const labels = {
    [OWNER_LABEL]: "earlier",
    "kustomize.toolkit.fluxcd.io/namespace": "flux-system",
  };
  agent.cluster.put(kustomization("web", {}, { labels, resourceVersion: "1" }));
  const files = {
    ...fluxFiles(),
    "apps/all.yaml": yamlOf(
      kustomization("web", { prune: false }),
      kustomization("held", { suspend: true }),
    ),
    "held/other.yaml": configMapText("other"),
    ...Object.fromEntries(
      ["kept", "moved", "dropped"].map((name) => [`web/${name}.yaml`, configMapText(name)]),
    ),
  };
  const parent = await runParent(files, { children: { from: ["flux"] } }, agent);
  await parent.push({
    "web/dropped.yaml": null,
    "web/moved.yaml": null,
    "held/moved.yaml": configMapText("moved"),
  });
  await agent.clock.advance(60_000);
  // Flux had applied it before the take-over.
  const dropped = agent.cluster.objects.get(keyFrom("ConfigMap/shop/dropped"));
  agent.cluster.put(editObject(dropped, "kustomize-controller", { metadata: { labels } }));
  const reconciler = parent.stackOf("web");
  const stack = {
    ...stackToRelease({ reconciler, lease: { remove: async () => undefined } }),
    parent: reconciler.setup.config.parent,
  };
  const recorded = [...agent.cluster.objects.values()].flatMap(
    (each) => readRecordedChild(each) ?? [],
  );
  const successors = findSuccessors("prod", { stacks: [], children: new Map(), recorded });

  await releaseStack(stack, {
    isDryRun: false,
    successors,
    beforeEachWrite: async () => undefined,
  });

  const keys = [
    "ConfigMap/shop/kept",
    "ConfigMap/shop/moved",
    "ConfigMap/shop/dropped",
    "Kustomization.kustomize.toolkit.fluxcd.io/flux-system/web",
  ];
  const owners = keys.map((key) =>
    labelOf(agent.cluster.objects.get(keyFrom(key)) ?? {}, OWNER_LABEL),
  );
  expect(owners).toEqual(["web", "held", undefined, "apps"]);
});

describe("withArgoSettings", () => {
  const id = { group: "argoproj.io", kind: "Application", namespace: "team", name: "web" };
  const successors = new Map([["web", { kind: "Application", owner: { id } }]]);

  test.each([
    { installedIn: ["argocd", "team"], expected: "team" },
    { installedIn: ["argocd"], expected: "argocd" },
    { installedIn: ["argocd", "other"], expected: undefined },
  ])("among $installedIn, finds the Argo CD in $expected", async ({ installedIn, expected }) => {
    const cluster = {
      list: async ({ namespace }) =>
        installedIn
          .filter((each) => namespace === "" || each === namespace)
          .map((each) => configMapManifest("argocd-cm", {}, { namespace: each })),
    };
    const { owner } = (await withArgoSettings(successors, cluster)).get("web");
    expect(owner.argoSettings?.metadata.namespace).toBe(expected);
  });

  test("on a spoke, takes the settings from the configuration", async () => {
    const argocd = { namespace: "argocd", settings: { installationID: "hub" } };
    const found = await withArgoSettings(successors, { list: async () => [] }, argocd);
    expect(found.get("web").owner.argoSettings).toEqual({
      metadata: { namespace: "argocd" },
      data: argocd.settings,
    });
  });

  test("does not take unreadable settings for the defaults", async () => {
    const cluster = { list: async () => Promise.reject(new ClusterError("forbidden", "denied")) };
    await expect(withArgoSettings(successors, cluster)).rejects.toThrow("denied");
  });
});

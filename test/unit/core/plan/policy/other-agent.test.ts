import { describe, expect, test } from "vitest";
import { findOtherGitOpsTool } from "../../../../../src/core/plan/policy/owner.ts";
import { configMapManifest, withMetadata } from "../../../../support/manifests/kube-manifests.ts";
import { rawEntry, withManagedFields } from "../../../../support/ownership/managed-object.ts";

const CONFIG_MAP = configMapManifest("sky", {});
const KUSTOMIZATION_LABELS = {
  labels: {
    "kustomize.toolkit.fluxcd.io/name": "apps",
    "kustomize.toolkit.fluxcd.io/namespace": "flux-system",
  },
};
const HELM_RELEASE_LABELS = {
  labels: {
    "helm.toolkit.fluxcd.io/name": "web",
    "helm.toolkit.fluxcd.io/namespace": "shop",
  },
};
const ARGO_TRACKING_ID = {
  annotations: { "argocd.argoproj.io/tracking-id": "argocd_shop:apps/Deployment:shop/web" },
};
const INVALID_TRACKING_ID = { annotations: { "argocd.argoproj.io/tracking-id": "a; rm -rf /:x" } };
const INSTANCE_LABEL = { labels: { "app.kubernetes.io/instance": "shop" } };
const INSTANCE_LABEL_FIELDS = {
  "f:metadata": { "f:labels": { "f:app.kubernetes.io/instance": {} } },
};

// Expected: `<tool that manages the object>: <command that suspends it>`.
describe("findOtherGitOpsTool", () => {
  test.each([
    { title: "finds no tool on a plain object", live: CONFIG_MAP, expected: undefined },
    {
      title: "finds a Flux Kustomization",
      live: withMetadata(CONFIG_MAP, KUSTOMIZATION_LABELS),
      expected:
        "Flux (Kustomization flux-system/apps): flux suspend kustomization apps -n flux-system",
    },
    {
      title: "ignores Flux's labels if Git sets them",
      live: withMetadata(CONFIG_MAP, KUSTOMIZATION_LABELS),
      git: withMetadata(CONFIG_MAP, KUSTOMIZATION_LABELS),
      expected: undefined,
    },
    {
      title: "finds a Flux HelmRelease",
      live: withMetadata(CONFIG_MAP, HELM_RELEASE_LABELS),
      expected: "Flux (HelmRelease shop/web): flux suspend helmrelease web -n shop",
    },
    {
      title: "finds Argo CD by its annotation",
      live: withMetadata(CONFIG_MAP, ARGO_TRACKING_ID),
      expected:
        "Argo CD (Application argocd_shop): argocd app set argocd_shop --sync-policy manual",
    },
    {
      title: "gives no command if Argo CD's annotation has an invalid name",
      live: withMetadata(CONFIG_MAP, INVALID_TRACKING_ID),
      expected: "Argo CD: ",
    },
    {
      title: "finds Argo CD by the instance label",
      live: withManagedFields(withMetadata(CONFIG_MAP, INSTANCE_LABEL), [
        rawEntry("argocd-controller/Apply", INSTANCE_LABEL_FIELDS),
      ]),
      expected: "Argo CD (Application shop): argocd app set shop --sync-policy manual",
    },
    {
      title: "ignores the instance label if another tool set it",
      live: withManagedFields(withMetadata(CONFIG_MAP, INSTANCE_LABEL), [
        rawEntry("helm/Update", INSTANCE_LABEL_FIELDS),
      ]),
      expected: undefined,
    },
  ])("$title", ({ live, git = CONFIG_MAP, expected }) => {
    const found = findOtherGitOpsTool(live, git);
    expect(found === undefined ? undefined : `${found.name}: ${found.command}`).toBe(expected);
  });
});

import { expect, test } from "vitest";
import { checkKindSpelling } from "../../../../../src/core/compat/tools/misspelled-kinds.ts";
import { toolsNamed } from "../../../../../src/core/compat/tools/tools.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";

function suggestionsFor(kind, childrenFrom = ["flux", "argocd"]) {
  return checkKindSpelling(manifest(`${kind}/shop/web`), toolsNamed(childrenFrom)).map(
    (each) => each.expected,
  );
}

test.each([
  ["Helmrelease.helm.toolkit.fluxcd.io", "HelmRelease"],
  ["Chart.helm.toolkit.fluxcd.io", "HelmRelease"],
  ["HelmRelease.helm.toolkit.flux.io", "HelmRelease"],
  ["HelmRelease.source.toolkit.fluxcd.io", "HelmRelease"],
  ["Kustomization.helm.toolkit.fluxcd.io", "Kustomization"],
  ["Aplication.argoproj.io", "Application"],
  ["Application.argoproj", "Application"],
  ["ApplicationSet.argoproject.io", "ApplicationSet"],
])(
  "%s is reported as a misspelled %s only if children.from lists Flux or Argo CD",
  (kind, intendedKind) => {
    expect(suggestionsFor(kind)).toEqual([expect.stringContaining(`kind: ${intendedKind} in`)]);
    expect(suggestionsFor(kind, ["lockstep"])).toEqual([]);
  },
);

test.each([
  "HelmRelease.helm.toolkit.fluxcd.io",
  "HelmChart.source.toolkit.fluxcd.io",
  "ImageUpdateAutomation.image.toolkit.fluxcd.io",
  "Kustomization.kustomize.config.k8s.io",
  "Release.helm.crossplane.io",
  "Application.app.k8s.io",
  "Rollout.argoproj.io",
  "ReplicaSet.apps",
  "ReplicationController",
])("%s is not a typo", (kind) => {
  expect(suggestionsFor(kind)).toEqual([]);
});

import type { Manifest } from "../../manifests/manifest.ts";
import type { StackRules } from "../model/snapshot.ts";
import { withMetadata } from "./desired-object.ts";

/** The release that the stack's objects are marked with, if Helm or Flux is meant to carry it on. */
export function markedReleaseOf(rules: StackRules): StackRules["recordedRelease"] {
  return rules.tools?.helmRelease ?? rules.recordedRelease;
}

/**
 * Adds the label and annotations that Helm sets on a release's objects, other than hooks and
 * `crds/`. Without them, helm-controller may refuse to adopt an object that Lockstep has created.
 *
 * @see https://github.com/helm/helm/blob/v4.2.0/pkg/action/validate.go
 */
export function withHelmMarks(manifest: Manifest, name: string, namespace: string): Manifest {
  const { body, hook, rendering } = manifest;
  const isMainObject =
    hook === undefined && rendering?.isInRelease === true && !rendering.isChartCrd;
  if (!isMainObject) return manifest;
  const labelled = withMetadata(body, "labels", { "app.kubernetes.io/managed-by": "Helm" });
  return {
    ...manifest,
    body: withMetadata(labelled, "annotations", {
      "meta.helm.sh/release-name": name,
      "meta.helm.sh/release-namespace": namespace,
    }),
  };
}

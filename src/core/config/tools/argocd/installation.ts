import type { ParsedManifest } from "../../../manifests/manifest.ts";
import { textAt } from "../../../model/object/json.ts";

const CRD = /^(?:applications|applicationsets|appprojects)\.argoproj\.io$/;

/** Matches object names in Argo CD's manifests, and `app.kubernetes.io/name` in its chart. */
const COMPONENT =
  /^argocd-(?:(?:application|applicationset|notifications)-controller|(?:repo-|dex-|commit-)?server|redis|metrics|(?:[a-z-]+-)?(?:cm|secret))(?:-|$)/;

/**
 * Whether an object is part of Argo CD itself. The label `part-of: argocd` is not enough, because teams
 * also put it on their own objects, such as a Namespace or the Secret of a repository.
 */
export function isInstallation({ id, body }: ParsedManifest): boolean {
  if (id.kind === "CustomResourceDefinition") return CRD.test(id.name);
  function label(key: string): string | undefined {
    return textAt(body, "metadata", "labels", key);
  }
  return (
    id.kind !== "Namespace" &&
    label("app.kubernetes.io/part-of") === "argocd" &&
    label("argocd.argoproj.io/secret-type") === undefined &&
    [label("app.kubernetes.io/name") ?? "", id.name].some((each) => COMPONENT.test(each))
  );
}

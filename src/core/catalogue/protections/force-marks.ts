import type { JsonObject } from "../../model/object/json.ts";
import { annotationOf, labelOf } from "../../model/object/live-object.ts";
import type { Profile } from "../profiles/profiles.ts";

/** Flux reads this key from labels too. */
export const FLUX_FORCE_KEY = "kustomize.toolkit.fluxcd.io/force";
export const SYNC_OPTIONS_KEY = "argocd.argoproj.io/sync-options";

/**
 * Whether the stack's tool would delete and recreate the object to change an immutable field.
 *
 * @see https://fluxcd.io/flux/components/kustomize/kustomizations/#force
 * @see https://argo-cd.readthedocs.io/en/stable/user-guide/sync-options/#force-sync
 */
export function hasForceMark(body: JsonObject, { forceMark }: Profile): boolean {
  if (forceMark === "force-key") {
    return [annotationOf(body, FLUX_FORCE_KEY), labelOf(body, FLUX_FORCE_KEY)].some(
      (value) => value?.toLowerCase() === "enabled",
    );
  }
  const options = annotationOf(body, SYNC_OPTIONS_KEY)?.split(",") ?? [];
  return forceMark === "sync-option" && options.some((each) => each.trim() === "Force=true");
}

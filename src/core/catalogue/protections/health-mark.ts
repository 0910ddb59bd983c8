// Source: `setApplicationHealth` in controller/health.go of github.com/argoproj/argo-cd. A sync does not read the
// annotation, so later waves and hooks still wait for the object.

import { type JsonObject, textAt } from "../../model/object/json.ts";
import type { Profile } from "../profiles/profiles.ts";
import { SYNC_OPTIONS_KEY } from "./force-marks.ts";

export const IGNORE_HEALTH_KEY = "argocd.argoproj.io/ignore-healthcheck";

/** Whether a manifest asks to be left out of its stack's health. */
export function hasIgnoreHealthMark(body: JsonObject, profile: Profile): boolean {
  return (
    profile.readsIgnoreHealthMark &&
    textAt(body, "metadata", "annotations", IGNORE_HEALTH_KEY) === "true"
  );
}

export const SKIP_HEALTH_OPTION = "SkipHealthCheck=true";

/**
 * Whether later waves and hooks go on once the object is applied. It still counts for its stack's health.
 * Source: `skipHealthCheck` in gitops-engine/pkg/sync/sync_task.go.
 */
export function hasSkipHealthOption(body: JsonObject, profile: Profile): boolean {
  const options = textAt(body, "metadata", "annotations", SYNC_OPTIONS_KEY)?.split(",") ?? [];
  return (
    profile.readsIgnoreHealthMark && options.some((each) => each.trim() === SKIP_HEALTH_OPTION)
  );
}

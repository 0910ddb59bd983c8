// Files in a repository that change what Argo CD renders.
// Source: reposerver/repository/repository.go in github.com/argoproj/argo-cd.

import type { Problem } from "../../model/base/problem.ts";
import { isJsonObject, type Json } from "../../model/object/json.ts";
import { parseShortYaml } from "../yaml/parser.ts";

/** Argo CD skips any file of a directory source that contains this marker. */
export const SKIP_MARKER = "+argocd:skip-file-rendering";

/** Whether Argo CD passes over a file of a directory source: it has the marker, or no `kind`. */
export function isSkippedByArgoCd(text: string): boolean {
  if (text.includes(SKIP_MARKER)) return true;
  const resemblesObject = ["apiVersion:", "kind:", "metadata:"].every((key) => text.includes(key));
  return !resemblesObject && !/^(?:- |\{ ?)?kind\s*:|["']kind["']\s*:/im.test(text);
}

/**
 * Matches the override files that Argo CD merges into an Application's source. Argo CD Image
 * Updater commits new versions to them.
 */
export const OVERRIDE_FILE = /(?:^|\/)\.argocd-source(?:-[^/]+)?\.yaml$/;

/** Argo CD ignores these keys in an override file. */
export const IGNORED_OVERRIDE_KEYS: ReadonlySet<string> = new Set([
  "chart",
  "path",
  "repoURL",
  "targetRevision",
]);

/** Where users should move the settings under each top-level key of an override file. */
const NEW_LOCATION_BY_KEY: ReadonlyMap<string, string> = new Map([
  ["kustomize", "kustomization.yaml"],
  ["helm", "a values file or the stack's helm settings"],
  ["directory", ".lockstepignore"],
]);

/**
 * Reports an override file that has settings or does not parse. Rendering without the settings
 * would silently undo them, for example by rolling an image back.
 */
export function checkOverrideFile(path: string, text: string): readonly Problem[] {
  const [document] = parseShortYaml(text, 1);
  const keys = Object.entries(isJsonObject(document?.value) ? document.value : {})
    .filter(([key, value]) => !IGNORED_OVERRIDE_KEYS.has(key) && hasSetting(value))
    .map(([key]) => key);
  if (keys.length === 0 && document?.isBroken !== true) return [];
  const destination =
    keys.flatMap((key) => NEW_LOCATION_BY_KEY.get(key) ?? [])[0] ?? "the manifests";
  const what = "Lockstep does not apply Argo CD's parameter overrides, so a sync would undo them";
  const expected = `its settings moved into ${destination}, and this file deleted or listed in .lockstepignore`;
  return [{ where: path, what, expected }];
}

function hasSetting(value: Json): boolean {
  return value !== null && (typeof value !== "object" || Object.values(value).some(hasSetting));
}

import { type ConfiguredRoot, FLUX_API_VERSIONS, toolOfRoot } from "../config/roots.ts";
import type { Problem } from "../model/base/problem.ts";
import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../model/object/json.ts";
import { describeToolObject, type ToolObject } from "./tool.ts";

/** The root as Git would have it. Like a stack, it deletes nothing when it leaves the configuration. */
export function manifestOfRoot({ kind, name, namespace, spec }: ConfiguredRoot): JsonObject {
  const annotations = {
    flux: { "kustomize.toolkit.fluxcd.io/prune": "disabled" },
    argocd: { "argocd.argoproj.io/sync-options": "Delete=false" },
  }[toolOfRoot(kind)];
  const apiVersion = FLUX_API_VERSIONS.get(kind) ?? "argoproj.io/v1alpha1";
  return { apiVersion, kind, metadata: { name, namespace, annotations }, spec };
}

/** The tool would follow a root's own declaration in Git, so a copy that differs is out of date. */
export function checkRootCopy(
  root: ConfiguredRoot,
  { id, body, where }: ToolObject,
): readonly Problem[] {
  if (isJsonEqual(withoutZeroValues(root.spec), withoutZeroValues(body["spec"] ?? {}))) return [];
  return [
    {
      where,
      what: `${describeToolObject(id)} differs from its copy in children.roots, which is the one that runs`,
      expected: "the same spec in the agent's configuration",
    },
  ];
}

/** Argo CD drops such fields when it writes an object. In Helm values they count. */
function withoutZeroValues(value: Json): Json {
  if (isJsonList(value)) return value.map(withoutZeroValues);
  if (!isJsonObject(value)) return value;
  const entries = Object.entries(value).flatMap(([key, each]) => {
    const kept = ["values", "valuesObject"].includes(key) ? each : withoutZeroValues(each);
    const isZero = [null, false, "", [], {}].some((zero) => isJsonEqual(zero, kept));
    // `automated: {}` turns automated sync on, and `enabled: false` turns it off.
    return isZero && !["automated", "enabled"].includes(key) ? [] : [[key, kept] as const];
  });
  return Object.fromEntries(entries);
}

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { isJsonObject, type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";

/**
 * Loads one version of a Deployment that was recorded from kube-apiserver 1.34.
 * - `intent`: the manifest that Lockstep applied.
 * - `live`: the object after an edit by `kubectl-edit` (annotations, a mounted volume, an
 * environment variable, a probe, a security context), a forced apply by `team-x` (a label,
 * tolerations, an init container, a probe, image and args) and `kubectl scale` to 5.
 * - `applied`: a dry-run apply of `intent` onto `live`.
 * - `clean`: a dry-run create of `intent` under another name.
 */
export function foreignDeployment(part: "intent" | "live" | "applied" | "clean"): JsonObject {
  const path = join(import.meta.dirname, "../../fixtures/deployment-with-foreign-managers.json");
  const parts: unknown = JSON.parse(readFileSync(path, "utf8"));
  const found = isJsonObject(parts) ? objectAt(parts, part) : undefined;
  if (found === undefined) throw new Error(`the fixture has no ${part}`);
  return found;
}

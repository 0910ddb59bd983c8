import { type Json, type JsonObject, listAt, numberAt, textAt } from "./json.ts";
import { idOf } from "./live-object.ts";
import { kindKey } from "./object-id.ts";

/** A StatefulSet's `volumeClaimTemplates`; none for any other kind. */
export function claimTemplatesOf(object: JsonObject): readonly Json[] {
  const templates = listAt(object, "spec", "volumeClaimTemplates");
  return templates.length > 0 && kindKey(idOf(object)) === "StatefulSet.apps" ? templates : [];
}

/** The name of a claim, or of a claim template. */
export function claimNameOf(claim: Json): string {
  return textAt(claim, "metadata", "name") ?? "";
}

/**
 * The name of the StatefulSet's pod that uses the claim `name`. Returns `undefined` if the claim is
 * not from `template`, or was left behind by a scale-down.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/statefulset/#pod-identity
 */
export function findPodOfClaim(
  statefulSet: JsonObject,
  template: Json,
  name: string,
): string | undefined {
  const setName = idOf(statefulSet).name;
  const prefix = `${claimNameOf(template)}-${setName}-`;
  const ordinal = name.startsWith(prefix) ? name.slice(prefix.length) : "";
  const { start, count } = ordinalsOf(statefulSet);
  const index = /^\d+$/.test(ordinal) ? Number(ordinal) - start : -1;
  return index >= 0 && index < count ? `${setName}-${ordinal}` : undefined;
}

export function ordinalsOf(statefulSet: JsonObject): Readonly<Record<"start" | "count", number>> {
  return {
    start: numberAt(statefulSet, "spec", "ordinals", "start") ?? 0,
    count: numberAt(statefulSet, "spec", "replicas") ?? 1,
  };
}

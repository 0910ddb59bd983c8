import { claimNameOf, claimTemplatesOf, ordinalsOf } from "../../model/object/claim-templates.ts";
import { type Json, type JsonObject, listAt, textAt } from "../../model/object/json.ts";
import { podTemplateOrPodOf } from "../../model/object/kind-family.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { referenceTo } from "../../rollout/references/pod-references.ts";

export const CLAIM = "PersistentVolumeClaim";

/** The claims of a StatefulSet are followed for up to this many pods. */
export const PODS_MAX = 5;

export interface UsedClaim {
  readonly name: string;
  /** The claim's own manifest, or its template. `undefined` if the object only mounts it. */
  readonly source?: Json;
}

export function isClaim(object: JsonObject): boolean {
  return kindKey(idOf(object)) === CLAIM;
}

export function claimKey(namespace: string, name: string): ObjectKey {
  return objectKey(referenceTo(CLAIM, namespace, name));
}

/**
 * The claims that hold an object's data.
 * @param pods How many pods of a StatefulSet count. One that is scaled to zero still has its first pod's data.
 */
export function listClaims(
  object: JsonObject,
  pods = Math.min(Math.max(ordinalsOf(object).count, 1), PODS_MAX),
): readonly UsedClaim[] {
  const { name } = idOf(object);
  if (isClaim(object)) return [{ name, source: object }];
  const { start } = ordinalsOf(object);
  const generated = claimTemplatesOf(object).flatMap((source) =>
    Array.from({ length: pods }, (_, index) => ({
      name: `${claimNameOf(source)}-${name}-${start + index}`,
      source,
    })),
  );
  const mounted = listAt(podTemplateOrPodOf(object), "spec", "volumes").flatMap(
    (volume) => textAt(volume, "persistentVolumeClaim", "claimName") ?? [],
  );
  return [...generated, ...mounted.map((each) => ({ name: each }))];
}

/** The volume of a bound claim; empty for any other. */
export function volumeOf(claim: JsonObject | undefined): string {
  const isBound = textAt(claim, "status", "phase") === "Bound";
  return (isBound ? textAt(claim, "spec", "volumeName") : undefined) ?? "";
}

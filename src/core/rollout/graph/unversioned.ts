import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { declaredVersion, type VersionPaths } from "./declared-version.ts";
import type { Edge } from "./model/edge.ts";
import type { ObjectSet } from "./model/object-set.ts";

/**
 * Targets that declare no version although a gate needs one. For them, `rolled-out` means `ready`.
 */
export function findUnversioned(
  set: ObjectSet,
  edges: readonly Edge[],
  paths: VersionPaths = new Map(),
): ReadonlySet<ObjectKey> {
  const targetKeys = new Set(edges.filter(needsVersion).map((edge) => objectKey(edge.target)));
  return new Set(
    [...targetKeys].filter((key) => {
      const target = set.byKey.get(key);
      return target !== undefined && declaredVersion(target.body, paths) === undefined;
    }),
  );
}

/** Whether the gate needs the target's declared version. An external target declares none. */
export function needsVersion({ gate, informational, externalKind }: Edge): boolean {
  return !informational && externalKind === "" && gate.kind !== "exists" && gate.kind !== "ready";
}

/**
 * The objects whose running version decides a gate. Only associations and `lockstep.dev/after`
 * count, because other edges only set an order.
 */
export function findVersionCheckedKeys(edges: readonly Edge[]): ReadonlySet<ObjectKey> {
  const gatedIds = edges
    .filter(
      (edge) =>
        needsVersion(edge) &&
        (edge.origin.includes("association:") || edge.origin.includes(CONTROL_KEYS.after)),
    )
    .flatMap(({ gate, dependent, target }) =>
      gate.kind === "lockstep" ? [dependent, target] : [target],
    );
  return new Set(gatedIds.map(objectKey));
}

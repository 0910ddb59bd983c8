import { sortedUnique } from "../../model/base/collections.ts";
import { kindKey, type ObjectId } from "../../model/object/object-id.ts";

/** The ApplySet (KEP-3659) keys on the set's parent object, which is the state ConfigMap. */
export const APPLY_SET_KEYS = {
  id: "applyset.kubernetes.io/id",
  tooling: "applyset.kubernetes.io/tooling",
  kinds: "applyset.kubernetes.io/contains-group-kinds",
  namespaces: "applyset.kubernetes.io/additional-namespaces",
} as const;

/** Stands for every kind of a group whose kinds could not be discovered. */
export const ANY_KIND = "*";

/**
 * The id of the ApplySet with this parent object.
 * @param sha256 Returns the digest in unpadded base64url.
 * @see https://github.com/kubernetes/enhancements/tree/master/keps/sig-cli/3659-kubectl-apply-prune
 */
export function applySetId(parent: ObjectId, sha256: (text: string) => string): string {
  return `applyset-${sha256(`${parent.name}.${parent.namespace}.${parent.kind}.${parent.group}`)}-v1`;
}

/**
 * The kinds, such as `Deployment.apps`, and the namespaces that may contain members. Both are
 * sorted.
 */
export interface ApplySetScope {
  readonly kinds: readonly string[];
  /** Excludes the namespace of the state ConfigMap. */
  readonly namespaces: readonly string[];
}

/** The smallest scope that contains these objects. */
export function scopeOf(ids: readonly ObjectId[], parentNamespace: string): ApplySetScope {
  return {
    kinds: sortedUnique(ids.map(kindKey)),
    namespaces: sortedUnique(
      ids.map((id) => id.namespace).filter((each) => each !== "" && each !== parentNamespace),
    ),
  };
}

export function unionScopes(a: ApplySetScope, b: ApplySetScope): ApplySetScope {
  return {
    kinds: sortedUnique([...a.kinds, ...b.kinds]),
    namespaces: sortedUnique([...a.namespaces, ...b.namespaces]),
  };
}

/** Whether everything in `part` is in `whole`. */
export function isWithinScope(part: ApplySetScope, whole: ApplySetScope): boolean {
  return (
    part.kinds.every((each) => whole.kinds.includes(each)) &&
    part.namespaces.every((each) => whole.namespaces.includes(each))
  );
}

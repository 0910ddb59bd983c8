/** An operator that edits objects in Git on behalf of a custom resource. Its exemptions end with that resource. */
export interface Operator {
  readonly name: string;
  readonly manager: string;
  /** The resource's `Kind.group`, and the API version to watch until the cluster serves one. */
  readonly kind: string;
  readonly version: string;
  /** The objects that it edits, by `Kind.group`. */
  readonly targets: ReadonlyMap<string, OperatorTarget>;
  /** It also edits the objects whose name is a target's plus one of these. */
  readonly suffixes?: readonly string[];
  /** The annotations by which it asks other tools to leave a whole object alone. */
  readonly marks?: readonly string[];
  /** It goes on working for a resource that is being deleted, and creates what that owns again. */
  readonly ignoresDeletion?: true;
}

export interface OperatorTarget {
  /** The resource's fields that hold the object's name, or a map with `name`. */
  readonly fields: readonly string[];
  /** Used if none of `fields` is set. */
  readonly defaultField?: string;
  /** A name may have the form `name.namespace`. */
  readonly crossesNamespaces?: true;
  /**
   * The fields that the operator replaces. They are left to it, and its `marks` protect nothing else.
   * With `advice`, a warning appears if the operator has changed an item of this list.
   */
  readonly takesOver?: readonly { readonly path: readonly string[]; readonly advice?: string }[];
}

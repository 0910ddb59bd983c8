/** Identifies an object regardless of API version, as the server does. */
export interface ObjectId {
  /** Empty for the core group. */
  readonly group: string;
  readonly kind: string;
  /** Empty for a cluster-scoped object. */
  readonly namespace: string;
  readonly name: string;
}

/** An `ObjectId` as a string, for map keys and logs: `Deployment.apps/shop/web`. */
export type ObjectKey = string & { readonly __brand: "ObjectKey" };

/** An object id with the API version to read and write it at. */
export interface ObjectRef {
  readonly id: ObjectId;
  /** `v1`, `apps/v1`. Its group equals `id.group`. */
  readonly apiVersion: string;
}

export function objectKey(id: ObjectId): ObjectKey {
  // This is a hot path, so it avoids building an array.
  const namespace = id.namespace === "" ? "" : `/${id.namespace}`;
  const name = id.name === "" ? "" : `/${id.name}`;
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the only place that makes an ObjectKey
  return `${kindKey(id)}${namespace}${name}` as ObjectKey;
}

/** Formats a kind and group, such as `Deployment.apps` or `ConfigMap`. */
export function kindKey(kind: { readonly group: string; readonly kind: string }): string {
  return kind.group === "" ? kind.kind : `${kind.kind}.${kind.group}`;
}

/** Parses the output of `kindKey`. */
export function parseKind(text: string): { readonly group: string; readonly kind: string } {
  const dot = text.indexOf(".");
  return dot < 0
    ? { group: "", kind: text }
    : { group: text.slice(dot + 1), kind: text.slice(0, dot) };
}

/** The version in an `apiVersion`: `v1` for both `apps/v1` and `v1`. */
export function versionOfApiVersion(apiVersion: string): string {
  return apiVersion.slice(apiVersion.indexOf("/") + 1);
}

/** A group and a version as an `apiVersion`. */
export function apiVersionOf({ group, version }: Record<"group" | "version", string>): string {
  return group === "" ? version : `${group}/${version}`;
}

/** The group in an `apiVersion`: `apps` for `apps/v1`, empty for `v1`. */
export function groupOf(apiVersion: string): string {
  const slash = apiVersion.indexOf("/");
  return slash < 0 ? "" : apiVersion.slice(0, slash);
}

/**
 * Parses `Kind[.group]/[namespace/]name`.
 * @returns `undefined` for invalid text. An omitted namespace is empty, and the caller decides
 * whether that means cluster-scoped or a default.
 */
export function parseObjectId(text: string): ObjectId | undefined {
  const found = OBJECT_ID.exec(text.trim());
  if (found === null) return undefined;
  const [, kind = "", group = "", namespace = "", name = ""] = found;
  return isKindName({ kind, group }) ? { group, kind, namespace, name } : undefined;
}

/**
 * Whether a kind's name is capitalized correctly. Only a third-party kind can start in lower case,
 * as `postgresql.acid.zalan.do` does. A third-party group has a dot, and is not under `k8s.io`.
 */
export function isKindName({ kind, group }: Pick<ObjectId, "kind" | "group">): boolean {
  return /^[A-Z]/.test(kind) || (group.includes(".") && !group.endsWith(".k8s.io"));
}

/** Kind, group, namespace and name: `Kind[.group]/[namespace/]name`. */
const OBJECT_ID =
  /^([A-Za-z][A-Za-z0-9]*)(?:\.([a-z0-9](?:[a-z0-9.-]*[a-z0-9])?))?\/(?:([^\s/]+)\/)?([^\s/]+)$/;

/** The id of an object that is named with its `apiVersion`, as in a selection or a Helm `lookup`. */
export function idOfSelection(
  of: Omit<ObjectId, "group"> & Pick<ObjectRef, "apiVersion">,
): ObjectId {
  return { group: groupOf(of.apiVersion), kind: of.kind, namespace: of.namespace, name: of.name };
}

/** Whether the object is in the namespace, or is that Namespace. */
export function isOfNamespace(id: ObjectId, namespace: string | undefined): boolean {
  return (kindKey(id) === "Namespace" ? id.name : id.namespace) === namespace;
}

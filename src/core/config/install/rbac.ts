import { compareText } from "../../model/base/text.ts";
import { type Json, type JsonObject, textsAt } from "../../model/object/json.ts";

/** One verb on one resource, as in a SelfSubjectAccessReview. */
export interface Permission {
  /** Empty means cluster-wide. */
  readonly namespace: string;
  readonly group: string;
  readonly resource: string;
  /** Empty means every object. */
  readonly name: string;
  readonly verb: string;
  /** Syncing works without this permission, but reports less. */
  readonly isOptional?: boolean;
}

export const RBAC_GROUP = "rbac.authorization.k8s.io";

/**
 * The one permission of `install --rbac cluster`. It includes `bind`, `escalate` and `impersonate`.
 */
export const EVERY_PERMISSION: Permission = {
  namespace: "",
  group: "*",
  resource: "*",
  name: "",
  verb: "*",
};

/** Whether the rules of a ClusterRole include `EVERY_PERMISSION`. */
export function grantsEverything(rules: readonly Json[]): boolean {
  return rules.some(
    (rule) =>
      textsAt(rule, "resourceNames").length === 0 &&
      ["apiGroups", "resources", "verbs"].every((key) => textsAt(rule, key).includes("*")),
  );
}

/** In place of a group and a resource: every kind, including those that do not exist yet. */
export const EVERY_KIND = { group: "*", resource: "*", name: "" } as const;

/** Whether the rules of a Role include a permission for `EVERY_KIND`. */
export function coversEveryKind(rules: readonly Json[]): boolean {
  return rules.some((rule) =>
    ["apiGroups", "resources"].every((key) => textsAt(rule, key).includes("*")),
  );
}

const VERB_ORDER =
  "get list watch create update patch delete deletecollection bind escalate impersonate".split(" ");

/**
 * Drops duplicates, and permissions that a wider one includes. An optional permission never
 * replaces a required one.
 */
export function minimalPermissions(permissions: readonly Permission[]): readonly Permission[] {
  const byKey = new Map<string, Permission>();
  for (const each of permissions) {
    if (each.isOptional !== true || !byKey.has(keyOf(each))) byKey.set(keyOf(each), each);
  }
  return [...byKey.values()].filter((each) =>
    [{ name: "" }, { namespace: "" }, { name: "", namespace: "" }, EVERY_KIND].every(
      (wildcards) => {
        const wider = byKey.get(keyOf({ ...each, ...wildcards })) ?? each;
        return wider === each || (wider.isOptional === true && each.isOptional !== true);
      },
    ),
  );
}

/**
 * The policy rules that grant exactly these permissions, by namespace. The empty namespace holds
 * the rules of the ClusterRole.
 */
export function rulesByNamespace(
  permissions: readonly Permission[],
): ReadonlyMap<string, readonly JsonObject[]> {
  const granted = permissions.map((each) => ({ ...each, isOptional: false }));
  const sorted = minimalPermissions(granted).toSorted((a, b) => compareText(keyOf(a), keyOf(b)));
  const byNamespace = Map.groupBy(sorted, ({ namespace }) => namespace);
  return new Map(
    [...byNamespace].map(([namespace, namespacePermissions]) => [
      namespace,
      rulesOf(namespacePermissions),
    ]),
  );
}

function rulesOf(permissions: readonly Permission[]): readonly JsonObject[] {
  const byResourceAndName = Map.groupBy(permissions, (each) => keyOf({ ...each, verb: "" }));
  // A rule grants every combination of its resources and names, so it may list either several
  // resources or several names. Unnamed permissions merge if their group and verbs match. Named
  // ones must also have the same resource.
  const byRule = Map.groupBy([...byResourceAndName.values()], (sameResource) =>
    sameResource
      .map(({ group, resource, name, verb }) => `${group} ${verb} ${name && resource}`)
      .join(),
  );
  return [...byRule.values()].map((groups) => ruleOf(groups.flat()));
}

function ruleOf(permissions: readonly Permission[]): JsonObject {
  function distinct(field: "group" | "resource" | "name" | "verb"): string[] {
    return [...new Set(permissions.map((each) => each[field]))];
  }
  return {
    apiGroups: distinct("group"),
    resources: distinct("resource"),
    ...(distinct("name").includes("") ? {} : { resourceNames: distinct("name") }),
    verbs: distinct("verb").toSorted((a, b) => VERB_ORDER.indexOf(a) - VERB_ORDER.indexOf(b)),
  };
}

function keyOf({ namespace, group, resource, name, verb }: Permission): string {
  return [namespace, group, resource, name, verb].join("\0");
}

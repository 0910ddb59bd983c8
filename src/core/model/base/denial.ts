import { stackObjectName } from "./stack-object-name.ts";

/** Parses the API server's RBAC error, whose verb and namespace are available only as text. */
const RBAC_DENIAL =
  /cannot (\w+) resource "([^"]+)" in API group "([^"]*)" (?:in the namespace "([^"]+)"|at the cluster scope)/;

/** The API server's error for a role or binding that grants permissions that the user lacks. */
const ESCALATION =
  /\b(\w+)\.rbac\.authorization\.k8s\.io "[^"]*" is forbidden: user "([^"]+)" \(groups=.*?\) is attempting to grant RBAC permissions/;

/** One of the rules that such an error lists. */
const UNHELD_RIGHT = /\{(?:APIGroups|NonResourceURLs):[^{}]*\}/g;

/** Verbs that Lockstep needs together. Suggesting the whole set lets the user fix the role once. */
const VERB_SETS = [
  ["get", "list", "watch"],
  ["create", "patch"],
];

/** A request that RBAC denied. */
export interface Denial {
  readonly user: string;
  /** What the user may not do: `list secrets in namespace shop`. */
  readonly action: string;
  /** The missing rule, and the role to add it to. Absent if no single rule allows the action. */
  readonly rule?: string | undefined;
}

/** The RBAC denial that a message quotes, if any. No code tells it from other refusals with status 403. */
export function parseDenial(message: string): Denial | undefined {
  const [, rbacResource, writer] = ESCALATION.exec(message) ?? [];
  if (writer !== undefined) {
    const rights = message.match(UNHELD_RIGHT)?.join(" ");
    const action = `write ${rbacResource} that grant more than it has`;
    return { user: writer, action: rights === undefined ? action : `${action}: ${rights}` };
  }
  const [, verb, resource, group, namespace] = RBAC_DENIAL.exec(message) ?? [];
  const user = /User "([^"]+)" cannot /.exec(message)?.[1];
  if (verb === undefined || user === undefined) return undefined;
  const scope = namespace === undefined ? "" : ` in namespace ${namespace}`;
  const action = `${verb} ${resource}${group === "" ? "" : `.${group}`}${scope}`;
  return { user, action, rule: findMissingRule(message) };
}

/** Appends the RBAC rule that would allow a denied request. Other messages are returned as they are. */
export function withMissingRule(message: string): string {
  const rule = findMissingRule(message);
  return rule === undefined
    ? message
    : `${message}; add the rule ${rule} that is bound to this user`;
}

/**
 * The rule that allows a denied request, and the role to add it to.
 * @param verbSets If one of these sets has the denied verb, the rule grants all verbs of that set.
 */
export function findMissingRule(message: string, verbSets = VERB_SETS): string | undefined {
  const [, verb, resource, group, namespace] = RBAC_DENIAL.exec(message) ?? [];
  if (verb === undefined) return undefined;
  const verbs = verbSets.find((set) => set.includes(verb)) ?? [verb];
  const name = /"([^"]+)" is forbidden/.exec(message)?.[1];
  // Restrict the rule for a state ConfigMap to its name. Otherwise the rule would also allow changing the
  // agent's configuration.
  const isStateConfigMap =
    verb === "patch" && resource === "configmaps" && name?.startsWith(stackObjectName(""));
  const isLimitedToName =
    name !== undefined && (verb === "impersonate" || isStateConfigMap === true);
  const names = isLimitedToName ? `, resourceNames: [${name}]` : "";
  // A denial for a Namespace names it as its namespace, but no Role allows creating it.
  const createsNamespace = resource === "namespaces" && verbs.includes("create");
  const role =
    namespace === undefined || createsNamespace
      ? "a ClusterRole"
      : `a Role in namespace ${namespace}`;
  return `{apiGroups: ["${group}"], resources: [${resource}]${names}, verbs: [${verbs.join(", ")}]} to ${role}`;
}

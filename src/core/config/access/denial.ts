import { POLICY_DENIAL } from "../../model/base/stored-phrases.ts";

/** The API server names the verb and namespace of a denied request only in this text. */
const RBAC_DENIAL =
  /cannot (\w+) resource "([^"]+)" in API group "([^"]*)" (?:in the namespace "([^"]+)"|at the cluster scope)/;

/** Verbs that Lockstep needs together. Suggesting the whole set lets the user fix the role once. */
const VERB_SETS = [
  ["get", "list", "watch"],
  ["create", "patch"],
];

/** Whether an object is unreadable because of a missing permission, which retrying cannot fix. */
export function isDenial(reason: string): boolean {
  return RBAC_DENIAL.test(reason) || reason.includes(POLICY_DENIAL);
}

/** Appends the RBAC rule that would allow a denied request. Other messages are returned as they are. */
export function withMissingRule(message: string): string {
  const [, verb, resource, group, namespace] = RBAC_DENIAL.exec(message) ?? [];
  if (verb === undefined || message.includes("; add the rule {")) return message;
  const verbs = VERB_SETS.find((set) => set.includes(verb)) ?? [verb];
  const account = verb === "impersonate" ? /"([^"]+)" is forbidden/.exec(message)?.[1] : undefined;
  const names = account === undefined ? "" : `, resourceNames: [${account}]`;
  const role = namespace === undefined ? "a ClusterRole" : `a Role in namespace ${namespace}`;
  return `${message}; add the rule {apiGroups: ["${group}"], resources: [${resource}]${names}, verbs: [${verbs.join(", ")}]} to ${role} that is bound to this user`;
}

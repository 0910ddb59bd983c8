/** Parses the API server's RBAC error, whose verb and namespace are available only as text. */
const RBAC_DENIAL =
  /cannot (\w+) resource "([^"]+)" in API group "([^"]*)" (?:in the namespace "([^"]+)"|at the cluster scope)/;

/** Verbs that Lockstep needs together. Suggesting the whole set lets the user fix the role once. */
const VERB_SETS = [
  ["get", "list", "watch"],
  ["create", "patch"],
];

/** Whether a read failed because RBAC or the stack's access policy forbids it. A retry cannot fix that. */
export function isDenial(failure: {
  readonly reason: string;
  readonly isPolicyDenial?: boolean;
}): boolean {
  return failure.isPolicyDenial === true || RBAC_DENIAL.test(failure.reason);
}

/** Appends the RBAC rule that would allow a denied request. Other messages are returned as they are. */
export function withMissingRule(message: string): string {
  const [, verb, resource, group, namespace] = RBAC_DENIAL.exec(message) ?? [];
  if (verb === undefined) return message;
  const verbs = VERB_SETS.find((set) => set.includes(verb)) ?? [verb];
  const account = verb === "impersonate" ? /"([^"]+)" is forbidden/.exec(message)?.[1] : undefined;
  const names = account === undefined ? "" : `, resourceNames: [${account}]`;
  const role = namespace === undefined ? "a ClusterRole" : `a Role in namespace ${namespace}`;
  return `${message}; add the rule {apiGroups: ["${group}"], resources: [${resource}]${names}, verbs: [${verbs.join(", ")}]} to ${role} that is bound to this user`;
}

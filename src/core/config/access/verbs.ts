/** What a user can ask for. `confirm` allows a prune above the limit, or a reset. `fetch` approves nothing. */
export const ACTION_VERBS = [
  "sync",
  "rollback",
  "suspend",
  "resume",
  "hotfix",
  "restart",
  "retry",
  "confirm",
  "fetch",
] as const;
export type Action = (typeof ACTION_VERBS)[number];
export type StackVerb = "get" | Action;

/** The verbs that do not reach a stack's descendants. */
export const LOCAL_VERBS: readonly StackVerb[] = ["get", "hotfix", "restart", "retry", "fetch"];

/** The resource that RBAC rules name. No CRD defines it. */
export const STACKS_RESOURCE = { group: "lockstep.dev", resource: "stacks" } as const;

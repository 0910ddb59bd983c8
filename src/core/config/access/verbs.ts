/** The verbs that change a stack. `confirm` allows a prune above the limit, or a reset. */
export const ACTION_VERBS = [
  "sync",
  "rollback",
  "suspend",
  "resume",
  "hotfix",
  "restart",
  "retry",
  "confirm",
] as const;
export type ActionVerb = (typeof ACTION_VERBS)[number];
export type StackVerb = "get" | ActionVerb;

/** What a user can ask for. `fetch` is a sync without a plan, and has no verb of its own. */
export type Action = ActionVerb | "fetch";

export function verbOf(action: Action): ActionVerb {
  return action === "fetch" ? "sync" : action;
}

/** The verbs that do not reach a stack's descendants. */
export const LOCAL_VERBS: readonly StackVerb[] = ["get", "hotfix", "restart", "retry"];

/** The resource that RBAC rules name. No CRD defines it. */
export const STACKS_RESOURCE = { group: "lockstep.dev", resource: "stacks" } as const;

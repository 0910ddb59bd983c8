/** The verbs that change a stack. `confirm` allows a prune above the limit, or a reset. */
export const ACTION_VERBS = ["sync", "rollback", "suspend", "resume", "hotfix", "confirm"] as const;
export type ActionVerb = (typeof ACTION_VERBS)[number];
export type StackVerb = "get" | ActionVerb;

/** The resource that RBAC rules name. No CRD defines it. */
export const STACKS_RESOURCE = { group: "lockstep.dev", resource: "stacks" } as const;

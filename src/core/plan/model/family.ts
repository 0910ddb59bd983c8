import type { ObjectId, ObjectKey } from "../../model/object/object-id.ts";
import type { Message } from "../../rollout/messages/message.ts";

/** How many objects a confirmation would let a stack delete. */
export interface StackDeletions {
  readonly stack: string;
  readonly lineage: readonly string[];
  readonly count: number;
}

/** The facts about a stack's family that decide whether the stack may prune. */
export interface FamilyPrunes {
  /**
   * The stack on which the user confirms the combined prunes: the highest ancestor at the same
   * commit.
   */
  readonly confirmingStack: string;
  /** The number of orphans in the other stacks that count towards the prune limit. */
  readonly otherOrphans: number;
  /** The number of objects in the other stacks, for the percentage of the prune limit. */
  readonly otherMembers: number;
  /** The top-level stack's limit, which applies to the sum. The default is the stack's own. */
  readonly limit?: { readonly objectsMax: number; readonly percentMax: number } | undefined;
  /** The stacks with orphans that are not confirmed. This stack's own entry may be outdated. */
  readonly deletions?: readonly StackDeletions[];
  /** Names another stack that has not planned its commit yet. If set, the counts may be too low. */
  readonly unplanned: string | undefined;
  /** Set for a child that its parent no longer declares. */
  readonly removal: ChildRemoval | undefined;
  readonly replacement?: AwaitedReplacement | undefined;
  /** The former parent of a child whose pruning was off until it moved. */
  readonly movedFrom?: string | undefined;
}

/** Another stack of the family that seems to replace the orphans, and is not ready yet. */
export interface AwaitedReplacement {
  readonly stack: string;
  /** The orphans that hold something that it needs, and so are deleted first. */
  readonly neededKeys: readonly ObjectKey[];
}

/** The steps of a removal with delete hooks. `due`: nothing has been run or deleted yet. */
export type RemovalStage = "due" | "pre-delete" | "prune" | "post-delete" | "done";

export interface PendingDeleteHooks {
  readonly stage: Exclude<RemovalStage, "done">;
  /** The Jobs and Pods among the hooks, or all of them if there is none. */
  readonly keys: readonly string[];
  readonly hasPostHooks: boolean;
  /** The main objects of the child's last revision. */
  readonly appliedIds: readonly ObjectId[];
  /** Whether a user's confirmation names each of `keys`. */
  readonly isConfirmed: boolean;
  /** Why the hooks cannot run, and what would let them. The removal waits meanwhile. */
  readonly obstacle: string | undefined;
}

interface ChildRemoval {
  /** The reason why none of the child's objects is deleted yet. */
  readonly hold: Message | undefined;
  /** Set for an environment whose pull request is closed. It goes without a confirmation. */
  readonly closing?: "keeps-claims" | "deletes-claims" | undefined;
  /** The child may yet stay, or be removed at another commit. */
  readonly isUndecided?: boolean;
  /** The name of a stack that depends on the removed child, and that a rollback does not remove. */
  readonly keptDependent?: string | undefined;
  /**
   * Whether the child already ran before the rollouts that a rollback undoes, for example under another
   * parent.
   */
  readonly predatesRollback?: boolean | undefined;
}

/**
 * What a stack's prunes depend on in the rest of its family. A family is a configured stack and all
 * its descendants.
 */
export interface FamilyPrunes {
  /**
   * The stack on which the user confirms the combined prunes: the highest ancestor at the same
   * commit.
   */
  readonly confirmingStack: string;
  /** The orphans of the other stacks that count towards the prune limit. */
  readonly otherOrphans: number;
  readonly otherMembers: number;
  /** A stack that has not planned its commit, so that the counts may be too low. */
  readonly unplanned: string | undefined;
  /** Set for a child that its parent no longer declares. */
  readonly removal: ChildRemoval | undefined;
  /**
   * The Secrets that the state records as kept, because they may hold the password of data that
   * stays in the cluster.
   */
  readonly keptSecrets?: readonly string[];
  /** Whether prunes wait until such Secrets are recorded. A preview records nothing. */
  readonly recordsSecrets?: boolean;
}

interface ChildRemoval {
  /** Why nothing is deleted yet. */
  readonly hold: string | undefined;
  /** A stack that depends on it, and that a rollback keeps. */
  readonly keptFor?: string | undefined;
  /** Whether it is older than the rollouts that a rollback undoes, as after a move between parents. */
  readonly predatesRollback?: boolean | undefined;
}

/** What a stack's prunes depend on among the other stacks of its root: the configured stack and all below it. */
export interface FamilyPrunes {
  /** The stack that confirms the prunes of several: the highest that is at the same commit. */
  readonly confirmer: string;
  /** The orphans of the other stacks that count towards the prune limit. */
  readonly otherOrphans: number;
  readonly otherMembers: number;
  /** A stack that has not planned its commit, so that the counts may be too low. */
  readonly unplanned: string | undefined;
  /** Set for a child that its parent no longer declares. */
  readonly removal: ChildRemoval | undefined;
  /** The Secrets that the state records as kept, because data that they may open stays in the cluster. */
  readonly keptSecrets?: readonly string[];
  /** Whether prunes wait until such Secrets are recorded. A preview records nothing. */
  readonly recordsSecrets?: boolean;
}

interface ChildRemoval {
  /** Why nothing is deleted yet. */
  readonly hold: string | undefined;
}

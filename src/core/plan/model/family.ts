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
}

interface ChildRemoval {
  /** Why nothing is deleted yet. */
  readonly hold: string | undefined;
  /** Whether its state records that data stays in the cluster. Absent in a preview, which records nothing. */
  readonly leavesData?: boolean;
}

import type { StoredTip } from "../../state/status/promotion-log.ts";
import type { PromotionStatus, StackStatus } from "../../state/status/status-document.ts";

/** The promotion that a stack takes part in, without what it says about the changes of other stacks. */
export interface SharedPromotion {
  readonly status: Omit<PromotionStatus, "proposal" | "reportBranches">;
  /** The last commit that reached the branch. */
  readonly promoted: string | undefined;
  /** The commit of the open pull request. */
  readonly proposed: string | undefined;
  readonly skipped: readonly Pick<StoredTip, "commit" | "skipped">[];
}

export function sharePromotion({
  promotion,
  promotionLog,
}: StackStatus): SharedPromotion | undefined {
  if (promotion === undefined) return undefined;
  const { proposal, reportBranches: _, ...status } = promotion;
  return {
    status,
    promoted: status.state === "promoted" ? status.commit : promotionLog?.promoted?.commit,
    proposed: proposal?.withdrawn === undefined ? proposal?.commit : undefined,
    skipped: (promotionLog?.tips ?? []).flatMap(({ commit, skipped }) =>
      skipped === undefined ? [] : { commit, skipped },
    ),
  };
}

/** How far one commit has come towards the next wave. */
export type CommitPromotion =
  /** `commit` is this one, or a later one that includes it. */
  | { readonly kind: "promoted" | "proposed"; readonly branch: string; readonly commit: string }
  | { readonly kind: "current"; readonly status: SharedPromotion["status"] }
  | { readonly kind: "rolled-back" | "reverted"; readonly branch: string }
  /** The promotion is about an earlier commit. */
  | { readonly kind: "behind"; readonly status: SharedPromotion["status"] };

export function findCommitPromotion(
  commit: string,
  { promoted, proposed, skipped, status }: SharedPromotion,
  includes: (commit: string) => boolean,
): CommitPromotion {
  const { branch } = status;
  const skip = skipped.find((each) => each.commit === commit)?.skipped;
  // A later commit brings a reverted one to the branch, but not its change.
  if (skip === "reverted") return { kind: skip, branch };
  if (promoted !== undefined && includes(promoted)) {
    return { kind: "promoted", branch, commit: promoted };
  }
  if (skip !== undefined) return { kind: skip, branch };
  if (proposed !== undefined && proposed !== status.commit && includes(proposed)) {
    return { kind: "proposed", branch, commit: proposed };
  }
  return { kind: includes(status.commit) ? "current" : "behind", status };
}

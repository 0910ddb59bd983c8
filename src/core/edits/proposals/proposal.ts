import { z } from "zod";
import type { UnadoptedReason } from "../../drift/adopt/adoption.ts";
import type { Drift, DriftAction, NonEnforcingMode } from "../../drift/drift.ts";
import { canonicalText } from "../../model/object/json.ts";
import { objectKey } from "../../model/object/object-id.ts";

/** A drift that may appear in a pull request, and what the pass does about it. */
export interface ProposalCandidate {
  readonly drift: ProposedDrift;
  readonly action: DriftAction;
  /** See `Drift.rule`. */
  readonly rule?: string | undefined;
  /** The mode that prevented a revert. */
  readonly mode?: NonEnforcingMode | undefined;
}

/** One field of a proposal, or a deleted object. Its values are unredacted, or absent if `withheld` is set. */
export interface ProposedDrift
  extends Pick<
    Drift,
    "id" | "class" | "path" | "desired" | "live" | "nextItem" | "manager" | "user"
  > {
  /** When the cluster recorded the write, as RFC 3339. Absent if it did not. */
  readonly at?: string;
  /** Why its values were dropped. Its edit is then only listed, never adopted. */
  readonly withheld?: UnadoptedReason;
  /** For dropped values without a recognized secret: the result of `diffOfDrift` for what may be shown. */
  readonly excerpt?: readonly string[];
  /** For dropped values: the id of the `WithheldEdit` that has them. */
  readonly edit?: string;
}

/**
 * What became of a proposal. `declined`: a user closed the pull request that offered it, or merged that
 * without it or into a branch that is not synced. `acknowledged`: the same for an edit that was only
 * listed, or a new object. `merged`: its pull request was merged with it, or another commit has settled
 * it. A proposal that expires is removed.
 */
const outcomeSchema = z.enum(["pending", "merged", "declined", "acknowledged"]);
export type ProposalOutcome = z.output<typeof outcomeSchema>;

/** A placeholder for the number of a pull request whose creation the forge has not confirmed yet. */
export const UNCONFIRMED_PULL_REQUEST = -1;

/** The part of a proposal that its pull request decides, as it is stored. */
export const reviewSchema = z.object({
  /** The number of the pull request that shows it, 0 if none, or `UNCONFIRMED_PULL_REQUEST`. */
  pullRequest: z.int().min(UNCONFIRMED_PULL_REQUEST),
  /** Whether that pull request changes files for it. Otherwise it is unticked, or only listed. */
  isOffered: z.boolean(),
  outcome: outcomeSchema,
  /** The key of its box, once a pull request has shown one. */
  box: z
    .string()
    .regex(/^[0-9a-f]{1,64}$/)
    .exactOptional(),
  /** The state in which that box was last seen. It holds while the description lacks the box. */
  isTicked: z.boolean().exactOptional(),
});
export type ProposalReview = Readonly<z.output<typeof reviewSchema>>;

/** A manual edit, as a pull request offers or lists it. */
export interface ProposedEdit extends ProposalReview {
  /** What one write changed in one object. Never empty. */
  readonly drifts: readonly ProposedDrift[];
  /** `open`: still in the cluster. `reverted`: Lockstep reverted it, but users may still want it. */
  readonly state: "open" | "reverted";
  /** Set on an open edit that Lockstep is reverting, so that it counts as reverted once it is gone. */
  readonly isReverting?: true;
  /** When it was made, as far as the agent saw, or last reverted. In epoch milliseconds. */
  readonly foundAtMs: number;
  /** The child's name, if this is a top-level stack's copy of a child stack's proposal. */
  readonly stack?: string;
}

export const UNREVIEWED: ProposalReview = { pullRequest: 0, isOffered: false, outcome: "pending" };

export function reviewOf(review: ProposalReview): ProposalReview {
  const { pullRequest, isOffered, outcome, box, isTicked } = review;
  return {
    pullRequest,
    isOffered,
    outcome,
    ...(box !== undefined && { box }),
    ...(isTicked !== undefined && { isTicked }),
  };
}

/** Whether it is about an object that a person made, and that Git does not have. */
export function isNewObject({ drifts }: Pick<ProposedEdit, "drifts">): boolean {
  return drifts.some((drift) => drift.class === "created");
}

/** The proposals of a stack, oldest first. This is plain data, so that it can be stored. */
export type ProposalList = readonly ProposedEdit[];

/** Epoch milliseconds. The maximum is below that of `Date`, so that an expiry time is still a valid date. */
export const timeMsSchema = z.number().min(0).max(8.6e15);

/** The stored state of the stack's pull request. The field names are part of the stored format. */
export const pullRequestRecordSchema = z.object({
  /** The last commit that Lockstep pushed to its branch; empty if unknown. */
  pushed: z.string().max(64),
  /**
   * The number of the stack's newest pull request before Lockstep last tried to open one. If the
   * response is lost, a higher number identifies the pull request that Lockstep opened.
   */
  newest: z.int().min(0),
  /**
   * True until a new pull request gets its labels. Labels are added only once, so users can remove
   * them.
   */
  isUnlabelled: z.boolean(),
  /** True until the reviewers of a new pull request have been asked, which also happens only once. */
  needsReviewers: z.boolean().exactOptional(),
  /** The last merged pull request whose commit has been compared with its boxes. */
  merged: z.int().min(0).exactOptional(),
  /** The last merged or closed pull request whose description has been searched for edits. */
  finished: z.int().min(0).exactOptional(),
  /** The last pull request that Lockstep closed because it had no changes left; 0 if none. */
  closed: z.int().min(0),
  /** When Lockstep closed that pull request, in epoch milliseconds. */
  closedAtMs: timeMsSchema,
  /** How many pull requests Lockstep itself closed in quick succession. */
  ownCloses: z.int().min(0),
});
type PullRequestRecord = Readonly<z.output<typeof pullRequestRecordSchema>>;

export const EMPTY_PULL_REQUEST_RECORD: PullRequestRecord = {
  pushed: "",
  newest: 0,
  isUnlabelled: false,
  closed: 0,
  closedAtMs: 0,
  ownCloses: 0,
};

/** What is stored across restarts. `notes` is the stored name of the pull request's record. */
export interface StoredProposals {
  readonly proposals: ProposalList;
  readonly notes: PullRequestRecord;
}

export function byIdentity(proposals: ProposalList): ReadonlyMap<string, ProposedEdit> {
  return new Map(proposals.map((each) => [editIdentity(each), each]));
}

/** A map key for a drift: object, path and live value. The manager is left out, because a late watch hides it. */
export function driftIdentity({ id, path, live, edit = "" }: ProposedDrift): string {
  return JSON.stringify([objectKey(id), path, live === undefined ? edit : canonicalText(live)]);
}

/** A map key that a repeat of the edit shares. The time of the write stands for values that are neither shown nor kept. */
export function editIdentity({ drifts }: Pick<ProposedEdit, "drifts">): string {
  return drifts
    .map((drift) => driftIdentity(drift) + (drift.withheld && !drift.edit ? (drift.at ?? "") : ""))
    .toSorted()
    .join();
}

/** The key of the edited object. */
export function objectOf({
  drifts: [first],
}: {
  readonly drifts: readonly Pick<Drift, "id">[];
}): string {
  return first === undefined ? "" : objectKey(first.id);
}

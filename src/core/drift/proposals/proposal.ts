import { maskedName } from "../../model/base/masking.ts";
import { holdsCredential } from "../../model/object/credentials.ts";
import { canonicalText, type Json } from "../../model/object/json.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { isLastAppliedAnnotationPath, isSetByAgent } from "../../report/documents/drift-entries.ts";
import { maskSetItem, redactPath, redactValue } from "../../report/documents/redaction.ts";
import type { Unadoptable, UnadoptedReason } from "../adopt/adoption.ts";
import type { Drift, DriftAction, NonEnforcingMode } from "../drift.ts";

/** A drift that may appear in a pull request (`isReportable`), and what the pass did about it. */
export interface ProposalCandidate {
  readonly drift: ProposedDrift;
  readonly action: DriftAction;
  /** The mode that prevented a revert. */
  readonly mode?: NonEnforcingMode;
  /** Set if the drift is already known not to be adoptable, with the reason. */
  readonly unadoptable?: Unadoptable;
}

/** A drift in a proposal. Its values are unredacted, or absent if `withheld` is set. */
export interface ProposedDrift
  extends Pick<Drift, "id" | "class" | "path" | "desired" | "live" | "manager"> {
  /** Why its values were dropped. Such a drift is only reported, never adopted. */
  readonly withheld?: UnadoptedReason;
}

/** A proposal: a change in the cluster that users can adopt into Git by merging a pull request. */
export interface ProposedChange {
  readonly drift: ProposedDrift;
  /**
   * `open`: still in the cluster. `reverted`: Lockstep reverted it, but users may still want it.
   */
  readonly state: "open" | "reverted";
  /** When a pass last found it, in epoch milliseconds. It may be stale while `state` is `open`. */
  readonly foundAtMs: number;
  /** The number of the pull request that contains it, 0 if none, or `UNCONFIRMED_PULL_REQUEST`. */
  readonly pullRequest: number;
  /**
   * True if a user closed that pull request, or merged it into a branch that is not synced. The
   * change is proposed again only if its value or manager changes.
   */
  readonly isDeclined: boolean;
  /**
   * The pull request that first reported it as not adoptable. No second pull request is opened for
   * it.
   */
  readonly reportedIn?: number;
  /** The child's name, if this is a top-level stack's copy of a child stack's proposal. */
  readonly stack?: string;
  /**
   * Set on a copy of a child's proposal once a commit has resolved it. The copy stays until the
   * child has seen the flag and dropped the original.
   */
  readonly isResolved?: true;
}

/**
 * A placeholder for the number of a pull request whose creation the forge has not confirmed yet.
 */
export const UNCONFIRMED_PULL_REQUEST = -1;

/** The proposed changes of a stack, oldest first. This is plain data, so that it can be stored. */
export type ProposalList = readonly ProposedChange[];

/** The stored state of the stack's pull request. The field names are part of the stored format. */
interface PullRequestRecord {
  /** The last commit that Lockstep pushed to its branch; empty if unknown. */
  readonly pushed: string;
  /**
   * The number of the stack's newest pull request before Lockstep last tried to open one. If the
   * response is lost, a higher number identifies the pull request that Lockstep opened.
   */
  readonly newest: number;
  /**
   * True until a new pull request gets its labels. Labels are added only once, so users can remove
   * them.
   */
  readonly isUnlabelled: boolean;
  /** The last pull request that Lockstep closed because it had no changes left; 0 if none. */
  readonly closed: number;
  /** When Lockstep closed that pull request, in epoch milliseconds. */
  readonly closedAtMs: number;
  /** How many pull requests Lockstep itself closed in quick succession. */
  readonly ownCloses: number;
}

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

/** The most changes that one pull request proposes. The newest adoptable ones are chosen. */
export const PROPOSALS_MAX = 100;

/** The most drifts that are tracked, adoptable or not. The newest are kept. */
export const TRACKED_PROPOSALS_MAX = 1_000;

export function byIdentity(proposals: ProposalList): ReadonlyMap<string, ProposedChange> {
  return new Map(proposals.map((each) => [driftIdentity(each.drift), each]));
}

/** A map key for a drift: object, path, manager and live value. */
export function driftIdentity({ id, path, manager, live }: ProposedDrift): string {
  const value = live === undefined ? "" : canonicalText(live);
  return JSON.stringify([objectKey(id), path, manager, value]);
}

/**
 * The drift classes in which a value differs from Git. In the others, the object is missing or only
 * its owners differ.
 */
const VALUE_CLASSES: ReadonlySet<ProposedDrift["class"]> = new Set(["changed", "added", "removed"]);

/**
 * Whether a drift's values may be proposed. Anything that a report would mask or truncate is
 * excluded: Secret data, credentials and values over 1 KiB.
 */
export function isProposable(drift: ProposedDrift): boolean {
  return (
    drift.class !== "missing" &&
    isReportable(drift) &&
    isUnredacted(drift, drift.live) &&
    isUnredacted(drift, drift.desired)
  );
}

/** Whether a pull request may list a drift, at least without its values. */
export function isReportable(drift: ProposedDrift): boolean {
  return (
    (drift.class === "missing" || (VALUE_CLASSES.has(drift.class) && drift.path !== "")) &&
    !isSetByAgent(drift.path) &&
    !isLastAppliedAnnotationPath(drift.path) &&
    redactPath(drift.path) === drift.path &&
    maskedName(drift.manager) === drift.manager
  );
}

/** Drops values that must not reach Git, before anything stores them. */
export function withholdValues(
  candidate: ProposalCandidate,
  withholdReason?: UnadoptedReason,
): ProposalCandidate {
  const { drift, unadoptable } = candidate;
  if (withholdReason === undefined && isProposable(drift)) return candidate;
  const maskingReason = holdsCredential(drift.path, drift.live) ? "credential" : "masked";
  const withheld = drift.withheld ?? unadoptable?.reason ?? withholdReason ?? maskingReason;
  return { ...candidate, drift: withoutValues(drift, withheld) };
}

/** Drops a drift's values, so that it can be reported but not adopted. */
export function withoutValues(drift: ProposedDrift, withheld: UnadoptedReason): ProposedDrift {
  // In a set-type list, an item's path includes its value.
  const path = maskSetItem(drift.path);
  return { ...drift, path, desired: undefined, live: undefined, withheld };
}

function isUnredacted(drift: ProposedDrift, value: Json | undefined): boolean {
  return value === undefined || canonicalText(redactValue(drift, value)) === canonicalText(value);
}

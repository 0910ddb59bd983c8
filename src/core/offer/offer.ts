import type { Unadoptable, UnadoptedReason } from "../adopt/adoption.ts";
import { showText } from "../base/masking.ts";
import { isLastApplied, isSetByAgent } from "../documents/drift-entries.ts";
import { redactValue, showPath, withoutSetItem } from "../documents/redaction.ts";
import type { Drift, DriftAction, LeavingMode } from "../drift/drift.ts";
import { holdsCredential } from "../object/credentials.ts";
import { canonicalText, type Json } from "../object/json.ts";
import { objectKey } from "../object/object-id.ts";

/** A drift that belongs in a pull request (`isReportable`), and what was done about it in the pass that found it. */
export interface OfferableDrift {
  readonly drift: OfferedDrift;
  readonly action: DriftAction;
  /** The mode that left it as it is. */
  readonly mode?: LeavingMode;
  readonly unadoptable?: Unadoptable;
}

/** What an offer knows of its drift. The values are the real ones, unless they are withheld. */
export interface OfferedDrift
  extends Pick<Drift, "id" | "class" | "path" | "desired" | "live" | "manager"> {
  /** Why its values were dropped. Such a drift is only reported, never adopted. */
  readonly withheld?: UnadoptedReason;
}

/** A change that somebody made in the cluster and that people may take into Git by merging a pull request. */
export interface Offer {
  readonly drift: OfferedDrift;
  /** `open`: it is still there. `reverted`: we took it back, and people may still want it. */
  readonly state: "open" | "reverted";
  /** When a look last found it, epoch milliseconds. */
  readonly foundAtMs: number;
  /** The pull request that offered it last; 0: none did; `OPENING`: one that was to be opened. */
  readonly pullRequest: number;
  /** A person closed that pull request without merging it: it is not offered again before it changes. */
  readonly isDeclined: boolean;
  /** The pull request that first listed it as having no edit. It opens no second one. */
  readonly reportedIn?: number;
}

/** The forge has not said yet which number it has, or whether it is there. */
export const OPENING = -1;

/** What a stack offers, the oldest first. Plain data, so that it can be kept over a restart. */
export type OfferBook = readonly Offer[];

/** What is known of the pull request itself. */
interface OfferNotes {
  /** The commit that we pushed to its branch last; empty: none is known. */
  readonly pushed: string;
  /** The newest pull request when another one was to be opened: whichever is newer is that one. */
  readonly newest: number;
  /** That one has not got its labels yet. Where nothing is known it counts as labelled: people may have taken them off. */
  readonly isUnlabelled: boolean;
  /** The one that we closed last, because nothing was left of it; 0: we closed none. */
  readonly closed: number;
  /** Epoch milliseconds. */
  readonly closedAtMs: number;
  /** How many we closed one soon after the other. */
  readonly ownCloses: number;
}

export const NO_NOTES: OfferNotes = {
  pushed: "",
  newest: 0,
  isUnlabelled: false,
  closed: 0,
  closedAtMs: 0,
  ownCloses: 0,
};

/** What is kept over a restart. */
export interface KeptOffers {
  readonly book: OfferBook;
  readonly notes: OfferNotes;
}

/** Changes that one pull request offers: of those that can be adopted, the newest. */
export const OFFERS_MAX = 100;

/** Drifts that a book holds, also those that turn out to be none that can be adopted; the newest are kept. */
export const BOOK_MAX = 1_000;

/** Which drift an offer is of: (object, path, manager, live value) as text. */
export function identityOf({ id, path, manager, live }: OfferedDrift): string {
  const value = live === undefined ? "" : canonicalText(live);
  return JSON.stringify([objectKey(id), path, manager, value]);
}

/** Values that differ between Git and the cluster; in the other classes an object is gone, or only the owners differ. */
const CLASSES: ReadonlySet<OfferedDrift["class"]> = new Set(["changed", "added", "removed"]);

/**
 * Whether its values may be proposed for Git: what a report would mask or cut is in no pull request either. So nothing of a
 * Secret, no credential, and nothing over 1 KiB ever is.
 */
export function isOfferable(drift: OfferedDrift): boolean {
  return (
    drift.class !== "missing" &&
    isReportable(drift) &&
    isShown(drift, drift.live) &&
    isShown(drift, drift.desired)
  );
}

/** Whether a pull request may name a drift, if only without its values. */
export function isReportable(drift: OfferedDrift): boolean {
  return (
    (drift.class === "missing" || (CLASSES.has(drift.class) && drift.path !== "")) &&
    !isSetByAgent(drift.path) &&
    !isLastApplied(drift.path) &&
    showPath(drift.path) === drift.path &&
    showText(drift.manager) === drift.manager
  );
}

/** Drops values that must not reach Git, before anything stores them. */
export function withholdValues(found: OfferableDrift, privacy?: UnadoptedReason): OfferableDrift {
  const { drift, unadoptable } = found;
  if (privacy === undefined && isOfferable(drift)) return found;
  const masked = holdsCredential(drift.path, drift.live) ? "credential" : "masked";
  const withheld = drift.withheld ?? unadoptable?.reason ?? privacy ?? masked;
  return { ...found, drift: withoutValues(drift, withheld) };
}

/** A drift that can only be reported. */
export function withoutValues(drift: OfferedDrift, withheld: UnadoptedReason): OfferedDrift {
  // The path of an item of a set list holds its value.
  const path = withoutSetItem(drift.path);
  return { ...drift, path, desired: undefined, live: undefined, withheld };
}

function isShown(place: OfferedDrift, value: Json | undefined): boolean {
  return value === undefined || canonicalText(redactValue(place, value)) === canonicalText(value);
}

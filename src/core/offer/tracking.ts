import { redactValue } from "../documents/redaction.ts";
import type { DeclinedStatus } from "../documents/status-document.ts";
import { isJsonEqual } from "../object/json.ts";
import { objectKey } from "../object/object-id.ts";
import { isPersonLike, type ManagerPattern } from "../ownership/rules/field-managers.ts";
import {
  BOOK_MAX,
  identityOf,
  type Offer,
  type OfferableDrift,
  type OfferBook,
  OPENING,
} from "./offer.ts";

/** The drift that one pass found. */
export interface OfferLook {
  readonly found: readonly OfferableDrift[];
  /** The keys of the objects that were checked. All of their drift is in `found`. */
  readonly judged: Pick<ReadonlySet<string>, "has">;
  /** Epoch milliseconds. */
  readonly nowMs: number;
}

/** `reports.people`, and `reports.offer` in milliseconds. */
export interface OfferRules {
  readonly people: readonly ManagerPattern[];
  readonly offerMs: number;
}

/**
 * Updates the proposals after a pass. A drift is proposed while it is present, and for some days
 * after a user's change was reverted. Each field keeps only its newest drift. A drift with the same
 * identity keeps its pull request and stays declined.
 */
export function noteOffers(book: OfferBook, look: OfferLook, rules: OfferRules): OfferBook {
  const known = new Map(book.map((offer) => [identityOf(offer.drift), offer]));
  const found = look.found.flatMap((each) => offerOf(each, known, { look, rules }));
  const taken = new Set(found.map(placeOf));
  const kept = book.filter(
    (offer) => !taken.has(placeOf(offer)) && isStillOffered(offer, look, rules),
  );
  const next = [...kept, ...found].slice(-BOOK_MAX);
  return isSameBook(book, next) ? book : next;
}

function offerOf(
  { drift, action, mode }: OfferableDrift,
  book: ReadonlyMap<string, Offer>,
  { look, rules }: { readonly look: OfferLook; readonly rules: OfferRules },
): readonly Offer[] {
  const state = stateOf(action, mode);
  if (state === undefined) return [];
  // Reverted changes of controllers are not proposed. Only a user may have meant the change to
  // stay.
  const isPerson = isPersonLike(drift.manager, rules.people);
  if ((state === "reverted" || action === "contested") && !isPerson) return [];
  const { id, path, desired, live, manager, withheld } = drift;
  const known = book.get(identityOf(drift));
  return [
    {
      drift: {
        id,
        class: drift.class,
        path,
        desired,
        live,
        manager,
        ...(withheld && { withheld }),
      },
      state,
      foundAtMs: look.nowMs,
      pullRequest: known?.pullRequest ?? 0,
      isDeclined: known?.isDeclined ?? false,
      ...(known?.reportedIn === undefined ? {} : { reportedIn: known.reportedIn }),
    },
  ];
}

/** Drift that is ignored, skipped or allowed by `create-only` is not proposed. */
function stateOf(
  action: OfferableDrift["action"],
  mode: OfferableDrift["mode"],
): Offer["state"] | undefined {
  switch (action) {
    case "reverted":
      return "reverted";
    case "observed":
      return mode === "create-only" ? undefined : "open";
    case "open":
    case "failed":
    case "contested":
      return "open";
    case "ignored":
    case "skipped":
      return undefined;
  }
}

function isStillOffered(offer: Offer, look: OfferLook, rules: OfferRules): boolean {
  if (offer.state === "open") return !look.judged.has(objectKey(offer.drift.id));
  // The time may be in the future, after a clock error or an edit of the state ConfigMap.
  return Math.abs(look.nowMs - offer.foundAtMs) < rules.offerMs;
}

function placeOf({ drift }: Offer): string {
  return `${objectKey(drift.id)} ${drift.path}`;
}

/** Ignores `foundAtMs` of open drift, which changes on every pass. */
function isSameBook(book: OfferBook, next: OfferBook): boolean {
  return (
    book.length === next.length &&
    book.every((offer, index) => {
      const other = next[index];
      return other !== undefined && isSameOffer(offer, other);
    })
  );
}

function isSameOffer(offer: Offer, other: Offer): boolean {
  return (
    offer.state === other.state &&
    (offer.state === "open" || offer.foundAtMs === other.foundAtMs) &&
    identityOf(offer.drift) === identityOf(other.drift) &&
    offer.drift.withheld === other.drift.withheld &&
    isJsonEqual(offer.drift.desired, other.drift.desired)
  );
}

/** The stack's pull request as the forge shows it. */
interface SeenPullRequest {
  readonly number: number;
  readonly state: "open" | "merged" | "closed";
  /** The target branch. */
  readonly base: string;
}

/**
 * Records the state of the pull request. Closing it without a merge declines its changes, and
 * reopening it undoes that. Lockstep itself closes only pull requests that have no changes left.
 *
 * @param synced The synced branch. Changes that were merged into another branch count as declined.
 */
export function answerOffers(
  book: OfferBook,
  seen: SeenPullRequest | undefined,
  synced: string,
): OfferBook {
  if (seen === undefined || (seen.state === "merged" && seen.base === synced)) return book;
  const isDeclined = seen.state !== "open";
  return mapChanged(book, (offer) =>
    offer.pullRequest === seen.number && offer.isDeclined !== isDeclined
      ? { ...offer, isDeclined }
      : offer,
  );
}

/** Replaces `OPENING` with the number of the new pull request. */
export function nameOpened(book: OfferBook, number: number): OfferBook {
  return mapChanged(book, (offer) =>
    offer.pullRequest === OPENING ? { ...offer, pullRequest: number } : offer,
  );
}

/**
 * Records which changes a pull request contains. Its number is `OPENING` before it is created.
 *
 * @param proposed The `identityOf` each change. Changes that it contained before are unassigned.
 */
export function enterPullRequest(
  book: OfferBook,
  number: number,
  offered: ReadonlySet<string>,
): OfferBook {
  return mapChanged(book, (offer) => {
    const isDropped = offer.pullRequest === number || offer.pullRequest === OPENING;
    const others = isDropped ? 0 : offer.pullRequest;
    const next = offered.has(identityOf(offer.drift)) ? number : others;
    return next === offer.pullRequest ? offer : { ...offer, pullRequest: next };
  });
}

/** Notes which pull request listed drifts that have no edit. @param reported `identityOf` each. */
export function markReported(
  book: OfferBook,
  number: number,
  reported: ReadonlySet<string>,
): OfferBook {
  return mapChanged(book, (offer) =>
    offer.reportedIn === undefined && reported.has(identityOf(offer.drift))
      ? { ...offer, reportedIn: number }
      : offer,
  );
}

export function dropOffers(book: OfferBook, dropped: ReadonlySet<string>): OfferBook {
  return dropped.size === 0 ? book : book.filter(({ drift }) => !dropped.has(identityOf(drift)));
}

function mapChanged(book: OfferBook, change: (offer: Offer) => Offer): OfferBook {
  const next = book.map(change);
  return next.every((offer, index) => offer === book[index]) ? book : next;
}

/** The declined changes, for the status. */
export function describeDeclined(
  book: OfferBook,
  { offerMs, timeText }: { readonly offerMs: number; readonly timeText: (ms: number) => string },
): readonly DeclinedStatus[] {
  return book
    .filter(({ isDeclined }) => isDeclined)
    .map(({ drift, state, foundAtMs, pullRequest }) => ({
      id: objectKey(drift.id),
      path: drift.path,
      live: redactValue(drift, drift.live),
      manager: drift.manager,
      pullRequest,
      // Open drift stays declined until its value changes.
      ...(state === "open" ? {} : { until: timeText(foundAtMs + offerMs) }),
    }));
}

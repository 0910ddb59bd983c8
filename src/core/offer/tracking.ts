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

/** What a look at the cluster brought. */
export interface OfferLook {
  readonly found: readonly OfferableDrift[];
  /** Keys of the objects that were judged: of these everything that differs is in `found`. */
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
 * The book after a look. A drift is offered while it is there, or for some days after it was taken back from a person. At
 * one place the newest counts; the same drift again (object, path, manager, live value) keeps what people said about it.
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
  // Whoever is reverted for good has lost: only people are asked whether they meant it.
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

/** What nobody minds, or somebody asked to be left alone, is not offered. */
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
  // A clock that was wrong, or somebody who writes the parent, may say a time to come.
  return Math.abs(look.nowMs - offer.foundAtMs) < rules.offerMs;
}

function placeOf({ drift }: Offer): string {
  return `${objectKey(drift.id)} ${drift.path}`;
}

/** The time of the last sight is no news while a drift is there. */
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
  /** The branch that it goes into. */
  readonly base: string;
}

/**
 * The book after a look at the forge. A person who closes a pull request without merging it declines what it offers; one who
 * opens it again takes that back. When we close one nothing of it is offered any more.
 *
 * @param synced the branch that is synced: what was merged into another one is answered, too, and not offered once more.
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

/** The book once it is known which pull request was opened. */
export function nameOpened(book: OfferBook, number: number): OfferBook {
  return mapChanged(book, (offer) =>
    offer.pullRequest === OPENING ? { ...offer, pullRequest: number } : offer,
  );
}

/**
 * The book after a pull request was made, or before it is opened (`OPENING`).
 *
 * @param offered `identityOf` what it offers; what it offered before is no part of it any more.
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

/** The book without these. */
export function dropOffers(book: OfferBook, dropped: ReadonlySet<string>): OfferBook {
  return dropped.size === 0 ? book : book.filter(({ drift }) => !dropped.has(identityOf(drift)));
}

function mapChanged(book: OfferBook, change: (offer: Offer) => Offer): OfferBook {
  const next = book.map(change);
  return next.every((offer, index) => offer === book[index]) ? book : next;
}

/**
 * What people declined by a pull request that ended without it, and that is not offered again so long.
 *
 * @param rules `reports.offer` in milliseconds; the epoch milliseconds of a time as RFC 3339.
 */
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
      // While it is there nothing but another value ends it.
      ...(state === "open" ? {} : { until: timeText(foundAtMs + offerMs) }),
    }));
}

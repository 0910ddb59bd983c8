import { z } from "zod";
import { takeFitting, utf8Size } from "../base/encoding.ts";
import { unadoptedReason } from "../documents/published-schemas.ts";
import { canonicalText, type Json, parseJsonText } from "../object/json.ts";
import { objectKey, parseObjectId } from "../object/object-id.ts";
import {
  BOOK_MAX,
  isOfferable,
  isReportable,
  type KeptOffers,
  NO_NOTES,
  OFFERS_MAX,
  type Offer,
  type OfferBook,
  type OfferedDrift,
  OPENING,
} from "./offer.ts";

/**
 * The size limit in the state ConfigMap. A value has at most 1 KiB, so nearly always everything
 * fits.
 */
const TEXT_MAX = 60_000;

const CLASSES = ["changed", "added", "removed", "missing", "coowned", "legacy"] as const;
const STATES = ["open", "reverted"] as const;

/**
 * Values are stored as JSON text, so the schema never recurses into deep nesting. Escaping can make
 * 1 KiB six times as long.
 */
const jsonText = z.string().max(6_200).exactOptional();

/** The maximum leaves room to add `reports.offer` and still get a valid `Date`. */
const timeMs = z.number().min(0).max(8.6e15);

const writtenOffer = z.object({
  id: z.string(),
  class: z.enum(CLASSES),
  path: z.string(),
  desired: jsonText,
  live: jsonText,
  manager: z.string(),
  state: z.enum(STATES),
  foundAtMs: timeMs,
  pullRequest: z.int().min(OPENING),
  isDeclined: z.boolean(),
  withheld: unadoptedReason.exactOptional(),
  reportedIn: z.int().min(1).exactOptional(),
});

const written = z.object({
  notes: z.object({
    pushed: z.string().max(64),
    newest: z.int().min(0),
    isUnlabelled: z.boolean(),
    closed: z.int().min(0),
    closedAtMs: timeMs,
    ownCloses: z.int().min(0),
  }),
  offers: z.array(z.unknown()),
});

/** The part of `TEXT_MAX` that is reserved for the notes and the brackets. */
const NOTES_MAX = 500;

/**
 * Serializes for the state ConfigMap; empty if there is nothing to store. If not all changes fit,
 * declined ones are kept first, then those in a pull request (which may yet be declined), then the
 * newest.
 */
export function renderOffers({ book, notes }: KeptOffers): string {
  if (book.length === 0 && JSON.stringify(notes) === JSON.stringify(NO_NOTES)) return "";
  const newest = book.toReversed();
  const ranked = newest.toSorted((a, b) => rankOf(b) - rankOf(a));
  const room = TEXT_MAX - JSON.stringify({ notes, offers: [] }).length;
  const kept = new Set(takeFitting(ranked, room, offerText));
  return JSON.stringify({ notes, offers: book.filter((each) => kept.has(each)).map(writeOffer) });
}

function rankOf({ isDeclined, pullRequest }: Offer): number {
  if (isDeclined) return 2;
  return pullRequest === 0 ? 0 : 1;
}

/** How much more one pull request may propose. */
export interface OfferRoom {
  readonly offers: number;
  /** Measured with `largestStoredText`. */
  readonly bytes: number;
}

/**
 * The budget that declined changes leave. Everything in a pull request must fit into the state,
 * since it may be declined too.
 */
export function findOfferRoom(book: OfferBook): OfferRoom {
  const declined = book.filter(({ isDeclined }) => isDeclined).map(offerText);
  return { offers: OFFERS_MAX, bytes: TEXT_MAX - NOTES_MAX - utf8Size(declined.join("")) };
}

export function takeOfferRoom(
  { offers, bytes }: OfferRoom,
  taken: readonly OfferedDrift[],
): OfferRoom {
  return {
    offers: offers - taken.length,
    bytes: bytes - utf8Size(taken.map(offeredText).join("")),
  };
}

/** The stored form of a drift, with the longest possible metadata. */
export function offeredText(drift: OfferedDrift): string {
  const longest = {
    state: "reverted",
    foundAtMs: 8.6e15,
    pullRequest: Number.MAX_SAFE_INTEGER,
  } as const;
  return offerText({ drift, ...longest, isDeclined: false });
}

function offerText(offer: Offer): string {
  return `${JSON.stringify(writeOffer(offer))},`;
}

/**
 * Parses the stored text. Users can edit the ConfigMap, so malformed entries and values that may
 * not be proposed are dropped.
 */
export function readOffers(text: string): KeptOffers {
  const isShort = text !== "" && text.length <= TEXT_MAX;
  const parsed = written.safeParse(isShort ? parseJsonText(text)?.value : undefined);
  if (!parsed.success) return { book: [], notes: NO_NOTES };
  const { notes, offers } = parsed.data;
  return { book: offers.flatMap(readOffer).slice(-BOOK_MAX), notes };
}

function writeOffer({ drift, ...rest }: Offer): z.input<typeof writtenOffer> {
  const { id, class: kind, path, desired, live, manager, withheld } = drift;
  return {
    id: objectKey(id),
    // Earlier releases skip this class. They would read an entry without values as a removal.
    ...(withheld === undefined ? { class: kind } : { class: "missing", withheld }),
    path,
    ...(desired === undefined ? {} : { desired: canonicalText(desired) }),
    ...(live === undefined ? {} : { live: canonicalText(live) }),
    manager,
    ...rest,
  };
}

function readValue(text: string | undefined): Json | undefined {
  return text === undefined ? undefined : parseJsonText(text)?.value;
}

function readOffer(text: unknown): readonly Offer[] {
  const { data: each } = writtenOffer.safeParse(text);
  const id = each === undefined ? undefined : parseObjectId(each.id);
  if (each === undefined || id === undefined) return [];
  const { id: _, class: kind, path, manager, withheld, ...others } = each;
  const { desired: desiredText, live: liveText, ...rest } = others;
  const [desired, live] = [desiredText, liveText].map(readValue);
  // Invalid JSON would otherwise be read as a removal, and propose to delete the field from Git.
  if ((live === undefined) !== (liveText === undefined)) return [];
  const drift = { id, class: kind, path, desired, live, manager };
  if (withheld !== undefined && isReportable(drift)) {
    const bare: OfferedDrift = {
      ...drift,
      class: path === "" ? "missing" : "changed",
      desired: undefined,
      live: undefined,
      withheld,
    };
    return [{ drift: bare, ...rest }];
  }
  return isOfferable(drift) ? [{ drift, ...rest }] : [];
}

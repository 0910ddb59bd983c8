import { z } from "zod";
import { takeFitting, utf8Size } from "../../model/base/encoding.ts";
import { canonicalText, type Json, parseStrictJson } from "../../model/object/json.ts";
import { objectKey, parseObjectId } from "../../model/object/object-id.ts";
import { unadoptedReason } from "../../report/documents/schema-types.ts";
import {
  EMPTY_PULL_REQUEST_RECORD,
  isProposable,
  isReportable,
  PROPOSALS_MAX,
  type ProposalList,
  type ProposedChange,
  type ProposedDrift,
  type StoredProposals,
  TRACKED_PROPOSALS_MAX,
  UNCONFIRMED_PULL_REQUEST,
} from "./proposal.ts";

/**
 * The size limit of the proposals in the state ConfigMap. A drifted value has at most 1 KiB, so the
 * limit is rarely reached.
 */
const SERIALIZED_LENGTH_MAX = 60_000;

/** The values of `DriftClass`. */
const CLASSES = ["changed", "added", "removed", "missing", "coowned", "legacy"] as const;
const STATES = ["open", "reverted"] as const;

/**
 * A value as JSON text, so that the schema never recurses into deep nesting. Escaping can make 1
 * KiB six times as long.
 */
const jsonText = z.string().max(6_200).exactOptional();

/**
 * A time in epoch milliseconds. The maximum is below that of `Date`, so that a proposal's expiry
 * time is still a valid date.
 */
const timeMs = z.number().min(0).max(8.6e15);

const storedProposal = z.object({
  id: z.string(),
  class: z.enum(CLASSES),
  path: z.string(),
  desired: jsonText,
  live: jsonText,
  manager: z.string(),
  state: z.enum(STATES),
  foundAtMs: timeMs,
  pullRequest: z.int().min(UNCONFIRMED_PULL_REQUEST),
  isDeclined: z.boolean(),
  withheld: unadoptedReason.exactOptional(),
  reportedIn: z.int().min(1).exactOptional(),
  stack: z.string().max(253).exactOptional(),
  isResolved: z.literal(true).exactOptional(),
});

/** The stored format: `notes` is the pull request's record, and `offers` are the proposed changes. */
const storedProposals = z.object({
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

/**
 * The part of `SERIALIZED_LENGTH_MAX` that is reserved for the pull request's record (`notes`) and
 * the JSON brackets.
 */
const OVERHEAD_LENGTH_MAX = 500;

/**
 * Serializes for the state ConfigMap; empty if there is nothing to store. If not all changes fit,
 * declined ones are kept first, then those in a pull request (which may yet be declined), then the
 * newest.
 */
export function serializeProposals({ proposals, notes }: StoredProposals): string {
  const hasRecord = JSON.stringify(notes) !== JSON.stringify(EMPTY_PULL_REQUEST_RECORD);
  if (proposals.length === 0 && !hasRecord) return "";
  const newestFirst = proposals.toReversed();
  const byPriority = newestFirst.toSorted((a, b) => storagePriorityOf(b) - storagePriorityOf(a));
  const budget = SERIALIZED_LENGTH_MAX - JSON.stringify({ notes, offers: [] }).length;
  const fittingProposals = new Set(takeFitting(byPriority, budget, serializeProposal));
  return JSON.stringify({
    notes,
    offers: proposals.filter((entry) => fittingProposals.has(entry)).map(toStoredProposal),
  });
}

function storagePriorityOf({ isDeclined, pullRequest }: ProposedChange): number {
  if (isDeclined) return 2;
  return pullRequest === 0 ? 0 : 1;
}

/** How much more one pull request may propose. */
export interface ProposalBudget {
  readonly count: number;
  /** The remaining size, measured with `serializeAtMaxSize`. */
  readonly bytes: number;
}

/**
 * The budget that remains after the declined changes. Every proposed change must fit into the state
 * ConfigMap, so that it can be remembered as declined.
 */
export function findProposalBudget(proposals: ProposalList): ProposalBudget {
  const declined = proposals.filter(({ isDeclined }) => isDeclined).map(serializeProposal);
  return {
    count: PROPOSALS_MAX,
    bytes: SERIALIZED_LENGTH_MAX - OVERHEAD_LENGTH_MAX - utf8Size(declined.join("")),
  };
}

export function spendProposalBudget(
  { count, bytes }: ProposalBudget,
  drifts: readonly ProposedDrift[],
): ProposalBudget {
  return {
    count: count - drifts.length,
    bytes: bytes - utf8Size(drifts.map(serializeAtMaxSize).join("")),
  };
}

/**
 * Serializes a drift with the longest values of a proposal's required fields, to estimate its
 * stored size. Optional fields, such as `stack`, are not counted.
 */
export function serializeAtMaxSize(drift: ProposedDrift): string {
  const numbers = { foundAtMs: 8.6e15, pullRequest: Number.MAX_SAFE_INTEGER };
  return serializeProposal({ drift, state: "reverted", ...numbers, isDeclined: false });
}

function serializeProposal(proposal: ProposedChange): string {
  return `${JSON.stringify(toStoredProposal(proposal))},`;
}

/**
 * Parses the stored text. Users can edit the ConfigMap, so malformed entries and values that may
 * not be proposed are dropped.
 */
export function parseProposals(stored: string): StoredProposals {
  const hasValidLength = stored !== "" && stored.length <= SERIALIZED_LENGTH_MAX;
  const parsed = storedProposals.safeParse(
    hasValidLength ? parseStrictJson(stored)?.value : undefined,
  );
  if (!parsed.success) return { proposals: [], notes: EMPTY_PULL_REQUEST_RECORD };
  const { notes, offers } = parsed.data;
  return { proposals: offers.flatMap(parseProposal).slice(-TRACKED_PROPOSALS_MAX), notes };
}

function toStoredProposal(proposal: ProposedChange): z.input<typeof storedProposal> {
  const { drift, ...proposalFields } = proposal;
  const { id, class: driftClass, path, desired, live, manager, withheld } = drift;
  return {
    id: objectKey(id),
    // A change whose values are withheld is stored with the class `missing`, which older Lockstep
    // releases skip. After a downgrade, they would otherwise read an entry without values as a
    // removal.
    ...(withheld === undefined ? { class: driftClass } : { class: "missing", withheld }),
    path,
    ...(desired === undefined ? {} : { desired: canonicalText(desired) }),
    ...(live === undefined ? {} : { live: canonicalText(live) }),
    manager,
    ...proposalFields,
  };
}

function readValue(stored: string | undefined): Json | undefined {
  return stored === undefined ? undefined : parseStrictJson(stored)?.value;
}

function parseProposal(stored: unknown): readonly ProposedChange[] {
  const { data: entry } = storedProposal.safeParse(stored);
  const id = entry === undefined ? undefined : parseObjectId(entry.id);
  if (entry === undefined || id === undefined) return [];
  const { id: _, class: driftClass, path, manager, withheld, ...remainingFields } = entry;
  const { desired: desiredText, live: liveText, ...proposalFields } = remainingFields;
  const [desired, live] = [desiredText, liveText].map(readValue);
  // Invalid JSON would otherwise be read as a removal, and propose to delete the field from Git.
  if ((live === undefined) !== (liveText === undefined)) return [];
  const drift = { id, class: driftClass, path, desired, live, manager };
  if (withheld !== undefined && isReportable(drift)) {
    const values = { desired: undefined, live: undefined, withheld };
    const valuelessClass = path === "" ? "missing" : "changed";
    return [{ drift: { ...drift, class: valuelessClass, ...values }, ...proposalFields }];
  }
  return isProposable(drift) ? [{ drift, ...proposalFields }] : [];
}

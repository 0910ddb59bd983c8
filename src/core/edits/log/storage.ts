import { dequal } from "dequal";
import { z } from "zod";
import { maskCredentials, maskedName } from "../../model/base/masking.ts";
import { redactEntry } from "../../model/masking/redaction.ts";
import {
  canonicalText,
  isDeeperThan,
  type Json,
  parseJson,
  parseStrictJson,
} from "../../model/object/json.ts";
import { objectKey, parseObjectId } from "../../model/object/object-id.ts";
import { driftSchema, unadoptedReason } from "../../state/status/status-document.ts";
import { hasSecret, isPartOfEdit, withoutValues } from "../proposals/candidates.ts";
import {
  type ProposedDrift,
  pullRequestRecordSchema,
  reviewSchema,
  timeMsSchema,
} from "../proposals/proposal.ts";
import { type EditLog, EMPTY_EDIT_LOG, type LoggedEdit, type LoggedProposal } from "./edit-log.ts";

/** The values of an entry are cut off at half this depth. */
const DEPTH_MAX = 64;

/** A value as JSON text, so that the schema never recurses into deep nesting. */
const jsonText = z.string().exactOptional();

const storedDrift = z.object({
  id: z.string(),
  class: z.enum(["changed", "added", "removed", "missing", "created", "coowned", "legacy"]),
  path: z.string(),
  desired: jsonText,
  live: jsonText,
  nextItem: z.string().exactOptional(),
  withheld: unadoptedReason.exactOptional(),
  excerpt: z.array(z.string()).readonly().exactOptional(),
  edit: z.string().max(300).exactOptional(),
  manager: z.string(),
  user: z.string().exactOptional(),
  at: z.string().max(40).exactOptional(),
});
type StoredDrift = z.output<typeof storedDrift>;

const storedEdit = z.object({
  entries: z
    .array(
      driftSchema.extend({ isPrivate: z.literal(true).exactOptional() }).transform(redactEntry),
    )
    .exactOptional(),
  cutCount: z.int().min(0).exactOptional(),
  state: z.enum(["open", "reverted", "gone"]),
  isReverting: z.literal(true).exactOptional(),
  foundAtMs: timeMsSchema,
  isReported: z.literal(true).exactOptional(),
});

const storedProposal = storedEdit.extend({
  ...reviewSchema.shape,
  state: z.enum(["open", "reverted"]),
  drifts: z.array(storedDrift).min(1),
  stack: z.string().max(253).exactOptional(),
});

const storedLog = z.object({
  /** The record of the pull request. */
  notes: pullRequestRecordSchema.catch(EMPTY_EDIT_LOG.notes),
  dropped: z.int().min(0).catch(0),
  proposals: z.array(z.unknown()),
  others: z.array(z.unknown()),
});

/**
 * The log as a JSON document; `undefined` if it is empty.
 * @param cache Gives an unchanged proposal the same stored form, so that it is masked only once.
 */
export function toStoredLog(
  log: EditLog,
  cache: WeakMap<LoggedProposal, object> = new WeakMap(),
): object | undefined {
  if (dequal(log, EMPTY_EDIT_LOG)) return undefined;
  const proposals = log.proposals.map((proposal) =>
    cache.getOrInsertComputed(proposal, () => ({
      ...proposal,
      drifts: proposal.drifts.map(toStoredDrift),
    })),
  );
  return { ...log, proposals };
}

function toStoredDrift({ id, desired, live, ...drift }: ProposedDrift): StoredDrift {
  return {
    id: objectKey(id),
    ...drift,
    ...(desired !== undefined && { desired: canonicalText(desired) }),
    ...(live !== undefined && { live: canonicalText(live) }),
  };
}

/** Users can edit the ConfigMap, so a malformed edit is dropped, and malformed text is an empty log. */
export function parseEditLog(text: string): EditLog {
  const json = parseJson(text);
  const { data } = storedLog.safeParse(isDeeperThan(DEPTH_MAX, json) ? undefined : json);
  if (data === undefined) return EMPTY_EDIT_LOG;
  return {
    ...data,
    proposals: data.proposals.flatMap(parseProposal),
    others: data.others.flatMap((each): LoggedEdit | [] => storedEdit.safeParse(each).data ?? []),
  };
}

function parseProposal(stored: unknown): LoggedProposal | [] {
  const { data } = storedProposal.safeParse(stored);
  const drifts = data?.drifts.flatMap((each) => parseDrift(each) ?? []);
  return data && drifts?.length === data.drifts.length ? { ...data, drifts } : [];
}

function readValue(stored: string | undefined): Json | undefined {
  return stored === undefined ? undefined : parseStrictJson(stored)?.value;
}

function parseDrift(stored: StoredDrift): ProposedDrift | undefined {
  const { excerpt, user, withheld, ...fields } = stored;
  const id = parseObjectId(stored.id);
  if (id === undefined) return undefined;
  const drift: ProposedDrift = {
    ...fields,
    id,
    desired: readValue(stored.desired),
    live: readValue(stored.live),
    manager: maskedName(stored.manager),
    ...(user !== undefined && { user: maskedName(user) }),
  };
  if (withheld !== undefined) {
    const lines = excerpt?.map(maskCredentials);
    return { ...withoutValues(drift, withheld), ...(lines && { excerpt: lines }) };
  }
  // Invalid JSON would otherwise be read as a removal, and propose to delete the field from Git.
  const isIntact = (drift.live === undefined) === (stored.live === undefined);
  const hasValues = drift.class !== "missing" && isPartOfEdit(drift);
  return isIntact && hasValues && !hasSecret(drift) ? drift : undefined;
}

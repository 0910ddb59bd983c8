import type { z } from "zod";
import { maskCredentials } from "../../model/base/masking.ts";
import { escapeInvisibleCharacters, truncate } from "../../model/base/text.ts";
import { formatTime, timeText } from "../../model/base/time.ts";
import { parseJson } from "../../model/object/json.ts";
import { hotfixRecordSchema, storedHotfixesSchema } from "../../state/records/stored-hotfixes.ts";
import type { AnnotatedRequest, HotfixRequest } from "../model/hotfix.ts";
import { HOTFIX_MS_MAX, isNewRequest } from "../policy/hotfix-request.ts";

/** The maximum number of active hot-fixes in one stack. The same number of ended ones is stored. */
export const HOTFIXES_MAX = 50;
const REQUESTS_MAX = 200;
const REASON_LENGTH_MAX = 200;

export type HotfixRecord = Readonly<z.output<typeof hotfixRecordSchema>>;

/** The value of the key `hotfixes` in the state ConfigMap. Both fields are sorted oldest first. */
export interface StoredHotfixes {
  readonly records: readonly HotfixRecord[];
  /** Maps the fingerprint of each hot-fix annotation that was acted on to its write time. */
  readonly requests: ReadonlyMap<string, string>;
}

const NOTHING_STORED: StoredHotfixes = { records: [], requests: new Map() };

/** Parses the stored hot-fixes. Users can edit the ConfigMap, so invalid parts are skipped. */
export function parseHotfixes(text = ""): StoredHotfixes {
  const stored = text === "" ? undefined : storedHotfixesSchema.safeParse(parseJson(text)).data;
  if (stored === undefined) return NOTHING_STORED;
  const records = stored.records
    .slice(-2 * HOTFIXES_MAX)
    .flatMap((each) => hotfixRecordSchema.safeParse(each).data ?? [])
    .map((each) => ({ ...each, untilMs: Math.min(each.untilMs, each.sinceMs + HOTFIX_MS_MAX) }));
  return { records, requests: new Map(stored.requests) };
}

export function serializeHotfixes({ records, requests }: StoredHotfixes): string {
  if (records.length + requests.size === 0) return "";
  const oldestEnded = new Set(
    records.filter(({ end }) => end !== undefined).slice(0, -HOTFIXES_MAX),
  );
  return JSON.stringify({
    // Parsing puts the keys in a fixed order, so that equal records give equal text.
    records: records
      .filter((each) => !oldestEnded.has(each))
      .map((each) => hotfixRecordSchema.parse(each)),
    requests: [...requests].slice(-REQUESTS_MAX),
  });
}

export function findActiveHotfix(
  { records }: StoredHotfixes,
  id: string,
): HotfixRecord | undefined {
  return records.find((each) => each.id === id && each.end === undefined);
}

/**
 * Starts, extends or ends a hot-fix.
 * @returns The updated hot-fixes, or the reason why the request is refused.
 */
export function applyHotfixRequest(
  stored: StoredHotfixes,
  { id, end, reason: text }: HotfixRequest,
  nowMs: number,
): StoredHotfixes | { readonly refusal: string } {
  const active = findActiveHotfix(stored, id);
  function withActiveReplaced(record: HotfixRecord): StoredHotfixes {
    return { ...stored, records: stored.records.map((each) => (each === active ? record : each)) };
  }
  if (end === undefined) {
    return active ? withActiveReplaced({ ...active, end: { atMs: nowMs, why: "ended" } }) : stored;
  }
  const untilMs = "atMs" in end ? end.atMs : nowMs + end.afterMs;
  const reason = truncate(escapeInvisibleCharacters(maskCredentials(text)), REASON_LENGTH_MAX);
  if (active !== undefined) {
    const latestEndMs = active.sinceMs + HOTFIX_MS_MAX;
    return untilMs > latestEndMs
      ? {
          refusal: `a hot-fix lasts at most 7 days, so this one must end by ${timeText(formatTime(latestEndMs))}`,
        }
      : withActiveReplaced({ ...active, untilMs, reason: reason || active.reason });
  }
  if (stored.records.filter((each) => each.end === undefined).length >= HOTFIXES_MAX) {
    return { refusal: `its stack already has ${HOTFIXES_MAX} hot-fixes` };
  }
  const record = { id, reason, sinceMs: nowMs, untilMs, edits: 0, round: 0 };
  return { ...stored, records: [...stored.records, record] };
}

/**
 * Applies the request in an annotation, unless it was applied before. An extension beyond `HOTFIX_MS_MAX` is
 * shortened to that limit.
 */
export function applyHotfixAnnotation(
  stored: StoredHotfixes,
  request: AnnotatedRequest,
  nowMs: number,
): StoredHotfixes {
  if (!isNewRequest(request, stored.requests)) return stored;
  const latestEndMs = (findActiveHotfix(stored, request.id)?.sinceMs ?? nowMs) + HOTFIX_MS_MAX;
  const resultAsRequested = applyHotfixRequest(stored, request, nowMs);
  const result =
    "refusal" in resultAsRequested
      ? applyHotfixRequest(stored, { ...request, end: { atMs: latestEndMs } }, nowMs)
      : resultAsRequested;
  const requests = new Map(stored.requests);
  // Delete first, so that the request moves to the end of the map as the newest one.
  requests.delete(request.fingerprint);
  requests.set(request.fingerprint, request.at);
  return { records: "refusal" in result ? stored.records : result.records, requests };
}

import { utf8Size } from "../../model/base/encoding.ts";
import type { Masked } from "../../model/masking/output-mask.ts";
import { redactEntry } from "../../model/masking/redaction.ts";
import { isDeeperThan, parseJson } from "../../model/object/json.ts";
import { isOrdinaryWait, SOME_ORDINARY_WAIT } from "../../rollout/messages/prune.ts";
import { type StackStatus, statusDocumentSchema } from "../status/status-document.ts";
import { withoutReady } from "../status/status-predicates.ts";

/**
 * The budget that the status shares with all other values of the state. A ConfigMap holds 1 MiB, and the rest
 * is left for its keys.
 *
 * @see https://kubernetes.io/docs/concepts/configuration/configmap/#motivation
 */
export const STATE_BYTES_MAX = 1_000_000;

/** The status leaves room for the other values, because making room means parsing it again in each write. */
const STATUS_BYTES_MAX = 600_000;

/** A status without its lists is kept up to this size even if there is no room, because it has the verdict. */
const SUMMARY_BYTES_MAX = 100_000;

/** The smallest size of one object's status, without its id and commit. */
const OBJECT_BYTES_MIN = 140;

/** Serializes the status for the state ConfigMap. */
export function renderStatusText(status: Masked<StackStatus>): string {
  return fitStatus(status, STATUS_BYTES_MAX);
}

/** Reduces a serialized status to the room that the other keys leave. */
export function shrinkStatusText(text: string, roomBytes: number): string {
  const status = readStatus(text);
  return status === undefined ? "" : fitStatus(status, roomBytes);
}

/**
 * If the status is too large, the arguments of the orphans' reasons are dropped first, then ready objects and
 * minor lists, then the main lists. Returns "" if it still does not fit. The next pass recomputes what was
 * dropped, except for the times at which each state began.
 */
function fitStatus(status: StackStatus, bytesMax: number): string {
  const mayKeepObjects = mayFit(status.objects, bytesMax);
  if (mayKeepObjects) {
    const fullText = serializeStatus(status);
    if (fits(fullText, bytesMax)) return fullText;
  }
  // `leftOut`: skipped files. `declined`: proposals that users declined. `refusals`: errors from
  // the API server, Git or the forge.
  const { leftOut: _, declined: __, ...baseStatus } = status;
  const unreadyObjects = withoutReady(status.objects).filter(({ phase }) => phase !== "Ready");
  const orphans = status.orphans.map(({ why, ...orphan }) => ({
    ...orphan,
    ...(why && { why: { code: isOrdinaryWait(why) ? SOME_ORDINARY_WAIT : "SomeReason" } }),
  }));
  const reducedStatuses: readonly StackStatus[] = [
    ...(orphans.length > 0 && mayKeepObjects ? [{ ...status, orphans }] : []),
    { ...baseStatus, objects: unreadyObjects, lints: [], orphans },
  ];
  const reduced = reducedStatuses.map(serializeStatus).find((each) => fits(each, bytesMax));
  if (reduced !== undefined) return reduced;
  const lists = { objects: [], drift: [], lints: [], orphans: [], refusals: [] };
  const summary = serializeStatus({ ...baseStatus, ...lists });
  return fits(summary, Math.max(bytesMax, SUMMARY_BYTES_MAX)) ? summary : "";
}

/** A quick estimate, so that a status that cannot fit is not serialized. */
function mayFit(objects: StackStatus["objects"], bytesMax: number): boolean {
  let bytes = objects.length * OBJECT_BYTES_MIN;
  for (const { appliedRevision, id } of objects) {
    bytes += id.length + appliedRevision.length;
    if (bytes > bytesMax) return false;
  }
  return true;
}

function fits(text: string, bytesMax: number): boolean {
  return text.length <= bytesMax && utf8Size(text) <= bytesMax;
}

function serializeStatus(status: StackStatus): string {
  // Diffs can be as large as their manifests, and the next pass computes them again.
  const objects = status.objects.map((each) =>
    each.diff === undefined ? each : { ...each, diff: undefined },
  );
  return JSON.stringify({ stacks: [{ ...status, objects }] });
}

/** Compares two stored statuses, ignoring the write count, which starts at 0 in every process. */
export function isSameStatusText(a: string, b: string): boolean {
  return a === b || withoutWriteCount(a) === withoutWriteCount(b);
}

/** Whether a stored status says "in sync". It is not parsed: quotes in free text are escaped. */
export function saysInSync(text: string): boolean {
  return text.includes('"inSync":true');
}

/** Removes the write count. It precedes all free text, so the first match is the right one. */
function withoutWriteCount(text: string): string {
  return text.replace(/"writes":\d+/, "");
}

/**
 * The deepest nesting that is accepted. A valid status stays well below it, because the values in
 * its drift entries are cut off at half this depth.
 */
const DEPTH_MAX = 64;

/** Parses a stored status. Users can edit the ConfigMap, so invalid text counts as no status. */
export function readStatus(text: string): StackStatus | undefined {
  const json = parseJson(text);
  if (isDeeperThan(DEPTH_MAX, json)) return undefined;
  const parsed = statusDocumentSchema.safeParse(json);
  const status = parsed.data?.stacks[0];
  return status && { ...status, drift: status.drift.map(redactEntry) };
}

import { utf8Size } from "../../model/base/encoding.ts";
import type { Masked } from "../../model/masking/output-mask.ts";
import { isDeeperThan, parseJson } from "../../model/object/json.ts";
import { redactEntry } from "../../report/documents/redaction.ts";
import { type StackStatus, statusDocumentSchema } from "../../report/documents/status-document.ts";
import { withoutReady } from "../../report/documents/status-predicates.ts";
import { isOrdinaryWait, SOME_ORDINARY_WAIT } from "../../rollout/messages/prune.ts";

/**
 * The size limit for the status. A ConfigMap holds 1 MiB, so this leaves room for the other keys.
 *
 * @see https://kubernetes.io/docs/concepts/configuration/configmap/#motivation
 */
const STATUS_BYTES_MAX = 600_000;

/** The smallest size of one object's status, without its id and commit. */
const OBJECT_BYTES_MIN = 140;

/**
 * Serializes the status for the state ConfigMap. If it is too large, the arguments of the orphans' reasons are
 * dropped first, then ready objects and minor lists, then the main lists.
 * Returns "" if it still does not fit. The next pass
 * recomputes what was dropped, except for the times at which each state began.
 */
export function renderStatusText(status: Masked<StackStatus>): string {
  if (mayFit(status.objects)) {
    const fullText = serializeStatus(status);
    if (fitsLimit(fullText)) return fullText;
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
    ...(orphans.length > 0 && mayFit(status.objects) ? [{ ...status, orphans }] : []),
    { ...baseStatus, objects: unreadyObjects, lints: [], orphans },
    { ...baseStatus, objects: [], drift: [], lints: [], orphans: [], refusals: [] },
  ];
  return reducedStatuses.map(serializeStatus).find(fitsLimit) ?? "";
}

/** A quick estimate, so that a status that cannot fit is not serialized. */
function mayFit(objects: StackStatus["objects"]): boolean {
  let bytes = objects.length * OBJECT_BYTES_MIN;
  for (const { appliedRevision, id } of objects) {
    bytes += id.length + appliedRevision.length;
    if (bytes > STATUS_BYTES_MAX) return false;
  }
  return true;
}

function fitsLimit(text: string): boolean {
  return text.length <= STATUS_BYTES_MAX && utf8Size(text) <= STATUS_BYTES_MAX;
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

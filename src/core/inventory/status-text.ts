import { utf8Size } from "../base/encoding.ts";
import { redactEntry } from "../documents/redaction.ts";
import { type StackStatus, statusDocumentSchema } from "../documents/status-document.ts";
import { withoutReady } from "../documents/status-predicates.ts";
import { parseJson } from "../object/json.ts";

/**
 * A ConfigMap holds 1 MiB in all; the status leaves room for the rest of it.
 * @see https://kubernetes.io/docs/concepts/configuration/configmap/#motivation
 */
const STATUS_BYTES_MAX = 600_000;

/** The field names and fixed values of one object. A status that cannot fit is not serialized. */
const OBJECT_BYTES_MIN = 140;

/**
 * The status as the parent object keeps it. One that is too long leaves out objects that are settled, and then whole lists:
 * what is missing costs nothing but the memory of when it began.
 */
export function renderStatusText(status: StackStatus): string {
  if (status.objects.length * OBJECT_BYTES_MIN <= STATUS_BYTES_MAX) {
    const whole = textOf(status);
    if (isShort(whole)) return whole;
  }
  const { leftOut: _, declined: __, ...listed } = status;
  const unsettled = withoutReady(status.objects).filter(({ phase }) => phase !== "Ready");
  const shorter: readonly StackStatus[] = [
    { ...listed, objects: unsettled, lints: [] },
    { ...listed, objects: [], drift: [], lints: [], orphans: [], refusals: [] },
  ];
  return shorter.map(textOf).find(isShort) ?? "";
}

function isShort(text: string): boolean {
  return text.length <= STATUS_BYTES_MAX && utf8Size(text) <= STATUS_BYTES_MAX;
}

function textOf(status: StackStatus): string {
  // Diffs can be as large as their manifests, and the next pass computes them again.
  const objects = status.objects.map((each) =>
    each.diff === undefined ? each : { ...each, diff: undefined },
  );
  return JSON.stringify({ stacks: [{ ...status, objects }] });
}

/** Whether two texts say the same. How often this run wrote is no news of its own: each run begins at 0. */
export function isSameStatusText(a: string, b: string): boolean {
  return a === b || withoutCount(a) === withoutCount(b);
}

/** The count stands before anything that may hold such a text. */
function withoutCount(text: string): string {
  return text.replace(/"writes":\d+/, "");
}

/** People can edit the ConfigMap, so invalid text counts as no status. */
export function readStatus(text: string): StackStatus | undefined {
  const parsed = statusDocumentSchema.safeParse(parseJson(text));
  const status = parsed.data?.stacks[0];
  return status && { ...status, drift: status.drift.map(redactEntry) };
}

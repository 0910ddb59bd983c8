import { attributeToOwners } from "../../drift/attribution.ts";
import { findFieldOwners } from "../../drift/ownership/field-owners.ts";
import { metadataPath } from "../../drift/ownership/fields/path.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { Digest } from "../../model/base/digest.ts";
import { maskedExcerpt } from "../../model/base/masking.ts";
import { parseTime } from "../../model/base/time.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { annotationOf, idOf } from "../../model/object/live-object.ts";
import { kindKey, objectKey } from "../../model/object/object-id.ts";
import { parseDuration } from "../../model/values/duration.ts";
import type { AnnotatedRequest, HotfixRequest, HotfixView } from "../model/hotfix.ts";

/** The longest time from the start of a hot-fix to its expiry. */
export const HOTFIX_MS_MAX = 7 * 86_400_000;

const ANNOTATION_PATH = metadataPath("annotations", CONTROL_KEYS.hotfix);

const HAND_EDIT_MANAGERS: ReadonlySet<string> = new Set([
  "kubectl-annotate",
  "kubectl-edit",
  "kubectl-patch",
]);

interface Inputs {
  readonly digest: Digest;
  readonly nowMs: number;
  readonly rules: { readonly allowSkip: boolean };
}

/** Why an annotation has no effect, as a condition of its object. */
interface Rejection {
  readonly type: "SkipIgnored" | "NotUnderstood";
  readonly message: string;
}

/** Parses `lockstep.dev/hotfix: <duration or time> [reason] | end` on a live object. */
export function findHotfixRequest(
  live: JsonObject | undefined,
  { digest, nowMs, rules }: Inputs,
): { readonly request?: AnnotatedRequest; readonly rejection?: Rejection } {
  const text = live && annotationOf(live, CONTROL_KEYS.hotfix)?.trim();
  if (live === undefined || text === undefined) return {};
  if (!rules.allowSkip) {
    const message = `annotation ${CONTROL_KEYS.hotfix} is ignored, because hot-fixes are disabled (allowSkip: false)`;
    return { rejection: { type: "SkipIgnored", message } };
  }
  const [endText = ""] = text.split(/\s/, 1);
  const end = endText === "end" ? undefined : parseEnd(endText, nowMs);
  const writer = findWriter(live);
  // A value that `kubectl rollout undo` restored is never acted on, so it need not be valid.
  if (end === "invalid" && writer.origin !== "undo") {
    const message = `annotation ${CONTROL_KEYS.hotfix} is "${maskedExcerpt(text)}", so edits are still reverted; expected a duration or a future RFC 3339 time within 7 days, and optionally a reason, such as "2h INC-43"`;
    return { rejection: { type: "NotUnderstood", message } };
  }
  const id = objectKey(idOf(live));
  const reason = text.slice(endText.length).trim();
  const fingerprint = digest(`${id}\n${text}`).slice(0, 16);
  return {
    request: { id, end: end === "invalid" ? undefined : end, reason, fingerprint, ...writer },
  };
}

function parseEnd(text: string, nowMs: number): HotfixRequest["end"] | "invalid" {
  const atMs = parseTime(text);
  const afterMs = atMs === undefined ? (parseDuration(text) ?? 0) : atMs - nowMs;
  if (afterMs <= 0 || afterMs > HOTFIX_MS_MAX) return "invalid";
  return atMs === undefined ? { afterMs } : { atMs };
}

/**
 * Finds when and how the annotation was written. `kubectl rollout undo` replaces a Deployment's
 * annotations with those of an earlier ReplicaSet. That command sets no field manager, so the API
 * server records the program's name.
 * @see https://github.com/kubernetes/kubectl/blob/master/pkg/polymorphichelpers/rollback.go
 */
function findWriter(live: JsonObject): Pick<AnnotatedRequest, "at" | "origin"> {
  const { manager, operation, at } = attributeToOwners(findFieldOwners(live, ANNOTATION_PATH));
  if (HAND_EDIT_MANAGERS.has(manager)) return { at, origin: "typed" };
  const isUndo =
    kindKey(idOf(live)) === "Deployment.apps" &&
    operation === "Update" &&
    /^(?:kubectl|oc)(?:\.exe)?$/.test(manager);
  return { at, origin: isUndo ? "undo" : "unknown" };
}

/**
 * Whether a request is still to be acted on. One from `kubectl rollout undo` never is. A value that
 * was used before counts only if a user typed it again, because a saved manifest may restore it.
 */
export function isNewRequest(
  { at, fingerprint, origin }: AnnotatedRequest,
  requests: HotfixView["requests"],
): boolean {
  const usedAt = requests.get(fingerprint);
  if (origin === "undo") return false;
  return usedAt === undefined || (origin === "typed" && at > usedAt);
}

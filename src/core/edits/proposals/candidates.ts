import type { Unadoptable, UnadoptedReason } from "../../drift/adopt/adoption.ts";
import type { DisclosureRule } from "../../drift/disclosure/rule.ts";
import type { KeptDrift, WithheldEdit } from "../../drift/disclosure/withheld-edits.ts";
import type { Drift } from "../../drift/drift.ts";
import { CONTROL_PREFIXES } from "../../model/base/control-keys.ts";
import { utf8Size } from "../../model/base/encoding.ts";
import { maskedName } from "../../model/base/masking.ts";
import { escapeInvisibleCharacters } from "../../model/base/text.ts";
import { maskSecrets, maskSetItem, redactPath } from "../../model/masking/redaction.ts";
import { holdsCredential } from "../../model/object/credentials.ts";
import { canonicalText, isJsonEqual } from "../../model/object/json.ts";
import { pointerSegments, readablePath } from "../../model/object/pointer.ts";
import { differingLines } from "../../report/diff/drift.ts";
import { isLastAppliedAnnotationPath, isSetByAgent } from "../../state/status/drift-entries.ts";
import type { ProposedDrift } from "./proposal.ts";

// Decides which drifts a pull request shows, and which of their values it may keep.

/** The largest value that is kept, in bytes. Proposals share the state ConfigMap. */
const VALUE_BYTES_MAX = 8 * 1024;

/** The drift classes in which the object differs from Git. In the others, only its owners do. */
const VALUE_CLASSES: ReadonlySet<string> = new Set(["changed", "added", "removed"]);

/** Whether a drift is part of an edit. Lockstep's and kubectl's own labels and annotations are not. */
export function isPartOfEdit({
  class: kind,
  path,
}: Readonly<Record<"class" | "path", string>>): boolean {
  if (kind === "missing" || kind === "created") return true;
  const isSourceLabel = pointerSegments(path).at(-1)?.startsWith(CONTROL_PREFIXES.source) === true;
  return (
    VALUE_CLASSES.has(kind) &&
    path !== "" &&
    !isSetByAgent(path) &&
    !isSourceLabel &&
    !isLastAppliedAnnotationPath(path)
  );
}

/** A drift with its values, from a plan or from a stored proposal. */
export interface FoundValues {
  readonly drift: ProposedDrift & Pick<Drift, "isSensitive">;
  readonly unadoptable?: Unadoptable;
}

/**
 * A drift as a proposal keeps it: without the values that must not reach Git or the state ConfigMap.
 * @param privateReason Why the stack keeps these values private, if it does.
 */
export function toProposedDrift(
  { drift, unadoptable }: FoundValues,
  privateReason: UnadoptedReason | undefined,
  rule: DisclosureRule,
): ProposedDrift {
  const { id, path, desired, live, nextItem, user, at = "" } = drift;
  const proposed: ProposedDrift = {
    id,
    class: drift.class,
    path,
    desired,
    live,
    manager: maskedName(drift.manager),
    ...(nextItem !== undefined && { nextItem }),
    ...(user !== undefined && { user: maskedName(user) }),
    ...(at !== "" && { at }),
  };
  if (drift.class === "missing") return withoutValues(proposed, "missing-object");
  if (privateReason !== undefined || hasSecret(drift)) {
    const reason = holdsCredential(path, live) ? "credential" : "masked";
    return withoutValues(proposed, unadoptable?.reason ?? privateReason ?? reason);
  }
  const { withheld, ...shown } = rule.showDrift(drift);
  if (withheld.size > 0) return withExcerpt({ ...proposed, ...shown }, "withheld");
  return isSmall(proposed) ? proposed : withExcerpt(proposed, "masked");
}

/** Whether a report would mask a part of the drift. */
export function hasSecret(drift: ProposedDrift & Pick<Drift, "isSensitive">): boolean {
  return (
    redactPath(drift.path) !== drift.path ||
    [drift.desired, drift.live].some(
      (value) => value !== undefined && !isJsonEqual(maskSecrets(drift, value), value),
    )
  );
}

function isSmall({ desired = null, live = null }: ProposedDrift): boolean {
  return [desired, live].every(
    (value) =>
      utf8Size(typeof value === "string" ? value : canonicalText(value)) <= VALUE_BYTES_MAX,
  );
}

/** Keeps only the lines that differ, so that a reviewer sees what the edit was. */
function withExcerpt(drift: ProposedDrift, reason: UnadoptedReason): ProposedDrift {
  return { ...withoutValues(drift, reason), excerpt: diffOfDrift(drift) };
}

/** The field's path, and the lines that differ. */
export function diffOfDrift({
  path,
  desired = null,
  live = null,
}: ProposedDrift): readonly string[] {
  return [`  ${escapeInvisibleCharacters(readablePath(path))}:`, ...differingLines(desired, live)];
}

/** Drops a drift's values, so that it can be listed but not adopted. */
export function withoutValues(drift: ProposedDrift, withheld: UnadoptedReason): ProposedDrift {
  const { nextItem: _, excerpt: __, ...otherFields } = drift;
  // In a set-type list, an item's path includes its value.
  const path = redactPath(maskSetItem(drift.path));
  return { ...otherFields, path, desired: undefined, live: undefined, withheld };
}

/** A proposal's drifts with the values that the rule withheld. Empty if one is gone, or is a recognized secret. */
export function restoreValues(
  edits: readonly WithheldEdit[],
  drifts: readonly ProposedDrift[],
): readonly KeptDrift[] {
  const restored = drifts.flatMap((drift): KeptDrift | readonly KeptDrift[] => {
    if (drift.withheld === undefined) return drift;
    const kept = drift.withheld === "withheld" && edits.find(({ id }) => id === drift.edit);
    return kept ? (kept.drifts.find(({ path }) => path === drift.path) ?? []) : [];
  });
  return restored.length === drifts.length ? restored : [];
}

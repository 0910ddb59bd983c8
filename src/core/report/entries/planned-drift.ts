import { type DisclosureRule, WITHOUT_GIT } from "../../drift/disclosure/rule.ts";
import type { Drift } from "../../drift/drift.ts";
import type { SecretValues } from "../../manifests/inputs/secret-values.ts";
import { SECRET_MASK } from "../../model/base/credential-names.ts";
import { Memos } from "../../model/base/memoize.ts";
import { maskSetItem } from "../../model/masking/redaction.ts";
import type { PlannedDrift } from "../../plan/model/plan.ts";
import type { DriftStatus } from "../../state/status/status-document.ts";
import { describeDrift } from "./drift.ts";

/** What decides how much of a drift is shown. */
export interface DriftMasks {
  /**
   * Known secret values to mask. Users may have pasted them into objects that hold no secret in
   * Git.
   */
  readonly secrets?: SecretValues;
  /** Which live values are shown, and the ids of the edits that keep the others. */
  readonly disclosure?: {
    readonly rule: DisclosureRule;
    readonly keeper: { idOf(drift: Drift): string | undefined };
    /** They spare later passes the examination of an unchanged drift. */
    readonly memos?: Memos;
  };
}

/** Converts a drift of a plan to a redacted status entry. */
export function describePlannedDrift(
  planned: PlannedDrift,
  { secrets, disclosure }: DriftMasks,
): DriftStatus {
  const { keeper, memos = new Memos(), rule = WITHOUT_GIT } = disclosure ?? {};
  const { drift, action, rollsPods } = planned;
  const masked = secrets ? memos.call(maskPasted, drift, secrets, secrets.version) : drift;
  const entry = describeDrift(masked, { ...planned, edit: keeper?.idOf(drift) }, rule, memos);
  return action === "reverted" && rollsPods === true ? { ...entry, rollsPods } : entry;
}

/**
 * A pasted secret must be masked before the value is truncated.
 * @param _secretsVersion A new secret repeats the search.
 */
function maskPasted(drift: Drift, secrets: SecretValues, _secretsVersion: number): Drift {
  return secrets.isPasted(drift.live, drift.desired)
    ? { ...drift, path: maskSetItem(drift.path), live: SECRET_MASK }
    : drift;
}

/** Marks a drift whose values may contain a secret that is not known. */
export function asSensitive(planned: PlannedDrift): PlannedDrift {
  const path = maskSetItem(planned.drift.path);
  return { ...planned, drift: { ...planned.drift, path, isSensitive: true } };
}

import type { UnadoptedReason } from "../adopt/adoption.ts";
import { showText } from "../base/masking.ts";
import { isSetByAgent } from "../documents/drift-entries.ts";
import { redactValue, showPath } from "../documents/redaction.ts";
import { canonicalText, type Json } from "../object/json.ts";
import type { OfferableDrift, OfferedDrift } from "./offer.ts";

/** Values that differ between Git and the cluster; in the other classes an object is gone, or only the owners differ. */
const CLASSES: ReadonlySet<OfferedDrift["class"]> = new Set(["changed", "added", "removed"]);

/**
 * Whether its values may be proposed for Git: what a report would mask or cut is in no pull request either. So nothing of a
 * Secret, no credential, and nothing over 1 KiB ever is.
 */
export function isOfferable(drift: OfferedDrift): boolean {
  return (
    drift.class !== "missing" &&
    isReportable(drift) &&
    isShown(drift, drift.live) &&
    isShown(drift, drift.desired)
  );
}

/** Whether a pull request may name a drift, if only without its values. */
export function isReportable(drift: OfferedDrift): boolean {
  return (
    (drift.class === "missing" || (CLASSES.has(drift.class) && drift.path !== "")) &&
    !isSetByAgent(drift.path) &&
    showPath(drift.path) === drift.path &&
    showText(drift.manager) === drift.manager
  );
}

/** Drops values that must not reach Git, before anything stores them. */
export function withholdValues(found: OfferableDrift, privacy?: UnadoptedReason): OfferableDrift {
  const { drift, unadoptable } = found;
  if (privacy === undefined && isOfferable(drift)) return found;
  const withheld = drift.withheld ?? unadoptable?.reason ?? privacy ?? "masked";
  return { ...found, drift: { ...drift, desired: undefined, live: undefined, withheld } };
}

function isShown(place: OfferedDrift, value: Json | undefined): boolean {
  return value === undefined || canonicalText(redactValue(place, value)) === canonicalText(value);
}

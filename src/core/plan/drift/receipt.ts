import { dequal } from "dequal";
import { appliedDigestOf, isSensitive } from "../../inputs/render-digest.ts";
import type { Verification } from "../../inventory/receipts.ts";
import { kindKey } from "../../object/object-id.ts";
import type { ObjectCase } from "../desired/object-case.ts";
import type { DriftDecision } from "./detection.ts";

/** `keyed` if the object may hold secret or generated values. An earlier render is not at hand, so it counts as one that does. */
export function receiptKindOf({ manifest, live, memory }: ObjectCase): Verification["receipt"] {
  const isSecret =
    kindKey(manifest.id) === "Secret" ||
    isSensitive(manifest.digest) ||
    (manifest.rendering?.generated.length ?? 0) > 0 ||
    (appliedDigestOf(live) ?? memory.appliedDigest ?? manifest.digest) !== manifest.digest;
  return isSecret ? "keyed" : undefined;
}

/**
 * An object gets no receipt while others hold some of its desired fields: their removal would not change the owned values. That
 * lasts until it is verified with other values.
 */
export function learnReceiptKind(item: ObjectCase, drift: DriftDecision): Verification["receipt"] {
  const { memory } = item;
  const isPartlyOwned =
    drift.letBe.length > 0 ||
    drift.found.some(({ concerns, isRevertible }) => concerns !== "ownership" && !isRevertible) ||
    (memory.receipt === "none" && dequal(memory.verified, drift.verified));
  return isPartlyOwned ? "none" : receiptKindOf(item);
}

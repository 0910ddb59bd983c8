import { compareUtf16 } from "../model/base/text.ts";
import type { FoundDrift } from "./analysis.ts";
import type { Drift } from "./drift.ts";
import { isEmptySet } from "./ownership/fields/field-set.ts";
import type { ManagerEntry } from "./ownership/fields/manager-entry.ts";
import { isPathPrefixOf } from "./ownership/fields/pattern.ts";
import { isAttributable } from "./ownership/rules/field-managers.ts";

type Attribution = Pick<Drift, "manager" | "operation" | "at" | "attribution" | "sharedWith">;

/**
 * Attributes a path to its most likely writer, and lists the other owners. The attribution is
 * `recorded` for a single owner, and `shared` if there are more owners or any contributors. It is
 * `unknown` if there is no owner, or if an owner is an entry that the server merged from several
 * managers, such as `before-first-apply`.
 *
 * @param contributors Managers that wrote part of the value but did not cause the drift.
 */
export function attributeToOwners(
  owners: readonly ManagerEntry[],
  contributors: readonly ManagerEntry[] = [],
): Attribution {
  const [writer, ...coOwners] = owners.toSorted(compareOwners);
  const others = [...coOwners, ...contributors];
  if (writer === undefined) return UNATTRIBUTED;
  const certainty = others.length === 0 ? "recorded" : "shared";
  return {
    manager: writer.manager,
    operation: writer.operation,
    at: writer.time ?? "",
    attribution: isAttributable(writer) ? certainty : "unknown",
    sharedWith: others.map((entry) => entry.manager),
  };
}

/**
 * Attributes a value to its writer. An Update entry owns only values that it wrote, but an Apply
 * entry may have become a co-owner by applying an existing value. If the real writer then gives up
 * the field, no trace remains. So without an Update owner, the attribution is `unknown` and names
 * the current owner.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management
 */
export function attributeValue(
  owners: readonly ManagerEntry[],
  contributors: readonly ManagerEntry[] = [],
): Attribution {
  const result = attributeToOwners(owners, contributors);
  const hasUpdateOwner = owners.some(({ operation }) => operation === "Update");
  return hasUpdateOwner ? result : { ...result, attribution: "unknown" };
}

/** The attribution of an unowned path. Removing a field leaves no trace in `managedFields`. */
export const UNATTRIBUTED: Attribution = {
  manager: "",
  operation: "",
  at: "",
  attribution: "unknown",
  sharedWith: [],
};

/**
 * Sorts the most likely writer first. Entries that the server merged from several managers come
 * first, then Update before Apply, then newer before older.
 */
function compareOwners(a: ManagerEntry, b: ManagerEntry): number {
  const byMerged = Number(isAttributable(a)) - Number(isAttributable(b));
  const byOperation = Number(a.operation === "Apply") - Number(b.operation === "Apply");
  // RFC 3339 in UTC sorts as text. As on the server, an entry without a time is the oldest.
  return byMerged || byOperation || compareUtf16(b.time ?? "", a.time ?? "");
}

/**
 * The original writer of an addition whose revert stopped halfway. Ownership was transferred to
 * Lockstep but the apply failed, so `managedFields` no longer names the writer.
 */
export type TransferredAddition = Attribution & Pick<Drift, "path">;

/** The most transferred additions that are kept for one object. */
const TRANSFERRED_ADDITIONS_MAX = 100;

/** The attributions to keep when a revert transferred ownership but did not apply. */
export function recordTransferredAdditions(
  drifts: readonly Drift[],
): readonly TransferredAddition[] {
  return drifts
    .filter((drift) => drift.class === "added" && drift.manager !== "")
    .slice(0, TRANSFERRED_ADDITIONS_MAX)
    .map(({ path, manager, operation, at, attribution, sharedWith }) => ({
      path,
      manager,
      operation,
      at,
      attribution,
      sharedWith,
    }));
}

/**
 * Restores the attribution of a transferred addition, but only while Lockstep is its sole owner.
 * Another owner may have written the value since.
 */
export function attributeTransferred(
  { drift, transfers, unownedPaths }: FoundDrift,
  transferred: readonly TransferredAddition[],
): Drift {
  const isOnlyOwnedByLockstep =
    transfers.length === 0 && isEmptySet(unownedPaths) && drift.manager === "";
  if (drift.class !== "added" || !isOnlyOwnedByLockstep) return drift;
  const addition = transferred.find(({ path }) => isPathPrefixOf(path, drift.path));
  return addition === undefined ? drift : { ...drift, ...addition, path: drift.path };
}

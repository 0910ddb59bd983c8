import { compareUtf16 } from "../base/text.ts";
import { isEmptySet } from "../ownership/fields/field-set.ts";
import type { ManagerEntry } from "../ownership/fields/manager-entry.ts";
import { isPlaceOrBelow } from "../ownership/fields/pattern.ts";
import { isAttributable } from "../ownership/rules/field-managers.ts";
import type { FoundDrift } from "./context.ts";
import type { Drift } from "./drift.ts";

type Attribution = Pick<Drift, "manager" | "operation" | "at" | "attribution" | "sharedWith">;

/**
 * Names the owners of a drifted path: the one that wrote it, as far as the entries tell, then the others. Nobody, or an entry into which the server merged
 * those of several managers among them: `unknown`, for then the writer may be none of the others.
 *
 * @param beside Who wrote part of what is shown at the path, too, and is not to blame for it.
 */
export function attribute(
  owners: readonly ManagerEntry[],
  beside: readonly ManagerEntry[] = [],
): Attribution {
  const [last, ...rest] = owners.toSorted(compareOwners);
  const others = [...rest, ...beside];
  if (last === undefined) return UNATTRIBUTED;
  const known = others.length === 0 ? "recorded" : "shared";
  return {
    manager: last.manager,
    operation: last.operation,
    at: last.time ?? "",
    attribution: isAttributable(last) ? known : "unknown",
    sharedWith: others.map((entry) => entry.manager),
  };
}

/**
 * Names who wrote a value. An update owns a value alone when it changed or added it, and keeps it until somebody else does; an
 * apply may have joined somebody who let go since, and leaves no trace of that. So without an update among the owners it is
 * `unknown`, with the name of who holds it now.
 *
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management
 */
export function attributeValue(
  owners: readonly ManagerEntry[],
  beside: readonly ManagerEntry[] = [],
): Attribution {
  const said = attribute(owners, beside);
  const isTold = owners.some(({ operation }) => operation === "Update");
  return isTold ? said : { ...said, attribution: "unknown" };
}

/** Of what nobody owns: who took a field away leaves no entry for it. */
export const UNATTRIBUTED: Attribution = {
  manager: "",
  operation: "",
  at: "",
  attribution: "unknown",
  sharedWith: [],
};

/** A merged entry first, then an update, which wrote the value that the applies beside it found there, then the newest. */
function compareOwners(a: ManagerEntry, b: ManagerEntry): number {
  const merged = Number(isAttributable(a)) - Number(isAttributable(b));
  const applied = Number(a.operation === "Apply") - Number(b.operation === "Apply");
  // RFC 3339 with whole seconds in UTC sorts as text; none is the oldest, as the server sorts.
  return merged || applied || compareUtf16(b.time ?? "", a.time ?? "");
}

/**
 * From whom a revert moved an addition to our entry, while the apply that takes it away did not come to pass: our entry owns it
 * since, and the list no longer says who wrote it.
 */
export type Transferred = Attribution & Pick<Drift, "path">;

/** Of one object. */
const TRANSFERRED_MAX = 100;

/** What is to be remembered when of a revert of these drifts only the transfer was written. */
export function noteTransferred(drifts: readonly Drift[]): readonly Transferred[] {
  return drifts
    .filter((drift) => drift.class === "added" && drift.manager !== "")
    .slice(0, TRANSFERRED_MAX)
    .map(({ path, manager, operation, at, attribution, sharedWith }) => ({
      path,
      manager,
      operation,
      at,
      attribution,
      sharedWith,
    }));
}

/** Names whose addition it was. As long as it is ours alone nobody has written it since: it would be theirs. */
export function attributeTransferred(
  { drift, moves, claims }: FoundDrift,
  transferred: readonly Transferred[],
): Drift {
  const isOursAlone = moves.length === 0 && isEmptySet(claims) && drift.manager === "";
  if (drift.class !== "added" || !isOursAlone) return drift;
  const from = transferred.find(({ path }) => isPlaceOrBelow(path, drift.path));
  return from === undefined ? drift : { ...drift, ...from, path: drift.path };
}

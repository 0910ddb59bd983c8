import { findFieldOwners } from "../../drift/ownership/field-owners.ts";
import { isOwnEntry } from "../../drift/ownership/fields/manager-entry.ts";
import { metadataPath } from "../../drift/ownership/fields/path.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { annotationOf, createdAt } from "../../model/object/live-object.ts";

const REVISION_PATH = metadataPath("annotations", CONTROL_KEYS.revision);

/** What the marks of a live object say about Lockstep's last write. */
interface LastWrite {
  readonly commit: string;
  /** By the API server's clock, in whole seconds. `NaN` if it is unknown. */
  readonly atMs: number;
  /** The write is older than the object, so the marks came from a backup. */
  readonly isRestored: boolean;
}

/** `undefined` unless our Apply entry owns the revision annotation. */
export function findLastWrite(
  live: JsonObject,
  { manager, renamedFrom }: { readonly manager: string; readonly renamedFrom: readonly string[] },
): LastWrite | undefined {
  const commit = annotationOf(live, CONTROL_KEYS.revision);
  const entry = findFieldOwners(live, REVISION_PATH).find((each) =>
    [manager, ...renamedFrom].some((name) => isOwnEntry(each, name)),
  );
  if (commit === undefined || entry === undefined) return undefined;
  const atMs = Date.parse(entry.time ?? "");
  return { commit, atMs, isRestored: atMs < Date.parse(createdAt(live)) };
}

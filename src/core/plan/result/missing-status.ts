import { kindKey, type ObjectKey } from "../../model/object/object-id.ts";
import { readSignals } from "../../rollout/health/conventions/conventions.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import { hasStatus } from "../../rollout/status-fields.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { Snapshot } from "../model/snapshot.ts";
import { hasClaim } from "../policy/claimed-data.ts";

/**
 * Whether a custom resource has no status, although it needs a controller. Many CRDs declare a status that nothing
 * ever writes, so that takes evidence: it asks for storage, or another object of its kind reports its health.
 */
export function awaitsController(
  { manifest }: ObjectState,
  { object }: RolloutStatus,
  snapshot: Snapshot,
): boolean {
  if (hasStatus(object)) return false;
  if (hasClaim(object)) return true;
  const prefix = `${kindKey(manifest.id)}/`;
  function reportsHealth([key, other]: readonly [ObjectKey, RolloutStatus]): boolean {
    return key.startsWith(prefix) && readSignals(other).length > 0;
  }
  return [snapshot, ...snapshot.otherStacks.all()].some(({ rollouts }) =>
    [...(rollouts ?? [])].some(reportsHealth),
  );
}

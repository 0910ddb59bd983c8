import { TASK_KINDS } from "../../manifests/hook-annotations.ts";
import { claimNameOf } from "../../model/object/claim-templates.ts";
import { type JsonObject, textAt } from "../../model/object/json.ts";
import { isBuiltInKind } from "../../model/object/kind-family.ts";
import { idOf, isTerminating } from "../../model/object/live-object.ts";
import { kindKey, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import type { PlanContext } from "../context/plan-context.ts";
import { type DataRecord, type DataUse, renderDataRecord } from "../inventory/stored-data.ts";
import type { Plan } from "../model/plan.ts";
import { findLive, type Snapshot } from "../model/snapshot.ts";
import { hasClaim } from "../policy/claimed-data.ts";
import { listImageRepositories } from "../prune/moved-workloads.ts";
import { isClaim, listClaims, PODS_MAX, volumeOf } from "./claims.ts";

type Uses = DataRecord["uses"];

/** Selects what a live member shows of its data. */
export function selectDataUse(key: ObjectKey, context: PlanContext): DataUse | undefined {
  const { snapshot, states } = context;
  const live = snapshot.members.has(key) ? findLive(key, snapshot) : undefined;
  if (live === undefined || isTerminating(live)) return undefined;
  const item = states.get(key);
  if (item?.manifest.hook !== undefined || TASK_KINDS.has(kindKey(idOf(live)))) return undefined;
  const state = item === undefined ? "left" : "used";
  if (isBuiltInKind(live)) {
    const claims = listOwnClaims(live, key, snapshot);
    return claims.length === 0 ? undefined : { state, images: listImageRepositories(live), claims };
  }
  const claims = listOperatorClaims(live, snapshot.rollouts.get(key));
  // Storage outside the cluster has no claim, so only the orphan itself shows it.
  const hasData = claims.length > 0 || (state === "left" && hasClaim(live));
  return hasData ? { state, images: [], claims } : undefined;
}

function listOwnClaims(live: JsonObject, key: ObjectKey, snapshot: Snapshot): DataUse["claims"] {
  return listClaims(live).map(({ name }) => {
    const seen = isClaim(live) ? [live] : snapshot.rollouts.get(key)?.related;
    return [name, volumeOf(seen?.find((each) => isClaim(each) && claimNameOf(each) === name))];
  });
}

/** The claims that the running pods of a custom resource mount. */
function listOperatorClaims(
  resource: JsonObject,
  rollout: RolloutStatus | undefined,
): DataUse["claims"] {
  const names = (rollout?.owned?.objects ?? [])
    .filter((each) => each["kind"] === "Pod" && textAt(each, "status", "phase") === "Running")
    .filter((pod) => idOf(pod).namespace === idOf(resource).namespace)
    .flatMap((pod) => listClaims(pod).map(({ name }) => name));
  return [...new Set(names)]
    .toSorted()
    .slice(0, PODS_MAX)
    .map((name) => [name, ""]);
}

/** The recorded uses, brought up to date with those that live objects show. */
export function mergeUses(recorded: Uses, seen: Uses): Uses {
  const merged = new Map(recorded);
  for (const [key, use] of seen) {
    const earlier = recorded.get(key);
    const volumes = new Map(earlier?.claims);
    merged.set(key, {
      state: use.state === "left" && earlier?.state === "given-up" ? earlier.state : use.state,
      images: use.images,
      claims: use.claims.map(([name, volume]) => [name, volume || (volumes.get(name) ?? "")]),
    });
  }
  return merged;
}

/** Whether someone has confirmed since the stack last recorded its data. No commit causes a loss, so none dates it. */
export function isLossConfirmed({ data }: Pick<Snapshot, "data">): boolean {
  return data?.confirmations.some((each) => !data.record.confirmations.includes(each)) === true;
}

/** The record to store after a pass. A confirmation takes out the data that it gives up. */
export function recordData(plan: Plan, snapshot: Snapshot): string | undefined {
  const { confirmedPrune, data, observations } = snapshot;
  const { dataUses: seen = new Map() } = plan;
  if (data === undefined || seen.size + data.record.uses.size === 0) return undefined;
  const isMoveConfirmed = confirmedPrune === plan.revision;
  const isMissing = new Map<string, boolean>(
    plan.active.map(({ ref }) => {
      const key = objectKey(ref.id);
      return [key, observations.get(key)?.kind === "absent"];
    }),
  );
  function settle([key, use]: readonly [string, DataUse]): readonly [string, DataUse][] {
    if (seen.has(key)) {
      return [[key, use.state === "left" && isMoveConfirmed ? { ...use, state: "given-up" } : use]];
    }
    if (use.state === "given-up" || use.claims.length === 0) return [];
    const isGivenUp = isMissing.has(key)
      ? isMissing.get(key) === true && isLossConfirmed(snapshot)
      : isMoveConfirmed;
    return isGivenUp ? [] : [[key, use]];
  }
  return renderDataRecord({
    uses: new Map([...mergeUses(data.record.uses, seen)].flatMap(settle)),
    confirmations: [...new Set([...data.confirmations, ...data.record.confirmations])],
  });
}

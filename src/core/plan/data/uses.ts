import { TASK_KINDS } from "../../manifests/hook-annotations.ts";
import { claimNameOf } from "../../model/object/claim-templates.ts";
import { isClaim, listClaims, PODS_MAX, volumeOf } from "../../model/object/claims.ts";
import { type JsonObject, textAt } from "../../model/object/json.ts";
import { isBuiltInKind } from "../../model/object/kind-family.ts";
import { idOf, isTerminating } from "../../model/object/live-object.ts";
import { kindKey, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import type { Observation } from "../../model/object/observation.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import {
  type DataRecord,
  type DataUse,
  renderDataRecord,
} from "../../state/records/stored-data.ts";
import type { PlanContext } from "../context/plan-context.ts";
import type { Plan } from "../model/plan.ts";
import { findLive, keysOf, type Snapshot } from "../model/snapshot.ts";
import { hasClaim } from "../policy/claimed-data.ts";
import { isRevisionConfirmed } from "../policy/confirmation.ts";
import { findDataLoss } from "../policy/data-loss.ts";
import { listImageRepositories } from "../prune/moved-workloads.ts";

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
  // An orphan's data is left behind even if it outlives the orphan.
  const hasData =
    claims.length > 0 ||
    (state === "left" ? hasClaim(live) : findDataLoss(live, snapshot.rules) !== undefined);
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
    const claims = use.claims.map(
      ([name, volume]) => [name, volume || (volumes.get(name) ?? "")] as const,
    );
    merged.set(key, {
      ...earlier,
      state: use.state === "left" && earlier?.state === "given-up" ? earlier.state : use.state,
      images: use.images,
      // A custom resource shows its claims only while its pods run.
      claims: claims.length === 0 ? (earlier?.claims ?? []) : claims,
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
  const { data, desired, memos, nowMs, unparsed } = snapshot;
  if (data === undefined) return undefined;
  const { dataUses: seen = new Map() } = plan;
  function settle([key, recorded]: readonly [string, DataUse]): readonly [string, DataUse][] {
    const { leftAtMs = nowMs, ...use } = recorded;
    const keysInGit: ReadonlySet<string> = memos.call(keysOf, desired.manifests);
    if (keysInGit.has(key)) {
      return seen.has(key) || isStillAtRisk(key, use, snapshot) ? [[key, use]] : [];
    }
    const isGivenUp = use.state === "given-up" || isRevisionConfirmed(snapshot);
    if (seen.has(key)) {
      return [[key, { ...use, leftAtMs, ...(isGivenUp && { state: "given-up" }) }]];
    }
    // The object may be in a file that cannot be read.
    const mayHaveData = use.claims.length > 0 || unparsed.length > 0;
    return mayHaveData && !isGivenUp ? [[key, { ...use, leftAtMs }]] : [];
  }
  return renderDataRecord({
    uses: new Map([...mergeUses(data.record.uses, seen)].flatMap(settle)),
    confirmations: [...new Set([...data.confirmations, ...data.record.confirmations])],
    heldSinceMs: dateMoveHold(plan, snapshot),
  });
}

/** Whether to remember the data of an object in Git that shows none. */
function isStillAtRisk(key: string, use: DataUse, snapshot: Snapshot): boolean {
  if (use.state === "given-up") return false;
  const observations: ReadonlyMap<string, Observation> = snapshot.observations;
  const observed = observations.get(key);
  if (observed?.kind === "absent") return !isLossConfirmed(snapshot);
  return use.claims.length > 0 || observed?.kind !== "present" || isTerminating(observed.object);
}

/** The date stays until every object exists, because another hold may hide this one for a while. */
function dateMoveHold({ active }: Plan, snapshot: Snapshot): number | undefined {
  const missing = active.filter(({ ref }) => findLive(objectKey(ref.id), snapshot) === undefined);
  if (missing.length === 0) return undefined;
  const isHeld = missing.some(({ blockers }) =>
    blockers.some(({ reason }) => reason === "ProbableMove"),
  );
  return snapshot.data?.record.heldSinceMs ?? (isHeld ? snapshot.nowMs : undefined);
}

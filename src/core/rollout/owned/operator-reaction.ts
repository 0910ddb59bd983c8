import type { JsonObject } from "../../model/object/json.ts";
import { generationOf } from "../../model/object/live-object.ts";
import { hasOtherMetadata } from "../metadata-changes.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import { fingerprintWorkloads } from "./workloads.ts";

/**
 * How long to wait for an operator to update its workloads after a spec change. The wait needs a
 * limit, because some changes do not affect the workloads.
 */
const REACTION_TIMEOUT_MS = 10_000;

/**
 * A wait for an operator to react to a write. Until then, the status and the workloads may both
 * describe the previous spec.
 */
export interface AwaitedReaction {
  /** The result of `fingerprintWorkloads` before the write. */
  readonly fingerprint: string;
  /**
   * When the wait expires. It is unset until the pass after the write, so that the remaining writes
   * of a long pass do not use up the wait.
   */
  readonly untilMs?: number;
}

/**
 * Starts waiting for the operator to react to a write. Labels and annotations count too, because operators
 * copy them to pods, or take them as requests. Returns `undefined` if the custom resource has no workloads.
 */
export function expectReaction(
  beforeWrite: RolloutStatus | undefined,
  appliedObject: JsonObject,
): AwaitedReaction | undefined {
  if (beforeWrite?.owned === undefined) return undefined;
  const isNewSpec = generationOf(appliedObject) !== generationOf(beforeWrite.object);
  const isChange = isNewSpec || hasOtherMetadata(beforeWrite.object, appliedObject);
  return isChange ? awaitReaction(beforeWrite) : undefined;
}

/** Starts waiting for the operator to change a workload. Returns `undefined` if there is none. */
export function awaitReaction(rollout: RolloutStatus): AwaitedReaction | undefined {
  const fingerprint = fingerprintWorkloads(rollout);
  return fingerprint === "" ? undefined : { fingerprint };
}

/** Continues a wait. Returns `undefined` once a workload has changed or the wait has expired. */
export function continueAwaitingReaction(
  awaitedReaction: AwaitedReaction | undefined,
  rollout: RolloutStatus,
  nowMs: number,
): Required<AwaitedReaction> | undefined {
  if (awaitedReaction === undefined) return undefined;
  const { fingerprint, untilMs = nowMs + REACTION_TIMEOUT_MS } = awaitedReaction;
  const isAwaited = nowMs < untilMs && fingerprint === fingerprintWorkloads(rollout);
  return isAwaited ? { fingerprint, untilMs } : undefined;
}

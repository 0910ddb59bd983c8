/** How long the simulated operations take, in milliseconds. */
export interface Timings {
  /** How long a scheduled pod takes to become ready. The pods of one owner start in turn. */
  readonly podStartMs: number;
  /** The time from a pod's deletion request to its removal, capped by its grace period. */
  readonly podStopMs: number;
  /** How long the container of a Job runs. */
  readonly jobRunMs: number;
  /**
   * The initial backoff after a failed image pull, a crash or a failed Job pod. It doubles each
   * time.
   */
  readonly backOffMs: number;
  /** The time to provision a volume, or the address of a LoadBalancer Service. */
  readonly provisionMs: number;
}

/** The default durations, which are slow enough for a person to follow on screen. */
export const DEFAULT_TIMINGS: Timings = {
  podStartMs: 1_600,
  podStopMs: 1_000,
  jobRunMs: 2_500,
  backOffMs: 10_000,
  provisionMs: 800,
};

/** The kubelet's maximum backoff. */
const BACK_OFF_MAX_MS = 300_000;

/** The backoff after `failures` consecutive failures, counting from 1. */
export function backoffDelayMs(failures: number, firstMs: number): number {
  return Math.min(firstMs * 2 ** Math.min(failures - 1, 20), BACK_OFF_MAX_MS);
}

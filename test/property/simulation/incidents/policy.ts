import type { Random } from "../random.ts";

/**
 * How a scenario's stack responds to incidents. With either kind of window, rollouts may begin only in
 * even minutes.
 */
export interface Policy {
  readonly window: "allow" | "deny" | undefined;
  readonly allowsOverride: boolean;
  /** The value of `onFailure.rollback`. */
  readonly rollsBack: boolean;
}

export const OVERRIDE_MESSAGE = "change\n\nLockstep-Override-Window: shop";

export function drawPolicy(random: Random): Policy {
  return {
    window: random.pick(["allow", "deny", undefined]),
    allowsOverride: random.chance(0.5),
    rollsBack: random.chance(0.4),
  };
}

/** The stack's configuration for the policy. */
export function settingsOf({ window, allowsOverride, rollsBack }: Policy): object {
  const schedule = `${window === "allow" ? "*" : "1-59"}/2 * * * *`;
  return {
    gates: { progressDeadline: "1m" },
    onFailure: { rollback: rollsBack },
    windows: window && [{ kind: window, schedule, duration: "1m", allowOverride: allowsOverride }],
  };
}

/** Whether the policy's window lets the rollout of a commit with this message begin at `atMs`. */
export function mayBegin(policy: Policy, message: string, atMs: number): boolean {
  return (
    policy.window === undefined ||
    Math.floor(atMs / 60_000) % 2 === 0 ||
    (policy.allowsOverride && message === OVERRIDE_MESSAGE)
  );
}

import type { CheckStatus } from "../status/judgement.ts";
import type { StackStatus } from "../status/status-document.ts";
import { isSettled, withoutReady } from "../status/status-predicates.ts";
import type { ObjectNamer } from "./objects.ts";

interface CheckStateText {
  readonly words: string;
  readonly tone: "good" | "wait" | "bad";
}

export const CHECK_STATES: Readonly<Record<CheckStatus["state"], CheckStateText>> = {
  waiting: { words: "is waiting", tone: "wait" },
  passing: { words: "passes", tone: "good" },
  unknown: { words: "is unknown", tone: "wait" },
  failing: { words: "is failing", tone: "wait" },
  failed: { words: "has failed", tone: "bad" },
};

/** `errors of Deployment/shop/web is failing: 0.2 is above the maximum of 0.01`. */
export function explainCheck(check: CheckStatus, nameOf: ObjectNamer): string {
  const { message, name, object, state } = check;
  const subject = object === undefined ? name : `${name} of ${nameOf(object)}`;
  return `${subject} ${CHECK_STATES[state].words}: ${message}`;
}

/** The check that has failed the stack's rollout. */
export function findFailedCheck({ checks }: StackStatus): CheckStatus | undefined {
  return checks?.find(({ state }) => state === "failed");
}

/** The check that the stack's rollout waits for. One without a result only counts once the objects are done. */
export function findHoldingCheck({ checks = [], objects }: StackStatus): CheckStatus | undefined {
  const holding = checks.filter(({ holds }) => holds);
  if (holding.length === 0) return undefined;
  return (
    holding.find(({ state }) => state !== "waiting") ??
    (withoutReady(objects).every(isSettled) ? holding[0] : undefined)
  );
}

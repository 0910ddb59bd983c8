import type { StackStatus } from "../state/status/status-document.ts";
import type { ActivationFacts, LatestFacts, PinForChildren, SourceFacts, Tip } from "./facts.ts";
import type { HoldCause, StackHold } from "./holds.ts";
import { findHold, findPin } from "./holds.ts";
import { findPinForChildren } from "./inheritance.ts";

type TargetChoice<Revision> =
  | { readonly kind: "tip"; readonly revision: Revision }
  /** The tip cannot be used, and `tip.state` says why. */
  | { readonly kind: "last-good"; readonly revision: Revision }
  | {
      readonly kind: "pinned";
      readonly cause: HoldCause;
      readonly revision?: Revision | undefined;
    }
  /** The next activation chooses again, because the tip has moved or a rollback has begun or ended. */
  | {
      readonly kind: "superseded";
      readonly cause: "commit" | "rollback";
      readonly revision?: Revision | undefined;
    }
  | { readonly kind: "unknown"; readonly revision?: undefined };

/** What a stack should run. */
export type Target<Revision> = TargetChoice<Revision> & {
  readonly tip: Tip;
  /** Whether a fetched tip has no valid revision, because it is invalid or cannot be read. */
  readonly isTipUnusable: boolean;
  /** The commit that the stack should be at: the pinned one, or else the tip. */
  readonly commit: string;
  /** Whether `revision` is of that commit. If `failed`, it will not be until something is repaired. */
  readonly state: "reached" | "pending" | "failed";
  /** Whether `revision` may still be rolled out, because nothing usable is known to replace it. */
  readonly isCurrent: boolean;
  /** Which writes may be sent. A tip that is still being read may make all but reverts obsolete. */
  readonly writes: "all" | "reverts" | "none";
  /** False for a last good revision unless it is of the tip. An unread or invalid tip may have the orphans again. */
  readonly mayPrune: boolean;
  /** A stack is in sync only if this is `newest`. `deciding`: a newer revision may be on its way. */
  readonly freshness: "newest" | "deciding" | "behind";
  /** The rollback and window that apply, the stack's own or its ancestors'. */
  readonly pin: PinForChildren;
  /** Whether a rollback of this stack or of an ancestor chose `revision`. */
  readonly isRollback: boolean;
  /** If the windows are closed and not overridden, remaining work is of a rollout that has begun. */
  readonly areWindowsClosed: boolean;
  /** The status fields that show a pin. `undefined` until the first activation. */
  readonly status: Pick<StackStatus, "rollback" | "window"> | undefined;
};

/** Chooses what a stack should run: the revision that a hold keeps, the tip, or else the last good revision. */
export function chooseTarget<Revision extends { readonly commit: string }>(
  facts: SourceFacts<Revision>,
): Target<Revision> {
  const { holds, tip } = facts;
  const ownPin = findPin(holds);
  const choice = choose(facts, ownPin);
  const isSourceUnread = facts.tip.commit === "" || facts.parent?.isSourceUnread;
  const pin = {
    ...findPinForChildren(facts, choice.revision?.commit, facts.isNewestTip && !ownPin),
    ...(isSourceUnread && { isSourceUnread }),
  };
  const status = facts.isActivated ? describePin(facts, pin) : undefined;
  const writes = findWrites(choice, facts);
  return {
    ...choice,
    tip,
    isTipUnusable: hasTipFailed(tip) && tip.commit !== "" && !facts.isNewestTip,
    commit: ownPin?.at?.commit ?? tip.commit,
    state: stateOf(choice, tip),
    isCurrent: writes === "all",
    // A stack that is resumed meanwhile chooses again first, because its windows may hold it then.
    writes: findHold(holds, "suspension") ? "none" : writes,
    mayPrune: choice.kind !== "last-good" || facts.isNewestTip,
    freshness: isDeciding(facts, ownPin) ? "deciding" : findFreshness(choice, facts, status),
    pin,
    isRollback: pin.rolledBackAt !== undefined,
    areWindowsClosed: facts.windows === "closed",
    status,
  };
}

/** Whether the tip is invalid or cannot be read, whatever the stack runs. */
export function hasTipFailed({ state }: Tip): boolean {
  return state === "invalid" || state === "unreadable";
}

export function hasRollbackChanged(target: Target<unknown>): boolean {
  return target.kind === "superseded" && target.cause === "rollback";
}

/** The revision that these facts choose. */
export function activeOf<Revision>(facts: ActivationFacts<Revision>): Revision | undefined {
  return findPin(facts.holds) === undefined ? facts.newest : facts.pinned;
}

function choose<Revision extends { readonly commit: string }>(
  facts: SourceFacts<Revision>,
  pin: StackHold | undefined,
): TargetChoice<Revision> {
  const { tip } = facts;
  const revision = activeOf(facts);
  if (facts.hasRollbackChanged) return { kind: "superseded", cause: "rollback", revision };
  if (pin !== undefined) return { kind: "pinned", cause: pin.cause, revision };
  if (revision === undefined) return { kind: "unknown" };
  if (tip.state !== "valid" && tip.state !== "new") return { kind: "last-good", revision };
  return revision.commit === tip.commit
    ? { kind: "tip", revision }
    : { kind: "superseded", cause: "commit", revision };
}

function findWrites(
  { kind, revision }: TargetChoice<unknown>,
  facts: LatestFacts,
): Target<unknown>["writes"] {
  if (revision === undefined || kind === "superseded") return "none";
  return kind === "last-good" && isTipOnItsWay(facts) ? "reverts" : "all";
}

function stateOf({ kind, revision }: TargetChoice<unknown>, tip: Tip): Target<unknown>["state"] {
  if (kind === "tip" || kind === "pinned") return revision === undefined ? "failed" : "reached";
  return kind !== "superseded" && hasTipFailed(tip) ? "failed" : "pending";
}

/** Whether a slow render, or the first fetch of this process, is still running. */
function isTipOnItsWay({ tip }: LatestFacts): boolean {
  return tip.state === "rendering" || tip.state === "not-fetched";
}

function isDeciding(facts: SourceFacts<unknown>, pin: StackHold | undefined): boolean {
  return (
    facts.awaitsParentCommit ||
    facts.isChartProvisional ||
    (isTipOnItsWay(facts) && pin === undefined) ||
    findHold(facts.holds, "window")?.difference === "pending"
  );
}

function findFreshness(
  choice: TargetChoice<{ readonly commit: string }>,
  facts: SourceFacts<unknown>,
  pinStatus: Target<unknown>["status"],
): "newest" | "behind" {
  if (Object.keys(pinStatus ?? {}).length > 0 || facts.parent?.isSourceUnread) return "behind";
  return choice.kind === "tip" ? "newest" : "behind";
}

function describePin(
  { holds, stack }: ActivationFacts<unknown>,
  { rollback, window }: PinForChildren,
): Target<unknown>["status"] {
  const mayBeChanged = window?.mayChangeAll === true && stack.parent?.sharesCommit === true;
  const isHeld =
    findHold(holds, "window") !== undefined || mayBeChanged || window?.stacks.has(stack.name);
  return {
    ...(rollback && { rollback }),
    ...(isHeld && window && { window: window.status }),
  };
}

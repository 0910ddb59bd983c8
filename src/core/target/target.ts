import type { StackStatus } from "../state/status/status-document.ts";
import type {
  ActivationFacts,
  CommitWithInputs,
  LatestFacts,
  PinForChildren,
  SourceFacts,
  Tip,
} from "./facts.ts";
import { findPinForChildren } from "./inheritance.ts";

/** What keeps a stack at an earlier revision. */
export interface Pin {
  readonly cause: "rollback" | "window";
  /** `undefined` if a window holds a stack that has applied nothing yet. */
  readonly at: CommitWithInputs | undefined;
}

/** A fact that the choice still lacks. The caller adds it to the facts, and asks again. */
export type TargetNeed =
  | { readonly type: "last-good" | "window" }
  | { readonly type: "pinned"; readonly cause: Pin["cause"]; readonly at: CommitWithInputs };

type TargetChoice<Revision> =
  | { readonly kind: "tip"; readonly revision: Revision }
  /** The tip cannot be used, and `tip.state` says why. */
  | { readonly kind: "last-good"; readonly revision: Revision }
  | {
      readonly kind: "pinned";
      readonly cause: Pin["cause"];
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
  /** False for a last good revision until this process has read Git, which may have the orphans again. */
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

/**
 * Chooses what a stack should run: a rollback's target, the revision that a window holds, the tip, or else the
 * last good revision. While `need` is set, the target is a draft that must not be activated.
 */
export function chooseTarget<Revision extends { readonly commit: string }>(
  facts: SourceFacts<Revision>,
): { readonly target: Target<Revision>; readonly need: TargetNeed | undefined } {
  const { tip } = facts;
  const ownPin = findPin(facts);
  const need = findNeed(facts, ownPin);
  const choice = choose(facts, ownPin);
  const isSourceUnread = facts.tip.commit === "" || facts.parent?.isSourceUnread;
  const pin = {
    ...findPinForChildren(facts, choice.revision?.commit, facts.isNewestTip && !ownPin),
    ...(isSourceUnread && { isSourceUnread }),
  };
  const status = need === undefined ? describePin(facts, pin) : undefined;
  const writes = findWrites(choice, facts);
  const target: Target<Revision> = {
    ...choice,
    tip,
    isTipUnusable: hasTipFailed(tip) && tip.commit !== "" && !facts.isNewestTip,
    commit: ownPin?.at?.commit ?? tip.commit,
    state: stateOf(choice, tip),
    isCurrent: writes === "all",
    writes: facts.isSuspended ? "none" : writes,
    mayPrune: choice.kind !== "last-good" || facts.tip.commit !== "",
    freshness: isDeciding(facts, ownPin) ? "deciding" : findFreshness(choice, facts, status),
    pin,
    isRollback: pin.rolledBackAt !== undefined,
    areWindowsClosed: areWindowsClosed(facts),
    status,
  };
  return { target, need };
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
  return findPin(facts) === undefined ? facts.newest : facts.pinned?.revision;
}

export function findPin({ rollback, window }: ActivationFacts<unknown>): Pin | undefined {
  if (rollback !== undefined) {
    return { cause: "rollback", at: { commit: rollback.to, inputs: rollback.toInputs } };
  }
  return window?.kind === "held" ? { cause: "window", at: window.begunRollout } : undefined;
}

function findNeed(facts: ActivationFacts<unknown>, pin: Pin | undefined): TargetNeed | undefined {
  const { newest, rollback } = facts;
  if (newest === undefined && rollback === undefined && facts.wasLastGoodRead !== true) {
    return { type: "last-good" };
  }
  // No window holds a rollback, but one may hold the commit that would end it.
  if (facts.window === undefined && (rollback === undefined || rollback.seen?.isHeld === true)) {
    return { type: "window" };
  }
  const isUnloaded = pin?.at !== undefined && facts.pinned === undefined;
  return isUnloaded ? { type: "pinned", cause: pin.cause, at: pin.at } : undefined;
}

function choose<Revision extends { readonly commit: string }>(
  facts: SourceFacts<Revision>,
  pin: Pin | undefined,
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

function areWindowsClosed({ window }: ActivationFacts<unknown>): boolean {
  return window?.kind === "held" || window?.kind === "unchanged";
}

function stateOf({ kind, revision }: TargetChoice<unknown>, tip: Tip): Target<unknown>["state"] {
  if (kind === "tip" || kind === "pinned") return revision === undefined ? "failed" : "reached";
  return kind !== "superseded" && hasTipFailed(tip) ? "failed" : "pending";
}

/** Whether a slow render, or the first fetch of this process, is still running. */
function isTipOnItsWay({ tip }: LatestFacts): boolean {
  return tip.state === "rendering" || tip.state === "not-fetched";
}

function isDeciding(facts: SourceFacts<unknown>, pin: Pin | undefined): boolean {
  const { window } = facts;
  return (
    facts.awaitsParentCommit ||
    facts.isChartProvisional ||
    (isTipOnItsWay(facts) && pin === undefined) ||
    (window?.kind === "held" && window.difference === "pending")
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
  { stack, window: decision }: ActivationFacts<unknown>,
  { rollback, window }: PinForChildren,
): Target<unknown>["status"] {
  const mayBeChanged = window?.mayChangeAll === true && stack.parent?.sharesCommit === true;
  const isHeld = decision?.kind === "held" || mayBeChanged || window?.stacks.has(stack.name);
  return {
    ...(rollback && { rollback }),
    ...(isHeld && window && { window: window.status }),
  };
}
